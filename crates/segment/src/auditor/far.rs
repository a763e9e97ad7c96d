//! The ledger of a far column, and the bound on what its audits read from the store.

use super::Auditor;
use crate::pack::FarColumns;
use parking_lot::Mutex;
use vicinal_planner::Need;
use vicinal_types::ColumnId;

/// It takes at least so many searches to earn one pass over the vectors.
const SEARCHES_PER_PASS: u64 = 32;

/// Keeps the ledger of the far searches in which one segment is the largest.
#[derive(Debug)]
pub struct FarAuditor {
    /// The vector column.
    pub column: ColumnId,
    /// The keeper of the ledger.
    pub auditor: Auditor,
    /// Rank: a leaf.
    account: Mutex<Account>,
}

/// In bytes.
#[derive(Debug, Default)]
struct Account {
    /// What searches have read, from the caches too, and what audits were charged.
    earned: u64,
    spent: u64,
    /// A pass over the segments of the last search.
    pass: u64,
}

/// Audits with this need read one byte for so many that searches have read.
fn price(need: Need) -> u64 {
    match need {
        Need::Blind | Need::Urgent => 1,
        Need::Useful => 4,
        Need::Watch => 32,
    }
}

impl FarAuditor {
    /// One for each column that has lists.
    pub(crate) fn all(far: Option<&FarColumns>) -> Vec<Self> {
        let listed =
            far.iter().flat_map(|far| &far.vectors).filter(|vectors| vectors.lists.is_some());
        let empty =
            |column| Self { column, auditor: Auditor::default(), account: Mutex::default() };
        listed.map(|vectors| empty(vectors.column)).collect()
    }

    /// Notes that a search has read so many bytes, of segments whose vectors have `pass` bytes.
    pub(crate) fn earn(&self, bytes: u64, pass: u64) {
        let mut account = self.account.lock();
        let earned = account.earned + bytes.min(pass.div_ceil(SEARCHES_PER_PASS));
        account.earned = earned.min(account.spent + pass * price(Need::Watch));
        account.pass = pass;
    }

    /// Charges what audits with this need read.
    pub(crate) fn spend(&self, bytes: u64, need: Need) {
        self.account.lock().spent += bytes * price(need);
    }

    /// The greatest need of the audits that wait, once searches have earned their pass.
    pub fn due(&self) -> Option<Need> {
        let need = self.auditor.need()?;
        let account = self.account.lock();
        (account.earned >= account.spent + account.pass * price(need)).then_some(need)
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Asked, Cohort, Offer, Setting};
    use super::*;
    use vicinal_planner::{EffortUnit, Ladder, Route};

    /// The passes over a megabyte that so many searches earn.
    fn passes(searches: u32, bytes: u64) -> usize {
        let far = FarAuditor {
            column: ColumnId(1),
            auditor: Auditor::default(),
            account: Mutex::default(),
        };
        let ladder = Ladder::new(Route::Far, EffortUnit::Lists(64), 10, 4_096, 4_096);
        let cohort = Cohort::default();
        let asked = || Asked::new(&[], Setting { ladder, allowed: None, rows: 0 }, cohort);
        let offer = Offer { query: &[], variant: 0, ladder: &ladder, cohort, need: Need::Blind };
        far.auditor.offer(&offer, asked);
        let earns_pass = |_: &u32| {
            far.earn(bytes, 1 << 20);
            far.due().inspect(|need| far.spend(1 << 20, *need)).is_some()
        };
        (0..searches).filter(earns_pass).count()
    }

    #[test]
    fn audits_read_no_more_than_searches_have() {
        assert_eq!([1_023, 1_024, 5_120].map(|searches| passes(searches, 1 << 10)), [0, 1, 5]);
        assert_eq!([31, 64].map(|searches| passes(searches, 1 << 20)), [0, 2]);
    }
}
