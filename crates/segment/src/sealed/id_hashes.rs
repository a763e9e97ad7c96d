//! Finds the rows of ids by their sorted hashes.
//!
//! Hashes are spread evenly, so the position of one is guessed from its value, and corrected by the hash
//! found there. A few doubling steps then bracket it, and a binary search finds it.

use super::SegmentFile;
use crate::columns::{self, IdRef, id_is};
use crate::names::Sought;
use arrow_buffer::ScalarBuffer;
use vicinal_distance::prefetch;
use vicinal_types::Bitmap;

/// The ids that are looked up side by side.
const IDS_TOGETHER: usize = 64;

/// Each correction leaves about the square root of the error.
const CORRECTIONS: usize = 3;

/// From ids to rows: hashes in order, and the row of each. Rows with one hash ascend, so their keys do too.
#[derive(Debug)]
pub(crate) struct IdIndex {
    pub(crate) hashes: ScalarBuffer<u64>,
    pub(crate) rows: ScalarBuffer<u32>,
}

/// A hash, and where it probably stands.
#[derive(Clone, Copy)]
struct Guess {
    hash: u64,
    at: usize,
}

impl IdIndex {
    #[inline]
    fn guess(&self, hash: u64) -> Guess {
        Guess { hash, at: self.places(hash) }
    }

    /// About how many hashes lie between two values that are so far apart.
    #[inline]
    fn places(&self, apart: u64) -> usize {
        let places = (u128::from(apart) * self.hashes.len() as u128) >> 64;
        usize::try_from(places).expect("below the length")
    }

    /// No branch depends on what it reads, so the corrections of several guesses overlap.
    #[inline]
    fn corrected(&self, guess @ Guess { hash, at }: Guess) -> Guess {
        let Some(&there) = self.hashes.get(at) else { return guess };
        let at = (at + self.places(hash.saturating_sub(there)))
            .saturating_sub(self.places(there.saturating_sub(hash)));
        Guess { hash, at: at.min(self.hashes.len() - 1) }
    }

    #[inline]
    fn close_guess(&self, hash: u64) -> Guess {
        (0..CORRECTIONS).fold(self.guess(hash), |guess, _| self.corrected(guess))
    }

    /// The position of the first hash that is not below the guessed one.
    fn first_at_or_after(&self, Guess { hash, at }: Guess) -> usize {
        let hashes = &self.hashes[..];
        let mut low = at;
        let mut step = 2;
        while low > 0 && hashes[low] >= hash {
            low = low.saturating_sub(step);
            step *= 2;
        }
        let mut high = at;
        step = 2;
        while high < hashes.len() && hashes[high] < hash {
            high = (high + step).min(hashes.len());
            step *= 2;
        }
        low + hashes[low..high].partition_point(|found| *found < hash)
    }

    /// The rows whose ids have the guessed hash.
    #[inline]
    fn rows_of(&self, guess: Guess) -> &[u32] {
        let first = self.first_at_or_after(guess);
        let later = &self.hashes[first..];
        let mut end = 1;
        while later.get(end) == Some(&guess.hash) {
            end *= 2;
        }
        let same = later[..end.min(later.len())].partition_point(|found| *found == guess.hash);
        &self.rows[first..first + same]
    }
}

impl SegmentFile {
    /// The row of a name, even if deleted. A name has at most one row here.
    #[inline]
    pub fn find(&self, sought: &Sought<'_>) -> Option<u32> {
        let Sought { name, id_hash, key_hash } = *sought;
        if self.only_key_hash().is_some_and(|only| only != key_hash) || !self.may_have(name.id) {
            return None;
        }
        let mut rows = self.ids().rows_of(self.ids().close_guess(id_hash));
        if name.key.is_some() {
            // Every tenant may have this id.
            rows = &rows[rows.partition_point(|row| self.rows.name(*row).key < name.key)..];
        }
        let mut own = rows.iter().copied().take_while(|row| self.rows.name(*row).key == name.key);
        own.find(|row| id_is(&self.rows.ids, *row as usize, name.id))
    }

    /// The rows of some ids in all tenants, even if deleted. A lookup waits for the memory four times. So
    /// several take each step together, and their waits overlap.
    pub(crate) fn rows_of_ids(&self, ids: &mut dyn Iterator<Item = IdRef<'_>>) -> Bitmap {
        let mut found = Bitmap::new(self.rows.len() as usize);
        if let Some(runs) = &self.id_runs {
            let place = |id| match id {
                IdRef::Int(id) => runs.row_of(id),
                IdRef::Str(_) => None,
            };
            ids.filter_map(place).for_each(|row| _ = found.insert(row));
            return found;
        }
        let index = self.ids();
        let mut ids = ids.filter(|id| self.may_have(*id));
        let mut guesses = Vec::with_capacity(IDS_TOGETHER);
        let mut candidates = Vec::with_capacity(IDS_TOGETHER);
        loop {
            guesses.extend(ids.by_ref().take(IDS_TOGETHER).map(|id| (id, index.guess(id.hash()))));
            if guesses.is_empty() {
                return found;
            }
            for _ in 0..CORRECTIONS {
                guesses.iter_mut().for_each(|(_, guess)| *guess = index.corrected(*guess));
            }
            guesses.iter().filter_map(|(_, of)| index.rows.get(of.at..=of.at)).for_each(prefetch);
            for (id, guess) in guesses.drain(..) {
                candidates.extend(index.rows_of(guess).iter().map(|row| (id, *row)));
            }
            let own = candidates.drain(..).filter(|of| id_is(&self.rows.ids, of.1 as usize, of.0));
            own.for_each(|(_, row)| _ = found.insert(row));
        }
    }

    /// Hashes and rows from the first hash that is not below `hash`, ascending.
    pub fn by_hash_from(&self, hash: u64) -> impl Iterator<Item = (u64, u32)> + '_ {
        let index = self.ids();
        let first = index.first_at_or_after(index.close_guess(hash));
        index.hashes[first..].iter().copied().zip(index.rows[first..].iter().copied())
    }

    #[inline]
    fn may_have(&self, id: IdRef<'_>) -> bool {
        match (id, &self.id_range) {
            (IdRef::Int(id), Some(range)) => range.contains(&id),
            (IdRef::Int(_) | IdRef::Str(_), _) => true,
        }
    }

    #[inline]
    fn ids(&self) -> &IdIndex {
        self.ids.get_or_init(|| {
            let hash = |row| (columns::id_ref(&self.rows.ids, row as usize).hash(), row);
            let mut sorted = Vec::from_iter((0..self.rows.len()).map(hash));
            sorted.sort_unstable();
            let (hashes, rows): (Vec<_>, Vec<_>) = sorted.into_iter().unzip();
            IdIndex { hashes: hashes.into(), rows: rows.into() }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use xxhash_rust::xxh3::xxh3_64;

    #[test]
    fn guesses_lead_to_the_place_of_a_binary_search() {
        let mixed = |number: u64| xxh3_64(&number.to_le_bytes());
        // A shard has only a range of the hashes, and tenants share ids.
        for (count, shift, repeated) in [(0, 0, 1), (1, 0, 1), (9_000, 0, 1), (9_000, 5, 30)] {
            let mut hashes = Vec::from_iter((0..count).map(|at| mixed(at / repeated) >> shift));
            hashes.sort_unstable();
            let rows = Vec::from_iter((0..).take(hashes.len()));
            let index = IdIndex { hashes: hashes.clone().into(), rows: rows.clone().into() };
            for hash in hashes.iter().copied().chain((0..99).map(mixed)).chain([0, u64::MAX]) {
                let first = hashes.partition_point(|of| *of < hash);
                let end = hashes.partition_point(|of| *of <= hash);
                assert_eq!(index.first_at_or_after(index.close_guess(hash)), first);
                assert_eq!(index.rows_of(index.close_guess(hash)), &rows[first..end]);
            }
        }
    }
}
