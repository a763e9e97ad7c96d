//! Selects the measured curves that fit a search: those for a similar number of neighbours and,
//! under a filter, a similar share of passing rows.

use super::calibration::Calibration;
use super::filters::looks_at_codes;
use super::recall::{Grounds, Missed, Recall};
use super::unit::{EffortUnit, rounded_up};
use vicinal_types::{Among, RecallCurve};

/// The curves that apply to a search, each with its weight.
///
/// Before the search, it is unknown whether a filter's rows are scattered or clumped. Both kinds of
/// curves are kept, and the lower bound comes from the worse.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Near<'a> {
    kinds: [Kind<'a>; 2],
    /// How efforts for other numbers of neighbours relate.
    unit: EffortUnit,
    k: usize,
    /// The numbers of all rows and of passing rows, if the index switches to scanning codes above
    /// some effort.
    coded: Option<(u64, u64)>,
}

/// For one kind of filter, the curves of the nearest measured shares above and below, if they
/// exist.
type Kind<'a> = [Option<Told<'a>>; 2];

/// Tolerance for an interpolated recall, since efforts are integers.
const ROUNDING: f32 = 1e-3;

/// The minimum weight of a curve.
const PART_MIN: f32 = 1e-4;

/// One curve's contribution to a prediction.
#[derive(Clone, Copy, Debug)]
struct Told<'a> {
    curve: Calibration<'a>,
    /// The curve's weight.
    part: f32,
    /// The share of the rows that it was measured among.
    share: f64,
}

impl<'a> Near<'a> {
    /// Predicts from a single curve.
    pub(crate) fn one(curve: Calibration<'a>, unit: EffortUnit, k: usize) -> Self {
        // Efforts below a curve's `k` hold only for that `k`: a walk for fewer rows would end sooner.
        let is_other = unit == EffortUnit::Candidates && k != curve.k;
        let below = curve.points.iter().position(|point| point.0 as usize >= curve.k);
        let below = below.filter(|_| is_other).unwrap_or(0);
        let (points, visits) = (&curve.points[below..], curve.visits.get(below..).unwrap_or(&[]));
        let told = Told { curve: Calibration { points, visits, ..curve }, part: 1.0, share: 1.0 };
        Self { kinds: [[Some(told), None], [None; 2]], unit, k, coded: None }
    }

    /// The curves for a search over a share of the rows, 0 to 1. Interpolates logarithmically
    /// between measured shares, and uses the nearest one outside their range. `None` if no filter
    /// was measured.
    pub(crate) fn some(
        curves: &'a [RecallCurve],
        share: f64,
        unit: EffortUnit,
        k: usize,
    ) -> Option<Self> {
        let is_strewn = |among| matches!(among, Among::Strewn(_));
        let is_clumps = |among| matches!(among, Among::Clumps(_));
        let kinds = [around(curves, share, k, is_strewn), around(curves, share, k, is_clumps)];
        let some = Self { kinds, unit, k, coded: None };
        kinds.iter().flatten().any(Option::is_some).then_some(some)
    }

    /// Notes that the index has codes of all its `rows` rows, of which `passing` pass.
    pub(crate) fn coded(self, rows: u64, passing: u64) -> Self {
        Self { coded: Some((rows, passing)), ..self }
    }

    /// The miss rate at an effort, by the curves of one kind. Code scans miss differently than
    /// walks. So a code scan uses the curves that also scanned codes, if those miss more.
    fn missed(&self, kind: &Kind<'_>, effort: usize) -> Missed {
        let then = |told: &Told<'_>| self.unit.unscaled(effort, self.k, told.curve.k);
        let looks = |told: &Told<'_>| {
            self.coded.is_some_and(|(rows, passing)| {
                looks_at_codes(effort, rows, passing)
                    && looks_at_codes(then(told), rows, rounded_up(told.share * rows as f64).into())
            })
        };
        let mean = |tells: &dyn Fn(&Told<'_>) -> bool| {
            let (mut mean, mut parts) = (Missed::default(), 0.0);
            for told in kind.iter().flatten().filter(|told| tells(told)) {
                let missed = told.curve.missed_at(then(told));
                mean.likely += told.part * missed.likely;
                mean.most += told.part * missed.most;
                parts += told.part;
            }
            let parts = if parts > 0.0 { parts } else { 1.0 };
            Missed { likely: mean.likely / parts, most: mean.most / parts }
        };
        let (all, codes) = (mean(&|_| true), mean(&looks));
        Missed { likely: all.likely.max(codes.likely), most: all.most.max(codes.most) }
    }

    /// The recall of an effort.
    pub(crate) fn recall_at(&self, effort: usize) -> Recall {
        let (mut likely, mut most, mut count) = (0.0, 0.0_f32, 0.0);
        let mut grounds = Grounds::Exact;
        for kind in self.kinds.iter().filter(|kind| kind[0].is_some()) {
            let of_kind = self.missed(kind, effort);
            for told in kind.iter().flatten() {
                grounds = grounds.min(told.curve.grounds());
            }
            likely += of_kind.likely;
            most = most.max(of_kind.most);
            count += 1.0;
        }
        Recall::of(Missed { likely: likely / count, most }, grounds)
    }

    /// The visits per query at an effort, if they were counted. Clumped rows take several times as
    /// many as scattered ones. Most filters are in between, so this takes the geometric mean.
    pub(crate) fn visits_at(&self, effort: usize) -> Option<f64> {
        let (mut logarithms, mut parts) = (0.0, 0.0);
        for Told { curve, part, .. } in self.kinds.iter().flatten().flatten() {
            // Code scans have no visit counts.
            if let Some(visits) = curve.visits_at(effort, self.unit) {
                logarithms += f64::from(*part) * visits.ln();
                parts += f64::from(*part);
            }
        }
        (parts > 0.0).then(|| (logarithms / parts).exp())
    }

    /// The smallest effort whose recall is surely `target`, or usually if nothing was measured. All
    /// curves use the same efforts, but stop where more effort no longer helped.
    pub(crate) fn effort_for(&self, target: f32) -> Option<usize> {
        let curves = || self.kinds.iter().flatten().flatten().map(|told| &told.curve);
        let longest = curves().max_by_key(|curve| curve.points.len())?;
        let mut before: Option<(usize, f32)> = None;
        for &(effort, _) in longest.points {
            let effort = self.unit.scaled(effort as usize, self.k, longest.k);
            let promised = self.promised_at(effort);
            if promised >= target {
                let Some((low_effort, low)) = before else { return Some(effort) };
                let part = f64::from((target - low) / (promised - low));
                let more = effort.saturating_sub(low_effort);
                let between = low_effort + (rounded_up(more as f64 * part) as usize).min(more);
                // Efforts for more neighbours are rounded down to measured ones. Also, recall is
                // not linear across the effort at which a search switches to scanning codes.
                let measured = self.unit.unscaled(between, self.k, longest.k);
                let rounded = self.unit.scaled(measured + 1, self.k, longest.k).min(effort);
                let holds = |effort: &usize| self.promised_at(*effort) >= target - ROUNDING;
                return Some([between, rounded].into_iter().find(holds).unwrap_or(effort));
            }
            before = Some((effort, promised));
        }
        None
    }

    /// The lower bound on recall at an effort, or the usual recall if nothing was measured.
    fn promised_at(&self, effort: usize) -> f32 {
        let recall = self.recall_at(effort);
        match recall.grounds {
            Grounds::Assumed => recall.expected,
            Grounds::Rows(_) | Grounds::Queries(_) | Grounds::Codes | Grounds::Exact => {
                recall.at_least
            }
        }
    }
}

/// The unfiltered curve that best fits `k` neighbours: the one for the most neighbours up to `k`,
/// or else the one for the fewest.
pub(crate) fn among_all(curves: &[RecallCurve], k: usize) -> Option<&RecallCurve> {
    let all = || curves.iter().filter(|curve| curve.among == Among::All && is_whole(curve));
    let fewer = all().filter(|curve| curve.k as usize <= k).max_by_key(|curve| curve.k);
    fewer.or_else(|| all().min_by_key(|curve| curve.k))
}

/// For one kind of filter, the curves of the nearest measured shares above and below `share`.
fn around(
    curves: &[RecallCurve],
    share: f64,
    k: usize,
    is_kind: impl Fn(Among) -> bool,
) -> Kind<'_> {
    let of_kind = || curves.iter().filter(|curve| is_kind(curve.among) && is_whole(curve));
    // Among curves for the same share, prefer the one for the most neighbours up to `k`.
    let fitting = |curve: &&RecallCurve| {
        let measured = curve.k as usize;
        if measured <= k { (0, k - measured) } else { (1, measured - k) }
    };
    let by = |a: f64, b: f64, x: &&RecallCurve, y: &&RecallCurve| {
        a.total_cmp(&b).then(fitting(x).cmp(&fitting(y)))
    };
    let share_of = |curve: &RecallCurve| curve.among.share();
    let above = of_kind()
        .filter(|curve| share_of(curve) >= share)
        .min_by(|a, b| by(share_of(a), share_of(b), a, b));
    let below = of_kind()
        .filter(|curve| share_of(curve) < share)
        .min_by(|a, b| by(-share_of(a), -share_of(b), a, b));
    let told =
        |curve, part| Some(Told { curve: Calibration::of(curve), part, share: share_of(curve) });
    let whole = |curve| [told(curve, 1.0), None];
    match (above, below) {
        (None, None) => [None; 2],
        (Some(only), None) | (None, Some(only)) => whole(only),
        (Some(above), Some(below)) => {
            let (high, low) = (share_of(above), share_of(below));
            #[expect(clippy::cast_possible_truncation, reason = "between 0 and 1")]
            let part = ((high / share).ln() / (high / low).ln()) as f32;
            // Keep both weights positive, since either may be the only usable curve.
            let part = part.clamp(PART_MIN, 1.0 - PART_MIN);
            [told(above, 1.0 - part), told(below, part)]
        }
    }
}

/// Whether the curve has any data.
fn is_whole(curve: &RecallCurve) -> bool {
    curve.k > 0 && !curve.points.is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A curve with `recall` at effort `k` and a higher recall at ten times that effort.
    fn curve(k: u32, among: Among, recall: f32) -> RecallCurve {
        let points = vec![(k, recall), (10 * k, 0.99)];
        let visits = Vec::new();
        RecallCurve { k, among, queries: 1_000_000, live: 1_000_000, points, visits }
    }

    fn near(curves: &[RecallCurve], share: f64, k: usize) -> Option<Near<'_>> {
        Near::some(curves, share, EffortUnit::Candidates, k)
    }

    #[test]
    fn the_curve_for_about_as_many_neighbours_is_taken() {
        let mut curves = vec![
            curve(10, Among::All, 0.9),
            curve(100, Among::All, 0.9),
            curve(10, Among::Strewn(50), 0.9),
            curve(1_000, Among::All, 0.9),
        ];
        curves[3].points.clear();
        let k = |k| among_all(&curves, k).map(|curve| curve.k);
        assert_eq!([1, 10, 99].map(k), [Some(10); 3]);
        assert_eq!([100, 5_000].map(k), [Some(100); 2], "one without points says nothing");
        assert_eq!(among_all(&curves[2..], 10), None);
    }

    #[test]
    fn efforts_below_k_serve_only_the_k_that_was_measured() {
        let easy =
            RecallCurve { points: vec![(4, 0.98), (10, 0.99)], ..curve(10, Among::All, 0.0) };
        let effort =
            |k| Near::one(Calibration::of(&easy), EffortUnit::Candidates, k).effort_for(0.95);
        assert_eq!([1, 10, 20].map(effort), [10, 4, 20].map(Some));
    }

    #[test]
    fn between_two_shares_lies_what_lies_between_them() {
        let curves = [
            curve(10, Among::Strewn(80), 0.95),
            curve(10, Among::Strewn(20), 0.85),
            curve(10, Among::Clumps(40), 0.91),
        ];
        let at = |share| near(&curves, share, 10)?.effort_for(0.90);
        assert_eq!([0.9, 0.8].map(at), [Some(10); 2], "both find as much at once");
        assert_eq!(at(0.2), at(0.05), "beyond the last share as there");
        let [middle, few] = [0.3, 0.2].map(|share| at(share).expect("measured"));
        assert!((11..few).contains(&middle) && (42..46).contains(&few), "{middle}, {few}");
        assert!(near(&curves[..0], 0.5, 10).is_none());
        assert!(near(&[curve(10, Among::All, 0.9)], 0.5, 10).is_none());
        assert_eq!(near(&curves, 0.5, 10).and_then(|near| near.effort_for(0.999)), None);
    }

    /// With a million rows, codes are scanned from effort 16 on if a tenth pass, and from 5 on if a
    /// twentieth pass.
    #[test]
    fn a_look_at_codes_tells_of_another() {
        let curves = [curve(20, Among::Strewn(20), 0.97), curve(20, Among::Strewn(5), 0.91)];
        let near = near(&curves, 0.1, 20).expect("measured");
        let expected = |near: Near<'_>| near.recall_at(200).expected;
        assert!((expected(near) - 0.99).abs() < 1e-3);
        let at = |near: Near<'_>| near.recall_at(20).expected;
        assert!((0.93..0.95).contains(&at(near)), "between both");
        let coded = at(near.coded(100_000, 10_000));
        assert!((coded - 0.91).abs() < 1e-3, "that which looked at codes, too: {coded}");
        let as_measured = Near::some(&curves, 0.2, EffortUnit::Candidates, 20).expect("measured");
        let coded = at(as_measured.coded(10_000, 2_000));
        assert!((coded - 0.97).abs() < 1e-3, "both looked at codes: {coded}");
        let few = at(as_measured.coded(100_000, 1_000));
        assert!((few - 0.91).abs() < 1e-3, "the other counts nothing at this share: {few}");
        let walked = [curve(20, Among::Strewn(20), 0.91), curve(20, Among::Strewn(5), 0.99)];
        let walked = Near::some(&walked, 0.1, EffortUnit::Candidates, 20).expect("measured");
        let coded = at(walked.coded(100_000, 10_000));
        assert!((0.94..0.96).contains(&coded), "no more than by both: {coded}");
    }

    #[test]
    fn what_is_sure_is_by_the_worse_and_what_is_expected_between_both() {
        let curves = [curve(10, Among::Strewn(50), 0.99), curve(10, Among::Clumps(50), 0.91)];
        let recall = near(&curves, 0.5, 10).expect("measured").recall_at(10);
        assert!((recall.expected - 0.95).abs() < 1e-3, "{recall:?}");
        assert!((recall.at_least - 0.91).abs() < 2e-3, "{recall:?}");
    }

    #[test]
    fn of_one_share_counts_what_was_measured_for_about_as_many_neighbours() {
        let curves = [curve(10, Among::Strewn(50), 0.91), curve(100, Among::Strewn(50), 0.85)];
        let effort = |k| near(&curves, 0.5, k)?.effort_for(0.90);
        assert_eq!([10, 99].map(effort), [Some(10), Some(99)]);
        let [hundred, twice] = [100, 200].map(|k| effort(k).expect("measured"));
        assert!((420..460).contains(&hundred), "{hundred}");
        assert!(twice.abs_diff(2 * hundred) <= 2, "{twice}");
    }
}
