//! One search of one vector field: a `Search`, or one of those in a `HybridSearch`.

use super::options::{self, Window, unplanned};
use super::vectors::{self, Queries};
use crate::failure::{Code, Failure, Outcome};
use crate::pairs;
use crate::proto::common::KeyValuePair;
use crate::proto::milvus::SearchRequest;
use crate::proto::milvus::search_request::SearchInput;
use crate::view::{Field, View};
use crate::zone::Zone;
use serde::Deserialize;
use serde_json::value::RawValue;
use vicinal_api::v1::{self, search_params::EffortKind};
use vicinal_types::limits::{EFFORT_MAX, K_MAX};

#[derive(Clone)]
pub(super) struct SubSearch {
    /// The place of its field in the view.
    pub(super) field: usize,
    pub(super) scale: Scale,
    /// Empty until the rows of a search by keys are read.
    pub(super) queries: Queries,
    pub(super) filter: Option<v1::Filter>,
    pub(super) window: Window,
    pub(super) radius: Option<f32>,
    pub(super) inner_radius: Option<f32>,
    pub(super) params: v1::SearchParams,
    pub(super) decimals: Option<i32>,
}

/// What kind of number a score is.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Scale {
    Distance,
    Cosine,
    Product,
    Words,
}

/// What the parts of a request share.
pub(super) struct Around<'a> {
    pub(super) view: &'a View,
    pub(super) zone: &'a Zone,
    /// The condition for the rows of its partitions.
    pub(super) within: Option<v1::Expression>,
    /// For a hybrid search. Its parts have no offset, and need no limit of their own.
    pub(super) fused: Option<Window>,
}

/// The JSON in `params`, as far as it has an effect. A number may be in quotes.
#[derive(Default, Deserialize)]
struct Tuning<'a> {
    #[serde(borrow)]
    radius: Option<&'a RawValue>,
    #[serde(borrow)]
    range_filter: Option<&'a RawValue>,
    #[serde(borrow)]
    ef: Option<&'a RawValue>,
    #[serde(borrow)]
    nprobe: Option<&'a RawValue>,
    #[serde(borrow)]
    search_list: Option<&'a RawValue>,
}

impl SubSearch {
    pub(super) fn new(around: &Around<'_>, request: &SearchRequest) -> Outcome<Self> {
        let (view, params) = (around.view, &request.search_params[..]);
        let at = searched_field(view, pairs::get(params, "anns_field").unwrap_or_default())?;
        let (field, window) = (&view.fields[at], window(params, around.fused)?);
        let scale = scale(field, pairs::get(params, "metric_type").unwrap_or_default())?;
        let condition =
            options::condition(view, &request.dsl, &request.expr_template_values, around.zone)?;
        let tuning = match pairs::get(params, "params").unwrap_or_default() {
            "" | "{}" | "null" => Tuning::default(),
            json => serde_json::from_str(json).map_err(|error| {
                Failure::invalid(format!("the search's params are no JSON object: {error}"))
            })?,
        };
        let bound = |name, inside: Option<&RawValue>| {
            inside
                .map(RawValue::get)
                .or(pairs::get(params, name))
                .map(|text| number(name, text))
                .transpose()
        };
        let (radius, inner_radius) =
            (bound("radius", tuning.radius)?, bound("range_filter", tuning.range_filter)?);
        check_range(scale, radius, inner_radius)?;
        Ok(Self {
            field: at,
            scale,
            queries: match &request.search_input {
                Some(SearchInput::PlaceholderGroup(group)) => Queries::parse(field, group.clone())?,
                Some(SearchInput::Ids(_)) if around.fused.is_none() => Queries::default(),
                Some(SearchInput::Ids(_)) => {
                    return Err(Failure::invalid("a hybrid search takes vectors, not keys"));
                }
                None => return Err(vectors::check_count(0).expect_err("a search needs a query")),
            },
            filter: condition.within(around.within.clone()).into_filter(),
            window,
            radius,
            inner_radius,
            params: v1::SearchParams {
                effort_kind: effort(view, field, &tuning)?,
                allow_cached: false,
            },
            decimals: decimals(params)?,
        })
    }
}

impl Scale {
    /// A score as a number that is greater for nearer rows.
    pub(super) fn merit(self, score: f32) -> f32 {
        if self == Self::Distance { -score } else { score }
    }
}

/// Reads `round_decimal`.
pub(super) fn decimals(params: &[KeyValuePair]) -> Outcome<Option<i32>> {
    match pairs::get(params, "round_decimal").map(|text| (text, text.parse())) {
        None | Some((_, Ok(-1))) => Ok(None),
        Some((_, Ok(decimals @ 0..=6))) => Ok(Some(decimals)),
        Some((text, _)) => Err(Failure::invalid(format!(
            "round_decimal [{text}] is invalid, should be -1 or an integer in range [0, 6]"
        ))),
    }
}

#[expect(clippy::cast_possible_truncation, reason = "the score has come from an f32")]
pub(super) fn round(scores: &mut [f32], decimals: Option<i32>) {
    let Some(factor) = decimals.map(|decimals| 10f64.powi(decimals)) else { return };
    for score in scores {
        *score = ((f64::from(*score) * factor).round() / factor) as f32;
    }
}

pub(crate) fn searched_field(view: &View, name: &str) -> Outcome<usize> {
    let mut found = view.fields.iter().enumerate().filter(|(_, field)| match name {
        "" => field.is_vector(),
        name => field.name == name,
    });
    let wrong = match (found.next(), found.next()) {
        (Some((at, field)), None) if field.is_vector() => {
            // Until it has an index, it has no metric.
            let missing = || {
                Failure::new(Code::IndexMissing, format!("index not found[field={}]", field.name))
            };
            return view.index(field).map(|_| at).ok_or_else(missing);
        }
        (Some(_), None) => format!("field ({name}) to search is not of vector data type"),
        (Some(_), Some(_)) => {
            return Err(Failure::invalid(
                "multiple anns_fields exist, please specify a anns_field in search_params",
            ));
        }
        (None, _) if name.is_empty() => {
            return Err(Failure::invalid("anns_field not found in schema"));
        }
        (None, _) => format!("failed to get field schema by name: fieldName({name}) not found"),
    };
    Err(unplanned(Failure::invalid(wrong)))
}

fn window(params: &[KeyValuePair], fused: Option<Window>) -> Outcome<Window> {
    let limit = options::integer(params, "topk")?.or(fused.map(|window| window.depth().into()));
    let limit = limit.ok_or_else(|| Failure::invalid("topk is required"))?;
    // The first iterator of pymilvus asks for a multiple of its batch, and copes with less.
    let limit = if limit > K_MAX as i64 && pairs::is_set(params, "iterator") {
        K_MAX as i64
    } else {
        limit
    };
    let limit = options::count("topk", limit)?;
    let offset = match options::integer(params, "offset")? {
        Some(offset) if offset != 0 && fused.is_none() => options::count("offset", offset)?,
        Some(_) | None => 0,
    };
    options::count("offset+topk", (offset + limit).into())?;
    Ok(Window { offset, limit })
}

/// Checks the metric that a search names, if it names one.
fn scale(field: &Field, asked: &str) -> Outcome<Scale> {
    let (name, scale) = match field.metric {
        Some(v1::Metric::L2 | v1::Metric::Unspecified) => ("L2", Scale::Distance),
        Some(v1::Metric::Hamming) => ("HAMMING", Scale::Distance),
        Some(v1::Metric::Jaccard) => ("JACCARD", Scale::Distance),
        Some(v1::Metric::Cosine) => ("COSINE", Scale::Cosine),
        None if field.is_function_output => ("BM25", Scale::Words),
        Some(v1::Metric::InnerProduct) | None => ("IP", Scale::Product),
    };
    if asked.is_empty() || asked.eq_ignore_ascii_case(name) {
        return Ok(scale);
    }
    let reason =
        format!("metric type not match: invalid parameter[expected={name}][actual={asked}]");
    Err(Failure::new(Code::Parameter, reason))
}

/// Reads a bound. One beyond the floats stands for the last of them.
fn number(name: &str, text: &str) -> Outcome<f32> {
    let number = text.trim_matches('"').parse::<f32>().ok().filter(|number| !number.is_nan());
    number.map(|number| number.clamp(f32::MIN, f32::MAX)).ok_or_else(|| {
        Failure::invalid(format!("{name} [{text}] is invalid, its type must be number"))
    })
}

fn check_range(scale: Scale, radius: Option<f32>, inner_radius: Option<f32>) -> Outcome<()> {
    match (radius, inner_radius) {
        (None, Some(_)) => Err(Failure::invalid("range_filter requires radius to be set")),
        (Some(radius), Some(inner)) if scale.merit(inner) <= scale.merit(radius) => {
            let side = if scale == Scale::Distance { "less" } else { "greater" };
            Err(Failure::invalid(format!(
                "range_filter({inner}) must be {side} than radius({radius})"
            )))
        }
        _ => Ok(()),
    }
}

/// The effort that a request gives in the unit of its field's index, if it does.
fn effort(view: &View, field: &Field, tuning: &Tuning<'_>) -> Outcome<Option<EffortKind>> {
    let kind = view.index(field).filter(|_| field.is_dense()).map_or("", |index| index.kind());
    let (name, given) = match kind.trim_start_matches("GPU_").trim_start_matches("BIN_") {
        "FLAT" | "BRUTE_FORCE" => return Ok(Some(EffortKind::Exact(true))),
        "DISKANN" => ("search_list", tuning.search_list),
        kind if kind.starts_with("HNSW") => ("ef", tuning.ef),
        kind if kind.starts_with("IVF") || kind == "SCANN" => ("nprobe", tuning.nprobe),
        _ => return Ok(None),
    };
    let Some(text) = given.map(RawValue::get) else { return Ok(None) };
    let effort = text
        .trim_matches('"')
        .trim_end_matches(".0")
        .parse::<u32>()
        .ok()
        .filter(|effort| *effort > 0);
    let effort = effort.ok_or_else(|| {
        Failure::invalid(format!(
            "Out of range in json: param '{name}' ({text}) should be a whole number from 1"
        ))
    })?;
    // No segment has more lists, and a graph gains nothing from more candidates.
    Ok(Some(EffortKind::Effort(effort.min(u32::try_from(EFFORT_MAX).expect("it is small")))))
}
