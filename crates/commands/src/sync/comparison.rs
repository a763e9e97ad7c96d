//! Compares all rows of a collection and its copy.
//!
//! Exports have no order, so the copy's rows are held as digests, at 17 bytes each. A scroll would
//! need no memory, but it rounds cosine vectors and is not of one moment.

use super::keeping::{Gap, Keeper};
use super::sight::Sight;
use super::site::{Catalogue, Place, Route, Sites};
use super::{TICK, beside, declaration};
use std::collections::HashSet;
use std::hash::{Hash as _, Hasher as _};
use vicinal_client::{Apply, Code, Cursor, Export, Result, Rows, Value};
use vicinal_import::mirror::{Writer, places};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;
use vicinal_terminal::tenant::Keyed;
use xxhash_rust::xxh3::Xxh3Default;

/// The rows of a copy.
struct Digests {
    /// The hashes of each row's name and of the whole row, sorted.
    all: Vec<[u64; 2]>,
    /// Whether the primary has a row of that name.
    is_matched: Vec<bool>,
}

/// Writes what differs, and returns the cursor of the rows. None if the original has lost its name.
pub(super) async fn mend(sites: &Sites, route: &Route, gap: Gap) -> Result<Option<Cursor>> {
    let Route { id, original: place, copy } = route;
    let writer = sites.standby.writer(copy).await?;
    let mut digests = Digests::of(sites.standby.export(copy).await?, &writer).await?;
    let mut keeper = Keeper::new(&sites.standby, copy, &digests.all, gap);
    if matches!(gap, Gap::Unknown) && !digests.all.is_empty() {
        // The clone must not mix the rows of two histories, so it comes before the first write.
        let lost = digests.lacking_in(sites.primary.export(place).await?, &writer).await?;
        keeper.before_losing(lost).await?;
    }
    let mut export = sites.primary.export(place).await?;
    if !sites.primary.has(place, *id).await? {
        return Ok(None);
    }
    let (cursor, mut written, mut deleted) = (export.cursor()?, 0, 0);
    let all = output::count(export.row_count());
    output::note(format_args!("{place}: reading all {all} rows"));
    while let Some(rows) = export.next_page().await? {
        let new = places(&rows, |row| {
            digests.all.is_empty() || !digests.mark(digest(&writer, &rows, row))
        });
        let replaced = new.iter().filter(|row| {
            !digests.all.is_empty() && digests.mark_name(digest(&writer, &rows, **row as usize)[0])
        });
        let replaced = replaced.count();
        keeper.before_losing(replaced).await?;
        writer.upsert(&rows, &new).await?;
        written += new.len();
    }
    let surplus = digests.is_matched.iter().filter(|is_matched| !**is_matched).count();
    if surplus > 0 {
        keeper.before_losing(surplus).await?;
        // A row that was written just now has another digest than before.
        let is_surplus =
            |of| digests.all.binary_search(&of).is_ok_and(|at| !digests.is_matched[at]);
        let mut export = sites.standby.export(copy).await?;
        while let Some(rows) = export.next_page().await? {
            let surplus = places(&rows, |row| is_surplus(digest(&writer, &rows, row)));
            writer.delete(&rows, &surplus).await?;
            deleted += surplus.len();
        }
    }
    output::note(format_args!("{place}: {written} rows written, {deleted} deleted"));
    Ok(Some(cursor))
}

/// `--check`: prints a line for each collection, and for each other difference.
pub(super) async fn check(sites: &Sites, has_access: bool) -> Result<(), Failure> {
    let [primary, standby] = sites.catalogues().await?;
    let primary_sight = Sight::of(&sites.primary.client).await?;
    let standby_sight = Sight::of(&sites.standby.client).await?;
    let mut count = 0;
    for place in primary.collections.keys() {
        let mut finding = Err(match standby_sight.has_all(&place.database, &place.name) {
            true => "the standby lacks it".to_owned(),
            false => "not compared, since the standby's key may not read it".to_owned(),
        });
        if standby.collections.contains_key(place) {
            let start = sites
                .primary
                .collection(place)
                .changes()
                .next_page()
                .await
                .map_err(Failure::new)?
                .cursor;
            finding = compare(sites, place, &start).await?;
            if finding.is_err() {
                // Writes from just before the start may have been on their way.
                tokio::time::sleep(2 * TICK).await;
                finding = compare(sites, place, &start).await?;
            }
        }
        count += u32::from(finding.is_err());
        output::line(format_args!("{place}: {}", finding.unwrap_or_else(|text| text)))?;
    }
    for (alias, target) in
        primary.aliases.iter().filter(|(at, to)| standby.aliases.get(at) != Some(to))
    {
        count += 1;
        output::line(format_args!("{alias}: on the standby it is no alias of {target}"))?;
    }
    for place in standby.collections.keys().filter(|at| !primary.collections.contains_key(at)) {
        if primary_sight.has_all(&place.database, &place.name) {
            output::line(format_args!("{place}: only on the standby"))?;
        }
    }
    let mut others = compare_access(sites, has_access).await?;
    others.extend(compare_notes(sites, &primary, &standby).await?);
    for difference in others {
        count += 1;
        output::line(difference)?;
    }
    let database = sites.database.as_deref().unwrap_or("*");
    if !primary_sight.has_all(database, "*") {
        output::note("not compared: the collections that the primary's key may not read");
    }
    let places = if count == 1 { "place" } else { "places" };
    let differs = format!(
        "the standby differs in {count} {places}; let it catch up, or run `vicinal verify -c NAME` on the primary and then use --repair"
    );
    if count == 0 { Ok(()) } else { Err(Failure::new(differs)) }
}

/// They are also compared without being asked for, if the standby follows them and both keys may.
async fn compare_access(sites: &Sites, is_asked: bool) -> Result<Vec<String>> {
    let is_followed = sites.roles_of(&sites.standby).await?.iter().any(|role| role.has_access);
    let compared =
        if is_asked || is_followed { Some(beside::mirror_access(sites, true).await) } else { None };
    let is_denied = |outcome: &Result<_>| {
        outcome.as_ref().is_err_and(|error| error.code() == Code::PermissionDenied)
    };
    let Some(compared) = compared.filter(|outcome| is_asked || !is_denied(outcome)).transpose()?
    else {
        output::note("not compared: users, keys and roles");
        return Ok(Vec::new());
    };
    beside::note_left_out(&compared.left_out);
    let other =
        compared.written.iter().map(|name| format!("{name}: the standby has another, or none"));
    Ok(other
        .chain(compared.removed.iter().map(|name| format!("{name}: only on the standby")))
        .collect())
}

async fn compare_notes(
    sites: &Sites,
    primary: &Catalogue,
    standby: &Catalogue,
) -> Result<Vec<String>> {
    let databases = primary.databases.keys().filter(|name| standby.databases.contains_key(*name));
    let databases = databases.map(|name| Place { database: name.clone(), name: String::new() });
    let collections =
        primary.collections.keys().filter(|place| standby.collections.contains_key(place));
    let mut differences = Vec::new();
    for place in databases.chain(collections.cloned()) {
        let original = beside::notes(&sites.primary, &place).await?;
        let Some((original, copy)) = original.zip(beside::notes(&sites.standby, &place).await?)
        else {
            output::note(
                "not compared: what Milvus' clients have declared, since a site has an earlier release",
            );
            break;
        };
        if original != copy {
            differences.push(format!(
                "{place}: the schema, partitions or properties of Milvus' clients differ"
            ));
        }
    }
    Ok(differences)
}

/// Says what is equal, or else what differs. Rows that have changed since `start` are left out.
async fn compare(sites: &Sites, place: &Place, start: &Cursor) -> Result<Result<String, String>> {
    if let Some(difference) = compare_declarations(sites, place).await? {
        return Ok(Err(format!("the declarations differ: {difference}")));
    }
    let writer = sites.standby.writer(place).await?;
    let mut digests = Digests::of(sites.standby.export(place).await?, &writer).await?;
    let mut export = sites.primary.export(place).await?;
    let mut feed = sites.primary.collection(place).changes().after(start.clone());
    let (mut moving, mut is_caught_up) = (HashSet::new(), false);
    while !is_caught_up {
        let page = feed.next_page().await?;
        is_caught_up = page.is_caught_up;
        for rows in page.changes.iter().map(|change| &change.rows) {
            moving.extend((0..rows.len()).map(|row| digest(&writer, rows, row)[0]));
        }
    }
    let (mut equal, mut other, mut missing, mut example) = (0_u64, 0_u64, 0_u64, None);
    while let Some(rows) = export.next_page().await? {
        for row in 0..rows.len() {
            let digest @ [name, _] = digest(&writer, &rows, row);
            if digests.mark(digest) {
                equal += 1;
            } else if !moving.contains(&name) {
                if digests.mark_name(name) {
                    other += 1;
                } else {
                    missing += 1;
                }
                example.get_or_insert_with(|| writer.name(&rows, row));
            }
        }
    }
    let left = digests.all.iter().zip(digests.is_matched);
    let surplus =
        left.filter(|([name, _], is_matched)| !is_matched && !moving.contains(name)).count();
    let mut text =
        format!("{equal} rows equal, {other} different, {missing} missing, {surplus} surplus");
    if let Some((key, id)) = &example {
        let tenant = key.as_ref().map(|key| format!(" of tenant {}", Keyed::text(key)));
        text += &format!("; see id {id}{}", tenant.unwrap_or_default());
    }
    if !moving.is_empty() {
        text += &format!("; {} changed during the check, and may differ", moving.len());
    }
    Ok(if example.is_none() && surplus == 0 { Ok(text) } else { Err(text) })
}

async fn compare_declarations(sites: &Sites, place: &Place) -> Result<Option<String>> {
    let mut spec =
        declaration::for_standby(sites.primary.collection(place).declaration().await?, place);
    spec.shards = 0;
    match sites.standby.database(&place.database).apply(spec.into(), Apply::DryRun).await {
        Err(error) if error.code() == Code::InvalidArgument => Ok(Some(error.to_string())),
        applied => Ok(applied?.changes.pop().map(|change| change.field)),
    }
}

impl Digests {
    async fn of(mut export: Export, writer: &Writer) -> Result<Self> {
        let mut all = Vec::new();
        while let Some(rows) = export.next_page().await? {
            all.extend((0..rows.len()).map(|row| digest(writer, &rows, row)));
        }
        tokio::task::block_in_place(|| all.sort_unstable());
        Ok(Self { is_matched: vec![false; all.len()], all })
    }

    /// Counts the rows that an export lacks, and leaves none marked.
    async fn lacking_in(&mut self, mut export: Export, writer: &Writer) -> Result<usize> {
        let mut equal = 0;
        while let Some(rows) = export.next_page().await? {
            equal += (0..rows.len()).filter(|row| self.mark(digest(writer, &rows, *row))).count();
        }
        self.is_matched.fill(false);
        Ok(self.all.len() - equal)
    }

    /// Whether the copy has another row of this name.
    fn mark_name(&mut self, name: u64) -> bool {
        self.all
            .binary_search_by_key(&name, |of| of[0])
            .map(|at| self.is_matched[at] = true)
            .is_ok()
    }

    /// Whether the copy has this row of the primary.
    fn mark(&mut self, digest: [u64; 2]) -> bool {
        self.all.binary_search(&digest).map(|at| self.is_matched[at] = true).is_ok()
    }
}

/// The columns are summed, since their order may differ.
fn digest(writer: &Writer, rows: &Rows, row: usize) -> [u64; 2] {
    let mut name = Xxh3Default::new();
    writer.name(rows, row).hash(&mut name);
    let cell = |column: &str| {
        let mut hash = name.clone();
        column.hash(&mut hash);
        match rows.vector_bytes(column, row) {
            Some(bytes) => bytes.hash(&mut hash),
            None => hash_value(&rows.value(column, row).unwrap_or(Value::Null), &mut hash),
        }
        hash.finish()
    };
    [name.finish(), rows.column_names().map(cell).fold(0, u64::wrapping_add)]
}

fn hash_value(value: &Value<'_>, hash: &mut Xxh3Default) {
    std::mem::discriminant(value).hash(hash);
    match value {
        Value::Null => {}
        Value::Bool(truth) => truth.hash(hash),
        Value::Int(number) | Value::Timestamp(number) => number.hash(hash),
        Value::Float32(number) => number.to_bits().hash(hash),
        Value::Float(number) => number.to_bits().hash(hash),
        Value::Text(text) | Value::Json(text) => text.hash(hash),
        Value::Vector(elements) => {
            elements.len().hash(hash);
            elements.iter().for_each(|element| element.to_bits().hash(hash));
        }
        Value::Array(items) => {
            items.len().hash(hash);
            items.iter().for_each(|item| hash_value(item, hash));
        }
    }
}
