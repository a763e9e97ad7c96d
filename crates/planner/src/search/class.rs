//! The classes of searches. Those of one class are taken to miss equally much at one rung.
//!
//! Stored ledgers depend on the bands in this file. Other bands need another field in the manifest.

use vicinal_types::{Bearing, Standing};

/// The largest `k` of each band. Later bands double it.
const K_TOPS: [usize; 11] = [1, 4, 10, 20, 32, 50, 100, 200, 320, 500, 1_000];

/// A row counts as the query or a near copy if it lacks less than this part of the contrast that the last
/// wanted row lacks.
const HIT_LACK: f32 = 0.3;

/// The nearest row stands out if it gains this part of the contrast that the last wanted row lacks.
const STEEP_GAIN: f32 = 0.25;

/// Or if it has so many times the contrast of that row. In many dimensions all contrasts are low.
const STEEP_TIMES: f32 = 1.5;

/// Fresh rows lie thick around a query if they gain this part of the contrast that the answer lacked
/// without them. That takes most of the answer.
const FRESH_GAIN: f32 = 0.1;

/// Bands of contrast are twentieths up to this one. Each later band is twice as close to 1.
const FINE_FROM: f32 = 0.9;
const CONTRAST_MAX: f32 = 26.0;

/// Contrasts that may exceed 1 are squeezed below 1 from here on.
const SQUEEZED_FROM: f32 = 0.7;

/// A way through an index that has rungs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Route {
    /// A walk over a graph of records. It goes on from one rung to the next.
    Walk,
    /// A scan of such a graph's codes. A higher rung compares more of the best rows.
    Codes,
    /// A scan of such a graph's nearest lists.
    Lists,
    /// The search of any other index, with the rung's effort.
    Own,
    /// A search of the lists of all far segments together.
    Far,
    /// A walk over a compact graph that ignores the filter, and then gathers passing rows around its end.
    /// Its classes go by that walk.
    Gather,
    /// A walk through fresh rows that goes on where the walk over their sealed graph has ended. Its rungs
    /// are multiples of that walk's beam, and it owes only rows that beat that walk's results.
    Onward,
}

impl Route {
    /// Whether a search goes on from one rung to the next, instead of beginning again.
    pub fn walks(self) -> bool {
        matches!(self, Self::Walk | Self::Gather | Self::Onward)
    }
}

/// The part of a class that is known before the search.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Group {
    /// The way through the index.
    pub route: Route,
    /// The band of `k`.
    pub k_band: u8,
    /// About how often the filter and the deletes halve the rows.
    pub halvings: u8,
}

/// What may let a search end earlier than others with its contrast.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Lead {
    /// Nothing does.
    Alone,
    /// It has found the query itself or a near copy, whose links give the answer away.
    Hit,
    /// Other segments have rows that beat some of its own.
    Ahead,
    /// Other segments have a whole answer that beats all of its rows.
    Behind,
    /// Its nearest row stands out from the others, like a stored row's siblings. Such rows are easy to find.
    Steep,
}

/// Searches that are alike.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Class {
    /// What was asked.
    pub group: Group,
    /// What helps them.
    pub lead: Lead,
    /// Whether more rows pass near the query than elsewhere (1), or fewer (-1, -2). For an onward walk,
    /// whether fresh rows lie thick around it (1).
    pub favour: i8,
    /// The query's distance from the mean of the rows, in factors of √2.
    pub distance: i8,
    /// The band of the contrast of the last wanted row. The beam of an onward walk follows that already,
    /// so it has the band of the recall that the beam was chosen for.
    pub contrast: i8,
}

/// The classes of one search at one rung.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Classes {
    /// The class by its own rows, which are flat or steep.
    pub(crate) alone: Class,
    /// The class with a further lead, if it has one.
    pub(crate) led: Option<Class>,
}

/// What the segments before this one have found for a query.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Rivalry {
    /// The key of the last row of their answer. Infinity if they have too few rows.
    pub bar: f32,
    /// This segment's share of the passing rows of all segments.
    pub share: f32,
}

impl Rivalry {
    /// There are no other segments.
    pub const NONE: Self = Self { bar: f32::INFINITY, share: 1.0 };
}

impl Group {
    /// The group of a search for `k` among a share of the rows.
    pub(crate) fn new(route: Route, k: usize, share: f32) -> Self {
        let k_band = (0..u8::MAX).find(|band| top(*band) >= k).unwrap_or(u8::MAX);
        Self { route, k_band, halvings: whole(0.5 - share.log2(), 0.0, 32.0).unsigned_abs() }
    }

    /// The largest `k` of its band. Audits measure this one.
    pub fn k(self) -> usize {
        top(self.k_band)
    }

    /// The rows that its searches ask an index for. Fewer than ten would not show the contrast.
    pub fn wanted(self) -> usize {
        self.k().max(K_TOPS[2])
    }

    /// The group of walks for as many rows, without a filter.
    pub(crate) fn unfiltered(self) -> Self {
        Self { route: Route::Walk, halvings: 0, ..self }
    }

    /// All groups whose searches are the same but for the rows that they keep.
    pub(crate) fn twins(self) -> impl Iterator<Item = Self> {
        let bands = if self.k_band <= 2 { 0..=2 } else { self.k_band..=self.k_band };
        bands.map(move |k_band| Self { k_band, ..self })
    }
}

fn top(band: u8) -> usize {
    let last = K_TOPS.len() - 1;
    let doubled = (last..band.into()).fold(K_TOPS[last], |top, _| top.saturating_mul(2));
    K_TOPS.get(usize::from(band)).copied().unwrap_or(doubled)
}

impl Class {
    /// The numbers that stand for it in a manifest.
    pub fn numbers(self) -> [i8; 7] {
        let Self { group, lead, favour, distance, contrast } = self;
        let k_band = group.k_band.cast_signed();
        [
            group.route as i8,
            k_band,
            group.halvings.cast_signed(),
            lead as i8,
            favour,
            distance,
            contrast,
        ]
    }

    /// The reverse of [`numbers`](Self::numbers).
    pub fn from_numbers(numbers: [i8; 7]) -> Option<Self> {
        let [route, k_band, halvings, lead, favour, distance, contrast] = numbers;
        let routes = [
            Route::Walk,
            Route::Codes,
            Route::Lists,
            Route::Own,
            Route::Far,
            Route::Gather,
            Route::Onward,
        ];
        let route = routes.into_iter().find(|known| *known as i8 == route)?;
        let leads = [Lead::Alone, Lead::Hit, Lead::Ahead, Lead::Behind, Lead::Steep];
        let lead = leads.into_iter().find(|known| *known as i8 == lead)?;
        let group =
            Group { route, k_band: k_band.try_into().ok()?, halvings: halvings.try_into().ok()? };
        Some(Self { group, lead, favour, distance, contrast })
    }

    /// One number by which it is quickly found.
    #[inline]
    pub(crate) fn key(self) -> u64 {
        self.numbers().iter().fold(0, |key, part| key << 8 | u64::from(part.cast_unsigned()))
    }

    /// The class of a walk that stands like this one, and has no filter.
    pub(crate) fn unfiltered(self) -> Self {
        Self { group: self.group.unfiltered(), favour: 0, ..self }
    }

    /// The class that lies so many bands of contrast and of distance away.
    pub(crate) fn moved(self, contrast: i8, distance: i8) -> Self {
        let contrast = self.contrast.saturating_add(contrast);
        Self { contrast, distance: self.distance.saturating_add(distance), ..self }
    }
}

/// Gives the search of one query its classes.
#[derive(Clone, Copy, Debug)]
pub struct Sorter {
    pub(crate) group: Group,
    /// The share of the index's rows that pass.
    share: f32,
    bearing: Bearing,
    distance: i8,
    pub(crate) rivalry: Rivalry,
    /// For an onward walk, the band of the recall that was asked for.
    pub(crate) recall_band: Option<i8>,
}

/// Two bands halve the misses. As with contrast, walks of a lower band miss more.
pub(crate) fn recall_band(asked: f32) -> i8 {
    whole(-2.0 * (1.0 - asked).log2(), 0.0, CONTRAST_MAX)
}

impl Sorter {
    pub(crate) fn new(group: Group, share: f32, bearing: Bearing, rivalry: Rivalry) -> Self {
        let distance = whole(2.0 * bearing.distance.log2() + 0.5, -6.0, 6.0);
        Self { group, share, bearing, distance, rivalry, recall_band: None }
    }

    pub(crate) fn classes(&self, standing: &Standing) -> Classes {
        let favour = match standing.passing_links.map_or(1.0, |links| links / self.share) {
            ..0.25 => -2,
            ..0.6 => -1,
            ..1.5 => 0,
            _ => 1,
        };
        let Self { group, distance, .. } = *self;
        let contrast = self.recall_band.unwrap_or_else(|| self.band(standing.last));
        let first = self.bearing.contrast(standing.first);
        let last = self.bearing.contrast(standing.last);
        let lack = |contrast: f32| (1.0 - contrast).abs();
        let is_steep =
            first - last > STEEP_GAIN * lack(last) || last > 0.0 && first > STEEP_TIMES * last;
        let lead = if is_steep { Lead::Steep } else { Lead::Alone };
        let bar = self.rivalry.bar;
        let is_onward = group.route == Route::Onward;
        let favour = if is_onward {
            let before = self.bearing.contrast(bar);
            i8::from(bar == f32::INFINITY || last - before > FRESH_GAIN * lack(before))
        } else {
            favour
        };
        let alone = Class { group, lead, favour, distance, contrast };
        let led = if standing.last.is_finite() && lack(first) < HIT_LACK * lack(last) {
            Some(Class { lead: Lead::Hit, ..alone })
        } else if bar < standing.last && !is_onward {
            let lead = if bar < standing.first { Lead::Behind } else { Lead::Ahead };
            Some(Class { lead, contrast: self.band(bar), ..alone })
        } else {
            None
        };
        Classes { alone, led }
    }

    /// The band of the contrast of a row with this key.
    fn band(&self, key: f32) -> i8 {
        let mut contrast = self.bearing.contrast(key);
        if self.bearing.is_open && contrast > SQUEEZED_FROM {
            contrast = 1.0 - (1.0 - SQUEEZED_FROM) * SQUEEZED_FROM / contrast;
        }
        let band = match contrast {
            FINE_FROM.. => 18.0 + ((1.0 - FINE_FROM) / (1.0 - contrast).max(0.0)).log2(),
            _ => 20.0 * contrast,
        };
        whole(band, -6.0, CONTRAST_MAX)
    }
}

/// Rounds down within bounds. What is no number gives the lower bound.
#[expect(clippy::cast_possible_truncation, reason = "the bounds are small")]
fn whole(number: f32, least: f32, most: f32) -> i8 {
    (number.max(least).min(most) - least) as i8 + least as i8
}
