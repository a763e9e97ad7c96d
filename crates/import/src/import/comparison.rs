//! Compares a file's rows with the collection's rows that have the same ids.

use half::{bf16, f16};
use vicinal_client::{Collection, ElementType, Ids, Metric, Rows, VectorType};
use vicinal_terminal::failure::Failure;

/// The vector columns of a collection.
pub(super) struct StoredVectors {
    pub(super) collection: Collection,
    /// Their names and types.
    pub(super) columns: Vec<(String, VectorType)>,
    /// Maximum rows per response.
    pub(super) rows_max: usize,
    /// Rows of the collection before the import.
    pub(super) rows_before: u64,
}

/// The result of looking up rows.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Found {
    /// Rows whose ids exist.
    pub(super) there: usize,
    /// Indexes of the rows that exist with different vectors.
    pub(super) others: Vec<usize>,
    /// Indexes of the rows that were not found.
    pub(super) absent: Vec<usize>,
}

impl StoredVectors {
    /// Looks up the rows at `places`, which must be ascending.
    pub(super) async fn find(&self, rows: &Rows, places: &[usize]) -> Result<Found, Failure> {
        let columns: Vec<_> = self.columns.iter().map(|(name, _)| name.as_str()).collect();
        let mut found = Found::default();
        for places in places.chunks(self.rows_max) {
            let stored = self.collection.get(ids_at(rows.ids(), places), &columns).await?;
            // The answer keeps the order of the ids and omits missing ones.
            let mut at = 0;
            for &place in places {
                if at < stored.len() && stored.ids().get(at) == rows.ids().get(place) {
                    let is_same = |(name, kind): &(String, VectorType)| match (
                        rows.vector(name, place),
                        stored.vector(name, at),
                    ) {
                        (Some(given), Some(stored)) => is_stored_as(*kind, &given, &stored),
                        (given, stored) => given == stored,
                    };
                    if !self.columns.iter().all(is_same) {
                        found.others.push(place);
                    }
                    at += 1;
                } else {
                    found.absent.push(place);
                }
            }
            found.there += at;
        }
        Ok(found)
    }
}

fn ids_at(ids: &Ids, places: &[usize]) -> Ids {
    match ids {
        Ids::Int(ids) => Ids::Int(places.iter().map(|at| ids[*at]).collect()),
        Ids::Str(ids) => Ids::Str(places.iter().map(|at| ids[*at].clone()).collect()),
    }
}

/// Whether writing `given` to a column of this type would read back as `stored`.
fn is_stored_as(kind: VectorType, given: &[f32], stored: &[f32]) -> bool {
    let rounded = |value: f32| match kind.element() {
        ElementType::F16 => f16::from_f32(value).to_f32(),
        ElementType::Bf16 => bf16::from_f32(value).to_f32(),
        ElementType::F32 | ElementType::I8 | ElementType::U8 | ElementType::Binary => value,
    };
    if given.len() != stored.len() {
        return false;
    }
    if kind.metric() == Metric::Cosine {
        return have_one_direction(kind.element(), given, stored);
    }
    given.iter().zip(stored).all(|(given, stored)| rounded(*given) == *stored)
}

/// Whether two vectors differ by no more than a cosine column's rounding. Such a column stores a
/// unit vector and a length, and rounds before and after multiplying them. Lengths are not
/// compared, because vectors too long for 16-bit floats come back at unit length.
fn have_one_direction(element: ElementType, given: &[f32], stored: &[f32]) -> bool {
    // Bits of precision, and half of the smallest positive number.
    let (digits, least) = match element {
        ElementType::F16 => (11, 2.0_f64.powi(-25)),
        ElementType::Bf16 => (8, 0.0),
        ElementType::F32 | ElementType::I8 | ElementType::U8 | ElementType::Binary => (24, 0.0),
    };
    let length =
        |vector: &[f32]| vector.iter().map(|x| f64::from(*x) * f64::from(*x)).sum::<f64>().sqrt();
    let given_length = length(given);
    let scale = given_length / length(stored);
    // Each element is rounded twice, and the lengths computed from them have the same error.
    let relative = 8.0 * 2.0_f64.powi(-digits);
    let absolute = 2.0 * least * (given_length + 1.0);
    given.iter().zip(stored).all(|(given, stored)| {
        let (given, stored) = (f64::from(*given), f64::from(*stored) * scale);
        (given - stored).abs() <= relative * given.abs() + absolute
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(element: ElementType, metric: Metric, given: [f32; 2], stored: [f32; 2], same: bool) {
        let kind = VectorType::new(2, element, metric).expect("a right type");
        assert_eq!(is_stored_as(kind, &given, &stored), same, "{kind:?} {given:?} {stored:?}");
    }

    #[test]
    fn a_vector_is_known_as_its_column_rounds_it() {
        use ElementType::{Bf16, F16, F32, U8};
        use Metric::{Cosine, L2};
        check(F32, L2, [0.1, 0.2], [0.1, 0.2], true);
        check(F32, L2, [0.1, 0.2], [0.1, 0.200_000_02], false);
        check(F16, L2, [0.1, 0.2], [0.099_975_586, 0.199_951_17], true);
        check(F16, L2, [0.1, 0.2], [0.1, 0.2], false);
        check(Bf16, L2, [0.1, 0.2], [0.100_097_656, 0.200_195_31], true);
        check(U8, L2, [1.0, 255.0], [1.0, 255.0], true);
        check(F32, Cosine, [3.0, 4.0], [3.000_000_2, 4.0], true);
        check(F32, Cosine, [3.0, 4.0], [3.000_1, 4.0], false);
        check(F32, Cosine, [3.0, 4.0], [-3.0, -4.0], false);
        check(F16, Cosine, [0.34, 0.67], [0.339_84, 0.670_41], true);
        check(F16, Cosine, [0.34, 0.67], [0.35, 0.67], false);
        // Too long for the type: it comes back as the unit vector.
        check(F16, Cosine, [300_000.0, 400_000.0], [0.600_1, 0.799_8], true);
        check(Bf16, Cosine, [0.34, 0.67], [0.341_8, 0.667_97], true);
        check(Bf16, Cosine, [0.34, 0.67], [0.26, 0.61], false);
    }
}
