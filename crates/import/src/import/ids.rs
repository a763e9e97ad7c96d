//! Which ids the rows get: those of a column, or else their numbers.

use super::options::{Mode, Numbering, OnBadRow, Options};
use vicinal_client::proto::{self, Direction};
use vicinal_client::{Collection, IdType, RowId, Value};
use vicinal_files::{Choices, IdSource, KeySource, Purpose, Repeats, Source};
use vicinal_terminal::failure::Failure;

/// A collection that exists, as it was before the import.
pub(crate) struct Existing {
    pub(super) collection: Collection,
    pub(super) spec: proto::CollectionSpec,
    pub(super) sparse: Vec<proto::SparseColumn>,
    pub(super) multi: Vec<proto::MultiColumn>,
    pub(super) texts: Vec<proto::TextIndex>,
    pub(super) embeddings: Vec<proto::EmbeddedColumn>,
    pub(super) rows: u64,
    pub(super) shard_key: Option<String>,
}

/// The ids of an import.
pub(super) struct ChosenIds {
    pub(super) ids: IdSource,
    pub(super) repeats: Repeats,
    pub(super) notes: Vec<String>,
}

pub(super) fn purpose<'a>(existing: Option<&'a Existing>, options: &Options) -> Purpose<'a> {
    match existing {
        None => Purpose::Create,
        Some(existing) if options.mode == Mode::Update => {
            Purpose::Update(&existing.spec, &existing.sparse, &existing.multi)
        }
        Some(existing) => Purpose::Insert(&existing.spec, &existing.sparse, &existing.multi),
    }
}

/// The user's choices, with the shard key and the models of a collection that exists.
pub(super) fn choices(existing: Option<&Existing>, options: &Options) -> Choices {
    let shard_key = existing.map_or(&options.choices.shard_key, |existing| &existing.shard_key);
    let embeddings = existing.iter().flat_map(|existing| &existing.embeddings);
    let embedded = embeddings.map(|of| of.column.clone()).collect();
    Choices { shard_key: shard_key.clone(), embedded, ..options.choices.clone() }
}

/// Chooses the ids, and looks for ids that come twice: a collection would keep one of their rows.
pub(super) async fn choose(
    source: &mut Source,
    existing: Option<&Existing>,
    options: &Options,
) -> Result<ChosenIds, Failure> {
    let (purpose, mut notes) = (purpose(existing, options), Vec::new());
    let key = KeySource::chosen(source, &choices(existing, options), purpose)?;
    if let Some(ids) = IdSource::stated(source, &options.choices, purpose)? {
        let repeats = Repeats::find_in_tenants(source, &ids, key.clone())?;
        if options.on_bad_row == OnBadRow::Stop
            && let Some(refusal) = repeats.refusal(source, &ids)?
        {
            return Err(refusal.into());
        }
        if options.numbering.is_some() {
            notes.push(
                "the rows have ids, so they are not numbered; --leave-out id numbers them"
                    .to_owned(),
            );
        }
        return Ok(ChosenIds { ids, repeats, notes });
    }
    for ids in IdSource::guesses(source, &options.choices, purpose) {
        let name = ids.name().unwrap_or_default().to_owned();
        if ids.is_index() && options.numbering.is_some() {
            continue;
        }
        let repeats = Repeats::find_in_tenants(source, &ids, key.clone())?;
        let obstacle = if repeats.refusal(source, &ids)?.is_some() {
            "some of its values come twice"
        } else if let Some(existing) = existing
            && existing.has_other_ids(source, &ids, options.mode).await?
        {
            "the collection's existing rows seem to have ids from another source"
        } else {
            notes.push(format!("ids are taken from column `{name}`; --id takes them from another"));
            return Ok(ChosenIds { ids, repeats, notes });
        };
        notes.push(format!(
            "column `{name}` does not give the ids, as {obstacle}; --id {name} takes them from it"
        ));
    }
    let first = first_number(existing, options).await?;
    notes.extend(match options.mode {
        Mode::Insert if options.numbering == Some(Numbering::Append) => Some(format!(
            "to continue after an interruption, give --first-id {first} instead of --append"
        )),
        Mode::Insert if matches!(options.numbering, Some(Numbering::Drawn(_))) => Some(format!(
            "your row rule hides the greatest id, so the numbers begin at a random one; to continue after an interruption, give --first-id {first} instead of --append"
        )),
        Mode::Insert => None,
        Mode::Upsert { .. } => Some(format!(
            "ids are row numbers, from {first}: rows are replaced that have these numbers"
        )),
        Mode::Update => Some(format!(
            "ids are row numbers, from {first}: rows are updated that have these numbers"
        )),
    });
    Ok(ChosenIds { ids: IdSource::Numbers(first), repeats: Repeats::default(), notes })
}

async fn first_number(existing: Option<&Existing>, options: &Options) -> Result<i64, Failure> {
    if let Some(Existing { spec, .. }) =
        existing.filter(|existing| existing.spec.id_type() == proto::IdType::String)
    {
        return Err(Failure::new(format!(
            "collection `{}` has string ids, and no column of the file was found to give them; name one with --id",
            spec.name
        )));
    }
    match (options.numbering, existing) {
        (Some(Numbering::From(first) | Numbering::Drawn(first)), _) => Ok(first),
        (Some(Numbering::Append), Some(existing)) => {
            let next = existing
                .first_id(Direction::Descending)
                .await?
                .map_or(Some(0), |last| last.checked_add(1));
            next.ok_or_else(|| {
                Failure::new("no int64 is left behind the greatest id; give --first-id")
            })
        }
        // Row numbers that nobody asked for could put values into the wrong rows.
        (None, _) if options.mode == Mode::Update => Err(Failure::new(
            "--update needs the ids of the rows; name their column with --id, or give --first-id 0 if they are row numbers",
        )),
        (Some(Numbering::Append) | None, _) => Ok(0),
    }
}

impl Existing {
    /// The least or the greatest integer id.
    async fn first_id(&self, direction: Direction) -> Result<Option<i64>, Failure> {
        let mut pages = self.collection.scroll().order_by("id", direction).page_rows(1);
        let first =
            pages.next_page().await?.filter(|rows| !rows.is_empty()).map(|rows| rows.ids().get(0));
        Ok(if let Some(RowId::Int(id)) = first { Some(id) } else { None })
    }

    /// Whether the rows got their ids in another way than from the guessed column. An import that
    /// began with row numbers must go on with them.
    async fn has_other_ids(
        &self,
        source: &Source,
        ids: &IdSource,
        mode: Mode,
    ) -> Result<bool, Failure> {
        let name = ids.name().unwrap_or_default();
        if ids.id_type() == IdType::String {
            return Ok(ids.is_index() && ids.has_integers(source));
        }
        if !ids.has_integers(source)
            && (source.is_parquet() || self.spec.columns.iter().any(|column| column.name == name))
        {
            return Ok(true);
        }
        if !self.spec.columns.iter().any(|column| column.name == name) {
            // Up to version 0.4, such a Parquet file was always imported by row numbers.
            let may_be_numbered = source.is_parquet()
                && self.first_id(Direction::Ascending).await? == Some(0)
                && self.first_id(Direction::Descending).await? == Some(self.rows.cast_signed() - 1);
            // An insert compares the vectors and stops. A wrong guess here would overwrite rows.
            if may_be_numbered && mode != Mode::Insert {
                return Err(Failure::new(format!(
                    "the ids of collection `{}` may be row numbers or values of `{name}`; say which with --leave-out {name} or --id {name}",
                    self.spec.name
                )));
            }
            return Ok(may_be_numbered);
        }
        let Some(rows) = self.collection.scroll().columns([name]).next_page().await? else {
            return Ok(false);
        };
        let is_its_id = |row| match rows.value(name, row) {
            Some(Value::Null) | None => true,
            Some(value) => value.to_string() == rows.ids().get(row).to_string(),
        };
        Ok(!(0..rows.len()).all(is_its_id))
    }
}
