//! Audits far searches. One pass over the vectors finds the nearest rows of many queries. The search at
//! each rung then reads only codes, since the keys of all rows that matter are known.

use crate::auditor::{Asked, Batch, FarAuditor, finds_all, spot, standing_by};
use crate::far::{Listed, Pick, Picking};
use crate::pack::{FarColumns, FarVectors};
use std::sync::Arc;
use vicinal_distance::{Comparer, kernels};
use vicinal_index::Scratch;
use vicinal_planner::{Audit, Need, Rerun, Rivalry};
use vicinal_tier::{Caching, Fetcher};
use vicinal_types::{Cancel, ColumnId, Result};

/// A pass takes no further queries once it has so many, or once they want so many rows.
const QUERIES_MAX: usize = 256;
const WANTED_MAX: usize = 1 << 16;

/// So many times the wanted rows are kept. A search that misses some has the next ones in their place.
const KEPT_TIMES: usize = 3;

/// A search while it is audited.
struct Case {
    asked: Asked,
    /// The columns of its members.
    segments: Vec<Arc<FarColumns>>,
    nearest: Vec<Near>,
    /// No row beyond it is kept.
    bound: f32,
}

#[derive(Clone, Copy)]
struct Near {
    key: f32,
    member: u32,
    place: u32,
}

/// The reads of one batch.
struct Pass<'a> {
    column: ColumnId,
    fetcher: &'a Fetcher,
    cancel: &'a Cancel,
}

impl FarAuditor {
    /// Does the audits that are [due](Self::due) with this need, and returns their number. If they fail,
    /// they are not tried again.
    ///
    /// # Errors
    /// As [`Fetcher::each`], or if `cancel` says to stop.
    pub fn audit(&self, need: Need, fetcher: &Fetcher, cancel: &Cancel) -> Result<usize> {
        let pass = Pass { column: self.column, fetcher, cancel };
        let mut cases = self.cases();
        let mut segments = Vec::from_iter(cases.iter().flat_map(|case| &case.segments).cloned());
        segments.sort_unstable_by_key(Arc::as_ptr);
        segments.dedup_by(|a, b| Arc::ptr_eq(a, b));
        let bytes = segments.iter().map(|far| pass.vectors(far).bytes()).sum();
        self.spend(bytes, need);
        segments.iter().try_for_each(|far| pass.scan(far, &mut cases))?;

        // Caches that cannot hold the codes would have them read for every query.
        let before = fetcher.work().store.bytes;
        let code_bytes = || fetcher.work().store.bytes - before;
        let mut affordable = cases.iter_mut().take_while(|_| code_bytes() < bytes);
        let count = affordable.try_fold(0, |count, case| {
            case.trim();
            self.auditor.book(&pass.audit(case)?, &case.asked);
            Ok(count + 1)
        });
        self.spend(code_bytes(), need);
        self.auditor.publish();
        count
    }

    /// Takes waiting searches. Those of segments that are gone are dropped.
    fn cases(&self) -> Vec<Case> {
        let mut cases: Vec<Case> = Vec::new();
        while cases.len() < QUERIES_MAX
            && cases.iter().map(Case::wanted).sum::<usize>() < WANTED_MAX
            && let Some(Batch::Queries(all)) = self.auditor.take()
        {
            cases.extend(all.into_iter().filter_map(|asked| {
                let segments = asked.members.iter().map(|member| member.far.upgrade());
                let segments = segments.collect::<Option<_>>()?;
                Some(Case { asked, segments, nearest: Vec::new(), bound: f32::INFINITY })
            }));
        }
        cases
    }
}

impl Case {
    fn wanted(&self) -> usize {
        self.asked.setting.ladder.group.wanted()
    }

    fn keep(&mut self, near: Near) {
        if near.key <= self.bound {
            self.nearest.push(near);
            if self.nearest.len() >= 2 * KEPT_TIMES * self.wanted() {
                self.trim();
            }
        }
    }

    /// Sorts its rows, and drops the surplus.
    fn trim(&mut self) {
        let kept = KEPT_TIMES * self.wanted();
        // Of equal rows, a search picks the first ones too.
        let position = |near: &Near| (near.member, near.place);
        self.nearest
            .sort_unstable_by(|a, b| a.key.total_cmp(&b.key).then(position(a).cmp(&position(b))));
        self.nearest.truncate(kept);
        self.bound = self.nearest.get(kept - 1).map_or(f32::INFINITY, |last| last.key);
    }

    /// The keys of the answer that some picks lead to. Rows beyond those that are kept count as missed,
    /// and as hardly farther than the last of these.
    fn keys(&self, picks: &[Pick]) -> Vec<f32> {
        let is_picked = |near: &&Near| {
            picks.binary_search(&Pick { target: near.member, place: near.place, query: 0 }).is_ok()
        };
        let mut keys = Vec::from_iter(self.nearest.iter().filter(is_picked).map(|near| near.key));
        keys.resize(self.wanted(), self.bound.next_up());
        keys
    }
}

impl Pass<'_> {
    fn vectors<'a>(&self, far: &'a FarColumns) -> &'a FarVectors {
        far.vectors(self.column).expect("it was searched")
    }

    /// Compares the rows of a segment with all queries that have searched it.
    fn scan(&self, far: &Arc<FarColumns>, cases: &mut [Case]) -> Result<()> {
        let vectors = self.vectors(far);
        let comparer = Comparer::new(vectors.kind, kernels());
        let pieces = Vec::from_iter(vectors.pieces(vectors.order.span()).map(|at| far.piece(at)));
        let mut cases = Vec::from_iter(cases.iter_mut().filter_map(|case| {
            let (member, _) =
                (0_u32..).zip(&case.segments).find(|(_, own)| Arc::ptr_eq(own, far))?;
            Some((member, case))
        }));
        let mut within = Vec::new();
        let mut keys = Vec::new();
        self.fetcher.each(&pieces, Caching::Neither, &mut |at, content| {
            self.cancel.check()?;
            let number = pieces[at].number;
            let (rows, _) = vectors.split(number, content).ok_or_else(|| far.wrong(number))?;
            let places = vectors.places(number);
            for (member, case) in &mut cases {
                let searched = &case.asked.members[*member as usize];
                let allowed = vectors.allowed(searched.allowed.as_deref(), searched.passing);
                within.clear();
                within.extend(
                    places.clone().filter(|at| allowed.contains(*at)).map(|at| at - places.start),
                );
                keys.resize(within.len(), 0.0);
                comparer.keys_at(&case.asked.query, rows, &within, &mut keys);
                for (at, &key) in within.iter().zip(&keys) {
                    case.keep(Near { key, member: *member, place: places.start + at });
                }
            }
            Ok(())
        })
    }

    /// Searches from rung 0 on, until the true neighbours are found or the ladder ends.
    fn audit(&self, case: &Case) -> Result<Audit> {
        let Self { fetcher, cancel, .. } = *self;
        let Asked { query, setting, members, .. } = &case.asked;
        let ladder = &setting.ladder;
        let wanted = case.wanted();
        let mut segments = Vec::new();
        for ((target, far), member) in (0..).zip(&case.segments).zip(members) {
            let vectors = self.vectors(far);
            let lists = vectors.lists.as_ref().expect("its lists were searched");
            let allowed = vectors.allowed(member.allowed.as_deref(), member.passing);
            segments.push(Listed { target, far, vectors, lists, allowed, effort: 0 });
        }
        let truth = Vec::from_iter(case.nearest.iter().take(wanted).map(|near| near.key));
        let mut reruns = Vec::new();
        for rung in (0..).take_while(|rung| truth.len() == wanted && ladder.has(*rung)) {
            for segment in &mut segments {
                segment.effort = ladder.far_effort(rung, segment.lists.list_count());
            }
            let picking =
                Picking { segments: &segments, wanted, fetcher, cancel, is_counted: false };
            let keys = case.keys(&picking.picks(&[query.as_slice()], 0..1)?);
            let standing = standing_by(ladder, |rank| keys.get(rank).copied());
            let is_last = finds_all(&keys, &truth);
            reruns.push(Some(Rerun { standing, keys, visits: 0 }));
            if is_last {
                break;
            }
        }
        let bearing = segments[0].lists.gauge().bearing(query, &mut Scratch::default());
        let sorter = ladder.sorter(bearing, Rivalry::NONE);
        let spot = spot(case.nearest.iter().map(|near| near.place));
        Ok(Audit { sorter, is_row: false, spot, truth, reruns })
    }
}
