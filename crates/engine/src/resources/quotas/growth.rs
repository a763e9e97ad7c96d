//! Storage quotas. Writes in flight count too, from when they are accepted until they are applied
//! or have failed.

use super::{Holding, Meter};
use std::sync::Arc;
use std::time::Duration;
use vicinal_shard::Deletions;
use vicinal_types::{Error, Reason, Result};

/// Retry delay for a write that may fit once others are applied. It covers a few syncs of the log.
const RETRY_AFTER: Duration = Duration::from_millis(50);

/// The growth that a write may cause.
#[derive(Debug, Default)]
pub(crate) struct Coming {
    /// Rows with new ids, and bytes.
    pub(crate) adds: Holding,
    /// One for each shard that gets rows.
    pub(crate) replaced: Vec<Replaced>,
}

/// Existing rows that a write finds when it is accepted. Any that are deleted before the write is
/// applied become new rows.
#[derive(Debug)]
pub(crate) struct Replaced {
    pub(crate) rows: u64,
    deletions: Deletions,
    /// The deletion count before the rows were looked up.
    before: u64,
}

/// The share of quotas reserved by a write in flight. Dropping it releases the share.
pub(crate) struct Share {
    coming: Arc<Coming>,
    meters: Vec<Arc<Meter>>,
}

impl Replaced {
    /// Records `rows` rows, found when the deletion count was `before`.
    pub(crate) fn new(rows: u64, deletions: Deletions, before: u64) -> Self {
        Self { rows, deletions, before }
    }

    /// How many of the rows may be gone.
    fn gone(&self) -> u64 {
        self.rows.min(self.deletions.count() - self.before)
    }
}

impl Coming {
    /// The growth if the write is applied next.
    fn most(&self) -> Holding {
        let gone: u64 = self.replaced.iter().map(Replaced::gone).sum();
        Holding { rows: self.adds.rows + gone, ..self.adds }
    }
}

impl Share {
    /// A share that has not reserved any quota yet.
    pub(crate) fn new(coming: Coming) -> Self {
        Self { coming: Arc::new(coming), meters: Vec::new() }
    }

    /// Reserves the share in a quota. `holds` reports the quota's current usage.
    ///
    /// # Errors
    /// `Exhausted`, naming the quota, its usage and its limit.
    pub(crate) fn take(
        &mut self,
        meter: &Arc<Meter>,
        holds: impl FnOnce() -> Holding,
    ) -> Result<()> {
        if !meter.limits_growth() {
            return Ok(());
        }
        let mut coming = meter.coming.lock();
        // With this order, a concurrent write or deletion may be counted twice but is never missed.
        let has = holds();
        let others = coming.iter().map(|other| other.most()).sum();
        meter.check_growth(has, others, self.coming.most())?;
        coming.push(Arc::clone(&self.coming));
        self.meters.push(Arc::clone(meter));
        Ok(())
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        for meter in &self.meters {
            meter.coming.lock().retain(|coming| !Arc::ptr_eq(coming, &self.coming));
        }
    }
}

impl Meter {
    /// Refuses growth beyond the quota. `has` is stored, `others` is in flight, and `more` is the
    /// new write.
    fn check_growth(&self, has: Holding, others: Holding, more: Holding) -> Result<()> {
        let check = |name: &str, of: fn(&Holding) -> u64, max: Option<u64>| {
            let (has, others, more) = (of(&has), of(&others), of(&more));
            let Some(max) = max else { return Ok(()) };
            let alone = has.saturating_add(more);
            if alone.saturating_add(others) <= max {
                return Ok(());
            }
            let whose = &self.whose;
            let on_the_way =
                if others > 0 { format!(", {others} are on their way") } else { String::new() };
            let and = if more > 0 { format!(" and {more} would come") } else { String::new() };
            let error = Error::exhausted(format!(
                "{whose} has {has} {name}{on_the_way}{and}, its quota is {max}; delete some or ask for a larger quota"
            ))
            .because(Reason::QuotaExceeded);
            // A retry may succeed, because the writes in flight may replace rows or fail.
            Err(if alone <= max { error.retry_after(RETRY_AFTER) } else { error })
        };
        check("rows", |of| of.rows, self.quota.rows)?;
        check("memory_bytes", |of| of.memory_bytes, self.quota.memory_bytes)?;
        check("disk_bytes", |of| of.disk_bytes, self.quota.disk_bytes)
    }
}

#[cfg(test)]
mod tests;
