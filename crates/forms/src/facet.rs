//! Facets, and what rows are grouped by.

use std::collections::HashMap;

use schemars::JsonSchema;
use serde::de::value::MapAccessDeserializer;
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use vicinal_api::v1::{self, value::Kind};
use vicinal_types::limits::{FACETS_MAX, RANGE_BOUNDS_MAX};
use vicinal_types::{Error, Result};

use crate::lists::Bounded;
use crate::names::{AnyCase, shown};
use crate::stage::condition;

/// A column, a path such as `meta.brand`, a unit of time such as `month(created)`, `min_max(price)` for the ends
/// of a slider, or one of these with options.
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
    #[serde(default, deserialize_with = "bounds")]
    #[schemars(with = "Vec<crate::schemas::AnyValue>")]
    bounds: Vec<Bound>,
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

/// A number or a timestamp.
struct Bound(Kind);

struct AnyBound;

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
    /// Reads the facets of a search, or the keys of its order.
    ///
    /// # Errors
    /// At the first one that is too many.
    pub fn read_list<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
        from: D,
    ) -> Result<Vec<T>, D::Error> {
        let refusal =
            || format!("a search has at most {FACETS_MAX} facets, and as many keys in `order_by`");
        Bounded::<T> { max: FACETS_MAX, count: |_| 1, refusal }.read(from)
    }

    /// Its filter.
    pub fn filter(&self) -> Option<&str> {
        if let Self::Options(options) = self { options.filter.as_deref() } else { None }
    }

    /// Its message, with those of the parameters that its filter names.
    ///
    /// # Errors
    /// `Invalid` for a unit of time.
    pub fn message(&self, parameters: &HashMap<String, v1::FilterValue>) -> Result<v1::Facet> {
        let options = match self {
            Self::Column(column) => &FacetOptions { column: column.clone(), ..Default::default() },
            Self::Options(options) => options,
        };
        let bound = |Bound(kind): &Bound| v1::Value { kind: Some(kind.clone()) };
        let filter = options.filter.as_ref().filter(|text| !text.trim().is_empty());
        Ok(v1::Facet {
            bounds: options.bounds.iter().map(bound).collect(),
            limit: options.limit,
            order: GroupOrder::number(options.order),
            filter: filter.map(|text| condition(text, parameters)),
            ..facet_column(&options.column)?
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

impl<'de> Deserialize<'de> for Bound {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(AnyBound).map(Self)
    }
}

impl Visitor<'_> for AnyBound {
    type Value = Kind;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a number or a timestamp")
    }

    fn visit_i64<E: serde::de::Error>(self, number: i64) -> Result<Kind, E> {
        Ok(Kind::IntValue(number))
    }

    fn visit_u64<E: serde::de::Error>(self, number: u64) -> Result<Kind, E> {
        Ok(i64::try_from(number).map_or(Kind::DoubleValue(number as f64), Kind::IntValue))
    }

    fn visit_f64<E: serde::de::Error>(self, number: f64) -> Result<Kind, E> {
        Ok(Kind::DoubleValue(number))
    }

    fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<Kind, E> {
        Ok(text.parse().map_or_else(|_| Kind::StringValue(text.to_owned()), Kind::IntValue))
    }
}

fn bounds<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<Bound>, D::Error> {
    let refusal = || format!("a facet has at most {RANGE_BOUNDS_MAX} bounds");
    Bounded::<Bound> { max: RANGE_BOUNDS_MAX, count: |_| 1, refusal }.read(from)
}

/// Parts `name(column)`, with the name in capitals.
pub fn applied(text: &str) -> Option<(String, &str)> {
    let (name, column) = text.trim().strip_suffix(')')?.split_once('(')?;
    Some((name.trim().to_uppercase(), column.trim()))
}

/// Reads what a facet is of: a column, a path, `month(created)` or `min_max(price)`.
///
/// # Errors
/// `Invalid` for an unknown unit of time.
pub fn facet_column(text: &str) -> Result<v1::Facet> {
    if let Some((_, column)) = applied(text).filter(|(name, _)| name == "MIN_MAX") {
        return Ok(v1::Facet { column: column.to_owned(), min_max: true, ..Default::default() });
    }
    let v1::GroupColumn { column, time_unit } = group_column(text)?;
    Ok(v1::Facet { column, time_unit, ..Default::default() })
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
