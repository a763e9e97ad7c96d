//! Options of reads and writes.

use vicinal_api::v1::{self, search_params::EffortKind};
use vicinal_config::Balance;
use vicinal_engine::Consistency as Level;
use vicinal_types::{Consistency, Effort, Error, GroupId, RequestId, Result};

/// The request id, if the caller chose one.
pub(crate) fn request_id_in(options: Option<&v1::WriteOptions>) -> Result<Option<RequestId>> {
    let bytes = options.map_or(&[][..], |options| &options.request_id);
    if bytes.is_empty() {
        return Ok(None);
    }
    let id = bytes.try_into().map_err(|_| {
        let len = bytes.len();
        Error::invalid(format!("request_id has {len} bytes; it takes 16, or none"))
    })?;
    Ok(Some(RequestId(id)))
}

/// Parses the consistency level. A single node satisfies every level: all acknowledged writes are
/// visible, regardless of the session.
pub(crate) fn consistency_in(options: Option<&v1::ReadOptions>) -> Result<Consistency> {
    let number = options.map_or(0, |options| options.consistency);
    match v1::Consistency::try_from(number) {
        Ok(v1::Consistency::Unspecified | v1::Consistency::Strong) => Ok(Consistency::Strong),
        Ok(v1::Consistency::Session) => Ok(Consistency::Session),
        Ok(v1::Consistency::Bounded) => Ok(Consistency::Bounded),
        Ok(v1::Consistency::Eventual) => Ok(Consistency::Eventual),
        Err(_) => Err(Error::invalid(format!("{number} is no Consistency; use 0 to 4"))),
    }
}

/// Parses the consistency level with the positions of a session.
pub(crate) fn level_in(options: Option<&v1::ReadOptions>) -> Result<Level> {
    Ok(match consistency_in(options)? {
        Consistency::Strong => Level::Strong,
        Consistency::Session => {
            let positions = options.iter().flat_map(|options| &options.session);
            Level::Session(positions.map(|at| (GroupId(at.shard), at.index)).collect())
        }
        Consistency::Bounded => Level::Bounded,
        Consistency::Eventual => Level::Eventual,
    })
}

/// Parses the policy that a read names, if any.
pub(crate) fn balance_in(options: Option<&v1::ReadOptions>) -> Result<Option<Balance>> {
    let number = options.map_or(0, |options| options.balance);
    match v1::Balance::try_from(number) {
        Ok(v1::Balance::Unspecified) => Ok(None),
        Ok(v1::Balance::Least) => Ok(Some(Balance::Least)),
        Ok(v1::Balance::RoundRobin) => Ok(Some(Balance::RoundRobin)),
        Ok(v1::Balance::Hash) => Ok(Some(Balance::Hash)),
        Err(_) => Err(Error::invalid(format!("{number} is no Balance; use 0 to 3"))),
    }
}

pub(crate) fn balance_out(balance: Balance) -> v1::Balance {
    match balance {
        Balance::Least => v1::Balance::Least,
        Balance::RoundRobin => v1::Balance::RoundRobin,
        Balance::Hash => v1::Balance::Hash,
    }
}

/// Whether the caller accepts an answer without damaged segments and unreachable shards.
pub(crate) fn partial_ok_in(options: Option<&v1::ReadOptions>) -> bool {
    options.is_some_and(|options| options.partial_ok)
}

/// Parses how hard to search.
pub(super) fn effort_in(params: v1::SearchParams, default: Effort) -> Result<Effort> {
    let effort = match params.effort_kind {
        Some(EffortKind::Effort(candidates)) => Effort::Candidates(candidates as usize),
        Some(EffortKind::MinRecall(recall)) => Effort::MinRecall(recall),
        Some(EffortKind::Exact(true)) => Effort::Exact,
        Some(EffortKind::Exact(false)) | None => default,
    };
    effort.check()
}
