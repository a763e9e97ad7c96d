//! The distribution of a column's values, read from the order of its index.

use super::ScalarIndex;
use crate::kind::Kind;
use arrow_buffer::NullBuffer;

/// How many of the most common values are reported.
const COMMON_MAX: usize = 3;

/// The distribution of a column's values. Each value is represented by a row that has it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Spread {
    /// Rows without a value.
    pub nulls: usize,
    /// The minimum, the quartiles and the maximum. Empty if there are no values or the index keeps
    /// no order.
    pub quarters: Vec<u32>,
    /// The most common values with their row counts, if the index stores the rows of each value.
    pub common: Vec<(u32, usize)>,
}

impl ScalarIndex {
    /// The distribution of values over the rows, deleted ones included. For a bitmap, the time
    /// grows with the number of distinct values; otherwise it is negligible.
    pub fn spread(&self) -> Spread {
        let nulls = self.nulls.as_ref().map_or(0, NullBuffer::null_count);
        let (places, postings) = (&self.parts.places, &self.parts.postings);
        let row_at = |place: usize| match self.parts.is_in_order {
            #[expect(clippy::cast_possible_truncation, reason = "a segment's rows fit 32 bits")]
            true => place as u32,
            false => places[place],
        };
        let quarters = |values: usize| (0..5).map(move |at| at * values.saturating_sub(1) / 4);
        match self.kind() {
            Kind::Sorted => {
                let values = if self.parts.is_in_order { self.parts.rows } else { places.len() };
                let quarters = quarters(values).filter(|_| values > 0).map(row_at).collect();
                Spread { nulls, quarters, common: Vec::new() }
            }
            Kind::Bitmap => {
                let counts = (0..places.len()).map(|key| postings.count(key..key + 1));
                let mut ends: Vec<usize> = counts.collect();
                let mut common: Vec<_> = places.iter().copied().zip(ends.iter().copied()).collect();
                common.sort_by_key(|(_, rows)| std::cmp::Reverse(*rows));
                common.truncate(COMMON_MAX);
                let mut values = 0;
                for end in &mut ends {
                    values += *end;
                    *end = values;
                }
                let key_of = |place: usize| ends.partition_point(|end| *end <= place);
                let quarters = quarters(values).filter(|_| values > 0);
                let quarters = quarters.map(|place| places[key_of(place)]).collect();
                Spread { nulls, quarters, common }
            }
            Kind::Inverted | Kind::Trigram => Spread { nulls, ..Spread::default() },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use arrow_array::{ArrayRef, Int64Array};
    use std::sync::Arc;
    use vicinal_types::ScalarType;

    fn spread(kind: Kind, values: &Int64Array) -> (usize, Vec<i64>, Vec<(i64, usize)>) {
        let column: ArrayRef = Arc::new(values.clone());
        let index = ScalarIndex::build(kind, ScalarType::Int64, &column).expect("it is for them");
        let Spread { nulls, quarters, common } = index.spread();
        let value = |row: u32| values.value(row as usize);
        let common = common.into_iter().map(|(row, rows)| (value(row), rows));
        (nulls, quarters.into_iter().map(value).collect(), common.collect())
    }

    #[test]
    fn values_cut_the_rows_into_quarters() {
        // 0 once, 1 three times, and so on to 4, nine times; in no order, and a null.
        let values = (0..25).map(|at: i64| Some((at * 7 % 25).isqrt())).chain([None]);
        let values: Int64Array = values.collect();
        let quarters = vec![0, 2, 3, 4, 4];
        assert_eq!(spread(Kind::Sorted, &values), (1, quarters.clone(), Vec::new()));
        let common = vec![(4, 9), (3, 7), (2, 5)];
        assert_eq!(spread(Kind::Bitmap, &values), (1, quarters, common));
        let in_order: Int64Array = (0..101).map(Some).collect();
        assert_eq!(spread(Kind::Sorted, &in_order).1, [0, 25, 50, 75, 100]);
        for kind in [Kind::Sorted, Kind::Bitmap] {
            let nothing: Int64Array = [None, None].into_iter().collect();
            assert_eq!(spread(kind, &nothing), (2, Vec::new(), Vec::new()));
        }
    }
}
