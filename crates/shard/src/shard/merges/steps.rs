//! Carries out the merges that the log has decided.
//!
//! A step waits until this replica's files hold the deletions that it leaves out. Its rows are then
//! written, and it waits for their indexes, which one replica builds. The inputs serve searches
//! until then. A restart begins every open step anew.
//!
//! A far step waits for its pack instead, which the leader uploads. A new leader begins that again.

use super::Merges;
use super::allowance::paced;
use super::input::Input;
use super::output::Output;
use super::tenants::Sources;
use super::{Deletions, Planned, Queue, names};
use crate::background::{Background, WorkBytes};
use crate::shard::base::Decision;
use crate::shard::files::{FileKind, Layout, MergeStep};
use crate::shard::indexes::{Lacking, Readiness, Taken, Verdict};
use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;
use vicinal_planner::{Merge, MergeReason};
use vicinal_segment::{Packed, SealedView};
use vicinal_tier::StoredPack;
use vicinal_types::{Cancel, Error, Result, Schema, SegmentId};

/// A replica with more open steps asks to be replaced. It lacks the room or the speed to follow, and
/// a seed brings the merged segments at once.
const STEPS_MAX: usize = 64;

/// The progress of a merge that the log has decided.
#[derive(Clone, Debug)]
pub(super) struct Logged {
    step: MergeStep,
    stage: Stage,
}

#[derive(Clone, Debug)]
enum Stage {
    Waiting,
    /// A job is queued or runs.
    Working,
    /// The rows are in a file that no manifest names yet.
    Written(Arc<Written>),
}

#[derive(Debug)]
struct Written {
    inputs: Vec<Input>,
    output: Output,
    started: Instant,
}

/// Where the indexes of a merged segment come from.
enum IndexSource {
    Built,
    Taken(Taken),
    /// Its rows have proxies. Or it is merged again at once, so the other replicas may not have it any more.
    None,
}

impl Stage {
    fn is(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Waiting, Self::Waiting) | (Self::Working, Self::Working) => true,
            (Self::Written(own), Self::Written(other)) => Arc::ptr_eq(own, other),
            (Self::Waiting | Self::Working | Self::Written(_), _) => false,
        }
    }
}

impl Queue {
    /// The merges that a manifest has left open.
    pub(super) fn resume(layout: Option<&Layout>, cancel: &Cancel) -> Self {
        let Some(layout) = layout else { return Self::default() };
        let planned = layout.merges.iter().map(|step| plan(step.clone(), cancel)).collect();
        Self { planned, last_logged: layout.last_merge, ..Self::default() }
    }

    fn logged(&self) -> impl Iterator<Item = &Logged> {
        self.planned.iter().filter_map(|planned| planned.logged.as_ref())
    }

    /// Whether a step has not begun.
    pub(super) fn has_waiting_step(&self) -> bool {
        self.logged().any(|logged| matches!(logged.stage, Stage::Waiting))
    }

    /// Whether an earlier step has one of a step's inputs. Its tenant must have left them first.
    fn holds_back(&self, step: &MergeStep) -> bool {
        let mut earlier = self.logged().take_while(|of| of.step.output != step.output);
        earlier.any(|of| {
            of.step.tenant.is_some() && of.step.inputs.iter().any(|id| step.inputs.contains(id))
        })
    }

    fn set_stage(&mut self, output: SegmentId, stage: Stage, work: Option<WorkBytes>) {
        for planned in &mut self.planned {
            if let Some(logged) = planned.logged.as_mut().filter(|of| of.step.output == output) {
                planned.is_running = !matches!(stage, Stage::Waiting);
                planned.bytes = work.map_or(0, |work| work.memory);
                logged.stage = stage;
                return;
            }
        }
    }
}

fn plan(step: MergeStep, cancel: &Cancel) -> Planned {
    let reason = match (&step.tenant, step.is_rewrite) {
        (Some(_), _) => MergeReason::Tenant,
        (None, true) => MergeReason::Deleted,
        (None, false) => MergeReason::Small,
    };
    let merge = Merge { segments: step.inputs.clone(), reason, tenant: step.tenant.clone() };
    let (is_far, logged) = (step.is_far, Some(Logged { step, stage: Stage::Waiting }));
    Planned {
        merge,
        is_far,
        is_running: false,
        deletions: Deletions::Durable,
        rows: 0,
        bytes: 0,
        cancel: cancel.part(),
        logged,
        paced: None,
    }
}

impl Merges {
    /// Opens the step of the command at `index`, if it follows the merge at `after`. A replayed
    /// command does not, because the manifest knows of it.
    pub(crate) fn accept(&self, (after, index): (u64, u64), step: MergeStep) {
        let mut queue = self.queue.lock();
        if self.base.peers().is_some() && queue.last_logged == after {
            queue.last_logged = index;
            queue.planned.push(plan(step, &self.base.cancel));
            self.announce(&queue);
        }
    }

    /// Gives a far step its pack, or cancels it. Neither happens to a step that has a pack.
    pub(crate) fn accept_pack(
        &self,
        segment: SegmentId,
        pack: Option<StoredPack>,
        schema_version: u32,
    ) {
        let mut queue = self.queue.lock();
        let lacks =
            |of: &Logged| of.step.output == segment && of.step.is_far && of.step.pack.is_none();
        let Some(at) = queue.planned.iter().position(|of| of.logged.as_ref().is_some_and(lacks))
        else {
            return;
        };
        if let (Some(logged), Some(_)) = (&mut queue.planned[at].logged, &pack) {
            (logged.step.pack, logged.step.pack_schema) = (pack, schema_version.into());
        } else {
            queue.planned.remove(at).cancel.cancel();
            self.announce(&queue);
        }
    }

    /// Cancels the far steps from before a split that have no pack. A replay may know later steps.
    pub(crate) fn cancel_unpacked(&self, split: u64) {
        let lacks =
            |of: &&Logged| of.step.is_far && of.step.pack.is_none() && of.step.as_of < split;
        let outputs =
            Vec::from_iter(self.queue.lock().logged().filter(lacks).map(|of| of.step.output));
        outputs.into_iter().for_each(|segment| self.accept_pack(segment, None, 0));
    }

    /// The layout for a manifest at whose position the segment `growing` began.
    pub(crate) fn layout(&self, growing: SegmentId) -> Layout {
        let queue = self.queue.lock();
        let open = queue.logged().map(|logged| logged.step.clone()).collect();
        Layout { growing, last_merge: queue.last_logged, merges: open }
    }

    /// The segments that open steps will make.
    pub(crate) fn outputs(&self) -> BTreeSet<SegmentId> {
        self.queue.lock().logged().map(|logged| logged.step.output).collect()
    }

    /// Refuses a step that cannot begin for lack of room.
    pub(super) fn check_steps(&self) -> Result<()> {
        let Some(background) = self.base.background.upgrade() else { return Ok(()) };
        let open: Vec<_> = self.queue.lock().logged().cloned().collect();
        open.iter().filter(|of| matches!(of.stage, Stage::Waiting)).try_for_each(|of| {
            let what = format!("merging segments {}", names(&of.step.inputs));
            background.check_job(&what, self.step_cost(&of.step))
        })
    }

    /// Moves each open step on, if it can.
    pub(crate) fn tend(self: &Arc<Self>) {
        let Some(background) = self.base.background.upgrade() else { return };
        let queue = self.queue.lock();
        let open: Vec<_> = queue.logged().cloned().collect();
        drop(queue);
        let behind =
            || format!("it is over {STEPS_MAX} merges behind, and may lack disk or memory");
        if open.len() > STEPS_MAX && self.base.leave_layout(&behind()) {
            return;
        }
        for Logged { step, stage } in &open {
            match stage {
                Stage::Waiting if !self.is_resting() && self.can_begin(step) => {
                    self.indexes.stop_builds(&step.inputs);
                    if !self.lacks_pack(step) {
                        self.queue_rows(&background, step);
                    } else if self.base.decides_layout() {
                        self.queue_pack(&background, step);
                    }
                }
                Stage::Waiting | Stage::Working => {}
                Stage::Written(written) => self.find_indexes(&background, step, written),
            }
        }
    }

    /// Whether the files hold the inputs of a step, and the deletions that it leaves out.
    fn can_begin(&self, step: &MergeStep) -> bool {
        if self.queue.lock().holds_back(step) {
            return false;
        }
        let lacks_fence = step.pack_schema > 0
            && u64::from(self.files.durable_settings().schema_version) < step.pack_schema;
        let state = self.base.state.read();
        if !state.damaged.is_empty() {
            return false;
        }
        if state.durable < step.as_of || lacks_fence {
            let is_applied = state.applied.index >= step.as_of;
            drop(state);
            // A freeze that apply made by itself may lie before an empty entry on this replica.
            if is_applied && !self.base.has_frozen() {
                self.base.freeze();
            }
            return false;
        }
        let coming = self.outputs();
        let missing: Vec<_> =
            step.inputs.iter().filter(|id| state.sealed_at(**id).is_none()).collect();
        drop(state);
        if let Some(lost) = missing.iter().find(|id| !coming.contains(id))
            && !self.base.leave_layout(&format!("it lacks segment {lost}, which the log merges"))
        {
            // The only voter has given up a damaged segment. Others follow it, or are replaced.
            self.forget_merge(&step.inputs);
        }
        missing.is_empty()
    }

    /// Whether a step waits for the leader's upload. One that keeps no row needs none.
    fn lacks_pack(&self, step: &MergeStep) -> bool {
        step.is_far && step.pack.is_none() && self.keeps_rows(step.into(), step.as_of)
    }

    /// Whether a merge keeps any row, if it leaves out the deletions up to an index.
    pub(super) fn keeps_rows(&self, sources: Sources<'_>, as_of: u64) -> bool {
        let has_rows =
            |(view, deleted): &(SealedView, Vec<u32>)| view.live_count() > 0 || !deleted.is_empty();
        self.copied(sources, Deletions::UpTo(as_of)).iter().any(has_rows)
    }

    fn step_cost(&self, step: &MergeStep) -> WorkBytes {
        WorkBytes {
            memory: 0,
            ..self.rows_cost(step.into(), Deletions::UpTo(step.as_of), step.is_far)
        }
    }

    fn step_inputs(&self, step: &MergeStep) -> Result<Vec<Input>> {
        let gone = || Error::internal("a segment went away before it was merged");
        self.inputs(step.into(), Deletions::UpTo(step.as_of)).ok_or_else(gone)
    }

    /// Uploads the pack of a step, and proposes it. It proposes to cancel the step instead if the
    /// shard is near again, an input is damaged, or this node has no room for the inputs.
    fn queue_pack(self: &Arc<Self>, background: &Background, step: &MergeStep) {
        let cost = self.pack_cost(step.into(), Deletions::UpTo(step.as_of));
        let is_readable = |(view, _): &(SealedView, _)| self.is_readable(view);
        let is_wanted = self.base.is_far()
            && self.copied(step.into(), Deletions::All).iter().all(is_readable)
            && background.disk_room().has_room(cost.disk, 0);
        let weak = Arc::downgrade(self);
        let pack = move |this: &Self, step: &MergeStep, pool: &_, _: &mut _| {
            let (settings, segment) = (this.files.durable_settings(), step.output);
            let upload = || this.upload_step(step, &settings.schema, pool);
            let pack = is_wanted.then(upload).transpose()?;
            // If the proposal is lost, the step is still without a pack, and gets another.
            let done = move |_| {
                weak.upgrade()
                    .inspect(|this| this.queue.lock().set_stage(segment, Stage::Waiting, None));
            };
            let decision =
                Decision::Packed { segment, pack, schema_version: settings.schema_version };
            this.base.propose_layout(&decision, Box::new(done));
            Ok(())
        };
        let cost = if is_wanted { cost } else { WorkBytes::default() };
        self.queue_stage(background, (step, Stage::Waiting), cost, pack);
    }

    fn upload_step(
        &self,
        step: &MergeStep,
        schema: &Schema,
        pool: &rayon::ThreadPool,
    ) -> Result<StoredPack> {
        let (inputs, cancel) = (self.step_inputs(step)?, &self.base.cancel);
        let Packed { stored, head, .. } =
            pool.install(|| self.pack(&inputs, (step.output, schema), cancel))?;
        self.store()?.put_head(&stored.name, head.to_vec(), cancel)?;
        self.queue.lock().moving.uploaded = Some((stored.name.clone(), head));
        Ok(stored)
    }

    fn queue_rows(self: &Arc<Self>, background: &Background, step: &MergeStep) {
        let started = self.base.clock.now();
        let write = move |this: &Self, step: &MergeStep, pool: &_, files: &mut _| {
            let inputs = this.step_inputs(step)?;
            if let Some(pack) = &step.pack {
                let output = this.write_packed(&inputs, (step.output, pack), files)?;
                return this.finish_step(step, &inputs, Some(output), started, files);
            }
            let cancel = paced(&this.base.cancel);
            let write = || this.write_merged_rows(&inputs, Some(step.output), &cancel, files);
            let Some(output) = rayon::ThreadPool::install(pool, write)? else {
                this.finish_step(step, &inputs, None, started, files)?;
                return Ok(());
            };
            let stage = Stage::Written(Arc::new(Written { inputs, output, started }));
            this.queue.lock().set_stage(step.output, stage, None);
            Ok(())
        };
        self.queue_stage(background, (step, Stage::Waiting), self.step_cost(step), write);
    }

    fn find_indexes(
        self: &Arc<Self>,
        background: &Arc<Background>,
        step: &MergeStep,
        written: &Arc<Written>,
    ) {
        if self.needs_no_index(&written.inputs) {
            return self.queue_install(step, written, IndexSource::None, WorkBytes::default());
        }
        let file = &written.output.sealed;
        let cost = self.index_cost(file.rows.len().into(), &step.inputs, &[&**file]);
        let is_slow =
            written.inputs.iter().any(|input| !self.indexes.has_vector_indexes(&input.view));
        let readiness = if self.is_failing() || background.check_job("", cost).is_err() {
            Readiness::Unable
        } else {
            self.indexes.readiness().max(if is_slow { Readiness::Slow } else { Readiness::Ready })
        };
        // Renumbering its own indexes costs a replica less than fetching those of another.
        let host =
            self.whole_host(&written.inputs, &written.output).map(|at| &written.inputs[at].view);
        if readiness != Readiness::Unable
            && host.is_some_and(|host| {
                host.indexes.iter().all(|built| built.index().can_be_renumbered())
            })
        {
            return self.queue_install(step, written, IndexSource::Built, cost);
        }
        let digest = written.output.digest.expect("the output of a step has a digest");
        let verdict = self.indexes.verdict(Lacking { file, digest, readiness });
        match verdict {
            Verdict::Wait | Verdict::Build if self.is_merging(step.output) => {
                self.queue_install(step, written, IndexSource::None, WorkBytes::default());
            }
            Verdict::Wait => {}
            Verdict::Build => self.queue_install(step, written, IndexSource::Built, cost),
            Verdict::Take(taking) => {
                let (this, step, of_step) = (Arc::clone(self), step.clone(), Arc::clone(written));
                let install = move |taken| {
                    this.queue_install(
                        &step,
                        &of_step,
                        IndexSource::Taken(taken),
                        WorkBytes::default(),
                    );
                };
                self.indexes.fetch_indexes(Arc::clone(file), taking, Box::new(install));
            }
        }
    }

    fn queue_install(
        self: &Arc<Self>,
        step: &MergeStep,
        written: &Arc<Written>,
        indexes: IndexSource,
        cost: WorkBytes,
    ) {
        let Some(background) = self.base.background.upgrade() else { return };
        let fetched = match &indexes {
            IndexSource::Taken(taken) => taken.indexes.iter().map(|(file, _)| *file).collect(),
            IndexSource::Built | IndexSource::None => Vec::new(),
        };
        let fetched: Vec<_> =
            fetched.into_iter().map(|file| self.files.path(FileKind::Index, file)).collect();
        let (of_job, paths) = (Arc::clone(written), fetched.clone());
        let install = move |this: &Self, step: &MergeStep, pool: &_, files: &mut Vec<_>| {
            let Written { inputs, output, started } = &*of_job;
            let mut output = output.clone();
            files.push(this.files.path(FileKind::Rows, output.file));
            files.extend(paths);
            match indexes {
                IndexSource::Built => {
                    let cancel = paced(&this.base.cancel);
                    let build = || this.index_output(inputs, &mut output, &cancel, pool, files);
                    rayon::ThreadPool::install(pool, build)?;
                }
                IndexSource::Taken(Taken { choices, indexes }) => {
                    this.indexes.note_taken_choices(step.output);
                    output.choices = choices;
                    indexes.into_iter().for_each(|built| this.add_index(&mut output, built));
                }
                IndexSource::None => {}
            }
            this.finish_step(step, inputs, Some(output), *started, files)
        };
        if !self.queue_stage(
            &background,
            (step, Stage::Written(Arc::clone(written))),
            cost,
            install,
        ) {
            self.files.remove(&fetched);
        }
    }

    /// Queues a job for a step that is still at the stage `from`, if there is room. If the job fails,
    /// the files that it lists are removed, and the step begins anew.
    fn queue_stage(
        self: &Arc<Self>,
        background: &Background,
        (step, from): (&MergeStep, Stage),
        cost: WorkBytes,
        job: impl FnOnce(&Self, &MergeStep, &rayon::ThreadPool, &mut Vec<PathBuf>) -> Result<()>
        + Send
        + 'static,
    ) -> bool {
        let Some(share) = background.work().take(cost) else { return false };
        let mut queue = self.queue.lock();
        if !queue.logged().any(|of| of.step.output == step.output && of.stage.is(&from)) {
            return false;
        }
        queue.set_stage(step.output, Stage::Working, Some(cost));
        drop(queue);
        let (this, of_job, pools) =
            (Arc::clone(self), step.clone(), Arc::clone(background.pools()));
        let submitted = background.mergers().submit(move || {
            let (step, mut files, started) = (of_job, Vec::new(), this.base.clock.now());
            let run = || {
                this.base.cancel.check()?;
                this.files.check_manifest()?;
                this.with_pool(&pools, &step.inputs, |pool| job(&this, &step, pool, &mut files))
            };
            // A panic would leave the step "working" for ever.
            let outcome = catch_unwind(AssertUnwindSafe(run))
                .unwrap_or_else(|_| Err(Error::internal("the merge ended with a panic")));
            drop(share);
            if let Err(error) = outcome {
                this.files.remove_unnamed(&files);
                this.report_merge(&step.inputs, Err(error), started, &this.base.cancel);
                this.queue.lock().set_stage(step.output, Stage::Waiting, None);
            }
        });
        if submitted.is_err() {
            self.queue.lock().set_stage(step.output, from, None);
        }
        submitted.is_ok()
    }

    fn finish_step(
        &self,
        step: &MergeStep,
        inputs: &[Input],
        output: Option<Output>,
        started: Instant,
        files: &mut Vec<PathBuf>,
    ) -> Result<()> {
        let bytes = self.install_merge((inputs, Some(step)), output, files)?;
        self.report_merge(&step.inputs, Ok(bytes), started, &self.base.cancel);
        Ok(())
    }
}
