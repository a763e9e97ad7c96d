//! The simulated store of a run, and the checks of its objects against the manifests.

use parking_lot::Mutex;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use vicinal_engine::{Engine, TierOptions};
use vicinal_storage::{Disk, ManifestStore, SimDisk, SimObjects, SimPieceCache, StoreFaults};
use vicinal_tier::{head_object, pack_object};
use vicinal_types::{CollectionId, CollectionSpec, Schema, Tier};

/// L2 holds the pieces of a few segments.
const L2_BYTES: u64 = 8 << 10;

/// The store and L2 of one node. Both outlast its crashes.
pub(crate) struct Store(Mutex<State>);

struct State {
    objects: SimObjects,
    cache: SimPieceCache,
    /// The store before each disk call, while a run is recorded.
    images: Option<Vec<SimObjects>>,
}

/// What a shard's manifest says about the store.
#[derive(Debug)]
pub(crate) struct Named {
    folder: PathBuf,
    collection: u64,
    /// The sealed segments, each with its pack if it is far.
    pub(crate) segments: BTreeMap<u64, Option<String>>,
    /// These packs, and those of open merges with their heads. A row file has its head in it.
    objects: BTreeSet<String>,
}

/// Settings under which packs and sweeps come within seconds.
pub(crate) fn hasty_tiers() -> TierOptions {
    let second = Duration::from_secs(1);
    TierOptions { pack_after: second, sweep: second, keep: second, ..TierOptions::default() }
}

pub(crate) fn small_cache() -> SimPieceCache {
    SimPieceCache::new(L2_BYTES)
}

/// Declares the collection far, with the far column `word`.
pub(crate) fn make_far(spec: &mut CollectionSpec) {
    let mut columns = spec.schema.columns().to_vec();
    columns.iter_mut().for_each(|column| column.is_far = column.name == "word");
    spec.schema = Schema::new(spec.schema.id_type(), columns).expect("a right schema");
    spec.tiering.tier = Tier::Far;
}

impl Store {
    pub(crate) fn new(seed: u64) -> Arc<Self> {
        let state = State { objects: SimObjects::new(seed), cache: small_cache(), images: None };
        Arc::new(Self(Mutex::new(state)))
    }

    pub(crate) fn objects(&self) -> SimObjects {
        self.0.lock().objects.clone()
    }

    pub(crate) fn cache(&self) -> SimPieceCache {
        self.0.lock().cache.clone()
    }

    /// Gives later starts another store, and an empty L2.
    pub(crate) fn replace(&self, objects: SimObjects) {
        let mut state = self.0.lock();
        (state.objects, state.cache) = (objects, small_cache());
    }

    pub(crate) fn heal(&self) {
        self.objects().set_faults(StoreFaults::default());
    }

    /// Begins to keep the images.
    pub(crate) fn record(&self) {
        self.0.lock().images = Some(Vec::new());
    }

    /// Notes the objects as they are, if a run is recorded.
    pub(crate) fn take_image(&self) {
        let State { objects, images, .. } = &mut *self.0.lock();
        images.iter_mut().for_each(|images| images.push(objects.copy(0)));
    }

    /// Ends the recording.
    pub(crate) fn images(&self) -> Vec<SimObjects> {
        self.0.lock().images.take().unwrap_or_default()
    }
}

/// The names of all objects.
pub(crate) fn listing(objects: &SimObjects) -> BTreeSet<String> {
    objects.edit(|all| all.keys().cloned().collect())
}

/// The collections of an engine, with their tiers.
pub(crate) fn tiers_of(engine: &Engine) -> BTreeMap<CollectionId, Tier> {
    let all = engine.list_collections("").expect("a list").into_iter();
    let tier = |name: &str| engine.collection("", name).expect("it is listed").spec.tiering.tier;
    all.map(|summary| (summary.id, tier(&summary.name))).collect()
}

impl Named {
    /// The newest manifests of some collections' shards and staged seeds. They are read from a copy
    /// of the disk, so its node may be down and notices nothing.
    pub(crate) fn on(disk: &SimDisk, collections: &BTreeMap<CollectionId, Tier>) -> Vec<Self> {
        let paths = disk.paths();
        let folders = paths.iter().filter_map(|path| path.parent());
        let folders: BTreeSet<_> = folders.filter(|it| it.starts_with("data/groups")).collect();
        let copy: Arc<dyn Disk> = Arc::new(disk.fork(0));
        let all = folders.into_iter().filter_map(|folder| Self::read(&copy, folder));
        all.filter(|named| named.tier(collections).is_some()).collect()
    }

    fn read(disk: &Arc<dyn Disk>, folder: &Path) -> Option<Self> {
        let newest = ManifestStore::inspect(Arc::clone(disk), folder).ok()?.pop()?;
        let body: Value = serde_json::from_slice(&newest.body.ok()?).expect("manifests are JSON");
        let pack = |entry: &Value| Some(entry["pack"]["name"].as_str()?.to_owned());
        let segment = |entry: &Value| (entry["id"].as_u64().expect("a number"), pack(entry));
        let sealed = body["segments"].as_array()?;
        let open = body["layout"]["merges"].as_array().into_iter().flatten();
        let open = open.filter_map(pack).flat_map(|it| [pack_object(&it), head_object(&it)]);
        Some(Self {
            folder: folder.to_owned(),
            collection: body["collection"].as_u64().expect("a shard has a collection"),
            segments: sealed.iter().map(segment).collect(),
            objects: sealed
                .iter()
                .filter_map(pack)
                .map(|it| pack_object(&it))
                .chain(open)
                .collect(),
        })
    }

    /// The shard's folder without the number of the replica. It is the same on every node.
    pub(crate) fn shard(&self) -> PathBuf {
        self.folder.with_extension("")
    }

    fn tier(&self, collections: &BTreeMap<CollectionId, Tier>) -> Option<Tier> {
        collections.iter().find(|(id, _)| u64::from(id.0) == self.collection).map(|(_, tier)| *tier)
    }
}

/// Fails if an object that a manifest names is not in the store.
pub(crate) fn check_named(named: &[Named], objects: &SimObjects) -> Result<(), String> {
    let there = listing(objects);
    for of in named {
        if let Some(lacking) = of.objects.difference(&there).next() {
            let how = if objects.removed().contains(lacking) { "removed" } else { "missing" };
            return Err(format!("{lacking} is {how}, and {} names it", of.folder.display()));
        }
    }
    Ok(())
}

/// Fails unless every segment is in its collection's tier, all replicas of a far one have the same
/// pack, and the store has no other.
pub(crate) fn check_tidy(
    named: &[Named],
    collections: &BTreeMap<CollectionId, Tier>,
    objects: &SimObjects,
) -> Result<(), String> {
    let mut packs = BTreeMap::new();
    for of in named {
        let is_far = of.tier(collections) == Some(Tier::Far);
        for (segment, pack) in &of.segments {
            let first = *packs.entry((of.shard(), segment)).or_insert(pack);
            if pack.is_some() != is_far || pack != first {
                return Err(format!("segment {segment} of {} has {pack:?}", of.folder.display()));
            }
        }
    }
    let (mut wanted, mut there) = (BTreeSet::new(), listing(objects));
    there.retain(|name| name.starts_with("objects/"));
    for pack in packs.into_values().flatten() {
        wanted.insert(pack_object(pack));
        // Only a replicated shard uploads heads.
        there.remove(&head_object(pack));
    }
    match there.symmetric_difference(&wanted).next() {
        Some(odd) => Err(format!("{odd} is only in the store or only in a segment")),
        None => Ok(()),
    }
}
