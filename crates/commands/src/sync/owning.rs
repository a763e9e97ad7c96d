//! Whether a sync may write a server, and for how long.

use super::TICK;
use super::role::{self, ROLE};
use super::site::Sites;
use super::state::State;
use super::survey::{self, Options};
use std::sync::Arc;
use vicinal_client::Code;
use vicinal_client::proto::FollowRequest;
use vicinal_terminal::failure::Failure;

/// Refuses sites whose roles do not fit, before anything is changed.
pub(super) async fn check_roles(
    sites: &Sites,
    state: &State,
    options: &Options,
) -> Result<(), Failure> {
    let of_primary = sites.roles_of(&sites.primary).await?;
    if of_primary.iter().any(|role| role.promoted_us == 0 && role.source_id == sites.standby.id) {
        return Err(Failure::new(
            "the server of --from is itself the standby of --address; swap the two, or promote it first",
        ));
    }
    let roles = sites.roles_of(&sites.standby).await?;
    if roles.iter().any(|role| role.promoted_us > 0) {
        return Err(Failure::new(
            "the server at --address was promoted, and takes no more changes from a sync; to make it a standby again, run `vicinal standby demote` on it",
        ));
    }
    if !options.has_role {
        let refusal =
            || Failure::new("the server at --address has the role of a standby; add --standby");
        return roles.is_empty().then_some(()).ok_or_else(refusal);
    }
    if !sites.standby.client.standby().await?.is_supported {
        return Err(Failure::new(
            "--standby needs feature level 18 at --address; upgrade that server, and run `vicinal cluster upgrade` if it holds a level",
        ));
    }
    // It also checks the primary's key.
    let [_, standby] = sites.catalogues().await?;
    let is_meant =
        options.overwrites || options.snapshot.is_some() || !state.known().copies.is_empty();
    for place in standby.collections.keys().filter(|_| roles.is_empty() && !is_meant) {
        let rows = sites.standby.collection(place).describe().await?.rows;
        if rows > 0 {
            return Err(Failure::new(format!(
                "the server at --address has {rows} rows in {place}, and may be in use; name the --snapshot or the --state that they come from, or run `vicinal standby demote` on it first"
            )));
        }
    }
    Ok(())
}

/// Follows the primary. While another sync owns the standby, it waits for that one to stop.
pub(super) async fn follow(
    sites: &Arc<Sites>,
    state: &Arc<State>,
    mut options: Options,
) -> Result<usize, Failure> {
    if !options.has_role {
        return tokio::select! {
            outcome = survey::run(&options, sites, state) => outcome,
            failure = keep_file(state) => Err(failure),
        };
    }
    let mut asked = FollowRequest::default();
    asked.has_access = options.has_access;
    loop {
        let error = match role::take(sites, state, asked.clone()).await {
            Ok(role) => {
                asked.waits = true;
                options.overwrites |= role.was_demoted;
                tokio::select! {
                    outcome = survey::run(&options, sites, state) => return outcome,
                    error = role::keep(sites, state) => error,
                }
            }
            Err(error) => error,
        };
        let passing =
            [Code::Aborted, Code::Unavailable, Code::DeadlineExceeded, Code::ResourceExhausted];
        if options.ends || !passing.contains(&error.code()) {
            return Err(error.into());
        }
        state.note(ROLE, Some(error.into()));
        tokio::time::sleep(TICK).await;
    }
}

async fn keep_file(state: &State) -> Failure {
    loop {
        tokio::time::sleep(TICK).await;
        if let Err(failure) = state.save() {
            return failure;
        }
    }
}
