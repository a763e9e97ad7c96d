//! Everything before the first row is sent: the collection, the survey and the layout.

use super::bad_rows::refusal;
use super::ids::{self, ChosenIds, Existing};
use super::options::{Mode, OnBadRow, Options};
use vicinal_client::{Client, Code, CollectionSpec, column_name, proto};
use vicinal_files::{Choices, EmbedChoice, Layout, Repeats, Source};
use vicinal_terminal::collection_file::CollectionFile;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::{output, scaling};

/// Describes the collection. If there is none and the file is an export, it is created first.
pub(crate) async fn existing(
    client: &Client,
    name: &str,
    source: &Source,
    options: &Options,
) -> Result<Option<Existing>, Failure> {
    let collection = client.collection(name);
    let described = match collection.describe().await {
        Err(error) if error.code() == Code::NotFound && options.mode != Mode::Update => {
            let Some(spec) = declared(name, source, &options.choices)? else { return Ok(None) };
            create(client, spec, options).await?;
            let but =
                options.shards.map_or(String::new(), |count| format!(", with shards: {count}"));
            output::note(format_args!(
                "collection `{name}` is created as the file declares it{but}"
            ));
            collection.describe().await?
        }
        described => described?,
    };
    options.tiering.check(name, &described.tiering.unwrap_or_default())?;
    let declared = described.scaling.unwrap_or_default();
    check_scaling(name, &declared, options)?;
    let shard_key = scaling::shard_key(&declared).map(str::to_owned);
    let spec = described.spec.unwrap_or_default();
    // Servers of earlier releases name no number.
    let has = spec.shards.max(1);
    if let Some(wanted) = options.shards.filter(|wanted| *wanted != has) {
        return Err(Failure::new(format!(
            "collection `{name}` exists with shards: {has}, not {wanted}; leave out --shards, raise them with `vicinal apply`, or import into a new collection"
        )));
    }
    let sparse = described.sparse.unwrap_or_default().columns;
    let multi = described.multi.unwrap_or_default().columns;
    let texts = described.texts.unwrap_or_default().indexes;
    let (embeddings, rows) = (described.embeddings, described.rows);
    check_model(name, &embeddings, options)?;
    Ok(Some(Existing { collection, spec, sparse, multi, texts, embeddings, rows, shard_key }))
}

/// Fails if an existing collection lacks the model that the flags name.
fn check_model(
    name: &str,
    has: &[proto::EmbeddedColumn],
    options: &Options,
) -> Result<(), Failure> {
    let Some(EmbedChoice { model, from }) = &options.choices.embed else { return Ok(()) };
    let is_meant = |has: &String, typed: &String| {
        has == typed || has.eq_ignore_ascii_case(&column_name(typed))
    };
    // The first column alone names the model too.
    let is_it = |embed: &proto::Embedding| {
        let mut sources = std::iter::once(&embed.from).chain(&embed.also_from);
        embed.model == *model
            && (is_meant(&embed.from, &from.join(","))
                || from.iter().all(|typed| sources.next().is_some_and(|has| is_meant(has, typed))))
    };
    if has.iter().filter_map(|column| column.embed.as_ref()).any(is_it) {
        return Ok(());
    }
    let from = from.join("`, `");
    Err(Failure::new(format!(
        "collection `{name}` exists, and no column is embedded from `{from}` by model `{model}`; leave out --embed, or add such a column with `vicinal embed`"
    )))
}

/// Fails if an existing collection has another shard key or replication than the flags say.
fn check_scaling(name: &str, has: &proto::Scaling, options: &Options) -> Result<(), Failure> {
    let (key, mode) = (scaling::shard_key(has), scaling::settings(has).replication);
    let is_other = |wanted: &String| key != Some(wanted) && key != Some(&column_name(wanted));
    let difference = if options.choices.shard_key.as_ref().is_some_and(is_other) {
        let has =
            key.map_or("without a shard key".to_owned(), |key| format!("with shard_key: {key}"));
        format!("{has}; leave out --shard-key, or import into a new collection")
    } else if options.replication.is_some_and(|wanted| wanted != mode) {
        format!(
            "with replication: {mode}; leave out --replication, or change it with `vicinal apply`"
        )
    } else {
        return Ok(());
    };
    Err(Failure::new(format!("collection `{name}` exists {difference}")))
}

/// Creates the collection, with the shards, the replication and the tier that the options ask for.
pub(crate) async fn create(
    client: &Client,
    mut spec: CollectionSpec,
    options: &Options,
) -> Result<(), Failure> {
    if let Some(shards) = options.shards {
        spec = spec.shards(shards);
    }
    spec = options.replication.into_iter().fold(spec, CollectionSpec::replication);
    let name = spec.name().to_owned();
    match client.create(options.tiering.declare(spec)?).await {
        // The server's advice is to drop it, which would lose the other's rows.
        Err(error) if error.code() == Code::AlreadyExists => Err(Failure::new(format!(
            "another command has created collection `{name}` meanwhile, and this one has written nothing; run it again to import into that"
        ))),
        created => Ok(created.map(drop)?),
    }
}

/// The declaration that an export carries, unless the flags ask for another collection.
fn declared(
    name: &str,
    source: &Source,
    choices: &Choices,
) -> Result<Option<CollectionSpec>, Failure> {
    let Some(yaml) = source.declaration() else { return Ok(None) };
    let mut file = CollectionFile::parse(yaml).map_err(|reason| {
        Failure::new(format!("the declaration in the file cannot be read: {reason}; create the collection with `vicinal apply` first"))
    })?;
    let mut kinds = source
        .column_names()
        .filter_map(|column| file.vector(Some(column)).ok())
        .map(|(_, kind, _)| kind)
        .chain(file.multi_kinds());
    let has_same_vectors = kinds.all(|kind| {
        choices.metric.is_none_or(|metric| metric == kind.metric())
            && choices.element.is_none_or(|element| element == kind.element())
    });
    drop(kinds);
    let Choices { id, vectors, sparse, multi, leave_out, types, .. } = choices;
    let has_same_columns = id.as_ref().is_none_or(|id| id == "id")
        && vectors.is_empty()
        && choices.embed.is_none()
        && sparse
            .iter()
            .all(|of| of.name.is_none() && file.sparse_names().any(|name| name == of.from))
        && multi
            .iter()
            .all(|of| of.name.is_none() && file.multi_names().any(|name| name == of.from))
        && leave_out.is_empty()
        && types.is_empty();
    if !has_same_vectors || !has_same_columns || source.is_reshaped() {
        output::note(
            "the flags change the columns, so the file's declaration is not used, nor its metrics, indexes, shards, shard key, tier and ttl",
        );
        for name in file.sparse_names().filter(|name| sparse.iter().all(|of| of.from != *name)) {
            output::note(format_args!("`{name}` stays a sparse column only with --sparse {name}"));
        }
        return Ok(None);
    }
    file.collection = name.to_owned();
    choices.shard_key.iter().for_each(|key| file.make_shard_key(key));
    Ok(Some(file.spec()))
}

/// Reads the files once, to learn their columns.
pub(crate) fn survey(source: &mut Source, existing: Option<&Existing>) -> Result<(), Failure> {
    if let Some(existing) = existing {
        let scalars = existing.spec.columns.iter().map(|column| &column.name);
        let sparse = existing.sparse.iter().map(|column| &column.name);
        let multi = existing.multi.iter().map(|column| &column.name);
        source.keep_whole(scalars.chain(sparse.clone()).chain(multi.clone()).cloned().collect());
        source.expect_multi(multi.cloned().collect());
        source.expect_sparse(sparse.cloned().collect());
    }
    Ok(source.survey()?)
}

/// Decides which columns of surveyed files go where.
pub(crate) async fn lay_out(
    source: &mut Source,
    existing: Option<&Existing>,
    options: &Options,
) -> Result<(Layout, Repeats), Failure> {
    if let Some(row) = source.first_malformed().filter(|_| options.on_bad_row == OnBadRow::Stop) {
        return Err(refusal(row));
    }
    let ChosenIds { ids, repeats, notes } = ids::choose(source, existing, options).await?;
    let mut layout = Layout::new(
        source,
        ids,
        &ids::choices(existing, options),
        ids::purpose(existing, options),
    )?;
    layout.notes.splice(..0, notes);
    if options.mode == Mode::Update {
        let names: Vec<_> = layout.column_names().collect();
        layout.notes.push(format!("columns that are set: `{}`", names.join("`, `")));
    }
    Ok((layout, repeats))
}
