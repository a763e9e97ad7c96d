//! What quotas allow to be stored, writes on their way included: they count from the moment
//! they are accepted until they are applied or have failed.

use super::{Holding, Meter};
use std::sync::Arc;
use std::time::Duration;
use vicinal_shard::Deletions;
use vicinal_types::{Error, Result};

/// When a write may come again for which there is room as soon as others are applied: a few
/// syncs of the log later.
const RETRY_AFTER: Duration = Duration::from_millis(50);

/// What a write may add.
#[derive(Debug, Default)]
pub(crate) struct Coming {
    /// Rows with new ids, and bytes.
    pub(crate) adds: Holding,
    pub(crate) replaced: Replaced,
}

/// Rows that a write finds when it is accepted. It adds those of them that are deleted before
/// it is applied.
#[derive(Debug, Default)]
pub(crate) struct Replaced {
    rows: u64,
    deletions: Deletions,
    /// Deletions before the rows were looked for.
    before: u64,
}

/// A part of quotas that a write on its way takes; dropping it gives the part back.
pub(crate) struct Share {
    coming: Arc<Coming>,
    meters: Vec<Arc<Meter>>,
}

impl Replaced {
    /// So many rows, found after there had been `before` deletions.
    pub(crate) fn new(rows: u64, deletions: Deletions, before: u64) -> Self {
        Self { rows, deletions, before }
    }

    /// How many of the rows may be gone.
    fn gone(&self) -> u64 {
        self.rows.min(self.deletions.count() - self.before)
    }
}

impl Coming {
    /// What it adds if it is applied next.
    fn most(&self) -> Holding {
        Holding { rows: self.adds.rows + self.replaced.gone(), ..self.adds }
    }
}

impl Share {
    /// No part of any quota yet.
    pub(crate) fn new(coming: Coming) -> Self {
        Self { coming: Arc::new(coming), meters: Vec::new() }
    }

    /// Takes its part of a quota, of which `holds` says how much is used.
    ///
    /// # Errors
    /// `Exhausted` naming the quota, what there is and what it allows.
    pub(crate) fn take(
        &mut self,
        meter: &Arc<Meter>,
        holds: impl FnOnce() -> Holding,
    ) -> Result<()> {
        if !meter.limits_growth() {
            return Ok(());
        }
        let mut coming = meter.coming.lock();
        // In this order: what is applied or deleted meanwhile is counted twice, and not left out.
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
    /// Refuses what would leave more than the quota allows: it has something, others are on
    /// their way, and `more` would come.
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
            ));
            // Those on their way may replace rows, or fail.
            Err(if alone <= max { error.retry_after(RETRY_AFTER) } else { error })
        };
        check("rows", |of| of.rows, self.quota.rows)?;
        check("memory_bytes", |of| of.memory_bytes, self.quota.memory_bytes)?;
        check("disk_bytes", |of| of.disk_bytes, self.quota.disk_bytes)
    }
}

#[cfg(test)]
mod tests;
