//! Answers tests of the id in a sealed segment, by its sorted hashes or by the order of its rows.

use crate::columns::IdRef;
use crate::sealed::SegmentFile;
use vicinal_filter::{Set, Test};
use vicinal_types::Bitmap;

/// Finding an id takes as long as testing so many rows.
const ROWS_PER_ID: u64 = 64;

/// Whether a test of the id is answered without reading all ids.
pub(super) fn is_answered(file: &SegmentFile, test: &Test) -> bool {
    if file.is_window() {
        return false;
    }
    let most = u64::from(file.rows.len()) / ROWS_PER_ID;
    if let Test::IntRange { min, max } = test {
        return file.ascending_ids().is_some() || max.abs_diff(*min) < most;
    }
    matches!(test, Test::In(set @ (Set::Ints(_) | Set::Texts(_))) if set.len() as u64 <= most)
}

/// The rows for which a test of the id is true, if it is answered.
pub(super) fn answer(file: &SegmentFile, test: &Test) -> Option<Bitmap> {
    let len = file.rows.len() as usize;
    let rows_of = |ids: &mut dyn Iterator<Item = IdRef<'_>>| Some(file.rows_of_ids(ids));
    match (test, file.ascending_ids()) {
        _ if !is_answered(file, test) => None,
        (Test::IntRange { min, max }, Some(ids)) => {
            let rows = ids.partition_point(|id| id < min)..ids.partition_point(|id| id <= max);
            Some(Bitmap::of_range(rows, len))
        }
        (Test::IntRange { min, max }, None) => rows_of(&mut (*min..=*max).map(IdRef::Int)),
        (Test::In(Set::Ints(ids)), _) => rows_of(&mut ids.iter().copied().map(IdRef::Int)),
        (Test::In(Set::Texts(ids)), _) => rows_of(&mut ids.iter().map(|id| IdRef::Str(id))),
        _ => None,
    }
}
