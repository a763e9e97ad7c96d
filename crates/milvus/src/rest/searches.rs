//! Searches of the REST API. The hits of all queries come in one list, and `topks` says where each ends.

use super::asked::{Asked, Object, missing, wrong_format};
use super::entities::{self, LIMIT};
use super::{collections, printing, values};
use crate::failure::{Failure, Outcome};
use crate::pairs::{self, pair};
use crate::proto::common::{KeyValuePair, PlaceholderGroup, PlaceholderType, PlaceholderValue};
use crate::proto::milvus::search_request::SearchInput;
use crate::proto::milvus::{HybridSearchRequest, SearchRequest, SearchResults};
use crate::proto::schema::scalar_field::Data;
use crate::proto::schema::{FieldData, FloatArray, FunctionScore, IDs, ScalarField, field_data};
use crate::reads;
use crate::view::View;
use prost::Message as _;
use serde_json::Value;
use vicinal_types::limits::QUERIES_MAX;

/// The members that shape an answer, with their parameters.
const SHAPE: [[&str; 2]; 5] = [
    ["offset"; 2],
    ["groupingField", "group_by_field"],
    ["groupSize", "group_size"],
    ["strictGroupSize", "strict_group_size"],
    ["orderByFields", "order_by_fields"],
];

pub(super) async fn search(asked: &Asked) -> Outcome<String> {
    let (body, collection_name) = (asked.body(), asked.collection()?);
    let input = |view: &View| match (body.one_or_more("ids"), asked.data()) {
        ([], data) => queries(view, body, data?),
        (_, Ok(data)) if !["[]", "null"].contains(&data) => {
            Err(Failure::invalid("a search takes either ids or data"))
        }
        _ => Ok(SearchInput::Ids(IDs { id_field: Some(entities::keys(asked, view, "ids")?) })),
    };
    let (_, input) = asked.cx.parse_by_view("", &collection_name, input).await?;
    let level = body.consistency()?;
    let request = SearchRequest {
        collection_name,
        partition_names: asked.partitions()?,
        output_fields: body.get("outputFields")?,
        consistency_level: level.unwrap_or_default(),
        use_default_consistency: level.is_none(),
        function_score: Some(ranker(body)?),
        ..part(body, input)?
    };
    hits(asked, reads::search(&asked.cx, request).await?).await
}

pub(super) async fn hybrid(asked: &Asked) -> Outcome<String> {
    let (body, collection_name) = (asked.body(), asked.collection()?);
    let (_, requests) =
        asked.cx.parse_by_view("", &collection_name, |view| parts(view, body)).await?;
    let (level, rerank) = (body.consistency()?, body.object("rerank")?);
    let mut rank_params =
        [body.renamed(&SHAPE)?, rerank.renamed(&[["strategy"; 2], ["params"; 2]])?].concat();
    // The first parameter of a name counts.
    rank_params.extend([pair("limit", limit(body)?), pair("params", "{}")]);
    let request = HybridSearchRequest {
        collection_name,
        requests,
        rank_params,
        partition_names: asked.partitions()?,
        output_fields: body.get("outputFields")?,
        consistency_level: level.unwrap_or_default(),
        use_default_consistency: level.is_none(),
        function_score: Some(ranker(body)?),
        ..Default::default()
    };
    hits(asked, reads::hybrid_search(&asked.cx, request).await?).await
}

fn parts(view: &View, body: Object<'_>) -> Outcome<Vec<SearchRequest>> {
    let read = |given: Object<'_>| {
        let data = given.value("data").ok_or_else(|| missing("data"))?.to_string();
        part(given, queries(view, given, &data)?)
    };
    body.objects("search")?.into_iter().map(read).collect()
}

/// What a search has, alone or within a hybrid one.
fn part(given: Object<'_>, input: SearchInput) -> Outcome<SearchRequest> {
    Ok(SearchRequest {
        dsl: given.get("filter")?,
        expr_template_values: entities::templates(given)?,
        search_params: parameters(given)?,
        search_input: Some(input),
        search_aggregation: given.value("searchAggregation").map(|_| Default::default()),
        ..Default::default()
    })
}

/// Those of the index stand in `searchParams` or `params`, or in a `params` within these.
fn parameters(given: Object<'_>) -> Outcome<Vec<KeyValuePair>> {
    const METRIC: [&str; 2] = ["metricType", "metric_type"];
    let mut all =
        [given.renamed(&SHAPE)?, given.renamed(&[["annsField", "anns_field"], METRIC])?].concat();
    let mut tuning = Vec::new();
    for key in ["searchParams", "params"] {
        let outer = given.object(key)?;
        tuning.extend(
            [outer.renamed(&[METRIC])?, outer.pairs("params")?, given.pairs(key)?].concat(),
        );
    }
    let json =
        Value::from_iter(tuning.iter().rev().map(|param| (&param.key, param.value.as_str())));
    all.extend(tuning);
    pairs::set(&mut all, pair("params", json));
    pairs::set(&mut all, pair("topk", limit(given)?));
    Ok(all)
}

fn limit(given: Object<'_>) -> Outcome<i64> {
    Ok(given.get::<Option<_>>("limit")?.unwrap_or(LIMIT))
}

fn ranker(body: Object<'_>) -> Outcome<FunctionScore> {
    let given = body.object("functionScore")?;
    Ok(FunctionScore { functions: collections::functions(given)?, params: given.pairs("params")? })
}

fn queries(view: &View, given: Object<'_>, data: &str) -> Outcome<SearchInput> {
    // This comes before the lack of an index.
    view.read_partitions(&[])?;
    let field = &view.fields[reads::searched_field(view, given.get("annsField")?)?];
    let values = values::items(data, QUERIES_MAX)
        .and_then(|all| all.into_iter().map(|json| values::vector(field, json)).collect());
    let values = values.map_err(|what| {
        wrong_format(format!("data must be a list of queries for field {}: {what}", field.name))
    })?;
    // Both enums have the same numbers for vectors.
    let kind = if field.is_function_output {
        PlaceholderType::VarChar.into()
    } else {
        field.data_type.into()
    };
    let placeholders = vec![PlaceholderValue { tag: String::new(), r#type: kind, values }];
    Ok(SearchInput::PlaceholderGroup(PlaceholderGroup { placeholders }.encode_to_vec().into()))
}

async fn hits(asked: &Asked, answer: SearchResults) -> Outcome<String> {
    let found = answer.results.unwrap_or_default();
    let named = |field_name, data| {
        let values = ScalarField { data: Some(data), ..Default::default() };
        FieldData {
            field_name,
            field: Some(field_data::Field::Scalars(values)),
            ..Default::default()
        }
    };
    let mut fields = vec![
        named("distance".to_owned(), Data::FloatData(FloatArray { data: found.scores })),
        named(found.primary_field_name, printing::keys(found.ids)),
    ];
    fields.extend(found.fields_data);
    printing::rows(asked, &fields, Some(&found.topks)).await
}
