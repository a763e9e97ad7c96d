//! Quotas per database and per collection.
//!
//! Each rate limit is a token bucket that holds one second's worth. A request is admitted while its
//! bucket is above zero, and may leave it in debt. So even the largest request can pass, and the
//! average still keeps to the rate.

mod growth;
mod keys;

pub(crate) use growth::{Coming, Replaced, Share};

use crate::request::Collection;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::iter::Sum;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_types::{Clock, Error, Quota, Quotas, Reason, Result};

/// The database of collections that name none.
const DEFAULT_DATABASE: &str = "default";

/// All quotas, and the current usage of their rates.
#[derive(Clone)]
pub(crate) struct QuotaBook {
    clock: Arc<dyn Clock>,
    databases: Arc<HashMap<String, Arc<Meter>>>,
    /// By database and name.
    collections: Arc<HashMap<(String, String), Arc<Meter>>>,
    /// Set in the copy that the requests of one key use.
    key: Option<Arc<Meter>>,
}

/// One quota.
pub(crate) struct Meter {
    /// `database …` or `collection …`, for messages.
    whose: String,
    quota: Quota,
    requests: Bucket,
    bytes: Bucket,
    /// In seconds of one thread.
    cpu: Bucket,
    /// The growth that writes in flight may cause. Rank 1: held while stored totals are read from
    /// the states of shards, rank 2.
    coming: Mutex<Vec<Arc<Coming>>>,
}

/// A token bucket for a rate limit.
struct Bucket {
    /// Units per second. `None` means no limit.
    rate: Option<f64>,
    /// The current level, negative when in debt, and when it was last updated. Rank: a leaf.
    level: Mutex<(f64, Instant)>,
}

/// The resources that a collection or database holds, or would gain.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Holding {
    pub(crate) rows: u64,
    pub(crate) memory_bytes: u64,
    pub(crate) disk_bytes: u64,
}

impl Sum for Holding {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        all.fold(Self::default(), |a, b| Self {
            rows: a.rows + b.rows,
            memory_bytes: a.memory_bytes + b.memory_bytes,
            disk_bytes: a.disk_bytes + b.disk_bytes,
        })
    }
}

impl QuotaBook {
    /// Sets up the quotas. `threads` is the number of search threads.
    pub(crate) fn new(quotas: &Quotas, threads: usize, clock: Arc<dyn Clock>) -> Self {
        let meter = |whose: String, quota: &Quota| {
            Arc::new(Meter::new(whose, *quota, threads, clock.now()))
        };
        let databases = quotas
            .databases
            .iter()
            .map(|(name, quota)| (name.clone(), meter(format!("database `{name}`"), quota)));
        let collections = quotas.collections.iter().map(|(path, quota)| {
            let (database, name) = path.split_once('/').unwrap_or((DEFAULT_DATABASE, path));
            let whose = format!("collection `{path}`");
            ((database.to_owned(), name.to_owned()), meter(whose, quota))
        });
        let (databases, collections) = (databases.collect(), collections.collect());
        Self {
            databases: Arc::new(databases),
            collections: Arc::new(collections),
            clock,
            key: None,
        }
    }

    /// The quota of a collection's database, its own, and that of the caller's key.
    fn of(&self, collection: &Collection) -> impl Iterator<Item = &Arc<Meter>> {
        let (own, all) = (self.own(collection), self.database(collection));
        own.into_iter().chain(all).chain(&self.key)
    }

    /// A collection's own quota.
    pub(crate) fn own(&self, collection: &Collection) -> Option<&Arc<Meter>> {
        if self.collections.is_empty() {
            return None;
        }
        let key = (collection.database.clone(), collection.spec.name.clone());
        self.collections.get(&key)
    }

    /// The quota of a collection's database.
    pub(crate) fn database(&self, collection: &Collection) -> Option<&Arc<Meter>> {
        self.databases.get(&collection.database)
    }

    /// Whether anything that the collection stores is limited.
    pub(crate) fn limits_growth(&self, collection: &Collection) -> bool {
        self.of(collection).any(|meter| meter.limits_growth())
    }

    /// Admits a request of `bytes` bytes.
    ///
    /// # Errors
    /// `Exhausted`, naming the quota and when to retry.
    pub(crate) fn admit(&self, collection: &Collection, bytes: u64) -> Result<()> {
        if self.databases.is_empty() && self.collections.is_empty() {
            return Ok(());
        }
        let now = self.clock.now();
        for meter in self.of(collection) {
            meter.take("requests_per_s", &meter.requests, 1.0, now)?;
            meter.take("bytes_per_s", &meter.bytes, bytes as f64, now)?;
        }
        Ok(())
    }

    /// Counts a request of `bytes` bytes, even if the quotas are used up.
    pub(crate) fn charge_request(&self, collection: &Collection, bytes: u64) {
        let now = self.clock.now();
        for meter in self.of(collection) {
            meter.requests.charge(1.0, now);
            meter.bytes.charge(bytes as f64, now);
        }
    }

    /// Admits work. Its time is [charged](Self::charge_cpu) once it is known.
    ///
    /// # Errors
    /// `Exhausted`, naming the quota and when to retry.
    pub(crate) fn admit_cpu(&self, collection: &Collection) -> Result<()> {
        self.of(collection)
            .try_for_each(|meter| meter.take("cpu_share", &meter.cpu, 0.0, self.clock.now()))
    }

    /// Runs work that uses `threads` threads, and charges its time.
    pub(crate) fn charged<T>(
        &self,
        collection: &Collection,
        threads: usize,
        run: impl FnOnce() -> T,
    ) -> T {
        if self.of(collection).all(|meter| meter.quota.cpu_share.is_none()) {
            return run();
        }
        let start = self.clock.now();
        let done = run();
        let took = self.clock.now().saturating_duration_since(start);
        self.charge_cpu(collection, took * u32::try_from(threads).unwrap_or(u32::MAX));
        done
    }

    /// Charges the thread time that work took.
    fn charge_cpu(&self, collection: &Collection, busy: Duration) {
        let now = self.clock.now();
        for meter in self.of(collection) {
            meter.cpu.charge(busy.as_secs_f64(), now);
        }
    }
}

impl Meter {
    fn new(whose: String, quota: Quota, threads: usize, now: Instant) -> Self {
        let cpu = quota.cpu_share.map(|share| share * threads as f64);
        Self {
            whose,
            quota,
            requests: Bucket::new(quota.requests_per_s, now),
            bytes: Bucket::new(quota.bytes_per_s, now),
            cpu: Bucket::new(cpu, now),
            coming: Mutex::default(),
        }
    }

    fn take(&self, name: &str, bucket: &Bucket, amount: f64, now: Instant) -> Result<()> {
        let Err(wait) = bucket.take(amount, now) else { return Ok(()) };
        let rate = self.quota.rates().into_iter().find(|(rate, _)| *rate == name);
        let limit = rate.and_then(|(_, limit)| limit).unwrap_or(0.0);
        let (whose, ms) = (&self.whose, wait.as_millis().max(1));
        Err(Error::exhausted(format!(
            "{whose} has used up its quota {name} {limit}; come again in {ms} ms or ask for a larger quota"
        ))
        .because(Reason::RateLimited)
        .retry_after(wait))
    }

    /// Whether anything that is stored is limited.
    fn limits_growth(&self) -> bool {
        let Quota { rows, memory_bytes, disk_bytes, .. } = self.quota;
        rows.or(memory_bytes).or(disk_bytes).is_some()
    }
}

impl Bucket {
    fn new(rate: Option<f64>, now: Instant) -> Self {
        Self { rate, level: Mutex::new((rate.unwrap_or(0.0), now)) }
    }

    /// Takes an amount if the bucket is above zero, else says when it will be.
    fn take(&self, amount: f64, now: Instant) -> Result<(), Duration> {
        let Some(rate) = self.rate else { return Ok(()) };
        let mut level = self.level.lock();
        Self::fill(&mut level, rate, now);
        if level.0 <= 0.0 {
            // Any level above zero is enough to be admitted.
            return Err(Duration::from_secs_f64((1e-3 - level.0 / rate).min(3_600.0)));
        }
        level.0 -= amount;
        Ok(())
    }

    /// Takes an amount regardless of the level.
    fn charge(&self, amount: f64, now: Instant) {
        if let Some(rate) = self.rate {
            let mut level = self.level.lock();
            Self::fill(&mut level, rate, now);
            level.0 -= amount;
        }
    }

    fn fill((level, at): &mut (f64, Instant), rate: f64, now: Instant) {
        let gone = now.saturating_duration_since(*at).as_secs_f64();
        *level = (*level + gone * rate).min(rate);
        *at = (*at).max(now);
    }
}

#[cfg(test)]
mod tests;
