//! The keys that several paths share, in requests and in answers.

use crate::json::{AnyCase, Raw, at, entries, shown};
use crate::rows::{Encoding, Id, Integer, Parameters, integer, parameters_of};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::value::{RawValue, to_raw_value};
use std::collections::{BTreeMap, BTreeSet};
use vicinal_api::v1;
use vicinal_forms::parameter_names;
use vicinal_types::{Error, Result, limits};

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
pub(super) struct Writing {
    /// Milliseconds until the caller gives up. A write that timed out may still happen.
    pub(super) timeout_ms: u32,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
pub(super) struct Reading {
    /// How fresh the answer must be. Default: `strong`.
    consistency: Option<AnyCase<Consistency>>,
    /// The `positions` of the caller's writes and the `read_at` of its reads, for `session`.
    session: Vec<Seen>,
    /// How a replica is chosen.
    balance: Option<AnyCase<Balance>>,
    /// Accept an answer that lacks shards or segments. `missing_rows` then names them.
    pub(super) partial_ok: bool,
    /// Milliseconds until the caller gives up.
    pub(super) timeout_ms: u32,
}

#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum Consistency {
    Strong,
    Session,
    Bounded,
    Eventual,
}

#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum Balance {
    Least,
    RoundRobin,
    Hash,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "SessionPosition")]
struct Seen {
    #[schemars(with = "Integer")]
    shard: Raw,
    #[schemars(with = "Integer")]
    index: Raw,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
pub(super) struct Filtered {
    /// A condition, such as `price < {max} and category in ["a", "b"]`.
    pub(super) filter: Option<String>,
    /// The values of the `{names}` in the condition. They are never read as its text.
    #[schemars(with = "Parameters")]
    parameters: Option<Raw>,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
pub(super) struct Keyed {
    /// With a shard key: the tenant. The request sees only its rows. Ids need it, unless a row rule
    /// fixes it.
    #[schemars(with = "Option<Id>")]
    pub(super) key: Option<Raw>,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
pub(super) struct Encoded {
    /// How the vectors of the answer are written. Default: `numbers`.
    encoding: Option<AnyCase<Encoding>>,
}

/// A place in the history of a shard.
#[derive(Serialize, JsonSchema)]
pub(super) struct Position {
    shard: String,
    index: String,
}

/// What the answer of every read ends with.
#[derive(Serialize, JsonSchema)]
pub(super) struct Extent {
    /// With `partial_ok`: a line for each part that the answer lacks.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    missing_rows: Vec<String>,
    /// In a cluster: how far each shard was when it was read.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    read_at: Vec<Position>,
}

impl Reading {
    pub(super) fn options(&self) -> Result<Option<v1::ReadOptions>> {
        let consistency = self.consistency.as_ref().map(|AnyCase(level)| match level {
            Consistency::Strong => v1::Consistency::Strong,
            Consistency::Session => v1::Consistency::Session,
            Consistency::Bounded => v1::Consistency::Bounded,
            Consistency::Eventual => v1::Consistency::Eventual,
        });
        let balance = self.balance.as_ref().map(|AnyCase(way)| match way {
            Balance::Least => v1::Balance::Least,
            Balance::RoundRobin => v1::Balance::RoundRobin,
            Balance::Hash => v1::Balance::Hash,
        });
        let position = |(place, seen): (usize, &Seen)| {
            let number = |value: &RawValue| {
                let number = integer(value).ok().and_then(|number| u64::try_from(number).ok());
                let wrong = || format!("{} is no number from 0 on", shown(value.get()));
                number.ok_or_else(|| at(format!("session[{place}]"), wrong()))
            };
            Ok(v1::Position { shard: number(&seen.shard)?, index: number(&seen.index)? })
        };
        Ok(Some(v1::ReadOptions {
            consistency: consistency.unwrap_or_default().into(),
            session: self.session.iter().enumerate().map(position).collect::<Result<_>>()?,
            timeout_ms: self.timeout_ms,
            partial_ok: self.partial_ok,
            balance: balance.unwrap_or_default().into(),
            placed: false,
        }))
    }
}

impl Filtered {
    /// Drops a blank condition, and the parameters that no expression names if `is_lenient` or if it is blank.
    /// A page sends the same keys whatever its user has chosen.
    pub(super) fn drop_unused(&mut self, others: &str, is_lenient: bool) -> Result<()> {
        let is_blank = self.filter.take_if(|text| text.trim().is_empty()).is_some();
        let Some(all) = self.parameters.as_ref().filter(|_| is_lenient || is_blank) else {
            return Ok(());
        };
        let mut kept =
            entries(all, limits::FILTER_TOKENS_MAX).map_err(|of| at("parameters", of))?;
        let own = self.filter.as_deref().unwrap_or_default();
        let named = BTreeSet::from_iter(parameter_names(own).chain(parameter_names(others)));
        kept.retain(|(name, _)| named.contains(name.as_ref()));
        self.parameters = Some(to_raw_value(&BTreeMap::from_iter(kept)).expect("it was JSON"));
        Ok(())
    }

    /// Returns all parameters, and keeps those that are not those of other expressions alone.
    pub(super) fn share_with(&mut self, others: &str) -> Result<Option<Raw>> {
        let Some(all) = self.parameters.take() else { return Ok(None) };
        let mut kept =
            entries(&all, limits::FILTER_TOKENS_MAX).map_err(|of| at("parameters", of))?;
        let [own, others] = [self.filter.as_deref().unwrap_or_default(), others]
            .map(|text| BTreeSet::from_iter(parameter_names(text)));
        kept.retain(|(name, _)| own.contains(name.as_ref()) || !others.contains(name.as_ref()));
        self.parameters = Some(to_raw_value(&BTreeMap::from_iter(kept)).expect("it was JSON"));
        Ok(Some(all))
    }

    pub(super) fn message(self) -> Result<Option<v1::Filter>> {
        filter_of(self.filter, self.parameters.as_deref())
    }
}

impl Encoded {
    pub(super) fn get(&self) -> Encoding {
        self.encoding.as_ref().map(|given| given.0).unwrap_or_default()
    }
}

impl Extent {
    pub(super) fn new(missing_rows: Vec<String>, read_at: &[v1::Position]) -> Self {
        Self { missing_rows, read_at: positions(read_at) }
    }
}

pub(super) fn filter_of(
    text: Option<String>,
    parameters: Option<&RawValue>,
) -> Result<Option<v1::Filter>> {
    let parameters = parameters_of(parameters)?;
    if text.is_none() && !parameters.is_empty() {
        return Err(Error::invalid("there are `parameters`, but no condition that names them"));
    }
    Ok(text.map(|text| v1::Filter { form: Some(v1::filter::Form::Text(text)), parameters }))
}

pub(super) fn positions(all: &[v1::Position]) -> Vec<Position> {
    let each =
        |of: &v1::Position| Position { shard: of.shard.to_string(), index: of.index.to_string() };
    all.iter().map(each).collect()
}

pub(super) fn cursor_of(text: &str) -> Result<Vec<u8>> {
    let wrong = |_| at("cursor", "it is not the `next` of an answer; pass that as it is");
    URL_SAFE_NO_PAD.decode(text).map_err(wrong)
}

pub(super) fn next_of(cursor: &[u8]) -> Option<String> {
    (!cursor.is_empty()).then(|| URL_SAFE_NO_PAD.encode(cursor))
}
