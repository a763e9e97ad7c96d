//! Enums, values and index parameters, between `vicinal-types` and messages.

use crate::v1::{self, value::Kind};
use vicinal_types::{
    Error, Ids, IndexSpec, RecallTarget, Result, ScalarType, ScalarValue, SegmentLimits, TenantKey,
};

/// Pairs enums whose variants have the same names. Messages number them from 1, and callers may send
/// `$least` and above. With `or`, the enum of `vicinal-types` may have more variants.
macro_rules! enums {
    ($($name:ident from $least:literal [$($variant:ident),+] $(or $other:ident)?;)+) => {$(
        impl From<vicinal_types::$name> for v1::$name {
            fn from(value: vicinal_types::$name) -> Self {
                match value { $(vicinal_types::$name::$variant => Self::$variant,)+ $(_ => Self::$other,)? }
            }
        }
        impl v1::$name {
            /// Reads the number in a message. None if it is left out, and `Invalid` if it is unknown.
            pub fn read(number: i32) -> Result<Option<vicinal_types::$name>> {
                match Self::try_from(number) {
                    Ok(Self::Unspecified) => Ok(None),
                    $(Ok(Self::$variant) => Ok(Some(vicinal_types::$name::$variant)),)+
                    Err(_) => Err(unknown(number, stringify!($name), $least..=[$(Self::$variant),+].len())),
                }
            }
        }
    )+};
}

enums! {
    ColumnIndex from 0 [Auto, None, Bitmap, Sorted, Inverted, Trigram];
    ElementType from 0 [F32, F16, Bf16, I8, U8, Binary];
    IdType from 0 [Int64, String];
    IndexCodes from 0 [Auto, None, Sq8, Sq4, Rabitq, Inlined];
    IndexEngine from 0 [Native, HnswRs, Faiss];
    IndexKind from 0 [Auto, Flat, Hnsw, IvfFlat, IvfSq8, IvfPq, IvfRabitq, Scann];
    IndexLayout from 0 [Memory, Paged];
    IndexObjective from 0 [Latency, Throughput, Memory];
    Metric from 1 [L2, InnerProduct, Cosine, Hamming, Jaccard];
    Nearer from 0 [Lower, Higher];
    Replication from 0 [Quorum, Sync, Async] or Unspecified;
    ScalarType from 1 [Bool, Int8, Int16, Int32, Int64, Float32, Float64, String, Timestamp, Json] or Unspecified;
    Tier from 0 [Near, Far] or Unspecified;
}

fn unknown(number: i32, name: &str, known: std::ops::RangeInclusive<usize>) -> Error {
    Error::invalid(format!("{number} is no {name}; use {} to {}", known.start(), known.end()))
}

/// The value of a field in which zero means the default.
pub fn or<T: Default + PartialEq>(given: T, default: T) -> T {
    if given == T::default() { default } else { given }
}

impl From<IndexSpec> for v1::IndexSpec {
    fn from(index: IndexSpec) -> Self {
        Self {
            kind: v1::IndexKind::from(index.kind).into(),
            engine: v1::IndexEngine::from(index.engine).into(),
            objective: v1::IndexObjective::from(index.objective).into(),
            min_recall: index.min_recall.get(),
            memory_budget: index.memory_budget,
            codes: v1::IndexCodes::from(index.codes).into(),
            layout: v1::IndexLayout::from(index.layout).into(),
            m: index.m,
            ef_construction: index.ef_construction,
            lists: index.lists,
            pq_bits: index.pq_bits,
            pq_subvectors: index.pq_subvectors,
            flat_below_rows: index.flat_below_rows,
            dimensions: (index.dimensions > 0).then_some(index.dimensions),
        }
    }
}

impl v1::IndexSpec {
    /// Reads the parameters. Those that are left out come from `default`.
    pub fn read(self, default: IndexSpec) -> Result<IndexSpec> {
        let min_recall = (self.min_recall != 0.0).then(|| RecallTarget::new(self.min_recall));
        Ok(IndexSpec {
            kind: v1::IndexKind::read(self.kind)?.unwrap_or(default.kind),
            engine: v1::IndexEngine::read(self.engine)?.unwrap_or(default.engine),
            objective: v1::IndexObjective::read(self.objective)?.unwrap_or(default.objective),
            min_recall: min_recall.transpose()?.unwrap_or(default.min_recall),
            memory_budget: or(self.memory_budget, default.memory_budget),
            codes: v1::IndexCodes::read(self.codes)?.unwrap_or(default.codes),
            layout: v1::IndexLayout::read(self.layout)?.unwrap_or(default.layout),
            m: or(self.m, default.m),
            ef_construction: or(self.ef_construction, default.ef_construction),
            lists: or(self.lists, default.lists),
            pq_bits: or(self.pq_bits, default.pq_bits),
            pq_subvectors: or(self.pq_subvectors, default.pq_subvectors),
            flat_below_rows: or(self.flat_below_rows, default.flat_below_rows),
            dimensions: self.dimensions.unwrap_or(default.dimensions),
        })
    }

    /// Reads parameters that are all given, as in a description. A zero stays zero.
    pub fn read_whole(self) -> Result<IndexSpec> {
        self.read(IndexSpec {
            m: 0,
            ef_construction: 0,
            flat_below_rows: 0,
            ..IndexSpec::default()
        })
    }
}

impl From<SegmentLimits> for v1::SegmentLimits {
    fn from(SegmentLimits { max_rows, max_bytes, max_interval_s }: SegmentLimits) -> Self {
        Self { max_rows, max_bytes, max_interval_s }
    }
}

impl v1::SegmentLimits {
    /// Reads the limits. Those that are left out come from `default`.
    pub fn read(self, default: SegmentLimits) -> SegmentLimits {
        SegmentLimits {
            max_rows: or(self.max_rows, default.max_rows),
            max_bytes: or(self.max_bytes, default.max_bytes),
            max_interval_s: or(self.max_interval_s, default.max_interval_s),
        }
    }
}

impl v1::ScalarColumn {
    /// A column with a value in every row.
    pub fn new(name: String, scalar: ScalarType) -> Self {
        let single = v1::ScalarType::from(scalar.item().map_or(scalar, |item| item.scalar()));
        Self { name, r#type: single.into(), is_array: scalar.item().is_some(), ..Self::default() }
    }

    /// Reads its type.
    pub fn scalar(&self) -> Result<ScalarType> {
        let column = &self.name;
        let Some(single) = v1::ScalarType::read(self.r#type)? else {
            return Err(Error::invalid(format!(
                "column `{column}` names no type; use BOOL, INT8 to INT64, FLOAT32, FLOAT64, STRING, TIMESTAMP or JSON"
            )));
        };
        if self.is_array { single.array() } else { Some(single) }.ok_or_else(|| {
            Error::invalid(format!(
                "column `{column}` cannot hold arrays of {single}; a JSON document may be an array itself"
            ))
        })
    }
}

impl From<ScalarValue> for v1::Value {
    fn from(value: ScalarValue) -> Self {
        let kind = match value {
            ScalarValue::Bool(value) => Kind::BoolValue(value),
            ScalarValue::Int(value) => Kind::IntValue(value),
            ScalarValue::Float(value) => Kind::DoubleValue(value),
            ScalarValue::Text(text) => Kind::StringValue(text),
            ScalarValue::Array(items) => Kind::ListValue(v1::ValueList {
                values: items.into_iter().map(Self::from).collect(),
            }),
        };
        Self { kind: Some(kind) }
    }
}

impl From<TenantKey> for v1::Value {
    fn from(key: TenantKey) -> Self {
        Self::from(match key {
            TenantKey::Int(key) => ScalarValue::Int(key),
            TenantKey::Str(key) => ScalarValue::Text(key),
        })
    }
}

impl v1::Value {
    /// Reads a value. Nested lists are refused, which bounds the depth.
    pub fn read(self) -> Result<ScalarValue, &'static str> {
        let Some(Kind::ListValue(list)) = self.kind else { return single(self) };
        list.values.into_iter().map(single).collect::<Result<_, _>>().map(ScalarValue::Array)
    }

    /// Reads a value that is null if it has no kind.
    pub fn read_nullable(self) -> Result<Option<ScalarValue>, &'static str> {
        self.kind.is_some().then(|| self.read()).transpose()
    }
}

fn single(value: v1::Value) -> Result<ScalarValue, &'static str> {
    match value.kind {
        Some(Kind::BoolValue(value)) => Ok(ScalarValue::Bool(value)),
        Some(Kind::IntValue(value)) => Ok(ScalarValue::Int(value)),
        Some(Kind::DoubleValue(value)) => Ok(ScalarValue::Float(value)),
        Some(Kind::StringValue(text)) => Ok(ScalarValue::Text(text)),
        Some(Kind::ListValue(_)) => Err("a list holds single values, not lists"),
        None => Err("the value is empty; set one of its kinds, or leave it out"),
    }
}

impl From<Ids> for v1::Ids {
    fn from(ids: Ids) -> Self {
        let kind = match ids {
            Ids::Int(values) => v1::ids::Kind::Ints(v1::IntIds { values }),
            Ids::Str(values) => v1::ids::Kind::Strings(v1::StringIds { values }),
        };
        Self { kind: Some(kind) }
    }
}
