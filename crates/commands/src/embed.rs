//! `vicinal embed`.

use indicatif::ProgressBar;
use serde::Serialize;
use serde_json::{Value, json};
use vicinal_client::proto::{self, value::Kind};
use vicinal_client::{Collection, ElementType, EmbedSpec, Metric, VectorSpec, embedding};
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::{parse_element, parse_metric};
use vicinal_terminal::output;
use vicinal_types::{Clock as _, SystemClock};

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal embed -c docs --column second --model large --from body
  vicinal embed -c docs --column second --skip-refused --json

Searches and writes go on meanwhile. After an interruption, run the same command again.";

/// Walks over the rows. Another one follows only if rows without a vector were written meanwhile.
const PASSES_MAX: usize = 3;

/// The refused rows that are named.
const NAMED_MAX: usize = 100;

/// The arguments of `vicinal embed`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    target: Target,

    /// The vector column to fill [default: the only nullable one with a model].
    #[arg(long, value_name = "NAME")]
    column: Option<String>,

    /// Add the column first, with this model of the server's configuration, unless it is there.
    #[arg(long, value_name = "NAME", requires_all = ["column", "from"])]
    model: Option<String>,

    /// With --model: the column of the texts, or several with commas.
    #[arg(long, value_name = "COLUMN", requires = "model")]
    from: Option<String>,

    /// With --model: the metric of a new column [default: cosine].
    #[arg(long, value_parser = parse_metric, value_name = "l2|ip|cosine", requires = "model")]
    metric: Option<Metric>,

    /// With --model: the element type of a new column [default: f32].
    #[arg(long, value_parser = parse_element, value_name = "f32|f16|bf16", requires = "model")]
    element: Option<ElementType>,

    /// Skip the rows whose texts the model refuses. Otherwise the first one stops the command.
    #[arg(long)]
    skip_refused: bool,

    /// Rows of a request.
    #[arg(long, default_value_t = 256, value_name = "ROWS", value_parser = clap::value_parser!(u32).range(1..=16_384))]
    batch_rows: u32,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// The outcome of the command.
#[derive(Default, Serialize)]
struct Filled {
    column: String,
    embedded: u64,
    /// Rows that another write has changed or deleted first.
    changed: u64,
    /// These three are of the last pass.
    blank: u64,
    refused: u64,
    first_refused: Vec<Value>,
    /// Rows that still have no vector, for whatever reason.
    without_vector: u64,
    seconds: f64,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    block_on(async {
        let client = args.target.connection.connect_for_load().await?;
        let (collection, started) = (client.collection(&args.target.collection), SystemClock.now());
        let column = prepare(&collection, args).await?;
        let lacking = format!("`{column}` is null");
        let without_vector = collection.count_where(lacking.as_str()).await?;
        let mut filled = Filled { column, without_vector, ..Filled::default() };
        for _ in 0..PASSES_MAX {
            let bar = output::bar(filled.without_vector, "embedding");
            let passed = pass(&collection, args, &mut filled, &bar).await;
            bar.finish_and_clear();
            passed.map_err(|error| {
                let done = output::count(filled.embedded);
                Failure::new(format!(
                    "{error}; {done} rows are done, and the same command goes on from there"
                ))
            })?;
            filled.without_vector = collection.count_where(lacking.as_str()).await?;
            if filled.without_vector <= filled.blank + filled.refused {
                break;
            }
        }
        filled.seconds = SystemClock.now().saturating_duration_since(started).as_secs_f64();
        print(&filled, args)?;
        if filled.refused > 0 && filled.without_vector == collection.count().await? {
            return Err(Failure::new("the model has refused every text, so no row has a vector"));
        }
        Ok(())
    })
}

/// Adds the column if the flags ask for it, and returns its name.
async fn prepare(collection: &Collection, args: &Args) -> Result<String, Failure> {
    let proto::DescribeCollectionResponse { spec, embeddings, .. } = collection.describe().await?;
    let (vectors, name) = (spec.unwrap_or_default().vectors, collection.name());
    let Some(column) = &args.column else {
        let can_lack =
            |of: &&proto::VectorColumn| of.nullable && embedding(&embeddings, &of.name).is_some();
        let names = Vec::from_iter(vectors.iter().filter(can_lack).map(|of| of.name.as_str()));
        return match names[..] {
            [only] => Ok(only.to_owned()),
            [] => Err(Failure::new(format!(
                "collection `{name}` has no nullable column with a model; add one with --column NAME --model MODEL --from COLUMN"
            ))),
            _ => Err(Failure::new(format!("give --column: one of `{}`", names.join("`, `")))),
        };
    };
    let is_there = vectors.iter().any(|of| of.name == *column);
    match (embedding(&embeddings, column), args.model.as_ref().zip(args.from.as_ref())) {
        (Some(has), Some((model, from))) if has.model != *model || sources_of(has) != *from => {
            return Err(Failure::new(format!(
                "column `{column}` is embedded from `{}` by model `{}`; leave out --model, or name a new column",
                sources_of(has),
                has.model
            )));
        }
        (Some(_), _) => {}
        (None, Some((model, from))) if !is_there => {
            let (element, metric) =
                (args.element.unwrap_or(ElementType::F32), args.metric.unwrap_or(Metric::Cosine));
            let mut sources = from.split(',');
            let first = EmbedSpec::new(model, sources.next().unwrap_or_default());
            let embed = sources.fold(first, EmbedSpec::also_from);
            let new = VectorSpec::embedded(column, embed, element, metric);
            collection.add_vector_column(new.nullable()).await?;
            output::note(format_args!("column `{column}` is added to collection `{name}`"));
        }
        (None, _) if is_there => {
            return Err(Failure::new(format!(
                "column `{column}` has no model; declare its `embed` with `vicinal apply`, or name a new column"
            )));
        }
        (None, _) => {
            return Err(Failure::new(format!(
                "collection `{name}` has no vector column `{column}`; add it with --model MODEL --from COLUMN"
            )));
        }
    }
    Ok(column.clone())
}

/// The columns that a model reads, as `--from` names them.
fn sources_of(embed: &proto::Embedding) -> String {
    embed.also_from.iter().fold(embed.from.clone(), |names, name| format!("{names},{name}"))
}

/// Walks once over the rows without a vector.
async fn pass(
    collection: &Collection,
    args: &Args,
    filled: &mut Filled,
    bar: &ProgressBar,
) -> Result<(), Failure> {
    let pages = collection.embed().column(&filled.column).page_rows(args.batch_rows);
    let mut pages = if args.skip_refused { pages.skip_refused() } else { pages };
    (filled.blank, filled.refused, filled.first_refused) = (0, 0, Vec::new());
    while let Some(page) = pages.next_page().await? {
        let refused = page.refused.len() as u64;
        filled.embedded += page.embedded;
        filled.changed += page.changed;
        filled.blank += page.blank;
        filled.refused += refused;
        let named = page.refused.into_iter().take(NAMED_MAX - filled.first_refused.len());
        let named = named
            .map(|row| json!({ "id": name(row.id), "key": name(row.key), "reason": row.reason }));
        filled.first_refused.extend(named);
        bar.inc(page.embedded + page.changed + page.blank + refused);
    }
    Ok(())
}

/// An id or a key.
fn name(value: Option<proto::Value>) -> Value {
    match value.and_then(|value| value.kind) {
        Some(Kind::IntValue(number)) => number.into(),
        Some(Kind::StringValue(text)) => text.into(),
        Some(Kind::BoolValue(_) | Kind::DoubleValue(_) | Kind::ListValue(_)) | None => Value::Null,
    }
}

fn print(filled: &Filled, args: &Args) -> Result<(), Failure> {
    if args.json {
        return output::json(filled);
    }
    for row in &filled.first_refused {
        let (id, key, reason) =
            (&row["id"], &row["key"], row["reason"].as_str().unwrap_or_default());
        let of = if key.is_null() { String::new() } else { format!(" of tenant {key}") };
        output::note(format_args!("row {id}{of} is passed over: {reason}"));
    }
    let Filled { embedded, changed, blank, refused, without_vector, seconds, .. } = *filled;
    let mut line = format!("embedded {embedded}  seconds {seconds:.2}");
    for (name, count) in [("changed", changed), ("blank", blank), ("refused", refused)] {
        if count > 0 {
            line.push_str(&format!("  {name} {count}"));
        }
    }
    output::line(format_args!("{line}  without_vector {without_vector}"))
}
