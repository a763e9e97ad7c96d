//! Writes a collection's declaration as `PUT` takes it.

use crate::json::{Raw, is_null, raw};
use crate::rows::Typed;
use serde::{Serialize, Serializer};
use serde_json::value::RawValue;
use vicinal_api::v1::{self, value::Kind};
use vicinal_types::{ArrayItem, Error, Result, ScalarType};

/// Keys in their order, without those that are null.
struct Object<'a>(&'a [(&'a str, Raw)]);

impl Serialize for Object<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let given = self.0.iter().filter(|(_, value)| !is_null(value));
        to.collect_map(given.map(|(key, value)| (key, value)))
    }
}

macro_rules! object {
    ($($key:literal: $value:expr),+ $(,)?) => { raw(&Object(&[$(($key, raw(&$value))),+])) };
}

/// It has no name, so it also makes another collection of the same kind.
pub(super) fn declared(spec: &v1::CollectionSpec) -> Result<Raw> {
    let sparse = spec.sparse.iter().flat_map(|all| &all.columns).map(|of| {
        let element = v1::ElementType::read(of.element)?;
        Ok(object! { "name": of.name, "sparse": true, "element": element, "nullable": of.nullable })
    });
    let multi = spec.multi.iter().flat_map(|all| &all.columns).map(|of| {
        Ok(object! {
            "name": of.name, "multi": true, "dimension": of.dimension,
            "element": v1::ElementType::read(of.element)?, "metric": v1::Metric::read(of.metric)?,
            "nullable": of.nullable,
        })
    });
    let vectors = spec.vectors.iter().map(vector).chain(sparse).chain(multi);
    let (scaling, texts) = (spec.scaling.clone().unwrap_or_default(), spec.texts.as_ref());
    Ok(object! {
        "id": v1::IdType::read(spec.id_type)?,
        "vectors": vectors.collect::<Result<Vec<_>>>()?,
        "default_vector": set(&spec.default_vector),
        "columns": spec.columns.iter().map(column).collect::<Result<Vec<_>>>()?,
        "texts": Vec::from_iter(texts.iter().flat_map(|all| &all.indexes).map(text_index)),
        "default_text": texts.and_then(|all| set(&all.default_text)),
        "ttl": spec.ttl.as_ref().map(|ttl| object! { "column": ttl.column }),
        "shard_key": set(&scaling.shard_key), "shards": set(&spec.shards),
        "auto_split": scaling.auto_split, "split_above_bytes": set(&scaling.split_above_bytes),
        "replicas": set(&spec.replicas), "readers": spec.readers,
        "replication": v1::Replication::read(scaling.replication)?,
        "sync_wait_ms": set(&scaling.sync_wait_ms), "sync_strict": scaling.sync_strict,
        "tier": v1::Tier::read(spec.tier)?, "far_above_bytes": spec.far_above_bytes,
        "segments": spec.segments.map(|of| object! {
            "max_rows": of.max_rows, "max_bytes": of.max_bytes, "max_interval_s": of.max_interval_s,
        }),
    })
}

/// None for what a message has in place of a value that is left out.
fn set<T: Default + PartialEq>(value: &T) -> Option<&T> {
    (*value != T::default()).then_some(value)
}

fn vector(of: &v1::VectorColumn) -> Result<Raw> {
    Ok(object! {
        "name": of.name, "dimension": of.dimension, "element": v1::ElementType::read(of.element)?,
        "metric": v1::Metric::read(of.metric)?, "nullable": of.nullable, "any_metric": of.any_metric,
        "embed": of.embed.as_ref().map(|of| object! {
            "model": of.model, "from": Vec::from_iter([&of.from].into_iter().chain(&of.also_from)),
            "own_name": set(&of.own_name), "query_prefix": of.query_prefix, "row_prefix": of.row_prefix,
        }),
        "index": of.index.map(v1::IndexSpec::read_whole).transpose()?,
    })
}

fn column(of: &v1::ScalarColumn) -> Result<Raw> {
    let kind = of.scalar()?;
    let default = match of.default_value.as_ref().and_then(|value| value.kind.as_ref()) {
        Some(Kind::StringValue(text)) if kind == ScalarType::Json => {
            RawValue::from_string(text.clone())
                .map_err(|error| Error::internal("a stored default is no JSON").caused_by(error))?
        }
        value => raw(&Typed(value, kind.item().map_or(kind, ArrayItem::scalar))),
    };
    Ok(object! {
        "name": of.name, "type": kind.name(), "nullable": of.nullable, "default": default,
        "index": v1::ColumnIndex::read(of.index)?, "far": of.far,
    })
}

fn text_index(of: &v1::TextIndex) -> Raw {
    let weights = Vec::from_iter(of.columns.iter().map(|of| (of.name.as_str(), raw(&of.weight))));
    let stop_words = of.stop_words.as_ref().map(|of| match of.language.as_str() {
        "" => raw(&of.words),
        language => raw(&Object(&[(language, raw(&of.words))])),
    });
    let synonym = |of: &v1::Synonym| {
        let ways = of.words.iter().map(|word| (word.as_str(), raw(&of.also)));
        if of.also.is_empty() { raw(&of.words) } else { raw(&Object(&Vec::from_iter(ways))) }
    };
    object! {
        "name": of.name, "columns": Object(&weights), "language": set(&of.language),
        "split": of.split, "accents": of.accents, "positions": of.positions, "k1": of.k1, "b": of.b,
        "symbols": of.symbols, "stop_words": stop_words,
        "synonyms": of.synonyms.as_ref().map(|all| Vec::from_iter(all.entries.iter().map(synonym))),
    }
}
