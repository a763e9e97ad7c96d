//! Keeps what a sync knows in the standby's role, or else in its file.

use super::TICK;
use super::keeping::Gap;
use super::site::Sites;
use super::state::{Copied, Known, State};
use std::sync::Arc;
use std::time::Duration;
use vicinal_client::proto::{
    FollowRequest, ReportProgressRequest, StandbyCopy, StandbyProgress, StandbyRole,
};
use vicinal_client::{Code, Error, Result};
use vicinal_terminal::failure::Failure;

/// The name of the failures to reach the role.
pub(super) const ROLE: &str = "role";

/// A report rewrites the catalogue, so each further step of so many copies puts it off by a tick.
const COPIES_A_TICK: usize = 500;

/// The most ticks between two reports. An owner loses its precedence after 15.
const TICKS_MAX: usize = 5;

/// The failures that a report spells out. It counts the others.
const FAILURES_MAX: usize = 20;

/// Makes this process the owner, and takes the cursors that the standby has.
pub(super) async fn take(
    sites: &Sites,
    state: &State,
    mut asked: FollowRequest,
) -> Result<StandbyRole> {
    let mut reports = state.reports.lock().await;
    sites.standby.expect(&sites.standby.client.cluster_id().await?)?;
    asked.database = sites.scope();
    asked.token = sites.token.expect("a sync with a role has one");
    asked.source_id.clone_from(&sites.primary.id);
    asked.source = sites.primary.client.address().to_owned();
    asked.process_id = std::process::id();
    // A standby that has lost its role has lost rows too.
    asked.progress = (!asked.waits).then(|| progress_of(&state.known()));
    let answer = sites.standby.client.follow(asked).await?;
    let role = answer.role.unwrap_or_default();
    adopt(&mut state.known(), role.progress.clone().unwrap_or_default());
    *reports = Some(answer.reports);
    Ok(role)
}

/// Makes the state durable.
pub(super) async fn store(sites: &Sites, state: &State) -> Result<(), Failure> {
    if sites.token.is_none() { state.save() } else { Ok(report(sites, state, false).await?) }
}

/// The same at the end, after which another sync need not wait.
pub(super) async fn store_last(sites: &Sites, state: &State) -> Result<(), Failure> {
    if sites.token.is_none() { state.save() } else { Ok(report(sites, state, true).await?) }
}

/// Reports for as long as this process owns the role. Returns the reason why it no longer does.
pub(super) async fn keep(sites: &Arc<Sites>, state: &Arc<State>) -> Error {
    loop {
        let ticks = TICKS_MAX.min(1 + state.known().copies.len() / COPIES_A_TICK);
        tokio::time::sleep(TICK * u32::try_from(ticks).expect("they are few")).await;
        // This future is dropped when the work ends. A report that is under way must keep its lock
        // until it is answered, or the standby could apply it after the last one.
        let own_sites = Arc::clone(sites);
        let own_state = Arc::clone(state);
        let reporting = tokio::spawn(async move { report(&own_sites, &own_state, false).await });
        match reporting.await.expect("a report does not panic") {
            Err(error) if is_lost(&error) => {
                *state.reports.lock().await = None;
                return error;
            }
            outcome => state.note(ROLE, outcome.err().map(Failure::from)),
        }
    }
}

/// Whether the failure of a report says that the role is no longer ours.
pub(super) fn is_lost(error: &Error) -> bool {
    [Code::Aborted, Code::InvalidArgument, Code::NotFound].contains(&error.code())
}

pub(super) async fn report(sites: &Sites, state: &State, is_last: bool) -> Result<()> {
    // A standby that hangs must not hold up the end.
    let patience = if is_last { 5 * TICK } else { Duration::MAX };
    let late = |_| Error::Timeout { address: sites.standby.client.address().to_owned() };
    let mut reports = tokio::time::timeout(patience, state.reports.lock()).await.map_err(late)?;
    let foreign = || Error::Invalid("the standby does not belong to this process".to_owned());
    let reports = reports.as_mut().ok_or_else(foreign)?;
    let mut asked = ReportProgressRequest::default();
    asked.database = sites.scope();
    asked.token = sites.token.expect("a sync with a role has one");
    asked.progress = Some(progress_of(&state.known()));
    asked.is_last = is_last;
    asked.reports = *reports;
    let client = sites.standby.client.clone();
    let client = if is_last { client.with_timeout(Some(patience)) } else { client };
    client.report_progress(asked).await?;
    *reports += 1;
    Ok(())
}

fn progress_of(known: &Known) -> StandbyProgress {
    let mut progress = StandbyProgress::default();
    for (source_id, own) in &known.copies {
        let copy = progress.copies.push_mut(StandbyCopy::default());
        copy.source_id = *source_id;
        copy.collection_id = own.id;
        copy.name = own.name.clone().unwrap_or_default();
        copy.cursor = own.name.as_ref().and(own.cursor.clone()).unwrap_or_default();
        copy.in_step_us = own.in_step_us.cast_signed();
        copy.has_caught_up = own.is_whole;
        copy.owes_erasure = own.owes_erasure;
        copy.lineage = own.lineage;
    }
    progress.missing.extend(known.missing.iter().cloned());
    let mut failures =
        known.failures.iter().filter(|(name, _)| *name != ROLE).map(|(_, text)| text);
    progress.failures.extend(failures.by_ref().take(FAILURES_MAX).cloned());
    let more = failures.count();
    progress.failures.extend((more > 0).then(|| format!("{more} more collections fail")));
    progress.listed_us = known.listed_us.cast_signed();
    progress
}

fn adopt(known: &mut Known, progress: StandbyProgress) {
    known.copies.clear();
    for copy in progress.copies {
        let own = Copied {
            id: copy.collection_id,
            name: Some(copy.name).filter(|name| !name.is_empty()),
            cursor: Some(copy.cursor).filter(|cursor| !cursor.is_empty()),
            in_step_us: copy.in_step_us.unsigned_abs(),
            is_whole: copy.has_caught_up,
            gap: Gap::Unknown,
            owes_erasure: copy.owes_erasure,
            lineage: copy.lineage,
        };
        known.copies.insert(copy.source_id, own);
    }
    known.missing = progress.missing.into_iter().collect();
    known.listed_us = progress.listed_us.unsigned_abs();
    known.failures.clear();
}
