//! The names under which a trace counts steps, requests and faults.

use crate::crash::change::Change;
use crate::crash::scheduler::{Event, Scheduler};
use crate::crash::step::{Step, Stop};
use vicinal_cluster_tests::Trace;
use vicinal_engine::{EngineThread, JobKind};
use vicinal_storage::Survivors;
use vicinal_types::Tier;

/// A sweep fails if one of these never happened.
#[rustfmt::skip]
pub(super) const EXPECTED: &[&str] = &[
    "log round", "apply round", "ticker round", "flush job", "build job", "side build job",
    "merge job", "scalar index job",
    "flush overtaken", "build overtaken", "merge overtaken",
    "insert", "upsert", "conditional upsert", "delete", "delete by filter", "update",
    "conditional update", "update by filter",
    "several writes under way", "write cut over shards", "write retried", "write repeated",
    "writes given up", "write refused", "write failed", "some shards are further than others",
    "create", "drop", "add column", "drop column", "set alias", "drop alias", "reindex", "flush",
    "compact", "pin", "keep", "restore", "catalogue change in doubt",
    "power lost in the log", "power lost in apply", "power lost in a flush",
    "power lost in a build", "power lost in a merge", "power lost in a start",
    "clean restart", "kill", "crash loses all", "crash loses nothing", "crash loses names",
    "crash loses bytes", "crash loses older names", "crash tears",
    "failed sync", "failed append", "failed other call", "failed start", "shard opened late",
    "full disk", "clock jumps ahead", "clock jumps back", "pause",
    "reads checked", "graph walked",
    "feed compared", "clone of a moment", "moment out of reach", "undo beside a write", "erase",
];

/// Moves the scheduler's events into the trace.
pub(super) fn record(scheduler: &Scheduler, trace: &mut Trace) {
    for event in scheduler.take_events() {
        match event {
            Event::Call(call, path) => trace.note(format_args!("  {call:?} {}", path.display())),
            Event::Step(thread) => happen(trace, of_thread(thread)[0]),
            Event::Overtaken(thread) => happen(trace, of_thread(thread)[1]),
            Event::PowerLost(thread) => happen(trace, of_thread(thread)[2]),
        }
    }
}

/// Counts an event and notes its place in the run.
pub(super) fn happen(trace: &mut Trace, event: &'static str) {
    trace.count(event);
    trace.note(format_args!("{event}"));
}

/// The names of a thread's step, of its being overtaken, and of a power failure during it.
fn of_thread(thread: EngineThread) -> [&'static str; 3] {
    let (overtaken, lost) = ("other step overtaken", "power lost in another step");
    match thread {
        EngineThread::Log => ["log round", overtaken, "power lost in the log"],
        EngineThread::Apply => ["apply round", overtaken, "power lost in apply"],
        EngineThread::Ticker => ["ticker round", overtaken, lost],
        EngineThread::Keeper => ["keeper round", overtaken, lost],
        EngineThread::Job(kind) => match kind {
            JobKind::Flush => ["flush job", "flush overtaken", "power lost in a flush"],
            JobKind::Build => ["build job", "build overtaken", "power lost in a build"],
            JobKind::SideBuild => ["side build job", "build overtaken", "power lost in a build"],
            JobKind::Merge => ["merge job", "merge overtaken", "power lost in a merge"],
            JobKind::Grow => ["grow job", overtaken, lost],
            JobKind::ScalarBuild => ["scalar index job", overtaken, lost],
            JobKind::Store => ["store job", overtaken, lost],
            JobKind::Transfer => ["transfer job", overtaken, lost],
        },
    }
}

pub(super) fn of_step(step: &Step) -> &'static str {
    match step {
        Step::Create(_) => "create",
        Step::Drop(_) => "drop",
        Step::AddColumn(..) => "add column",
        Step::DropColumn(..) => "drop column",
        Step::SetAlias(..) => "set alias",
        Step::DropAlias(_) => "drop alias",
        Step::Write { change, .. } => match change {
            Change::Insert(..) => "insert",
            Change::Upsert(..) => "upsert",
            Change::UpsertIf(..) => "conditional upsert",
            Change::Delete(_) => "delete",
            Change::DeleteWhere(_) => "delete by filter",
            Change::Update(_, _, None) => "update",
            Change::Update(_, _, Some(_)) => "conditional update",
            Change::ClearWord(_) => "update that copies",
            Change::UpdateWhere(..) => "update by filter",
        },
        Step::Flush(_) => "flush",
        Step::Compact(_) => "compact",
        Step::Reindex(..) => "reindex",
        Step::Retier(_, Tier::Near) => "declared near",
        Step::Retier(..) => "declared far",
        Step::Pass(..) => "time passes",
        Step::Pin(..) => "pin",
        Step::Clone(..) => "clone",
        Step::Undrop(_) => "undrop",
        Step::Erase(_) => "erase",
        Step::Keep(_) => "keep",
        Step::Restore(..) => "restore",
        Step::Restart(Stop::Clean) => "clean restart",
        Step::Restart(Stop::Kill) => "kill",
        Step::Restart(Stop::Power(Survivors::Nothing)) => "crash loses all",
        Step::Restart(Stop::Power(Survivors::Everything)) => "crash loses nothing",
        Step::Restart(Stop::Power(Survivors::Bytes)) => "crash loses names",
        Step::Restart(Stop::Power(Survivors::Names)) => "crash loses bytes",
        Step::Restart(Stop::Power(Survivors::Newer)) => "crash loses older names",
        Step::Restart(Stop::Power(Survivors::Torn) | Stop::MidWrite) => "crash tears",
    }
}
