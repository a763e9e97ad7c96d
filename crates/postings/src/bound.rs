//! What some rows of a list can add to a score at most, under any query and any statistics.

/// Four pairs of a word's count and a row's length, or the least and the greatest sparse value.
///
/// For each row there is a pair with no lower count and no greater length.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Bound(pub(crate) [u32; PAIRS]);

const PAIRS: usize = 4;

/// As a count, it stands for any count from here on.
const HALF_MAX: u32 = 0xffff;

/// The pairs of count and length that no other row beats in both.
#[derive(Default)]
pub(crate) struct Front(Vec<(u32, u32)>);

impl Front {
    #[inline]
    pub(crate) fn add(&mut self, count: u32, length: u32) {
        let (count, length) = (count.min(HALF_MAX), length.min(HALF_MAX));
        if !self.0.iter().any(|known| known.0 >= count && known.1 <= length) {
            self.0.retain(|known| known.0 > count || known.1 < length);
            self.0.push((count, length));
        }
    }

    pub(crate) fn add_all(&mut self, other: &Self) {
        other.0.iter().for_each(|(count, length)| self.add(*count, *length));
    }
}

impl Bound {
    /// The bound of at least one row.
    pub(crate) fn of_words(Front(mut best): Front, mean_length: f64) -> Self {
        best.sort_unstable();
        while best.len() > PAIRS {
            // The neighbours are joined whose joint pair scores least with the usual k1 and b.
            let worth = |at: &usize| {
                f64::from(best[*at].0) / (mean_length + 3.0 * f64::from(best[at - 1].1))
            };
            let at = (1..best.len()).min_by(|a, b| worth(a).total_cmp(&worth(b))).unwrap_or(1);
            best[at - 1].0 = best.remove(at).0;
        }
        Self(std::array::from_fn(|at| {
            let (count, length) = best[at.min(best.len() - 1)];
            count | length << 16
        }))
    }

    /// The bound of rows of any length, with no greater count than this.
    pub(crate) fn of_count(count: u32) -> Self {
        Self([count.min(HALF_MAX); PAIRS])
    }

    /// The bound of sparse values that are given by their bits.
    pub(crate) fn of_values(values: &[u32]) -> Self {
        let all = values.iter().copied().map(f32::from_bits);
        let (least, greatest) =
            (all.clone().fold(f32::MAX, f32::min), all.fold(f32::MIN, f32::max));
        Self([least.to_bits(), greatest.to_bits(), 0, 0])
    }

    /// Its counts and lengths.
    #[inline]
    pub(crate) fn pairs(self) -> [(u32, u32); PAIRS] {
        let open = |count| if count == HALF_MAX { i32::MAX.cast_unsigned() } else { count };
        self.0.map(|pair| (open(pair & HALF_MAX), pair >> 16))
    }

    /// The bits of its least and its greatest value.
    #[inline]
    pub(crate) fn values(self) -> [u32; 2] {
        [self.0[0], self.0[1]]
    }
}
