//! Two actions of the operator at once. The second begins at a drawn tick of the first, also while
//! a call of the first waits. Rows are written meanwhile, and in the end every replica must have each once.
//! In every second run the network is partly broken for a while.

mod actions;
mod past;

use super::errands::Errand;
use super::network::Millis;
use super::run::{Run, Setting};
use super::tenants::{get_all, slot_of};
use super::world::World;
use crate::crash::say;
use crate::fixture::{NAME, insert, range, rows, spec};
use crate::segments::snapshot::{Kept, take};
use crate::sim::draw::Draw;
use actions::{ACTIONS, Action};
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::sync::Arc;
use vicinal_cluster_tests::{Trace, sweep};
use vicinal_engine::{CollectionHandle, Engine, Write, WriteOutcome};
use vicinal_types::{Cancel, CollectionId, Ids, Metric, NodeId, ShardId, SlotRange, Tier};

/// The rows from before the actions. Later ones have the next ids.
const ROWS: i64 = 120;

const PAIRS: usize = ACTIONS.len() * ACTIONS.len();

/// Seeds that follow each other are this far apart among the pairs, so that few of them cover much.
const STRIDE: u64 = 47;

/// The time for both actions, and for the cluster to come to rest after them.
const ACTING_MAX: Millis = 60_000;

/// The pause between two attempts of an action, and between two writes.
const PAUSE: Millis = 100;

/// Until a node restarts, a waiting job runs at least in one of so many ticks.
const PACE_MAX: u64 = 5;

struct Pair {
    run: Run,
    actions: [Action; 2],
    collection: CollectionId,
    has_cut: bool,
    snapshot: Kept,
    /// A time at which it had just its first rows, and the write that has replaced them since.
    slip: (u64, Vec<(ShardId, u64)>),
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    /// When each action is tried next. None while it runs, and when it is over.
    due: [Option<Millis>; 2],
    is_done: [bool; 2],
    /// When the network breaks, until it has.
    cut_at: Option<Millis>,
    next_write: Millis,
    sent: i64,
    acknowledged: BTreeSet<i64>,
    /// The slots of the shards that a recovery has emptied.
    lost: Vec<SlotRange>,
    /// The shards that a give-up was asked for. Its outcome may have stayed unknown.
    doomed: Vec<(ShardId, SlotRange)>,
    restored: Option<CollectionId>,
    /// The drop that has kept everything.
    kept: Option<u64>,
    is_undone: bool,
    /// The nodes that a recovery goes on with, once the power has failed.
    survivors: Vec<NodeId>,
    /// The slots that any node knew for each shard at that time.
    slots: Vec<(ShardId, SlotRange)>,
}

impl Pair {
    /// Four nodes with a store, and a collection with rows in files and in its logs.
    fn new(seed: u64, actions: [Action; 2]) -> Arc<Self> {
        let run = Run::with(Draw::far(seed), Setting::Calm);
        run.0.lock().options.history.keep = std::time::Duration::from_secs(86_400);
        let joins = [(); 3].map(|()| Errand::Join(run.0.lock().new_address()));
        run.pass(100);
        run.engine(1).hold_level(13).expect("nothing needs more");
        run.carry_out(joins);
        run.pass(3_000);
        let tier = run.0.lock().draw.pick(&[Tier::Near, Tier::Far]);
        let replicas = if actions.contains(&Action::GiveUp) { 1 } else { 3 };
        let run = run.create(|of| {
            (of.schema, of.ttl) = (spec(Metric::L2).schema, None);
            (of.shards, of.replicas, of.tiering.tier) = (3, Some(replicas), tier);
        });
        run.hurry();
        run.pass(2_000);
        insert(&run.engine(1), &range(0..ROWS), 0).expect("rows");
        let snapshot = take(&run.engine(1));
        let collection = run.engine(1).collection("", NAME).expect("it was made").id;
        let slip = past::slip(&run);
        let state = State { sent: ROWS, ..State::default() };
        run.pass(1_000);
        let mut world = run.0.lock();
        let World { hosts, draw, .. } = &mut *world;
        hosts
            .values_mut()
            .flat_map(|host| &mut host.paces)
            .for_each(|(_, pace)| *pace = draw.pick(&[1, 1, PACE_MAX]));
        let (has_cut, state) = (draw.one_in(2), Arc::new(Mutex::new(state)));
        drop(world);
        Arc::new(Self { run, actions, collection, has_cut, snapshot, slip, state })
    }

    fn play(self: &Arc<Self>) {
        let _listening = tracing::subscriber::set_default(self.run.0.lock().warnings.clone());
        let this = Arc::downgrade(self);
        let mut world = self.run.0.lock();
        let (began, ticks) = (world.now, world.draw.pick(&[4, 16, 64]));
        self.state.lock().due = [Some(began), Some(began + 20 * world.draw.within(0..ticks))];
        self.state.lock().cut_at = self.has_cut.then(|| began + 20 * world.draw.within(0..ticks));
        world.meanwhile = Some(Arc::new(move || this.upgrade().map_or((), |it| it.go_on(true))));
        drop(world);
        let is_over = |state: &State| {
            state.is_done == [true; 2] && state.survivors.is_empty() && state.cut_at.is_none()
        };
        while !is_over(&self.state.lock()) {
            self.go_on(false);
            let mut world = self.run.0.lock();
            assert!(
                world.now < began + ACTING_MAX,
                "{:?} never end: {}",
                self.actions,
                world.describe()
            );
            world.tick();
        }
        self.run.0.lock().meanwhile = None;
        // A group that has kept two of its three voters waits for a third node that is not draining.
        let has = |action| usize::from(self.actions.contains(&action));
        let lost = (2 * has(Action::Recover)).max(has(Action::GiveUp));
        for _ in 1..lost + has(Action::Drain) {
            let address = self.run.0.lock().new_address();
            self.run.carry_out([Errand::Join(address)]);
        }
        self.run.wait_within(ACTING_MAX, "the cluster comes to rest", |world| world.is_at_rest());
        self.check();
    }

    /// Writes a row, and tries the actions that are due. Within a wait, only the second begins.
    fn go_on(&self, is_nested: bool) {
        let now = self.run.0.lock().now;
        if self.state.lock().cut_at.take_if(|at| now >= *at).is_some() {
            self.run.0.lock().cut_somehow();
        }
        self.write(now);
        if !is_nested {
            self.end_recovery();
        }
        for at in usize::from(is_nested)..2 {
            if self.state.lock().due[at].take_if(|due| now >= *due).is_none() {
                continue;
            }
            let action = self.actions[at];
            let outcome = self.attempt(action);
            self.run.0.lock().note(format_args!("{action:?}: {outcome:?}"));
            let (now, mut state) = (self.run.0.lock().now, self.state.lock());
            state.is_done[at] = outcome.is_ok();
            state.due[at] = outcome.is_err().then_some(now + PAUSE);
        }
    }

    fn write(&self, now: Millis) {
        let mut state = self.state.lock();
        if now < state.next_write {
            return;
        }
        let id = state.sent;
        (state.sent, state.next_write) = (id + 1, now + PAUSE);
        drop(state);
        let serving = self.run.0.lock().any_serving();
        let Some(collection) = serving.and_then(|(_, it)| find(&it, self.collection)) else {
            return;
        };
        let state = Arc::clone(&self.state);
        let has_cut = self.has_cut;
        // An early answer may be lost with its leader.
        let is_kept =
            move |of: &WriteOutcome| !(has_cut && of.copies.is_some_and(|it| it.is_pending));
        let done = move |outcome: Result<_, _>| {
            state.lock().acknowledged.extend(outcome.ok().filter(is_kept).map(|_| id));
        };
        collection.write(Write::Insert(rows(&[id], 0)), None, Box::new(done));
    }

    fn check(&self) {
        let members = self.run.0.lock().members();
        let engine = self.run.engine(members[0].0);
        let state = self.state.lock();
        let (sent, restored, mut lost) = (state.sent, state.restored, state.lost.clone());
        let shards = engine.cluster_status().shards;
        let gone = state.doomed.iter().filter(|of| shards.iter().all(|it| it.shard != of.0));
        lost.extend(gone.map(|(_, slots)| *slots));
        let may_forget = self.actions.contains(&Action::Recover);
        let later = state.acknowledged.iter().copied().filter(|_| !may_forget);
        let mut due = BTreeSet::from_iter((0..ROWS).chain(later));
        drop(state);
        let schema = spec(Metric::L2).schema;
        due.retain(|id| !lost.iter().any(|slots| slots.contains(slot_of(*id, &schema))));
        match find(&engine, self.collection) {
            Some(collection) => {
                self.check_undone(&collection);
                self.check_rows(&collection, &due, sent);
            }
            None => assert!(self.drops(), "the collection is gone"),
        }
        if let Some(restored) = restored.and_then(|id| find(&engine, id)) {
            due.retain(|id| *id < ROWS);
            let has_later_rows = self.actions.contains(&Action::Undrop);
            if !has_later_rows {
                self.check_first_forms(&restored);
            }
            self.check_rows(&restored, &due, if has_later_rows { sent } else { ROWS });
        }
    }

    /// Every replica has the rows that are due, in the right shard, and none that was not sent.
    fn check_rows(&self, collection: &CollectionHandle, due: &BTreeSet<i64>, sent: i64) {
        let (schema, name) = (spec(Metric::L2).schema, &collection.spec.name);
        for route in collection.routes().expect("it is there") {
            let of_node = |node: &NodeId| {
                let part = find(&self.run.engine(node.0), collection.id)
                    .expect("all nodes know it")
                    .part(&[route.shard]);
                let batches = get_all(&part, range(0..sent)).expect("a replica at rest reads");
                let ids = batches.into_iter().flat_map(|batch| match batch.ids {
                    Ids::Int(ids) => ids,
                    Ids::Str(_) => panic!("the ids are integers"),
                });
                let ids = BTreeSet::from_iter(ids);
                assert_eq!(
                    part.describe().expect("it is there").rows,
                    ids.len() as u64,
                    "`{name}` on node {node}"
                );
                ids
            };
            let all = Vec::from_iter(route.nodes.iter().map(of_node));
            assert!(
                all.iter().all(|ids| *ids == all[0]),
                "the replicas of shard {} differ",
                route.shard
            );
            let own = due.iter().filter(|id| route.slots.contains(slot_of(**id, &schema)));
            let missing = Vec::from_iter(own.filter(|id| !all[0].contains(id)));
            assert!(
                missing.is_empty(),
                "{:?}: shard {} of `{name}` lacks {missing:?}",
                self.actions,
                route.shard
            );
        }
        collection
            .write_blocking(Write::Upsert(rows(&range(0..ROWS), 1)), None)
            .expect("it takes writes");
        collection.pin(&Cancel::never()).expect("it can be copied");
    }
}

impl World {
    fn cut_somehow(&mut self) {
        let (node, until) = (self.victim(), self.now + self.draw.pick(&[300, 1_500, 6_000]));
        let event = if self.draw.one_in(4) {
            self.cut_ways(self.hosts.keys().map(|to| (node, *to)).collect(), true, until);
            "large packets are lost"
        } else {
            self.part(node, until)
        };
        self.happen(event, node);
    }

    /// Whether every member calls the cluster whole, and has all shards at the same positions.
    fn is_at_rest(&self) -> bool {
        let of_node = |node: &NodeId| {
            let status = self.status(*node)?;
            let mut replicas = status.shards.iter().flat_map(|shard| &shard.replicas);
            let collections = self.hosts[node].serving(self.now)?.collections("");
            let has_split = collections.iter().all(|it| !it.is_splitting());
            Some(
                status.is_whole
                    && replicas.all(|it| it.lag == 0)
                    && has_split
                    && self.is_ready(*node),
            )
        };
        self.now.is_multiple_of(500)
            && self.now >= self.partition_until
            && self.members().iter().all(|node| of_node(node) == Some(true))
    }
}

/// A collection under the name that it has now.
fn find(engine: &Engine, id: CollectionId) -> Option<CollectionHandle> {
    engine.collections("").into_iter().find(|collection| collection.id == id)
}

#[test]
fn a_snapshot_passes_over_its_own_replica_once_the_log_has_failed() {
    Pair::new(270_140_101, [Action::Snapshot, Action::Recover]).play();
}

#[test]
fn of_two_drains_at_once_one_is_refused_if_too_few_nodes_would_stay() {
    Pair::new(270_140_242, [Action::Drain, Action::Drain]).play();
}

#[test]
fn pairs_of_seeds_find_nothing() {
    let counts = Mutex::new([0_u32; PAIRS]);
    let events = ["link cut", "cut off", "cut off one way", "large packets are lost"];
    sweep("pair of actions", 40, &events, |seed, trace: &mut Trace| {
        let at = usize::try_from(seed * STRIDE % PAIRS as u64).expect("few");
        let pair = Pair::new(seed, [ACTIONS[at / ACTIONS.len()], ACTIONS[at % ACTIONS.len()]]);
        pair.play();
        std::mem::swap(trace, &mut pair.run.0.lock().trace);
        counts.lock()[at] += 1;
    });
    let mut table = format!("{:<12}", "first");
    ACTIONS.iter().for_each(|of| write!(table, "{:>6.5}", format!("{of:?}")).expect("a string"));
    for (first, row) in ACTIONS.iter().zip(counts.lock().chunks(ACTIONS.len())) {
        write!(table, "\n{:<12}", format!("{first:?}")).expect("a string");
        row.iter().for_each(|count| write!(table, "{count:>6}").expect("a string"));
    }
    say(&table);
}
