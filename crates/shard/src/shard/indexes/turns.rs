//! Which replica builds the indexes of a segment.
//!
//! A replica that lacks them asks the living others in rounds. It takes the indexes if one has them.
//! Otherwise all form the same line, and the first builds. Nothing of this is stored or agreed on: if
//! two replicas judge differently, an index is built twice, and nothing worse happens.

use super::Indexes;
use super::offers::{Offer, Readiness, Taking};
use crate::shard::asking::Request;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};
use vicinal_planner::choose_index;
use vicinal_segment::{SealedView, SegmentFile, SegmentView};
use vicinal_storage::Member;
use vicinal_types::{ReplicaId, SegmentId};

/// The time that a replica gets to begin its build, beside twice the forecast of the build. It may
/// have to write the segment's rows first.
const PATIENCE_MIN: Duration = Duration::from_secs(10);

/// A replica that says that it builds gets this many times as long. Its builds queue, and have a
/// tenth of the CPU while it is searched.
const BUILDING_PATIENCES: u32 = 30;

/// A replica that does not answer goes to the end of the line after this time.
const SILENCE_MAX: Duration = Duration::from_secs(3);

/// A replica that has just begun has not heard of the others yet, and would take itself for the only
/// one. It waits for them this long.
const GREETING: Duration = Duration::from_secs(3);

/// The pause between two rounds is this part of the time so far, up to a limit.
const PAUSE_ONE_IN: u32 = 8;
const PAUSE_MAX: Duration = Duration::from_secs(2);

/// A replica builds by itself after this many fetches have failed.
const FAILED_FETCHES_MAX: u32 = 3;

/// The pause after a fetch has failed.
const FETCH_PAUSE: Duration = Duration::from_secs(1);

/// The segments whose indexes a replica lacks. Rank: before that of a turn, which is a leaf.
#[derive(Debug, Default)]
pub(super) struct Turns {
    open: BTreeMap<SegmentId, Arc<Mutex<Turn>>>,
    /// Segments whose choices came from another replica. They are not questioned here.
    taken: BTreeSet<SegmentId>,
    /// Segments whose next index is not fetched.
    distrusted: BTreeSet<SegmentId>,
    /// When this replica first looked for lacking indexes.
    began: Option<Instant>,
}

/// A segment that lacks indexes.
#[derive(Clone, Copy)]
pub(crate) struct Lacking<'a> {
    pub(crate) file: &'a SegmentFile,
    pub(crate) digest: u64,
    pub(crate) readiness: Readiness,
}

/// The next thing to do for a segment.
pub(crate) enum Verdict {
    Wait,
    Build,
    Take(Taking),
}

#[derive(Debug)]
struct Turn {
    began: Instant,
    /// When another replica last said that it builds, or the beginning.
    waits_since: Instant,
    patience: Duration,
    digest: u64,
    readiness: Readiness,
    is_mine: bool,
    fetches: u32,
    round: Round,
}

#[derive(Debug)]
enum Round {
    Due(Instant),
    /// The number of replicas that were asked, and the answers so far. `None` is a failed call.
    Asking(usize, Vec<(Member, Option<Offer>)>),
    /// A fetch is under way while the reference lives. It has failed if the turn is open after that.
    Fetching(Weak<()>),
}

impl Indexes {
    /// Whether this replica may choose and build the vector indexes of a sealed segment.
    pub(crate) fn is_builder(&self, segment: SegmentId) -> bool {
        self.base.peers().is_none() || self.turn(segment).is_some_and(|turn| turn.lock().is_mine)
    }

    /// Whether a segment gets a growing graph or interim lists here. They cannot travel, so only
    /// the replicas that are searched make them, and the one that will build the index from them.
    pub(crate) fn makes_interims(&self, segment: SegmentId) -> bool {
        let Some(peers) = self.base.peers() else { return true };
        if self.is_searched() {
            return true;
        }
        let own = self.place_in_line(segment, peers.own());
        let is_ahead = |(member, is_alive): &(Member, bool)| {
            *is_alive && self.place_in_line(segment, member.replica) < own
        };
        self.is_builder(segment) || !peers.members().iter().any(is_ahead)
    }

    /// Whether the choices of a segment came from another replica.
    pub(super) fn has_taken_choices(&self, segment: SegmentId) -> bool {
        self.base.peers().is_some() && self.turns.lock().taken.contains(&segment)
    }

    /// Has this replica build a segment's next index, since the others have copies of a flawed one.
    pub(crate) fn distrust_others(&self, segment: SegmentId) {
        self.turns.lock().distrusted.insert(segment);
    }

    pub(crate) fn note_taken_choices(&self, segment: SegmentId) {
        self.turns.lock().taken.insert(segment);
    }

    /// Builds or fetches the vector indexes that sealed segments lack. `merge_outputs` are the
    /// segments that open merges will make.
    pub(crate) fn tend(self: &Arc<Self>, merge_outputs: BTreeSet<SegmentId>) {
        self.turns.lock().began.get_or_insert_with(|| self.base.clock.now());
        // A merged segment is in `merge_outputs` or in the view, since that is taken later.
        let mut lacking = merge_outputs;
        let (view, mut known) = (self.base.view(), lacking.clone());
        let mut is_building = false;
        for segment in &view.segments {
            let SegmentView::Sealed(sealed) = segment else { continue };
            let id = sealed.file.id;
            known.insert(id);
            if self.has_vector_indexes(sealed) || self.awaits_merge(sealed) {
                continue;
            }
            lacking.insert(id);
            let Some(digest) = self.base.digest(id) else { continue };
            let readiness = self.readiness_for(sealed);
            match self.verdict(Lacking { file: &sealed.file, digest, readiness }) {
                Verdict::Wait => {}
                Verdict::Build => is_building = true,
                Verdict::Take(taking) => self.take_indexes(sealed, taking),
            }
        }
        self.traffic();
        let mut turns = self.turns.lock();
        turns.open.retain(|segment, _| lacking.contains(segment));
        turns.taken.retain(|segment| known.contains(segment));
        drop(turns);
        if is_building {
            self.request_builds();
        }
    }

    /// Begins or judges a round for a segment. Call it periodically while indexes are lacking.
    pub(crate) fn verdict(&self, lacking: Lacking<'_>) -> Verdict {
        let (segment, now) = (lacking.file.id, self.base.clock.now());
        let shared = self.turn(segment).unwrap_or_else(|| self.open_turn(lacking));
        self.begin_round(segment, &shared);
        let mut turn = shared.lock();
        turn.readiness = lacking.readiness;
        let answers = match &mut turn.round {
            Round::Asking(asked, answers) if answers.len() == *asked => std::mem::take(answers),
            Round::Fetching(fetch) if fetch.strong_count() == 0 => {
                turn.round = Round::Due(now + FETCH_PAUSE);
                return Verdict::Wait;
            }
            Round::Due(_) | Round::Asking(..) | Round::Fetching(_) => return Verdict::Wait,
        };
        let pause = now.saturating_duration_since(turn.began) / PAUSE_ONE_IN;
        turn.round = Round::Due(now + pause.min(PAUSE_MAX));
        let sources: Vec<_> = answers
            .iter()
            .filter_map(|(member, offer)| {
                let offer = offer.as_ref().filter(|offer| offer.digest == Some(turn.digest))?;
                let finished = offer.finished.as_ref().filter(|of| self.suits(of, lacking.file))?;
                Some((member.node, finished))
            })
            .collect();
        let has_failed = turn.fetches >= FAILED_FETCHES_MAX && turn.readiness != Readiness::Unable;
        if sources.is_empty() {
            self.line_up(segment, &mut turn, &answers);
        } else if has_failed {
            turn.is_mine = true;
        } else {
            let (from, finished) = sources[turn.fetches as usize % sources.len()];
            let under_way = Arc::new(());
            (turn.round, turn.is_mine) = (Round::Fetching(Arc::downgrade(&under_way)), false);
            turn.fetches += 1;
            return Verdict::Take(Taking {
                from,
                finished: finished.clone(),
                _under_way: under_way,
            });
        }
        let is_mine = turn.is_mine;
        drop(turn);
        if !is_mine {
            return Verdict::Wait;
        }
        self.turns.lock().taken.remove(&segment);
        Verdict::Build
    }

    /// The digest of a segment that lacks indexes, this replica's readiness, and whether it builds.
    pub(super) fn standing_in_line(&self, segment: SegmentId) -> Option<(u64, Readiness, bool)> {
        let turn = self.turn(segment)?;
        let turn = turn.lock();
        Some((turn.digest, turn.readiness, turn.is_mine && turn.readiness != Readiness::Unable))
    }

    fn turn(&self, segment: SegmentId) -> Option<Arc<Mutex<Turn>>> {
        self.turns.lock().open.get(&segment).cloned()
    }

    fn open_turn(&self, Lacking { file, digest, readiness }: Lacking<'_>) -> Arc<Mutex<Turn>> {
        let (settings, now) = (self.base.settings(), self.base.clock.now());
        let millis = settings.schema.vectors().filter_map(|(column, kind)| {
            let choice = choose_index(
                file.rows.len().into(),
                kind,
                &self.base.index_spec(column.search_id()),
            );
            Some(choice.forecasts.first()?.build_millis)
        });
        let turn = Turn {
            began: now,
            waits_since: now,
            patience: PATIENCE_MIN + 2 * Duration::from_millis(millis.sum()),
            digest,
            readiness,
            is_mine: false,
            fetches: if self.turns.lock().distrusted.remove(&file.id) {
                FAILED_FETCHES_MAX
            } else {
                0
            },
            round: Round::Due(now),
        };
        let mut turns = self.turns.lock();
        Arc::clone(turns.open.entry(file.id).or_insert_with(|| Arc::new(Mutex::new(turn))))
    }

    fn begin_round(&self, segment: SegmentId, turn: &Arc<Mutex<Turn>>) {
        let Some(peers) = self.base.peers() else { return };
        if !matches!(turn.lock().round, Round::Due(at) if at <= self.base.clock.now()) {
            return;
        }
        let mut others = peers.members();
        others.retain(|(member, _)| member.replica != peers.own());
        let is_new = self.turns.lock().began.is_none_or(|at| self.base.clock.now() < at + GREETING);
        if is_new && others.iter().any(|(_, is_alive)| !is_alive) {
            return;
        }
        others.retain(|(_, is_alive)| *is_alive);
        turn.lock().round = Round::Asking(others.len(), Vec::new());
        for (member, _) in others {
            let turn = Arc::clone(turn);
            let hear = move |answer: vicinal_types::Result<bytes::Bytes>| {
                let offer = answer.ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
                if let Round::Asking(_, answers) = &mut turn.lock().round {
                    answers.push((member, offer));
                }
            };
            peers.ask(member.node, false, Request::Offer(segment).encode(), Box::new(hear));
        }
    }

    /// Decides whether this replica builds, after a round in which none had the indexes.
    fn line_up(&self, segment: SegmentId, turn: &mut Turn, answers: &[(Member, Option<Offer>)]) {
        let Some(peers) = self.base.peers() else { return };
        let now = self.base.clock.now();
        let own = (turn.readiness, self.place_in_line(segment, peers.own()));
        let silent =
            if now < turn.began + SILENCE_MAX { Readiness::Ready } else { Readiness::Unable };
        let mut ahead = 0;
        for (member, offer) in answers {
            let readiness = match offer {
                Some(offer) if offer.digest.is_some_and(|digest| digest != turn.digest) => continue,
                Some(offer) if offer.is_building => {
                    if now < turn.began + turn.patience * BUILDING_PATIENCES {
                        turn.waits_since = now;
                    }
                    ahead += 1;
                    continue;
                }
                Some(offer) => offer.readiness,
                None => silent,
            };
            ahead += u32::from((readiness, self.place_in_line(segment, member.replica)) < own);
        }
        let goes_on = turn.is_mine && turn.readiness != Readiness::Unable;
        turn.is_mine = goes_on || now >= turn.waits_since + turn.patience * ahead;
    }

    /// A number that orders the replicas for a segment, so that builds spread evenly over them.
    fn place_in_line(&self, segment: SegmentId, replica: ReplicaId) -> u64 {
        let numbers = [self.base.group.0, segment.0, replica.0].map(u64::to_le_bytes);
        xxhash_rust::xxh3::xxh3_64(numbers.as_flattened())
    }

    fn readiness_for(&self, sealed: &SealedView) -> Readiness {
        let lacks_room = self.missing_indexes(sealed).iter().any(|(column, params)| {
            let kind =
                sealed.file.rows.vectors_at_hand(*column).map(|part| part.vectors.vector_type());
            kind.is_some_and(|kind| self.build_waits(&sealed.file, kind, params).is_some())
        });
        let has_failed = self.has_failed_build(sealed.file.id) || self.has_failed_choice();
        if lacks_room || has_failed { Readiness::Unable } else { self.readiness() }
    }
}
