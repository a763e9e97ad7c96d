//! Looks up the live rows of a write's ids when the write is applied.

use super::state::{LiveRow, State};
use crate::command::Guard;
use crate::write::WriteOutcome;
use vicinal_segment::{CompiledFilter, Sought};
use vicinal_types::{Cancel, ErrorKind, TenantKey, Version, limits};

/// Rows whose columns are gathered for one filter evaluation. The number is small enough for one
/// Arrow array to hold any values.
const TOGETHER_MAX: usize = 32;

const _: () = assert!(
    TOGETHER_MAX * limits::COMMAND_BYTES_MAX < i32::MAX as usize,
    "a value came with a command, and offsets of an array have 32 bits"
);

const FITS: &str = "the filter was checked against the columns that rows have";

/// The existing row of an id, if any.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Existing {
    /// No live row.
    None,
    /// A live row that passes the write's condition, if there is one.
    Passing(LiveRow),
    /// A live row that fails the write's condition, or an id without the version that it expects.
    Refused,
    /// An expired row, which counts as absent.
    Expired(LiveRow),
}

/// The existing row of each id, in order. The ids are distinct, so changing one row does not affect
/// the others.
pub(crate) fn existing<'a>(
    state: &State,
    ids: impl Iterator<Item = Sought<'a>>,
    guard: &Guard,
) -> Vec<Existing> {
    let find = |sought| state.find(&sought).map_or(Existing::None, Existing::Passing);
    let mut all: Vec<_> = ids.map(find).collect();
    if let Some(living) = &guard.living {
        for (row, place) in failing(state, &all, living) {
            all[row] = Existing::Expired(place);
        }
    }
    if let Some(condition) = &guard.condition {
        for (row, _) in failing(state, &all, condition) {
            all[row] = Existing::Refused;
        }
    }
    for (existing, expected) in all.iter_mut().zip(guard.versions.iter().flatten()) {
        let version = match *existing {
            Existing::Passing(place) => {
                let (rows, row) = state.source(place);
                rows.versions.get(row)
            }
            Existing::None | Existing::Expired(_) | Existing::Refused => Version::NO_ROW,
        };
        if version != *expected {
            *existing = Existing::Refused;
        }
    }
    all
}

/// The existing rows that fail the filter, with their positions in the list.
fn failing(state: &State, all: &[Existing], filter: &CompiledFilter) -> Vec<(usize, LiveRow)> {
    let of_row = |(row, existing): (usize, &Existing)| match *existing {
        Existing::Passing(place) => Some((row, place)),
        Existing::None | Existing::Refused | Existing::Expired(_) => None,
    };
    let found: Vec<_> = all.iter().enumerate().filter_map(of_row).collect();
    let mut failing = Vec::new();
    for found in found.chunks(TOGETHER_MAX) {
        let sources: Vec<_> = found.iter().map(|(_, place)| state.source(*place)).collect();
        let passing = filter.of_sources(&sources);
        let passing = passing.expect(FITS);
        let rows = (0..).zip(found).filter(|(at, _)| !passing.contains(*at));
        failing.extend(rows.map(|(_, row)| *row));
    }
    failing
}

/// The outcome of a write, or why nothing was done.
pub type Applied = Result<WriteOutcome, (ErrorKind, String)>;

/// The live rows that pass, oldest version first. Their order gives the ordinals of the versions
/// that the write makes, so it must not depend on the segments that hold them.
pub(crate) fn passing(state: &State, filter: &CompiledFilter) -> Vec<LiveRow> {
    let mut places = match filter.keys() {
        None => passing_anywhere(state, filter),
        Some(keys) => passing_in_tenants(state, filter, keys),
    };
    if vicinal_storage::Bug::VersionsByLayout.is(state.bug) {
        return places;
    }
    let version = |place: &LiveRow| {
        let (rows, row) = state.source(*place);
        rows.versions.get(row)
    };
    // Segments mostly hold their rows in this order already.
    if !places.iter().map(version).is_sorted() {
        places.sort_by_cached_key(version);
    }
    places
}

fn passing_anywhere(state: &State, filter: &CompiledFilter) -> Vec<LiveRow> {
    let (mut places, to_the_end) = (Vec::new(), Cancel::never());
    for (at, segment) in state.sealed.iter().enumerate() {
        let rows = filter.of_sealed(&segment.view, &to_the_end).expect(FITS);
        places.extend(rows.iter().map(|row| LiveRow::Sealed(at, row)));
    }
    for (at, segment) in state.memory.iter().enumerate() {
        let rows = filter.of_memory(&segment.view, &to_the_end).expect(FITS);
        places.extend(rows.iter().map(|row| LiveRow::Memory(at, row)));
    }
    places
}

/// Tests only the rows of the tenants that the filter fixes.
fn passing_in_tenants(state: &State, filter: &CompiledFilter, keys: &[TenantKey]) -> Vec<LiveRow> {
    let (mut places, to_the_end) = (Vec::new(), Cancel::never());
    for (at, segment) in state.sealed.iter().enumerate() {
        let whole = &segment.view;
        let runs = keys.iter().map(|key| whole.file.run_of(key.into()));
        for run in runs.filter(|run| whole.live_in(run.clone()) > 0) {
            let window = whole.file.is_shared().then(|| whole.window(run.clone()));
            let rows = filter.of_sealed(window.as_ref().unwrap_or(whole), &to_the_end).expect(FITS);
            places.extend(rows.iter().map(|row| LiveRow::Sealed(at, run.start + row)));
        }
    }
    let keys = Vec::from_iter(keys);
    for (at, segment) in state.memory.iter().enumerate() {
        for rows in segment.view.rows_of(&keys).chunks(TOGETHER_MAX) {
            let own = Vec::from_iter(rows.iter().map(|row| LiveRow::Memory(at, *row)));
            let sources = Vec::from_iter(own.iter().map(|place| state.source(*place)));
            let passing = filter.of_sources(&sources).expect(FITS);
            places.extend(passing.iter().map(|at| own[at as usize]));
        }
    }
    places
}
