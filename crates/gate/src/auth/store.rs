//! Keeps the registry in step with the records in the catalogue.

use arc_swap::ArcSwap;
use parking_lot::{Mutex, RwLock};
use std::collections::HashMap;
use std::sync::Arc;
use vicinal_access::{Key, Registry};
use vicinal_engine::{Engine, KeyQuota};
use vicinal_types::{Quota, Result};

pub(super) struct Store {
    engine: Engine,
    known: ArcSwap<Known>,
    /// Guards the replacing of `known`. A change holds it until it is durable, but requests never
    /// wait for it. Rank 1.
    changing: Mutex<()>,
    /// Guards the rates used by keys with limits, by key name. Rank 2.
    quotas: RwLock<HashMap<String, KeyQuota>>,
}

struct Known {
    version: u64,
    registry: Arc<Registry>,
}

impl Store {
    pub(super) fn open(engine: Engine) -> Result<Self> {
        let known = ArcSwap::from_pointee(read(&engine)?);
        Ok(Self { engine, known, changing: Mutex::new(()), quotas: RwLock::default() })
    }

    pub(super) fn engine(&self) -> &Engine {
        &self.engine
    }

    pub(super) fn registry(&self) -> Result<Arc<Registry>> {
        let known = self.known.load();
        if known.version == self.engine.access_version() {
            return Ok(Arc::clone(&known.registry));
        }
        // The lock may be held for long, and another node may have acknowledged the new version.
        match self.changing.try_lock() {
            Some(_changing) => Ok(Arc::clone(&self.catch_up()?.registry)),
            None => Ok(read(&self.engine)?.registry),
        }
    }

    /// Lets `edit` change a copy of the registry, and stores the difference. This blocks.
    pub(super) fn change<T>(
        &self,
        edit: impl FnOnce(&Arc<Registry>, &mut Registry) -> Result<T>,
    ) -> Result<T> {
        let _changing = self.changing.lock();
        let known = self.catch_up()?;
        let mut registry = Registry::clone(&known.registry);
        let outcome = edit(&known.registry, &mut registry)?;
        let version = self.engine.change_access(known.version, registry.take_edits())?;
        self.quotas.write().retain(|name, _| registry.key(name).is_ok());
        self.known.store(Arc::new(Known { version, registry: Arc::new(registry) }));
        Ok(outcome)
    }

    /// Returns the meter of a key that has limits.
    pub(super) fn quota(&self, key: &Key) -> Option<KeyQuota> {
        if key.limits == Quota::default() {
            return None;
        }
        let find = |quotas: &HashMap<String, KeyQuota>| {
            quotas.get(&key.name).filter(|quota| quota.limits() == key.limits).cloned()
        };
        let found = find(&self.quotas.read());
        found.or_else(|| {
            let mut quotas = self.quotas.write();
            let quota =
                find(&quotas).unwrap_or_else(|| self.engine.key_quota(&key.name, key.limits));
            quotas.insert(key.name.clone(), quota.clone());
            Some(quota)
        })
    }

    /// Reads changes that did not end here, such as one that was applied after it seemed to fail.
    fn catch_up(&self) -> Result<Arc<Known>> {
        if self.known.load().version != self.engine.access_version() {
            self.known.store(Arc::new(read(&self.engine)?));
        }
        Ok(self.known.load_full())
    }
}

fn read(engine: &Engine) -> Result<Known> {
    let records = engine.access_records();
    Ok(Known { version: records.version(), registry: Arc::new(Registry::read(records.texts())?) })
}
