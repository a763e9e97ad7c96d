//! Whether the rows that pass one filter are worth an index of their own.

use super::size::build_nanos;
use crate::{Indexed, RowCost, Segment, plan_search};
use vicinal_types::{Density, Effort, VectorType};

/// A search of the partial index may take at most this many quarters of the current time, so that
/// the gain outweighs the memory.
const QUARTERS_MAX: u64 = 3;

/// The total nanoseconds that searches under one filter must have taken before an index of just the
/// passing rows is worth building. `None` if it would not be much faster.
///
/// `nanos` is the time of one such search with the segment's own index. Waiting until searches have
/// cost as much as the build costs at most twice the optimum, however many follow. This is the ski
/// rental rule (Karlin and others, Competitive snoopy caching, 1988).
pub fn partial_index_after(
    (effort, k): (Effort, usize),
    nanos: u64,
    (index, passing): (&Indexed<'_>, u64),
    (vector, row): (VectorType, RowCost),
) -> Option<u64> {
    let alone = Indexed { rows: passing, deleted: 0, ..*index };
    let all = Density::strewn(passing, passing);
    let segment = Segment { rows: passing, passing: all, index: Some(alone), row, is_coded: false };
    let alone = plan_search(effort, k, &segment).best().cost.latency_nanos;
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "some minutes")]
    let build = build_nanos(passing, vector, &index.params, row.speed) as u64;
    (alone.saturating_mul(4) <= nanos.saturating_mul(QUARTERS_MAX)).then_some(build)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Calibration, MachineProfile};
    use vicinal_types::{ElementType, GraphParams, IndexParams, Metric};

    #[test]
    fn few_rows_of_many_are_worth_an_index_and_most_are_not() {
        let vector = VectorType::new(384, ElementType::F16, Metric::Cosine).expect("a right type");
        let row = MachineProfile::TYPICAL.row_cost(vector);
        let points = &[(16, 0.90), (32, 0.96), (64, 0.98)];
        let index = Indexed {
            rows: 100_000,
            params: IndexParams::Graph(GraphParams::inlined(16, 128, 0)),
            has_codes: true,
            has_lists: false,
            shared_bits: None,
            calibration: Some(Calibration { k: 10, samples: 1_000, points, visits: &[] }),
            deleted: 0,
            verdicts: None,
        };
        let asked = (Effort::MinRecall(0.95), 10);
        let after = |passing| {
            let rows = index.rows;
            let some = Density::strewn(passing, rows);
            let segment = Segment { rows, passing: some, index: Some(index), row, is_coded: false };
            let nanos = plan_search(asked.0, asked.1, &segment).best().cost.nanos;
            partial_index_after(asked, nanos, (&index, passing), (vector, row))
        };
        let few = after(10_000).expect("a walk among few costs more");
        assert!((1_000_000_000..3_000_000_000).contains(&few), "{few} ns");
        assert!(after(25_000) > Some(few));
        assert_eq!(after(99_000), None);
    }
}
