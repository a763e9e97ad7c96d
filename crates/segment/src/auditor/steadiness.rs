//! Notices when queries have become harder within their classes.
//!
//! What answers with a bound have missed beyond their allowance goes into a cumulative sum (CUSUM;
//! Page, 1954). If that passes its limit, earlier audits no longer tell about today's queries.

/// The limit, in whole answers. Searches for one row miss all or nothing, and rarely reach it by luck.
const LIMIT: f32 = 6.0;

/// The weight that earlier queries keep in a cell after a change.
pub(super) const KEPT_AUDITS: f32 = 32.0;

/// The watch over the searches of one cohort.
#[derive(Debug, Default)]
pub(super) struct Steadiness {
    excess: f32,
    slack: f32,
}

impl Steadiness {
    /// Takes the share of an answer that was missed, and its bound. Says whether queries have changed.
    pub(super) fn add(&mut self, missed: f32, bound: f32) -> bool {
        self.excess = (self.excess + missed - (1.0 - bound)).max(0.0);
        let has_changed = self.excess > LIMIT;
        if has_changed {
            self.excess = 0.0;
        }
        has_changed
    }

    /// Takes what an answer would have missed one rung lower. Says whether that rung has long sufficed.
    pub(super) fn add_lower(&mut self, missed: f32, bound: f32) -> bool {
        self.slack = (self.slack + (1.0 - bound) - missed).max(0.0);
        let has_sufficed = self.slack > LIMIT;
        if has_sufficed {
            self.slack = 0.0;
        }
        has_sufficed
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use xxhash_rust::xxh3::xxh3_64;

    #[test]
    fn changes_are_seen_soon_and_luck_rarely_looks_like_one() {
        let alarms = |percent: u64, count: u32| {
            let mut steadiness = Steadiness::default();
            let missed = |query: u32| f32::from(xxh3_64(&query.to_le_bytes()) % 100 < percent);
            (0..count).filter(|query| steadiness.add(missed(*query), 0.95)).count()
        };
        assert!(alarms(3, 100_000) < 25);
        assert!(alarms(15, 200) > 0);
    }
}
