//! `vicinal update`.

mod parts;

use crate::describe::multi;
use crate::past::Past;
use parts::{Progress, Signals, Stop};
use serde_json::json;
use vicinal_client::{
    Collection, Filter, Rows, ScalarType, Scalars, UpdateWhere, Vectors, proto, scalar_type,
    vector_type,
};
use vicinal_files::{parse_multi, parse_sparse, parse_value, parse_vector, scalars};
use vicinal_terminal::connection::{Target, block_on, parse_ids};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::filter::FilterArgs;
use vicinal_terminal::flags::session_text;
use vicinal_terminal::flags::split_ids;
use vicinal_terminal::output;
use vicinal_terminal::scaling::{copies_json, written_text};
use vicinal_terminal::tenant::KeyArgs;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal update -c words 42 43 --set gloss='a lake'
  vicinal update -c docs --key acme 42 --set title=Minutes
  vicinal update -c words 42 --filter 'version={v}' --param v=3 --set version=4
  vicinal update -c docs 42 --set splade='{7:0.5,90:1.2}'
  vicinal update -c docs 42 --set tokens='[[0.1,0.2],[0.3,0.4]]'
  vicinal update -c words --filter 'relations<{least}' --param least=2 --set gloss=null
  vicinal update -c shop --filter 'season = \"summer\"' --set on_sale=true --in-parts";

/// The arguments of `vicinal update`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    target: Target,

    /// Ids of the rows to update. With --filter, only those that pass are updated. Without ids, all
    /// rows that pass are updated.
    #[arg(value_name = "ID", allow_negative_numbers = true, required_unless_present_any = ["filter", "in_parts"])]
    ids: Vec<String>,

    #[command(flatten)]
    key: KeyArgs,

    #[command(flatten)]
    filter: FilterArgs,

    /// A column and its new value for all selected rows. Give a value of the
    /// column's type, a JSON list for an array, or `null`. Quoted text is always a string.
    #[arg(long = "set", value_name = "NAME=VALUE", required = true)]
    sets: Vec<String>,

    /// Update any number of rows by --filter, in several writes. Other readers see it happen bit by bit.
    #[arg(long, requires = "filter", conflicts_with = "ids")]
    in_parts: bool,

    /// Resume an interrupted --in-parts update, with the token that it printed.
    #[arg(long = "continue", value_name = "TOKEN", requires = "in_parts", value_parser = Progress::parse)]
    progress: Option<Progress>,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    block_on(async {
        let collection = args.target.connect().await?;
        let described = collection.describe().await?;
        let tenant = args.key.of(&described)?;
        let spec = described.spec.clone().unwrap_or_default();
        let ids = split_ids(&args.ids, &spec);
        let filter = if ids.is_empty() {
            args.filter.within(tenant.as_ref())
        } else {
            args.filter.filter()
        }?;
        let passing = if filter.is_some() { " that passes" } else { "" };
        let past = Past::warn_if_small(&collection).await;
        let answer = match filter {
            Some(filter) if ids.is_empty() => {
                let mut update = collection.update_where(filter.clone());
                for set in &args.sets {
                    update = match parse_set(set, 1, (&spec, &described))? {
                        (name, NewValues::Scalars(values)) => update.column(name, values),
                        (name, NewValues::Vectors(vectors)) => update.vector(name, vectors),
                    };
                }
                if args.in_parts {
                    in_parts(args, &collection, &past, update, filter).await?
                } else {
                    update.send().await?
                }
            }
            filter => {
                let mut rows = Rows::new(parse_ids(&ids, &spec)?);
                for set in &args.sets {
                    rows = match parse_set(set, ids.len(), (&spec, &described))? {
                        (name, NewValues::Scalars(values)) => rows.column(name, values),
                        (name, NewValues::Vectors(vectors)) => rows.vectors(name, vectors),
                    };
                }
                match (tenant.map(|of| collection.tenant(of.key)), filter) {
                    (None, None) => collection.update(rows).await?,
                    (None, Some(filter)) => collection.update_if(rows, filter).await?,
                    (Some(tenant), None) => tenant.update(rows).await?,
                    (Some(tenant), Some(filter)) => tenant.update_if(rows, filter).await?,
                }
            }
        };
        let missing: Vec<_> = answer.missing.iter().map(|at| &ids[*at as usize]).collect();
        let (updated, positions) = (answer.updated, &answer.positions);
        if args.json {
            return output::json(&answer_json(&answer, &json!(missing)));
        }
        output::note(written_text("updated", updated, answer.copies));
        for id in missing {
            output::note(format_args!("there is no row {id}{passing}"));
        }
        past.offer(&args.target, positions, updated, answer.copies).await;
        Ok(())
    })
}

fn answer_json(answer: &proto::UpdateResponse, missing: &serde_json::Value) -> serde_json::Value {
    let (session, copies) = (session_text(&answer.positions), copies_json(answer.copies));
    json!({ "updated": answer.updated, "missing": missing, "session": session, "copies": copies })
}

/// Sends an update in parts, and adds their answers up.
async fn in_parts(
    args: &Args,
    collection: &Collection,
    past: &Past<'_>,
    update: UpdateWhere,
    filter: Filter,
) -> Result<proto::UpdateResponse, Failure> {
    let mut progress = args.progress.clone().unwrap_or_default();
    // Rows that are updated already may still pass.
    let is_new = args.progress.is_none();
    let total = if is_new { Some(collection.count_where(filter).await?) } else { None };
    let parts = update.in_parts().continuing(progress.cursor.clone());
    let before = progress.done.updated;
    let outcome = progress.run(parts, total, Signals::listen()?).await;
    let done = &progress.done;
    if let Err(stop) = outcome {
        // A word that is refused at once may belong to another update.
        if done.updated > before || !matches!(stop, Stop::Refused(_)) {
            progress.advice(&stop).into_iter().for_each(output::note);
            past.offer(&args.target, &done.positions, done.updated, done.copies).await;
        }
        return Err(stop.into());
    }
    if !is_new {
        parts::doubt_after_a_pause(collection, done).await.into_iter().for_each(output::note);
    }
    Ok(proto::UpdateResponse {
        updated: done.updated,
        positions: done.positions.clone(),
        copies: done.copies,
        ..Default::default()
    })
}

enum NewValues {
    Scalars(Scalars),
    Vectors(Vectors),
}

/// The column of a `--set` and its value, `rows` times.
fn parse_set<'a>(
    set: &'a str,
    rows: usize,
    (spec, described): (&proto::CollectionSpec, &proto::DescribeCollectionResponse),
) -> Result<(&'a str, NewValues), Failure> {
    let Some((name, text)) = set.split_once('=') else {
        return Err(Failure::new(format!("--set `{set}` is not of the form NAME=VALUE")));
    };
    let name = name.trim();
    let given = Some(text).filter(|text| !text.trim().eq_ignore_ascii_case("null"));
    let wrong = |reason| Failure::new(format!("--set `{set}`: {reason}"));
    if described.sparse.iter().flat_map(|of| &of.columns).any(|column| column.name == name) {
        let vector = given.map(parse_sparse).transpose().map_err(wrong)?;
        return Ok((name, NewValues::Vectors(Vectors::sparse(vec![vector; rows]))));
    }
    if multi(described).iter().any(|column| column.name == name) {
        let list = given.map(parse_multi).transpose().map_err(wrong)?.unwrap_or_default();
        let lists = Vectors::of_lists(std::iter::repeat_n(&list, rows))?;
        return Ok((name, NewValues::Vectors(lists.with_nulls(vec![given.is_none(); rows]))));
    }
    if let Some(column) = spec.vectors.iter().find(|column| column.name == name) {
        let kind = vector_type(column)?;
        let vectors = match given.map(parse_vector).transpose().map_err(wrong)? {
            Some(vector) => vector.repeat(rows).into(),
            None => Vectors::packed(kind.element(), vec![0; kind.row_bytes() * rows]),
        };
        return Ok((name, NewValues::Vectors(vectors.with_nulls(vec![given.is_none(); rows]))));
    }
    let column = spec.columns.iter().find(|column| column.name == name);
    let Some(column) = column else {
        let collection = &spec.name;
        return Err(Failure::new(format!(
            "--set `{set}`: collection `{collection}` has no column `{name}`"
        )));
    };
    let unknown =
        || Failure::new(format!("this program does not know the type of column `{name}`"));
    let scalar = scalar_type(column).ok_or_else(unknown)?;
    let values = values_of(scalar, text, rows).map_err(|reason| {
        Failure::new(format!("--set `{set}`: column `{name}` holds {scalar} values: {reason}"))
    })?;
    Ok((name, NewValues::Scalars(values)))
}

/// A typed value, once for each row.
fn values_of(scalar: ScalarType, text: &str, rows: usize) -> Result<Scalars, String> {
    Ok(scalars(scalar, vec![parse_value(text, scalar)?; rows]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_client::ArrayItem;

    #[test]
    fn values_are_read_as_the_column_has_them() {
        let check = |scalar, text: &str, expected: Option<Scalars>| {
            assert_eq!(values_of(scalar, text, 2).ok(), expected, "{scalar} {text}");
        };
        check(ScalarType::Int8, "12", Some(vec![Some(12_i64); 2].into()));
        check(ScalarType::Int64, "1.5", None);
        check(ScalarType::Bool, "maybe", None);
        check(ScalarType::Bool, "True", Some(vec![true; 2].into()));
        check(ScalarType::Int64, "1000.0", Some(vec![1000_i64; 2].into()));
        check(ScalarType::Float64, "1,5", None);
        check(
            ScalarType::Json,
            "{'a': 1}",
            Some(Scalars::json(vec![Some("{\"a\": 1}".into()); 2])),
        );
        check(ScalarType::Json, "{a: 1}", None);
        for text in ["['a', 'b']", "a,b", "a, b", "{a,b}"] {
            let tags = vec![vec!["a".to_owned(), "b".to_owned()]; 2];
            check(ScalarType::Array(ArrayItem::String), text, Some(tags.into()));
        }
        check(ScalarType::Float64, "null", Some(vec![None::<f64>; 2].into()));
        check(ScalarType::String, "12", Some(vec![Some("12".to_owned()); 2].into()));
        check(ScalarType::String, "\"null\"", Some(vec![Some("null".to_owned()); 2].into()));
        check(ScalarType::String, "null", Some(vec![None::<String>; 2].into()));
        let moment = Some(1_893_456_000_000_000);
        let moments = Some(Scalars::timestamps(vec![moment; 2]));
        check(ScalarType::Timestamp, "1893456000000000", moments.clone());
        check(ScalarType::Timestamp, "2030-01-01", moments);
        check(ScalarType::Timestamp, "1893456000", None);
        let times = ScalarType::Array(ArrayItem::Timestamp);
        let moments = Scalars::timestamp_arrays(vec![moment.map(|moment| vec![moment]); 2]);
        check(times, "[\"2030-01-01\"]", Some(moments));
        check(times, "[1893456000]", None);
        let ints = ScalarType::Array(ArrayItem::Int16);
        check(ints, "[1, 2]", Some(vec![Some(vec![1_i64, 2]); 2].into()));
        check(ints, "[1, \"a\"]", None);
        check(ints, "7", Some(vec![vec![7_i64]; 2].into()));
    }
}
