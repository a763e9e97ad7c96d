//! Caches search results until their underlying data changes.
//!
//! The key includes the number of the snapshot that the search saw, so writes need not invalidate
//! anything. The next search has a different key, and old answers are evicted by age and weight.

use moka::sync::Cache;
use prost::Message as _;
use std::sync::Arc;
use vicinal_api::v1;
use vicinal_engine::{Collection, LevelCounters, LevelFigures, RowFilter};
use vicinal_types::{Clock as _, CollectionId, SystemClock};

/// Everything that the answer to a search depends on.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct CacheKey {
    collection: CollectionId,
    schema_version: u32,
    snapshot: u64,
    /// The encoded request, so that every option counts, and the recalls that the columns declare.
    request: Vec<u8>,
    /// That of the request, and the caller's row rule.
    filters: [Option<String>; 2],
}

impl CacheKey {
    /// The part of a key that is taken before a request is parsed. The parameters of a filter have no
    /// fixed order in a message, so it is added [later](Self::under).
    pub(crate) fn request(batch: &v1::SearchBatchRequest) -> Vec<u8> {
        let (database, collection, options, filter) = Default::default();
        v1::SearchBatchRequest { database, collection, options, filter, ..batch.clone() }
            .encode_to_vec()
    }

    /// The key of a search of `collection` as it was at `snapshot`.
    pub(crate) fn new(collection: &Collection, snapshot: u64, mut request: Vec<u8>) -> Self {
        let recalls = collection.spec.indexes.values().map(|index| index.min_recall.get());
        request.extend(recalls.flat_map(f32::to_le_bytes));
        request.shrink_to_fit();
        let Collection { id, schema_version, .. } = *collection;
        Self { collection: id, schema_version, snapshot, request, filters: [None, None] }
    }

    /// The key of the same search with a filter and a row rule.
    pub(crate) fn under(self, filters: [Option<&RowFilter>; 2]) -> Self {
        Self { filters: filters.map(|filter| filter.map(RowFilter::key)), ..self }
    }

    fn bytes(&self) -> usize {
        size_of::<Self>()
            + self.request.len()
            + self.filters.iter().flatten().map(String::len).sum::<usize>()
    }
}

/// A cache of answers with bounded memory. Clones share it. A single query's answer is stored as a
/// batch of one.
#[derive(Clone)]
pub(crate) struct ResultCache {
    /// Each answer with its encoded length.
    answers: Cache<CacheKey, (v1::SearchBatchResponse, usize)>,
    counters: Arc<LevelCounters>,
}

impl ResultCache {
    /// A cache of at most `bytes`, or none if that is 0.
    pub(crate) fn new(bytes: u64) -> Option<Self> {
        let weigh = |key: &CacheKey, (_, answer_bytes): &(v1::SearchBatchResponse, usize)| {
            let bytes = key.bytes() + answer_bytes + size_of::<v1::SearchBatchResponse>();
            u32::try_from(bytes).unwrap_or(u32::MAX)
        };
        let answers = || Cache::builder().max_capacity(bytes).weigher(weigh).build();
        (bytes > 0).then(|| Self { answers: answers(), counters: Arc::default() })
    }

    /// The answer kept for `key`. It counts as a hit or a miss.
    pub(crate) fn get(&self, key: &CacheKey) -> Option<v1::SearchBatchResponse> {
        let began = SystemClock.now();
        let kept = self.answers.get(key);
        let bytes = kept.as_ref().map(|(_, bytes)| *bytes as u64);
        self.counters.count(bytes, SystemClock.now().saturating_duration_since(began));
        kept.map(|(answer, _)| answer)
    }

    /// Whether an answer is kept for `key`. It is not counted.
    pub(crate) fn has(&self, key: &CacheKey) -> bool {
        self.answers.contains_key(key)
    }

    /// Keeps an answer.
    pub(crate) fn put(&self, key: CacheKey, answer: &v1::SearchBatchResponse) {
        self.answers.insert(key, (answer.clone(), answer.encoded_len()));
    }

    /// Forgets all answers.
    pub(crate) fn clear(&self) {
        self.answers.invalidate_all();
    }

    /// The approximate size of the cached answers, in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        self.answers.weighted_size()
    }

    /// The look-ups so far.
    pub(crate) fn figures(&self) -> LevelFigures {
        self.counters.figures()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::{
        CollectionSpec, Column, ColumnId, ElementType, IdType, Metric, Schema, VectorType,
    };

    fn search(query: f32, k: u32) -> Vec<u8> {
        let data = Some(v1::vectors::Data::Floats(v1::FloatValues { values: vec![query] }));
        let vectors = Some(v1::Vectors { data, element: 0 });
        CacheKey::request(&v1::SearchBatchRequest { vectors, k, ..Default::default() })
    }

    fn named(id: u32, schema_version: u32) -> Collection {
        let kind = VectorType::new(1, ElementType::F32, Metric::L2).expect("a right type");
        let columns = vec![Column::vector(ColumnId(1), "v", kind)];
        let schema = Schema::new(IdType::Int64, columns).expect("a right schema");
        let spec = CollectionSpec::new("c", schema);
        Collection {
            shard_count: 1,
            notes: Default::default(),
            id: CollectionId(id),
            database: "d".to_owned(),
            schema_version,
            spec,
        }
    }

    #[test]
    fn only_the_same_search_of_the_same_snapshot_is_answered() {
        let cache = ResultCache::new(1 << 20).expect("a cache");
        let key = |collection, snapshot, query, k| {
            CacheKey::new(&named(collection, 1), snapshot, search(query, k))
        };
        let answer = v1::SearchBatchResponse { nearer: 1, ..Default::default() };
        cache.put(key(1, 7, 0.5, 10), &answer);
        assert_eq!(cache.get(&key(1, 7, 0.5, 10)), Some(answer));
        assert_eq!(cache.get(&key(1, 8, 0.5, 10)), None, "a write came between");
        assert_eq!(cache.get(&key(2, 7, 0.5, 10)), None, "another collection");
        assert_eq!(cache.get(&key(1, 7, 0.6, 10)), None, "another query");
        assert_eq!(cache.get(&key(1, 7, 0.5, 11)), None, "another k");
        let key = CacheKey::new(&named(1, 2), 7, search(0.5, 10));
        assert_eq!(cache.get(&key), None, "a column came or went");
        let mut declared = named(1, 1);
        declared.spec.indexes.entry("v".to_owned()).or_default().min_recall =
            vicinal_types::RecallTarget::new(0.5).expect("a recall");
        assert_eq!(
            cache.get(&CacheKey::new(&declared, 7, search(0.5, 10))),
            None,
            "another default effort"
        );
        let expression = vicinal_filter::Expression::parse("id < {max}").expect("a filter");
        let filtered = |max| {
            let parameters = [("max".to_owned(), vicinal_filter::Value::Int(max))].into();
            let filter = RowFilter { expression: expression.clone(), parameters };
            CacheKey::new(&named(1, 1), 7, search(0.5, 10)).under([Some(&filter), None])
        };
        assert_eq!(cache.get(&filtered(3)), None, "a filter");
        assert_ne!(filtered(3), filtered(4));
    }

    #[test]
    fn searches_are_counted_and_explanations_are_not() {
        let cache = ResultCache::new(1 << 20).expect("a cache");
        let key = CacheKey::new(&named(1, 1), 7, search(0.5, 10));
        let answer = v1::SearchBatchResponse { nearer: 1, ..Default::default() };
        assert!(!cache.has(&key) && cache.get(&key).is_none());
        cache.put(key.clone(), &answer);
        assert!(cache.has(&key) && cache.get(&key).is_some() && cache.get(&key).is_some());
        let LevelFigures { hits, misses, bytes, time } = cache.figures();
        assert_eq!((hits, misses, bytes), (2, 1, 2 * answer.encoded_len() as u64));
        assert!(!time.is_zero());
    }

    #[test]
    fn no_bytes_is_no_cache() {
        assert!(ResultCache::new(0).is_none());
    }
}
