//! Profiles of this node: on demand, and now and then if `profiles.continuous` is set.

mod kept;

use super::Service;
use crate::local::shutting_down;
use kept::Kept;
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, MissedTickBehavior};
use vicinal_api::v1::{self, ProfileKind};
use vicinal_config::Config;
use vicinal_gate::Call;
use vicinal_observe::{Profile, Profiler};
use vicinal_types::{Error, Reason, Result};

/// The length of a profile that names none, as in Go's servers.
const SECONDS_DEFAULT: u32 = 30;

/// The longest profile. Nobody else can take one meanwhile.
const SECONDS_MAX: u32 = 600;

/// How long a continuous profile samples.
const CONTINUOUS_DURATION: Duration = Duration::from_secs(10);

/// The time from one continuous profile to the next.
const CONTINUOUS_INTERVAL: Duration = Duration::from_secs(600);

/// The profiles of this node.
pub(super) struct Profiles {
    is_continuous: bool,
    /// When the profile ends that a caller waits for.
    asked_until: watch::Sender<Option<Instant>>,
    is_stopping: watch::Sender<bool>,
    kept: Arc<Mutex<Kept>>,
}

/// A caller's right to the profilers, until it is dropped.
struct Turn<'a>(&'a Profiles);

impl Profiles {
    pub(super) fn new(config: &Config) -> Self {
        Self {
            is_continuous: config.profiles.continuous,
            asked_until: watch::Sender::new(None),
            is_stopping: watch::Sender::new(false),
            kept: Arc::default(),
        }
    }

    fn turn(&self, duration: Duration) -> Result<Turn<'_>> {
        let (now, mut other) = (Instant::now(), None);
        self.asked_until.send_if_modified(|until| {
            other = *until;
            until.get_or_insert(now + duration);
            other.is_none()
        });
        let Some(until) = other else { return Ok(Turn(self)) };
        let left = until.saturating_duration_since(now);
        let message = format!(
            "another profile is being taken, and only one runs at a time; try again in {} s",
            left.as_secs() + 1
        );
        Err(Error::exhausted(message).because(Reason::Busy).retry_after(left))
    }

    fn kept(&self) -> Result<&Mutex<Kept>> {
        if !self.is_continuous {
            return Err(Error::not_found("this node keeps no profiles; set profiles.continuous"));
        }
        Profiler::for_continuous_use().map(|_| &*self.kept)
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        self.0.asked_until.send_replace(None);
    }
}

impl Service {
    /// Answers for this node, whichever the request names.
    pub(super) async fn own_profile(
        &self,
        call: &Call,
        request: v1::ProfileRequest,
    ) -> Result<v1::ProfileResponse> {
        let mut response =
            v1::ProfileResponse { node_id: self.engine().node_id().0, ..Default::default() };
        let kind = ProfileKind::try_from(request.kind).map_err(|_| {
            Error::invalid(format!("this server knows no profile of kind {}", request.kind))
        })?;
        let cancel = call.cancel(&self.local.clock, 0, None);
        let sample = |profiler| cancel.wait(self.sample(profiler, request.seconds));
        match kind {
            ProfileKind::Unspecified | ProfileKind::Cpu => {
                response.profile = Some(sample(Profiler::Cpu).await?);
            }
            ProfileKind::Heap => response.profile = Some(sample(Profiler::Heap).await?),
            ProfileKind::Tasks => response.tasks = Some(self.tasks()),
            ProfileKind::List => response.kept = self.profiles.kept()?.lock().list(),
            ProfileKind::Kept => {
                response.profile = Some(self.profiles.kept()?.lock().get(request.kept_id)?);
            }
        }
        Ok(response)
    }

    /// Takes a profile for a caller who is an admin. Dropping the future ends it.
    ///
    /// # Errors
    /// `Invalid` for too many seconds, `Exhausted` while another caller's profile runs, or what
    /// keeps the profiler from running.
    pub async fn sample(&self, profiler: Profiler, seconds: u32) -> Result<v1::SampledProfile> {
        if seconds > SECONDS_MAX {
            return Err(Error::invalid(format!(
                "a profile takes at most {SECONDS_MAX} seconds, not {seconds}"
            )));
        }
        let seconds = if seconds == 0 { SECONDS_DEFAULT } else { seconds };
        let duration = Duration::from_secs(seconds.into());
        let _turn = self.profiles.turn(duration)?;
        tracing::info!(?profiler, seconds, "a profile is taken");
        self.take_profile(profiler, duration).await
    }

    /// Ends the profile that runs and refuses later ones, so that none delays a stop.
    pub fn end_profiles(&self) {
        self.profiles.is_stopping.send_replace(true);
    }

    /// Takes the continuous profiles until the task is aborted. Returns at once if there are none.
    pub(super) async fn keep_profiles(self: Arc<Self>) {
        if !self.profiles.is_continuous {
            return;
        }
        let profiler = match Profiler::for_continuous_use() {
            Ok(profiler) => profiler,
            Err(error) => return tracing::warn!(%error, "profiles.continuous has no effect"),
        };
        let kept = Arc::clone(&self.profiles.kept);
        self.engine().count_memory("kept profiles", move || kept.lock().bytes() as u64);
        let mut ticks = tokio::time::interval(CONTINUOUS_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;
            match self.sample_between_callers(profiler).await {
                Ok(profile) => self.profiles.kept.lock().add(profile),
                Err(_) if *self.profiles.is_stopping.borrow() => return,
                Err(error) => tracing::warn!(%error, "a continuous profile was not taken"),
            }
        }
    }

    /// Gives way to every caller, and begins again after it.
    async fn sample_between_callers(&self, profiler: Profiler) -> Result<v1::SampledProfile> {
        let mut asked = self.profiles.asked_until.subscribe();
        loop {
            asked.wait_for(Option::is_none).await.map(drop).map_err(|_| shutting_down())?;
            tokio::select! {
                profile = self.take_profile(profiler, CONTINUOUS_DURATION) => return profile,
                _ = asked.changed() => {}
            }
        }
    }

    async fn take_profile(
        &self,
        profiler: Profiler,
        duration: Duration,
    ) -> Result<v1::SampledProfile> {
        let mut is_stopping = self.profiles.is_stopping.subscribe();
        let profile = tokio::select! {
            biased;
            _ = is_stopping.wait_for(|is_stopping| *is_stopping) => return Err(shutting_down()),
            profile = profiler.take(duration) => profile?,
        };
        let ended_us = self.local.clock.unix_micros();
        let encoding = tokio::task::spawn_blocking(move || profile_out(profile, ended_us));
        encoding.await.map_err(|error| Error::internal(format!("no profile was written: {error}")))
    }
}

fn profile_out(profile: Profile, ended_us: u64) -> v1::SampledProfile {
    let kind = match profile.profiler {
        Profiler::Cpu => ProfileKind::Cpu,
        Profiler::Heap => ProfileKind::Heap,
    };
    let summary = v1::ProfileSummary {
        id: 0,
        kind: kind.into(),
        ended_us,
        duration_us: u64::try_from(profile.duration.as_micros()).unwrap_or(u64::MAX),
        total: profile.stacks.iter().map(|stack| stack.value).sum(),
    };
    let pprof = profile.pprof(ended_us);
    let stacks = profile.stacks.into_iter().map(|stack| v1::ProfileStack {
        thread: stack.thread,
        functions: stack.functions,
        value: stack.value,
    });
    let (functions, stacks) = (profile.functions, stacks.collect());
    v1::SampledProfile { summary: Some(summary), functions, stacks, pprof }
}
