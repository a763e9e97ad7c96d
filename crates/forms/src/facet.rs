//! Facets, and what rows are grouped by.

use std::collections::HashMap;

use schemars::JsonSchema;
use serde::de::value::MapAccessDeserializer;
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use vicinal_api::v1::{self, value::Kind};
use vicinal_types::{Error, PlainJson, Result};

use crate::names::{AnyCase, shown};
use crate::stage::condition;

/// A column, a path such as `meta.brand`, a unit of time such as `month(created)`, or one of these with options.
#[derive(JsonSchema)]
#[schemars(untagged)]
pub enum Facet {
    #[expect(missing_docs, reason = "docs would describe each form apart")]
    Column(String),
    #[expect(missing_docs, reason = "likewise")]
    Options(FacetOptions),
}

/// Counts the matches by their values.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FacetOptions {
    column: String,
    /// Ascending numbers or timestamps. The ranges before, between and behind them are counted.
    #[serde(default)]
    #[schemars(with = "Vec<crate::schemas::AnyValue>")]
    bounds: Vec<PlainJson>,
    /// The most values. Default: 10.
    #[serde(default)]
    limit: u32,
    /// Which values come first. Default: `count`, those with the most rows.
    order: Option<AnyCase<GroupOrder>>,
    /// What the user has chosen here. It holds for the hits and the other facets, and not for this one.
    filter: Option<String>,
}

#[expect(missing_docs, reason = "docs would make each name a schema of its own")]
#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum GroupOrder {
    Count,
    Key,
}

struct Either;

impl GroupOrder {
    /// Its number in a message.
    pub fn number(given: Option<AnyCase<Self>>) -> i32 {
        let order = given.map(|AnyCase(order)| match order {
            Self::Count => v1::GroupOrder::Count,
            Self::Key => v1::GroupOrder::Key,
        });
        order.unwrap_or_default().into()
    }
}

impl Facet {
    /// Its filter.
    pub fn filter(&self) -> Option<&str> {
        if let Self::Options(options) = self { options.filter.as_deref() } else { None }
    }

    /// Its message, with those of the parameters that its filter names.
    ///
    /// # Errors
    /// `Invalid` for a unit of time or a bound.
    pub fn message(&self, parameters: &HashMap<String, v1::FilterValue>) -> Result<v1::Facet> {
        let options = match self {
            Self::Column(column) => &FacetOptions { column: column.clone(), ..Default::default() },
            Self::Options(options) => options,
        };
        let bound = |PlainJson(bound): &PlainJson| {
            let text = || {
                bound.as_str().map(|text| {
                    text.parse().map_or_else(|_| Kind::StringValue(text.to_owned()), Kind::IntValue)
                })
            };
            let kind = bound
                .as_i64()
                .map(Kind::IntValue)
                .or(bound.as_f64().map(Kind::DoubleValue))
                .or_else(text);
            kind.map(|kind| v1::Value { kind: Some(kind) })
                .ok_or_else(|| Error::invalid("a bound is a number or a timestamp"))
        };
        let v1::GroupColumn { column, time_unit } = group_column(&options.column)?;
        Ok(v1::Facet {
            column,
            time_unit,
            bounds: options.bounds.iter().map(bound).collect::<Result<_>>()?,
            limit: options.limit,
            order: GroupOrder::number(options.order),
            filter: options.filter.as_ref().map(|text| condition(text, parameters)),
        })
    }
}

impl<'de> Deserialize<'de> for Facet {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(Either)
    }
}

impl<'de> Visitor<'de> for Either {
    type Value = Facet;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a column, or an object with `column`")
    }

    fn visit_str<E: serde::de::Error>(self, column: &str) -> Result<Facet, E> {
        Ok(Facet::Column(column.to_owned()))
    }

    fn visit_map<A: MapAccess<'de>>(self, keys: A) -> Result<Facet, A::Error> {
        Deserialize::deserialize(MapAccessDeserializer::new(keys)).map(Facet::Options)
    }
}

/// Parts `name(column)`, with the name in capitals.
pub fn applied(text: &str) -> Option<(String, &str)> {
    let (name, column) = text.trim().strip_suffix(')')?.split_once('(')?;
    Some((name.trim().to_uppercase(), column.trim()))
}

/// Reads a column, a path, or `month(created)`.
///
/// # Errors
/// `Invalid` for an unknown unit of time.
pub fn group_column(text: &str) -> Result<v1::GroupColumn> {
    let Some((name, column)) = applied(text).filter(|(name, _)| name != "JSON_GET") else {
        return Ok(v1::GroupColumn { column: text.trim().to_owned(), time_unit: 0 });
    };
    let unit = v1::TimeUnit::from_str_name(&format!("TIME_UNIT_{name}")).ok_or_else(|| {
        let units = "second, minute, hour, day, week, month, quarter and year";
        Error::invalid(format!("{:?} names no unit of time; there are {units}", shown(text)))
    })?;
    Ok(v1::GroupColumn { column: column.to_owned(), time_unit: unit.into() })
}
