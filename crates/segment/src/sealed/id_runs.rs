//! Ids that were counted up tell their rows. Batches of them arrive in any order, so a file has several *runs*.

/// Shorter runs would need a table that is not in the cache either.
const MEAN_ROWS_MIN: usize = 256;

/// All ids of a file, each of which occurs once.
#[derive(Debug)]
pub(super) struct IdRuns(Vec<Run>);

/// Rows that follow each other, and whose ids do.
#[derive(Debug)]
struct Run {
    first_id: i64,
    last_id: i64,
    first_row: u32,
}

impl IdRuns {
    /// None if the runs are short, or if several tenants have one id.
    pub(super) fn find(ids: &[i64]) -> Option<Self> {
        let mut runs = Vec::new();
        let mut first_row = 0;
        for run in ids.chunk_by(|a, b| a.checked_add(1) == Some(*b)) {
            if runs.len() > ids.len() / MEAN_ROWS_MIN {
                return None;
            }
            runs.push(Run { first_id: *run.first()?, last_id: *run.last()?, first_row });
            first_row += u32::try_from(run.len()).ok()?;
        }
        runs.sort_unstable_by_key(|run| run.first_id);
        runs.is_sorted_by(|a, b| a.last_id < b.first_id).then_some(Self(runs))
    }

    #[inline]
    pub(super) fn row_of(&self, id: i64) -> Option<u32> {
        let run = self.0.get(self.0.partition_point(|run| run.last_id < id))?;
        Some(run.first_row + u32::try_from(id.checked_sub(run.first_id)?).ok()?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_in_any_order_tell_the_rows_of_their_ids_and_of_no_others() {
        let runs = [5_000..=5_999, i64::MAX - 9..=i64::MAX, -500..=499, i64::MIN..=i64::MIN];
        let ids = Vec::from_iter(runs.into_iter().flatten());
        let found = IdRuns::find(&ids).expect("four runs");
        assert!(ids.iter().zip(0..).all(|(id, row)| found.row_of(*id) == Some(row)));
        for absent in [i64::MIN + 1, -501, 500, 4_999, 6_000, i64::MAX - 10] {
            assert_eq!(found.row_of(absent), None);
        }
    }

    #[test]
    fn short_runs_and_repeated_ids_have_no_table() {
        assert!(IdRuns::find(&Vec::from_iter((0..2_000).step_by(2))).is_none());
        assert!(IdRuns::find(&Vec::from_iter((0..1_000).chain(999..2_000))).is_none());
    }
}
