//! Milvus' types of indexes and their parameters, as ours.
//!
//! A number that Milvus takes and we do not becomes the nearest that we take. It changes only how
//! the index is built.

use crate::failure::{Code, Failure, Outcome};
use crate::pairs::{self, pair};
use crate::proto::common::KeyValuePair;
use crate::proto::schema::{DataType, FieldSchema};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use vicinal_api::v1::{self, ColumnIndex, IndexCodes, IndexKind, Metric};
use vicinal_types::{PlainJson, limits};

pub(super) const AUTO: &str = "AUTOINDEX";

const DENSE: [(&str, IndexKind); 18] = [
    (AUTO, IndexKind::Auto),
    ("FLAT", IndexKind::Flat),
    ("IVF_FLAT", IndexKind::IvfFlat),
    ("IVF_SQ8", IndexKind::IvfSq8),
    ("IVF_PQ", IndexKind::IvfPq),
    ("IVF_RABITQ", IndexKind::IvfRabitq),
    ("SCANN", IndexKind::Scann),
    ("HNSW", IndexKind::Hnsw),
    ("HNSW_SQ", IndexKind::Hnsw),
    ("HNSW_PQ", IndexKind::Hnsw),
    ("HNSW_PRQ", IndexKind::Hnsw),
    ("DISKANN", IndexKind::Hnsw),
    ("AISAQ", IndexKind::Hnsw),
    ("GPU_BRUTE_FORCE", IndexKind::Flat),
    ("GPU_IVF_FLAT", IndexKind::IvfFlat),
    ("GPU_IVF_SQ8", IndexKind::IvfSq8),
    ("GPU_IVF_PQ", IndexKind::IvfPq),
    ("GPU_CAGRA", IndexKind::Hnsw),
];

/// We have no lists of binary vectors.
const BINARY: [(&str, IndexKind); 4] = [
    (AUTO, IndexKind::Auto),
    ("BIN_FLAT", IndexKind::Flat),
    ("BIN_IVF_FLAT", IndexKind::Auto),
    ("HNSW", IndexKind::Hnsw),
];

const SPARSE: [&str; 3] = [AUTO, "SPARSE_INVERTED_INDEX", "SPARSE_WAND"];

const SCALAR: [&str; 7] = [AUTO, "INVERTED", "BITMAP", "STL_SORT", "TRIE", "NGRAM", "HYBRID"];

const CASTS: [&str; 7] =
    ["BOOL", "DOUBLE", "VARCHAR", "JSON", "ARRAY_BOOL", "ARRAY_DOUBLE", "ARRAY_VARCHAR"];

/// The parameters of a request, with the members of a nested `params` among the others.
pub(super) struct Params(BTreeMap<String, String>);

impl Params {
    /// Reads them, and fills in the type and the metric that Milvus would choose for the field.
    pub(super) fn new(asked: &[KeyValuePair], field: &FieldSchema) -> Outcome<Self> {
        let mut all = BTreeMap::new();
        for KeyValuePair { key, value } in asked {
            if key != "params" {
                all.insert(key.clone(), value.clone());
                continue;
            }
            let nested: Option<BTreeMap<String, PlainJson>> = serde_json::from_str(value)
                .map_err(|error| wrong(format!("`params` is no JSON object: {error}")))?;
            let given = nested.into_iter().flatten().filter(|(_, value)| !value.0.is_null());
            for (key, PlainJson(value)) in given {
                all.insert(key, value.as_str().map_or_else(|| value.to_string(), str::to_owned));
            }
        }
        all.retain(|_, value| !value.is_empty());
        all.entry("index_type".to_owned())
            .or_insert_with(|| AUTO.to_owned())
            .make_ascii_uppercase();
        if super::fields::is_vector(field) {
            let metric = || default_metric(field).to_owned();
            all.entry("metric_type".to_owned()).or_insert_with(metric).make_ascii_uppercase();
        }
        let params = Self(all);
        params.check_known()?;
        params.get("mmap.enabled").map_or(Ok(()), |value| check_switch("mmap.enabled", value))?;
        Ok(params)
    }

    pub(super) fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(String::as_str)
    }

    pub(super) fn pairs(&self) -> Vec<KeyValuePair> {
        self.0.iter().map(|(key, value)| pair(key, value)).collect()
    }

    /// Gives a dense column its metric and its index.
    pub(super) fn declare_dense(
        &self,
        field: &FieldSchema,
        column: &mut v1::VectorColumn,
    ) -> Outcome<()> {
        let is_binary = field.data_type() == DataType::BinaryVector;
        let (name, kinds) = (self.kind(), if is_binary { &BINARY[..] } else { &DENSE });
        let found = kinds.iter().find(|(known, _)| *known == name);
        let kind = found.ok_or_else(|| self.misfit(field))?.1;
        column.set_metric(self.metric(is_binary)?);
        if self.number("dim", 1..=u32::MAX)?.is_some_and(|dim| dim != column.dimension) {
            return Err(wrong(format!(
                "dimension mismatch, dimension in schema: {}",
                column.dimension
            )));
        }
        let mut index = v1::IndexSpec { kind: kind.into(), ..Default::default() };
        if name.contains("IVF") || kind == IndexKind::Scann {
            let lists = self.number("nlist", 1..=limits::LISTS_MAX)?;
            index.lists = lists.filter(|_| !is_binary).unwrap_or(0);
        }
        if name.starts_with("HNSW") {
            index.m = self.number("M", 2..=2_048)?.map_or(0, |m| m.min(limits::GRAPH_M_MAX));
            let ef = self.number("efConstruction", 1..=i32::MAX.cast_unsigned())?;
            index.ef_construction = ef.map_or(0, |ef| ef.clamp(4, limits::EF_CONSTRUCTION_MAX));
        }
        match name {
            "FLAT" | "BIN_FLAT" | "GPU_BRUTE_FORCE" => index.set_codes(IndexCodes::None),
            "HNSW_SQ" => index.set_codes(IndexCodes::Sq8),
            "HNSW_PQ" | "HNSW_PRQ" => index.set_codes(IndexCodes::Sq4),
            "DISKANN" | "AISAQ" => index.set_layout(v1::IndexLayout::Paged),
            "IVF_PQ" | "GPU_IVF_PQ" => self.declare_products(&mut index, column.dimension)?,
            _ => {}
        }
        column.index = Some(index);
        Ok(())
    }

    /// Checks the index of a sparse field. Its postings are there anyway.
    pub(super) fn check_sparse(&self, field: &FieldSchema) -> Outcome<()> {
        if !SPARSE.contains(&self.kind()) {
            return Err(self.misfit(field));
        }
        self.fraction("drop_ratio_build", 0.0..=1.0_f32.next_down())?;
        let algorithm = self.get("inverted_index_algo").unwrap_or("DAAT_WAND");
        if ![
            "TAAT_NAIVE",
            "DAAT_WAND",
            "DAAT_MAXSCORE",
            "BLOCK_MAX_WAND",
            "BLOCK_MAX_MAXSCORE",
            "SINDI",
        ]
        .contains(&algorithm)
        {
            return Err(wrong(format!(
                "sparse inverted index algo {algorithm} not found or not supported"
            )));
        }
        Err(wrong(match (self.get("metric_type").unwrap_or_default(), field.is_function_output) {
            ("IP", false) | ("BM25", true) => return Ok(()),
            ("BM25", false) => "only BM25 Function output field support BM25 metric type".into(),
            (metric, true) => {
                format!(
                    "index metric type of BM25 function output field must be BM25, got {metric}"
                )
            }
            (_, false) => "only IP&BM25 is the supported metric type for sparse index".into(),
        }))
    }

    pub(super) fn declare_bm25(&self, index: &mut v1::TextIndex) -> Outcome<()> {
        index.k1 = self.fraction("bm25_k1", 0.0..=3.0)?;
        index.b = self.fraction("bm25_b", 0.0..=1.0)?;
        Ok(())
    }

    /// The index of a scalar field's column.
    pub(super) fn scalar(&self, field: &FieldSchema) -> Outcome<ColumnIndex> {
        use DataType::{Array, Bool, Double, Float, Json, Timestamptz, VarChar};
        let kind = field.data_type();
        let single = if kind == Array { field.element_type() } else { kind };
        let refusal = match self.kind() {
            name if !SCALAR.contains(&name) => return Err(self.misfit(field)),
            _ if kind == Json => return self.check_json().map(|()| ColumnIndex::Auto),
            "BITMAP" if field.is_primary_key => "create bitmap index on primary key not supported",
            "BITMAP" if matches!(single, Float | Double | Timestamptz) => {
                "bitmap index are only supported on bool, int, string and array field"
            }
            "BITMAP" if kind != Array => return Ok(ColumnIndex::Bitmap),
            "STL_SORT" if matches!(kind, Bool | Array) => {
                "STL_SORT are only supported on numeric, varchar or timestamptz field"
            }
            "TRIE" if kind != VarChar => "TRIE are only supported on varchar field",
            "STL_SORT" | "TRIE" => return Ok(ColumnIndex::Sorted),
            "NGRAM" if kind != VarChar => {
                "ngram index can only be created on VARCHAR or JSON field"
            }
            "NGRAM" => return self.check_grams().map(|()| ColumnIndex::Trigram),
            _ => return Ok(ColumnIndex::Auto),
        };
        Err(wrong(refusal.to_owned()))
    }

    fn kind(&self) -> &str {
        self.get("index_type").unwrap_or(AUTO)
    }

    fn check_known(&self) -> Outcome<()> {
        let name = self.kind();
        if matches!(name, "MINHASH_LSH" | "RTREE") {
            return Err(Failure::unimplemented(format!("the index type {name}")));
        }
        let mut known =
            DENSE.iter().chain(&BINARY).map(|(name, _)| *name).chain(SPARSE).chain(SCALAR);
        if known.any(|known| known == name) {
            return Ok(());
        }
        let reason =
            format!("invalid parameter[expected=valid index][actual=invalid index type: {name}]");
        Err(Failure::new(Code::Parameter, reason))
    }

    fn misfit(&self, field: &FieldSchema) -> Failure {
        let (kind, name) = (field.data_type().as_str_name(), self.kind());
        wrong(format!("data type {kind} can't build with this index {name}"))
    }

    fn metric(&self, is_binary: bool) -> Outcome<Metric> {
        match (self.get("metric_type").unwrap_or_default(), is_binary) {
            ("L2", false) => Ok(Metric::L2),
            ("IP", false) => Ok(Metric::InnerProduct),
            ("COSINE", false) => Ok(Metric::Cosine),
            ("HAMMING", true) => Ok(Metric::Hamming),
            ("JACCARD", true) => Ok(Metric::Jaccard),
            (name @ ("SUBSTRUCTURE" | "SUPERSTRUCTURE" | "MHJACCARD"), true) => {
                Err(Failure::unimplemented(format!("the metric {name}")))
            }
            (name, _) => {
                let (kind, known) = if is_binary {
                    ("binary", "HAMMING JACCARD")
                } else {
                    ("float", "L2 IP COSINE")
                };
                Err(wrong(format!(
                    "{kind} vector index does not support metric type: {name}; metric type {name} not found or not supported, supported: [{known}]"
                )))
            }
        }
    }

    fn declare_products(&self, index: &mut v1::IndexSpec, dim: u32) -> Outcome<()> {
        index.pq_subvectors = self.number("m", 1..=limits::LISTS_MAX)?.unwrap_or(0);
        if index.pq_subvectors > 0 && !dim.is_multiple_of(index.pq_subvectors) {
            return Err(wrong(format!(
                "The dimension of a vector (dim) should be a multiple of the number of subquantizers (m). Dimension: {dim}, m: {}",
                index.pq_subvectors
            )));
        }
        index.pq_bits =
            if self.number("nbits", 1..=24)?.is_some_and(|bits| bits <= 4) { 4 } else { 8 };
        Ok(())
    }

    /// Paths get their indexes by themselves, so the parameters are only checked.
    fn check_json(&self) -> Outcome<()> {
        match self.get("json_cast_type") {
            None if self.kind() == AUTO => Ok(()),
            None => Err(wrong("json index must specify cast type".to_owned())),
            Some(cast) if CASTS.iter().any(|known| known.eq_ignore_ascii_case(cast)) => Ok(()),
            Some(cast) => Err(wrong(format!("json_cast_type {cast} is not supported"))),
        }
    }

    fn check_grams(&self) -> Outcome<()> {
        match (self.number("min_gram", 1..=u32::MAX)?, self.number("max_gram", 1..=u32::MAX)?) {
            (Some(min), Some(max)) if min <= max => Ok(()),
            (Some(min), Some(max)) => Err(wrong(format!(
                "invalid min_gram or max_gram value for Ngram index, min_gram: {min}, max_gram: {max}"
            ))),
            _ => Err(wrong("Ngram index must specify both min_gram and max_gram".to_owned())),
        }
    }

    fn number(&self, key: &str, range: RangeInclusive<u32>) -> Outcome<Option<u32>> {
        let Some(text) = self.get(key) else { return Ok(None) };
        let number: i64 = text.parse().map_err(|_| {
            wrong(format!(
                "wrong data type in json, invalid integer value, key: '{key}', value: '{text}'"
            ))
        })?;
        let inside = u32::try_from(number).ok().filter(|number| range.contains(number));
        inside.map(Some).ok_or_else(|| outside(key, text, &range))
    }

    fn fraction(&self, key: &str, range: RangeInclusive<f32>) -> Outcome<Option<f32>> {
        let Some(text) = self.get(key) else { return Ok(None) };
        let inside = text.parse().ok().filter(|number| range.contains(number));
        inside.map(Some).ok_or_else(|| outside(key, text, &range))
    }
}

pub(super) fn check_switch(key: &str, value: &str) -> Outcome<()> {
    let wrong = || Failure::invalid(format!("invalid {key} value: {value}, expected: true, false"));
    pairs::flag(value).map(drop).ok_or_else(wrong)
}

fn default_metric(field: &FieldSchema) -> &'static str {
    match (field.data_type(), field.is_function_output) {
        (DataType::SparseFloatVector, true) => "BM25",
        (DataType::SparseFloatVector, false) => "IP",
        (DataType::BinaryVector, _) => "HAMMING",
        _ => "COSINE",
    }
}

fn outside<T: std::fmt::Display>(key: &str, text: &str, range: &RangeInclusive<T>) -> Failure {
    let (min, max) = (range.start(), range.end());
    wrong(format!("Out of range in json: param '{key}' ({text}) should be in range [{min}, {max}]"))
}

fn wrong(what: String) -> Failure {
    let end = "invalid parameter[expected=valid index params][actual=invalid index params]";
    Failure::new(Code::Parameter, format!("{what}: {end}"))
}
