//! Row masks that simulate a filter.

use vicinal_index::Vectors;
use vicinal_types::Bitmap;

/// Number of clumps. It models the distinct values of a column that correlates with the vectors.
const CLUMPS: u32 = 64;

/// Decides which rows pass, and which are held out as queries.
const SEED: u64 = 0x5eed;

/// Where the rows lie that pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Spread {
    /// Anywhere.
    Strewn,
    /// Near each other.
    Clumped,
}

/// Picks about `share` of the rows deterministically: either scattered rows, or whole clumps of
/// nearby rows.
pub(super) fn mask(vectors: &Vectors, share: f64, spread: Spread) -> Bitmap {
    let rows = vectors.len();
    let mut mask = Bitmap::new(rows as usize);
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a share")]
    let wanted = (f64::from(rows) * share).round() as usize;
    order(vectors, spread).iter().take(wanted).for_each(|row| {
        mask.insert(*row);
    });
    mask
}

/// Orders all rows so that each mask is a prefix of the order.
pub(crate) fn order(vectors: &Vectors, spread: Spread) -> Vec<u32> {
    let mut order: Vec<u32> = (0..vectors.len()).collect();
    let clumps = if spread == Spread::Clumped { clumps(vectors) } else { Vec::new() };
    let clump = |row: &u32| clumps.get(*row as usize).map_or(0, |clump| scattered(*clump));
    order.sort_by_cached_key(|row| (clump(row), scattered(u64::from(*row))));
    order
}

/// Maps a number to a pseudo-random one (splitmix64).
pub(super) fn scattered(number: u64) -> u64 {
    let mut mixed = number.wrapping_add(SEED).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}

/// Assigns each row to the clump with the nearest center. The centers are sampled rows.
fn clumps(vectors: &Vectors) -> Vec<u64> {
    let comparer = vectors.comparer();
    let heart = |clump: u32| {
        let scattered = scattered(u64::from(clump)) % u64::from(vectors.len());
        vectors.row(u32::try_from(scattered).unwrap_or(0))
    };
    let hearts: Vec<_> = (0..CLUMPS).map(heart).collect();
    let nearest = |row: u32| {
        let keys = hearts.iter().map(|heart| comparer.key(heart, vectors.row(row)));
        let nearest = (0..).zip(keys).min_by(|a: &(u64, f32), b| a.1.total_cmp(&b.1));
        nearest.map_or(0, |(clump, _)| clump)
    };
    (0..vectors.len()).map(nearest).collect()
}
