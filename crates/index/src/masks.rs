//! Masks that simulate filters while recall is measured.

use crate::Vectors;
use crate::random::mix;
use rayon::prelude::*;
use vicinal_types::{Among, Bitmap, Cancel, Stopped};

/// Number of clumps of rows. They imitate the values of a column that correlates with the vectors.
pub(crate) const CLUMPS: u8 = 64;

/// Rows assigned to clumps between two deadline checks.
const ROWS_PER_CHECK: usize = 16_384;

/// The mask of some of so many rows, without the rows of the queries. `None` stands for all rows.
pub(crate) fn mask(
    among: Among,
    (rows, clumps): (u32, &[u8]),
    queries: &[u32],
    seed: u64,
) -> Option<Bitmap> {
    let mut mask = match among {
        Among::All => return None,
        Among::Strewn(percent) => strewn(rows, percent, seed),
        Among::Clumps(percent) => whole_clumps(clumps, percent),
    };
    for row in queries {
        mask.remove(*row);
    }
    Some(mask)
}

fn strewn(rows: u32, percent: u8, seed: u64) -> Bitmap {
    let mut mask = Bitmap::new(rows as usize);
    let key = mix(seed ^ u64::from(percent));
    let is_in = |row: &u32| mix(key ^ u64::from(*row)) % 100 < u64::from(percent);
    for row in (0..rows).filter(is_in) {
        mask.insert(row);
    }
    mask
}

/// Selects whole clumps until there are enough rows. The last clump may be cut short.
fn whole_clumps(clumps: &[u8], percent: u8) -> Bitmap {
    let mut mask = Bitmap::new(clumps.len());
    let mut left = clumps.len() * usize::from(percent) / 100;
    for clump in 0..=u8::MAX {
        let of_clump = (0..).zip(clumps).filter(|(_, of)| **of == clump);
        for (row, _) in of_clump.take(left) {
            mask.insert(row);
            left -= 1;
        }
        if left == 0 {
            break;
        }
    }
    mask
}

/// Assigns each of so many rows to the clump of the nearest of some hearts.
pub(crate) fn clumps<'a>(
    hearts: &Vectors,
    (rows, stored): (u32, &(dyn Fn(u32) -> &'a [u8] + Sync)),
    cancel: &Cancel,
) -> Result<Vec<u8>, Stopped> {
    let mut clumps = vec![0; rows as usize];
    clumps.par_chunks_mut(ROWS_PER_CHECK).enumerate().try_for_each(|(chunk, clumps)| {
        cancel.check()?;
        let mut keys = vec![0.0; hearts.len() as usize];
        let first = u32::try_from(chunk * ROWS_PER_CHECK).unwrap_or(u32::MAX);
        for (row, clump) in (first..).zip(clumps) {
            hearts.comparer().keys(stored(row), hearts.bytes(), &mut keys);
            let nearest = (0_u8..).zip(&keys).min_by(|a, b| a.1.total_cmp(b.1));
            *clump = nearest.map_or(0, |(clump, _)| clump);
        }
        Ok(())
    })?;
    Ok(clumps)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn as_many_rows_count_as_were_wished_for() {
        for percent in [1, 12, 50, 90] {
            let count = strewn(10_000, percent, 3).count();
            assert!(count.abs_diff(usize::from(percent) * 100) < 200, "{percent}: {count}");
            let clumps: Vec<u8> = (0..10_000_u32).map(|row| (row % 64).to_le_bytes()[0]).collect();
            let mask = whole_clumps(&clumps, percent);
            assert_eq!(mask.count(), usize::from(percent) * 100);
            let whole = (0..10_000).filter(|row| row % 64 == 0);
            assert!(percent < 12 || whole.into_iter().all(|row| mask.contains(row)));
        }
    }
}
