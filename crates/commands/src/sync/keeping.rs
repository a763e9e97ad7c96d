//! Keeps a clone of a copy before a comparison takes rows from it. They may exist nowhere else.

use super::site::{Place, Site};
use vicinal_client::{Code, Result};
use vicinal_terminal::output;

/// A copy that is only behind may lose one in so many rows without a clone. Otherwise an erasure that
/// has ended its cursor would leave its rows in one.
const LOST_ONE_IN: usize = 10;

/// Why a copy may differ from its original.
#[derive(Clone, Copy, Default)]
pub(super) enum Gap {
    /// It may have writes that the primary lacks.
    #[default]
    Unknown,
    /// It has missed changes, of which the feed does not tell.
    Behind,
}

pub(super) struct Keeper<'a> {
    standby: &'a Site,
    place: &'a Place,
    clone: Place,
    /// The rows that may still go. None once there is a clone.
    spare_rows: Option<usize>,
}

impl<'a> Keeper<'a> {
    /// Equal rows give the clone the same name, so a comparison that keeps failing makes only one.
    pub(super) fn new(standby: &'a Site, place: &'a Place, digests: &[[u64; 2]], gap: Gap) -> Self {
        let sum = digests.as_flattened().iter().copied().fold(0, u64::wrapping_add);
        let spare_rows = match gap {
            Gap::Unknown => 0,
            Gap::Behind => digests.len() / LOST_ONE_IN,
        };
        Self { standby, place, clone: place.kept(sum >> 16), spare_rows: Some(spare_rows) }
    }

    /// Must succeed before so many more rows are replaced or deleted.
    pub(super) async fn before_losing(&mut self, rows: usize) -> Result<()> {
        let Some(spare_rows) = self.spare_rows else { return Ok(()) };
        let left = spare_rows.checked_sub(rows);
        if left.is_none() {
            let Self { standby, place, clone, .. } = &*self;
            output::note(format_args!(
                "{place}: it has rows that the primary lacks, and is cloned"
            ));
            match standby.collection(place).clone_as(&clone.name).send().await {
                Err(error) if error.code() != Code::AlreadyExists => return Err(error),
                _ => output::note(format_args!("{place}: those rows stay in {clone}")),
            }
        }
        self.spare_rows = left;
        Ok(())
    }
}
