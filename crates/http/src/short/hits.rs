//! The answers of searches, with an object for each hit.

use super::Asked;
use super::options::{Extent, Reading, next_of};
use crate::messages::{Plain, plain_schemas};
use crate::reply::{Reply, aside};
use crate::rows::{
    AnyRow, AnyValue, Encoding, IdOut, Row, Table, Typed, Types, add_keys, single_type, types_of,
};
use prost::Message as _;
use schemars::JsonSchema;
use serde::{Serialize, Serializer};
use std::collections::BTreeMap;
use vicinal_api::v1;
use vicinal_types::{Result, ScalarType, Schema};

plain_schemas! { Report = "SearchReport"; }

/// What the request says about the form of its hits.
#[derive(Clone, Copy)]
pub(super) struct Showing<'a> {
    pub(super) schema: &'a Schema,
    pub(super) group_by: &'a str,
    pub(super) encoding: Encoding,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct Found<'a> {
    #[serde(flatten)]
    hits: Hits<'a>,
    #[serde(flatten)]
    summary: Summary,
    /// With `cursor`: that of the next page, or null after the last.
    next: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct FoundBatch<'a> {
    /// One for each search, in their order.
    #[schemars(with = "Vec<Hits<'static>>")]
    results: Results<'a>,
    #[serde(flatten)]
    summary: Summary,
}

/// The hits of a batch. Those of each search get their form only while they are written.
struct Results<'a> {
    showing: Showing<'a>,
    tables: &'a [Table<'a>],
    all: &'a [v1::Hits],
}

impl Serialize for Results<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let all = self.tables.iter().zip(self.all);
        to.collect_seq(all.map(|(table, hits)| self.showing.hits(table, hits)))
    }
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "SearchResult")]
struct Hits<'a> {
    /// Nearest first.
    hits: Vec<Hit<'a>>,
    /// With `total` or `facets`: all rows that the text finds, and the nearest `depth` rows of a vector. With
    /// `count_groups`, their groups.
    #[serde(skip_serializing_if = "Option::is_none")]
    total: Option<u64>,
    /// With `total`: whether a stage reached its `depth`, so that more rows might match.
    #[serde(skip_serializing_if = "Option::is_none")]
    total_is_bounded: Option<bool>,
    /// One for each of the request's.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    facets: Vec<FacetCounts<'a>>,
    /// Set if there are fewer than `k` hits because a stage has reached its `depth`.
    #[serde(skip_serializing_if = "Option::is_none")]
    ended_by_depth: Option<bool>,
}

#[derive(Serialize, JsonSchema)]
struct FacetCounts<'a> {
    column: &'a str,
    values: Vec<FacetValue<'a>>,
    /// All different values, also those past the limit.
    value_count: u64,
    /// For `min_max(column)`: the least number or timestamp, unless no match has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<AnyValue>")]
    min: Option<Typed<'a>>,
    /// Likewise the greatest.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<AnyValue>")]
    max: Option<Typed<'a>>,
}

#[derive(Serialize, JsonSchema)]
struct FacetValue<'a> {
    /// Null for a range.
    #[schemars(with = "AnyValue")]
    value: Typed<'a>,
    /// The bound that a range includes, and the one before which it ends. An open end is null.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<Vec<AnyValue>>")]
    range: Option<[Typed<'a>; 2]>,
    count: u64,
}

#[derive(Serialize, JsonSchema)]
struct Summary {
    /// Whether a higher or a lower score means a closer match.
    #[schemars(extend("enum" = ["higher", "lower"]))]
    nearer: &'static str,
    /// The type of `id` and of each column.
    types: Types,
    #[schemars(with = "Report")]
    report: Plain,
    #[serde(flatten)]
    extent: Extent,
}

/// A row that a search has found.
#[derive(Serialize, JsonSchema)]
struct Hit<'a> {
    #[schemars(with = "String")]
    id: IdOut<'a>,
    score: f32,
    /// Across tenants it has the shard key too, since ids may repeat.
    #[schemars(with = "AnyRow")]
    row: Row<'a>,
    /// With `group_by`: the value of that column.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "AnyValue")]
    group: Option<Typed<'a>>,
    /// The stages that handed the row up, by name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    stages: BTreeMap<&'a str, Ranked>,
    /// With `highlight`: the texts that have words of the search.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    highlights: Vec<Highlight<'a>>,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "StageRank")]
struct Ranked {
    score: f32,
    /// From 1.
    rank: u32,
}

#[derive(Serialize, JsonSchema)]
struct Highlight<'a> {
    column: &'a str,
    /// The text's place in an array, or 0.
    item: u32,
    /// The start and the end of each word, in bytes of UTF-8.
    ranges: Vec<(u32, u32)>,
    /// With `snippets`: the part of the text that the ranges are in.
    #[serde(skip_serializing_if = "str::is_empty")]
    snippet: &'a str,
}

impl<'a> Showing<'a> {
    fn table(self, hits: &'a v1::Hits) -> Table<'a> {
        Table::new(self.schema, hits.ids.as_ref(), &hits.columns, self.encoding)
    }

    fn hits(self, table: &'a Table<'a>, found: &'a v1::Hits) -> Hits<'a> {
        let kind = self.key_type(self.group_by);
        let key = |group: &'a v1::HitGroup| group.key.as_ref().and_then(|key| key.kind.as_ref());
        let mut keys =
            found.groups.iter().flat_map(|of| std::iter::repeat_n(key(of), of.rows as usize));
        let hit = |(row, score): (usize, &f32)| {
            let stages = found.stages.iter().filter(|stage| stage.ranks[row] > 0);
            let ranked = |of: &'a v1::StageScores| {
                (of.name.as_str(), Ranked { score: of.scores[row], rank: of.ranks[row] })
            };
            Hit {
                id: IdOut(table, row),
                score: *score,
                row: Row { table, row, has_id: false },
                group: keys.next().map(|key| Typed(key, kind)),
                stages: stages.map(ranked).collect(),
                highlights: Vec::new(),
            }
        };
        let mut hits: Vec<_> = found.scores.iter().enumerate().map(hit).collect();
        for v1::Highlight { hit, column, item, starts, ends, snippet } in &found.highlights {
            let ranges = starts.iter().copied().zip(ends.iter().copied()).collect();
            hits[*hit as usize].highlights.push(Highlight { column, item: *item, ranges, snippet });
        }
        let matches = found.matches.as_ref();
        Hits {
            hits,
            total: matches.map(|of| of.total),
            total_is_bounded: matches.map(|of| of.is_bounded),
            facets: matches
                .iter()
                .flat_map(|of| &of.facets)
                .map(|facet| self.facet(facet))
                .collect(),
            ended_by_depth: found.ended_by_depth.then_some(true),
        }
    }

    /// The numbers of a path stay numbers.
    fn key_type(self, column: &str) -> ScalarType {
        single_type(self.schema, column).unwrap_or(ScalarType::Float64)
    }

    fn facet(
        self,
        v1::FacetCounts { column, values, value_count, min, max }: &'a v1::FacetCounts,
    ) -> FacetCounts<'a> {
        let typed = |value: &'a Option<v1::Value>| {
            Typed(value.as_ref().and_then(|of| of.kind.as_ref()), self.key_type(column))
        };
        let value = |v1::FacetValue { value, rows, lower, upper }: &'a v1::FacetValue| FacetValue {
            value: typed(value),
            range: value.is_none().then(|| [lower, upper].map(typed)),
            count: *rows,
        };
        FacetCounts {
            column,
            values: values.iter().map(value).collect(),
            value_count: *value_count,
            min: min.is_some().then(|| typed(min)),
            max: max.is_some().then(|| typed(max)),
        }
    }

    fn summary(
        self,
        (tables, hits): (&[Table<'_>], Option<&v1::Hits>),
        (nearer, report): (v1::Nearer, Option<&v1::SearchReport>),
        extent: Extent,
    ) -> Summary {
        let facets =
            hits.and_then(|hits| hits.matches.as_ref()).map_or(&[][..], |matches| &matches.facets);
        let is_shown = |name: &str| {
            name == self.group_by
                || facets.iter().any(|of| of.column == name)
                || tables.iter().any(|of| of.has(name))
        };
        Summary {
            nearer: if nearer == v1::Nearer::Lower { "lower" } else { "higher" },
            types: types_of(self.schema, is_shown),
            report: Plain::of("SearchReport", report.unwrap_or(&Default::default())),
            extent,
        }
    }
}

pub(super) async fn found(
    asked: &Asked,
    reading: &Reading,
    showing: Showing<'_>,
    mut answer: v1::SearchResponse,
) -> Result<Reply> {
    let mut hits = answer.hits.take().unwrap_or_default();
    add_keys(&mut hits.columns, hits.keys.take());
    let bytes = hits.encoded_len();
    asked.prepare_for(bytes, reading).await;
    aside(bytes, || {
        let tables = [showing.table(&hits)];
        let extent = Extent::new(answer.missing_rows.clone(), &answer.read_at);
        let summary = showing.summary(
            (&tables, Some(&hits)),
            (answer.nearer(), answer.report.as_ref()),
            extent,
        );
        let found =
            Found { hits: showing.hits(&tables[0], &hits), summary, next: next_of(&answer.next) };
        Ok(Reply::Json {
            text: asked.json(&found, bytes)?.into(),
            has_vectors: tables[0].has_vectors(),
        })
    })
}

pub(super) async fn found_batch(
    asked: &Asked,
    reading: &Reading,
    showing: Showing<'_>,
    mut answer: v1::SearchBatchResponse,
) -> Result<Reply> {
    answer.results.iter_mut().for_each(|hits| add_keys(&mut hits.columns, hits.keys.take()));
    let bytes = answer.encoded_len();
    asked.prepare_for(bytes, reading).await;
    aside(bytes, || {
        let tables: Vec<_> = answer.results.iter().map(|hits| showing.table(hits)).collect();
        let extent = Extent::new(answer.missing_rows.clone(), &answer.read_at);
        let summary = showing.summary(
            (&tables, answer.results.first()),
            (answer.nearer(), answer.report.as_ref()),
            extent,
        );
        let results = Results { showing, tables: &tables, all: &answer.results };
        let text = asked.json(&FoundBatch { results, summary }, bytes)?.into();
        Ok(Reply::Json { text, has_vectors: tables.iter().any(Table::has_vectors) })
    })
}
