//! The verb `aggregate`, whose groups and figures are written as in SQL.

use super::Asked;
use super::options::{Extent, Filtered, Keyed, Reading};
use crate::json::{AnyCase, at, shown};
use crate::reply::Reply;
use crate::rows::{AnyRow, Typed, Types, single_type};
use prost::Message as _;
use schemars::JsonSchema;
use serde::ser::SerializeMap as _;
use serde::{Deserialize, Serialize, Serializer};
use vicinal_api::v1::{self, Function};
use vicinal_forms::{GroupOrder, applied, group_column};
use vicinal_types::{Result, ScalarType, Schema};

/// The key of a group's row count.
const ROWS: &str = "count(*)";

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
pub(super) struct Aggregate {
    /// Such as `avg(price)`, with `count`, `min`, `max`, `sum` or `avg`. `count(*)` is always there.
    figures: Vec<String>,
    /// Columns, paths such as `meta.brand`, or units of a timestamp from `second(created)` to `year(created)`.
    group_by: Vec<String>,
    /// Which groups come first. Default: `count`, those with the most rows.
    order: Option<AnyCase<GroupOrder>>,
    /// Reverse that order: the fewest rows first, or descending keys. Nulls still come last.
    reversed: bool,
    /// The most groups to return. Default: 100.
    limit: u32,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct Aggregated<'a> {
    /// Each has the texts of `group_by` and `figures` as its keys, and `count(*)`.
    #[schemars(with = "Vec<AnyRow>")]
    groups: Vec<Group<'a>>,
    /// All groups, also those past the limit.
    group_count: u64,
    /// The rows that pass.
    count: u64,
    /// The types of the keys of a group, but for counts.
    types: Types,
    #[serde(flatten)]
    extent: Extent,
}

/// A key of the groups' objects with its type. A count has none.
type Title<'a> = (&'a str, Option<ScalarType>);

struct Group<'a>(&'a [Title<'a>], &'a v1::Group);

impl Serialize for Group<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let (Self(titles, group), mut object) = (self, to.serialize_map(None)?);
        for ((title, kind), value) in titles.iter().zip(group.keys.iter().chain(&group.values)) {
            let value = Typed(value.kind.as_ref(), kind.unwrap_or(ScalarType::Float64));
            object.serialize_entry(title, &value)?;
        }
        object.serialize_entry(ROWS, &group.rows)?;
        object.end()
    }
}

pub(super) async fn aggregate(
    asked: Asked,
    Aggregate { mut figures, group_by, order, reversed, limit }: Aggregate,
    keyed: Keyed,
    filtered: Filtered,
    reading: Reading,
) -> Result<Reply> {
    let filter = asked.filter(keyed.key.as_deref(), filtered).await?;
    figures.retain(|text| applied(text) != Some(("COUNT".to_owned(), "*")));
    let (database, collection) = asked.names();
    let request = v1::AggregateRequest {
        database,
        collection,
        options: reading.options()?,
        filter,
        group_by: group_by
            .iter()
            .map(|text| group_column(text).map_err(|error| at("group_by", error.message())))
            .collect::<Result<_>>()?,
        figures: figures.iter().map(|text| figure(text)).collect::<Result<_>>()?,
        order: GroupOrder::number(order),
        reversed,
        limit,
    };
    let answer: v1::AggregateResponse = asked.send(request.clone()).await?;
    let schema = asked.schema().await?;
    let keys = request.group_by.iter().map(|key| single_type(&schema, &key.column));
    let kinds = keys.chain(request.figures.iter().map(|figure| figure_type(&schema, figure)));
    let titles: Vec<_> = group_by.iter().chain(&figures).map(String::as_str).zip(kinds).collect();
    let typed = |(title, kind): &Title<'_>| Some(((*title).to_owned(), (*kind)?.name().to_owned()));
    let aggregated = Aggregated {
        groups: answer.groups.iter().map(|group| Group(&titles, group)).collect(),
        group_count: answer.group_count,
        count: answer.rows,
        types: titles.iter().filter_map(typed).collect(),
        extent: Extent::new(answer.missing_rows.clone(), &answer.read_at),
    };
    // Each group repeats the titles, which the caller may have padded to any length.
    let title_bytes: usize = titles.iter().map(|(title, _)| title.len()).sum();
    let text = asked.json(&aggregated, answer.encoded_len() + answer.groups.len() * title_bytes)?;
    Ok(Reply::Json { text: text.into(), has_vectors: false })
}

fn figure(text: &str) -> Result<v1::Figure> {
    let parsed = applied(text).and_then(|(name, column)| {
        let function = Function::from_str_name(&format!("FUNCTION_{name}"))?.into();
        Some(v1::Figure { function, column: column.to_owned() })
    });
    let way_out = "write `avg(price)`, with count, min, max, sum or avg";
    parsed.ok_or_else(|| at("figures", format!("{:?} is no figure; {way_out}", shown(text))))
}

fn figure_type(schema: &Schema, figure: &v1::Figure) -> Option<ScalarType> {
    let own = single_type(schema, &figure.column)?;
    match figure.function() {
        Function::Unspecified | Function::Count => None,
        Function::Min | Function::Max => Some(own),
        Function::Sum if own.int_range().is_some() => Some(ScalarType::Int64),
        Function::Sum | Function::Avg => Some(ScalarType::Float64),
    }
}
