//! What all reads have: freshness, a filter, a window, and parameters as strings.

use crate::context::Context;
use crate::failure::{Code, Failure, Outcome};
use crate::filter::{self, Condition};
use crate::proto::common::{ConsistencyLevel, KeyValuePair};
use crate::proto::schema::TemplateValue;
use crate::view::View;
use crate::zone::Zone;
use crate::{pairs, timestamps};
use std::collections::HashMap;
use vicinal_api::v1;
use vicinal_types::limits::K_MAX;
use vicinal_types::{Error, ErrorKind};

/// Milliseconds after a client's own write in which it reads strongly. No replica that answers
/// bounded reads is nearly as far behind.
const OWN_WRITE_MS: u64 = 10_000;

/// These stand for levels in `guarantee_timestamp`, and are no times.
const EVENTUALLY_TIMESTAMP: u64 = 1;
const BOUNDED_TIMESTAMP: u64 = 2;

/// How fresh a request wants its answer.
#[derive(Clone, Copy)]
pub(super) struct Freshness {
    /// None for the collection's.
    pub(super) level: Option<ConsistencyLevel>,
    pub(super) guarantee_timestamp: u64,
    pub(super) is_iterator: bool,
}

/// The part of an answer that a request wants.
#[derive(Clone, Copy)]
pub(super) struct Window {
    pub(super) offset: u32,
    pub(super) limit: u32,
}

impl Freshness {
    pub(super) fn options(self, cx: &Context, view: &View) -> v1::ReadOptions {
        let consistency = self.consistency(view.consistency, || cx.unix_micros() / 1_000);
        let mut options = v1::ReadOptions { consistency: consistency.into(), ..Default::default() };
        if self.is_iterator {
            options.set_balance(v1::Balance::Hash);
        }
        options
    }

    fn consistency(
        self,
        default: ConsistencyLevel,
        now_ms: impl FnOnce() -> u64,
    ) -> v1::Consistency {
        let timestamp = self.guarantee_timestamp;
        let has_written = || {
            timestamp > BOUNDED_TIMESTAMP
                && now_ms() < timestamps::unix_ms(timestamp) + OWN_WRITE_MS
        };
        if self.is_iterator || (self.level.is_none() && has_written()) {
            return v1::Consistency::Strong;
        }
        match (self.level, self.level.unwrap_or(default), timestamp) {
            // Old clients name no level, and say it by the timestamp.
            (Some(ConsistencyLevel::Strong), _, BOUNDED_TIMESTAMP)
            | (_, ConsistencyLevel::Bounded, _) => v1::Consistency::Bounded,
            (Some(ConsistencyLevel::Strong), _, EVENTUALLY_TIMESTAMP)
            | (_, ConsistencyLevel::Eventually, _) => v1::Consistency::Eventual,
            _ => v1::Consistency::Strong,
        }
    }
}

impl Window {
    /// Reads `limit` and `offset`. Without a limit, the offset does not count.
    pub(super) fn of(params: &[KeyValuePair]) -> Outcome<Option<Self>> {
        let Some(limit) = integer(params, "limit")? else { return Ok(None) };
        let offset = integer(params, "offset")?.unwrap_or(0);
        let depth = offset.saturating_add(limit);
        let wrong = match (u32::try_from(offset), u32::try_from(limit)) {
            _ if offset < 0 => format!("offset [{offset}] is invalid, should be gte than 0"),
            _ if limit <= 0 => format!("limit [{limit}] is invalid, should be greater than 0"),
            (Ok(offset), Ok(limit)) if depth <= K_MAX as i64 => {
                return Ok(Some(Self { offset, limit }));
            }
            _ => format!("(offset+limit) should be in range [1, {K_MAX}], but got {depth}"),
        };
        Err(Failure::invalid(format!("invalid max query result window, {wrong}")))
    }

    /// The rows up to its end.
    pub(super) fn depth(self) -> u32 {
        self.offset + self.limit
    }
}

pub(super) fn integer(params: &[KeyValuePair], key: &str) -> Outcome<Option<i64>> {
    let parse = |text: &str| {
        text.parse().map_err(|_| Failure::invalid(format!("{key} [{text}] is invalid")))
    };
    pairs::get(params, key).map(parse).transpose()
}

/// Checks a number of hits or of queries.
pub(super) fn count(name: &str, value: i64) -> Outcome<u32> {
    u32::try_from(value).ok().filter(|count| (1..=K_MAX).contains(&(*count as usize))).ok_or_else(
        || {
            Failure::invalid(format!(
                "{name} [{value}] is invalid, it should be in range [1, {K_MAX}], but got {value}"
            ))
        },
    )
}

/// Checks the parameters that every read may have.
pub(super) fn check_params(view: &View, params: &[KeyValuePair]) -> Outcome<()> {
    // It lets Milvus answer sooner, without the newest rows. We always read them.
    if pairs::get(params, "ignore_growing").is_some_and(|text| pairs::flag(text).is_none()) {
        return Err(Failure::invalid("parse ignore growing field failed"));
    }
    if let Some(id) = integer(params, "collection_id")?.filter(|id| *id > 0 && *id != view.id()) {
        return Err(Failure::invalid(format!(
            "collection id {id} of the request is not consistent to {}; the alias or database may have been changed",
            view.id()
        )));
    }
    let lacking = [("order_by_fields", "order_by"), ("rls_principal", "row policies")];
    match lacking
        .into_iter()
        .find(|(key, _)| pairs::get(params, key).is_some_and(|text| !text.is_empty()))
    {
        Some((_, feature)) => Err(Failure::unimplemented(feature)),
        None => Ok(()),
    }
}

/// Refuses a request that names a namespace.
pub(super) fn check_namespace(namespace: Option<&str>) -> Outcome<()> {
    match namespace {
        None | Some("") => Ok(()),
        Some(_) => Err(Failure::unimplemented("namespaces")),
    }
}

/// Reads the filter of a query or a search.
pub(super) fn condition(
    view: &View,
    text: &str,
    templates: &HashMap<String, TemplateValue>,
    zone: &Zone,
) -> Outcome<Condition> {
    filter::parse(view, text, templates, zone).map_err(|failure| {
        match failure.code() == Code::Parameter {
            true => unplanned(failure),
            false => failure,
        }
    })
}

/// The failure of one of our handlers. What only they know of a filter gets Milvus' words too.
pub(super) fn refusal(error: Error) -> Failure {
    let is_of_filter =
        error.kind() == ErrorKind::Invalid && error.to_string().starts_with("filter, ");
    match Failure::from(error) {
        failure if is_of_filter => {
            unplanned(failure.reworded(|why| format!("cannot parse expression: {why}")))
        }
        failure => failure,
    }
}

pub(super) fn unplanned(failure: Failure) -> Failure {
    failure.reworded(|reason| format!("failed to create query plan: {reason}"))
}
