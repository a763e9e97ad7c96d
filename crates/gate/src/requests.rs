//! Requests by RPC and collection.
//!
//! They do not go through the recorder, which would keep the series of a dropped collection.

use crate::histogram::{Histogram, REQUEST_BOUNDS_US, nanos};
use crate::rpc::Rpc;
use metrics::Counter;
use parking_lot::{Mutex, RwLock};
use std::collections::{BTreeMap, HashSet};
use std::fmt::Display;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use tonic::Code;
use vicinal_engine::Collection;
use vicinal_observe::{REQUEST_SECONDS, Scrape};
use vicinal_transport::status::code_name;
use vicinal_types::CollectionId;

/// The label shared by all collections beyond the limit.
const OTHER: &str = "other";

/// The codes of gRPC.
const CODES: usize = 17;

/// Says whether a database has a collection of a name.
type Exists<'a> = &'a dyn Fn(&str, &str) -> bool;

/// A database and a collection.
type Name = (String, String);

/// Counts requests. Only collections that exist become labels, and at most
/// `collections_max` of those: clients cannot fill the memory with series.
pub struct Requests {
    collections_max: usize,
    series: RwLock<Series>,
}

/// Guarded by the lock in [`Requests`], which is held for a look-up or an
/// insertion and never while another lock is taken.
#[derive(Default)]
struct Series {
    all: BTreeMap<(&'static str, Name), Arc<Entry>>,
    /// The same entries, for quick look-ups.
    by_key: BTreeMap<(Rpc, Option<CollectionId>), Arc<Entry>>,
    names: HashSet<Name>,
}

struct Entry {
    name: Name,
    requests: Arc<AtomicU64>,
    /// By code.
    errors: [Arc<AtomicU64>; CODES],
    /// Rank: a leaf.
    times: Mutex<Histogram<{ REQUEST_BOUNDS_US.len() }>>,
}

impl Requests {
    /// No requests yet.
    pub(crate) fn new(collections_max: usize) -> Self {
        Self { collections_max, series: RwLock::default() }
    }

    /// Counts an answered request.
    pub(crate) fn record(
        &self,
        (rpc, collection): (Rpc, Option<&Collection>),
        (code, took): (Code, Duration),
        exists: Exists<'_>,
    ) {
        let entry = self.entry(rpc, collection, exists);
        entry.requests.fetch_add(1, Relaxed);
        entry.times.lock().note(nanos(took));
        if code != Code::Ok {
            entry.errors[code as usize].fetch_add(1, Relaxed);
        }
    }

    /// The counters of requests that are refused before their collection is known.
    pub(crate) fn refusals(&self, rpc: Rpc) -> [Counter; 2] {
        let entry = self.entry(rpc, None, &|_, _| true);
        [&entry.requests, &entry.errors[Code::ResourceExhausted as usize]]
            .map(|count| Counter::from_arc(Arc::<AtomicU64>::clone(count)))
    }

    /// Adds the metrics of all requests so far.
    pub fn scrape(&self, scrape: &mut Scrape) {
        let all = self.series.read().all.clone();
        for ((rpc, (database, name)), entry) in &all {
            let labels: [(_, &dyn Display); 3] =
                [("rpc", rpc), ("database", database), ("collection", name)];
            scrape.count("vicinal_requests_total", &labels, entry.requests.load(Relaxed));
            let times = *entry.times.lock();
            times.scrape(REQUEST_SECONDS, &labels, scrape);
            let errors = (0..).zip(&entry.errors).map(|(code, count)| (code, count.load(Relaxed)));
            for (code, count) in errors.filter(|(_, count)| *count > 0) {
                let ([rpc, database, name], code) = (labels, code_name(Code::from_i32(code)));
                scrape.count(
                    "vicinal_request_errors_total",
                    &[rpc, database, name, ("code", &code)],
                    count,
                );
            }
        }
    }

    fn entry(&self, rpc: Rpc, collection: Option<&Collection>, exists: Exists<'_>) -> Arc<Entry> {
        let key = (rpc, collection.map(|collection| collection.id));
        if let Some(entry) = self.series.read().by_key.get(&key)
            && collection.is_none_or(|collection| entry.fits(collection))
        {
            return Arc::clone(entry);
        }
        let mut series = self.series.write();
        let name = collection.map(|of| self.label(&mut series, of, exists)).unwrap_or_default();
        let new = || Arc::new(Entry::new(name.clone()));
        let entry = Arc::clone(series.all.entry((rpc.name(), name.clone())).or_insert_with(new));
        // Dropped collections stay in the map. Clear it when it is far larger than the live
        // collections need; that costs only look-ups.
        if series.by_key.len() > 64 * (self.collections_max + 64) {
            series.by_key.clear();
        }
        series.by_key.insert(key, Arc::clone(&entry));
        entry
    }

    /// The labels of a collection. At the limit, names that are gone give up their series.
    fn label(&self, series: &mut Series, collection: &Collection, exists: Exists<'_>) -> Name {
        let name = (collection.database.clone(), collection.spec.name.clone());
        if series.names.len() >= self.collections_max && !series.names.contains(&name) {
            let gone: HashSet<_> = series.names.extract_if(|of| !exists(&of.0, &of.1)).collect();
            if gone.is_empty() {
                return (OTHER.to_owned(), OTHER.to_owned());
            }
            series.all.retain(|(_, of), _| !gone.contains(of));
            series.by_key.clear();
        }
        series.names.insert(name.clone());
        name
    }
}

impl Entry {
    fn new(name: Name) -> Self {
        let times = Mutex::new(Histogram::new(&REQUEST_BOUNDS_US));
        Self { name, requests: Arc::default(), errors: Default::default(), times }
    }

    /// Whether the labels still hold for a collection, which may have been renamed.
    fn fits(&self, collection: &Collection) -> bool {
        let (database, name) = &self.name;
        (*database == collection.database && *name == collection.spec.name)
            || (database == OTHER && name == OTHER)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::{
        CollectionSpec, Column, ColumnId, ElementType, IdType, Metric, Schema, SegmentLimits,
        VectorType,
    };

    fn collection(id: u32) -> Collection {
        let kind = VectorType::new(4, ElementType::F32, Metric::L2).expect("a right type");
        let columns = vec![Column::vector(ColumnId(1), "v", kind)];
        Collection {
            shard_count: 1,
            notes: Default::default(),
            id: CollectionId(id),
            database: "default".to_owned(),
            schema_version: 1,
            spec: CollectionSpec {
                tiering: Default::default(),
                scaling: Default::default(),
                name: format!("c{id}"),
                schema: Schema::new(IdType::Int64, columns).expect("a right schema"),
                segments: SegmentLimits::default(),
                indexes: std::collections::BTreeMap::new(),
                ttl: None,
                shards: 1,
                replicas: None,
                readers: 0,
            },
        }
    }

    #[test]
    fn collections_beyond_the_limit_share_a_label() {
        let requests = Requests::new(2);
        let rpc = Rpc::of("/vicinal.v1.Search/Search");
        let label = |id| requests.entry(rpc, Some(&collection(id)), &|_, _| true).name.1.clone();
        assert_eq!([label(1), label(2), label(3), label(1)], ["c1", "c2", "other", "c1"]);
        assert_eq!(requests.entry(rpc, None, &|_, _| true).name.1, "");
    }

    #[test]
    fn a_renamed_collection_is_counted_under_its_new_name() {
        let (requests, rpc) = (Requests::new(2), Rpc::of("/vicinal.v1.Search/Search"));
        let mut renamed = collection(1);
        assert_eq!(requests.entry(rpc, Some(&renamed), &|_, _| true).name.1, "c1");
        renamed.spec.name = "new".to_owned();
        assert_eq!(requests.entry(rpc, Some(&renamed), &|_, _| true).name.1, "new");
    }

    #[test]
    fn dropped_collections_give_up_their_labels_and_their_memory() {
        let requests = Requests::new(2);
        let rpc = Rpc::of("/vicinal.v1.Search/Search");
        for id in 0..10_000 {
            let exists = |_: &str, name: &str| name == "c0" || name == format!("c{id}");
            requests.record((rpc, Some(&collection(id))), (Code::Ok, Duration::ZERO), &exists);
        }
        let (mut scrape, mut text) = (Scrape::default(), String::new());
        requests.scrape(&mut scrape);
        scrape.write(&mut text);
        let counted =
            Vec::from_iter(text.lines().filter(|of| of.starts_with("vicinal_requests_total")));
        assert!(
            counted.len() == 2 && counted[1].ends_with(r#"collection="c9999"} 1"#),
            "{counted:?}"
        );
        assert!(requests.series.read().by_key.len() < 5_000);
    }
}
