//! Decides at which error a sync stops.

use vicinal_sources::Error;

/// How many more errors in a row a sync gets over, of those that do not go away by themselves.
#[derive(Clone, Copy, Debug)]
pub(super) struct Patience(u32);

impl Patience {
    /// A migration and a restart in the wrong moment each cause one such error.
    pub(super) const FULL: Self = Self(2);
    pub(super) const NONE: Self = Self(0);

    /// Counts an error, and says whether another attempt follows.
    pub(super) fn bears(&mut self, error: &Error) -> bool {
        if error.is_passing {
            *self = Self::FULL;
            return true;
        }
        let is_left = self.0 > 0;
        self.0 = self.0.saturating_sub(1);
        is_left
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_third_lasting_error_in_a_row_stops_a_sync_whatever_it_says_90() {
        let mut patience = Patience::NONE;
        assert!(patience.bears(&Error::passing("away")));
        let goes_on = ["row 1", "row 2", "row 3"].map(|text| patience.bears(&Error::new(text)));
        assert_eq!(goes_on, [true, true, false]);
    }
}
