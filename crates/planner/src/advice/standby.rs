//! Rules about a standby.

use super::evidence::{Evidence, StandbySigns};
use super::finding::{Finding, Priority};
use super::node::plain;

/// A sync that works stays far below this, even with thousands of collections.
const LAG_S_MAX: u64 = 60;

pub(super) fn findings(evidence: &Evidence) -> Vec<Finding> {
    evidence.node.standbys.iter().map(finding).collect()
}

fn finding(signs: &StandbySigns) -> Finding {
    let StandbySigns { database, source, owner, lag_s, partial, failures } = signs;
    let command = "vicinal standby status";
    let sign =
        format!("It is a standby of {source}, and may lack the writes of the last {lag_s} s.");
    let finding = if owner.is_empty() {
        let sign = "It refuses writes, and follows no primary.";
        let advice = "Start `vicinal sync --standby`, or promote it again.";
        plain("standby_late", Priority::Felt, [sign, "It was demoted.", advice, command])
    } else if let Some(first) = partial.first() {
        let sign = format!("It is a standby of {source}, and cannot take over.");
        let cause =
            format!("Collections whose copy is incomplete: {}, such as {first}.", partial.len());
        let advice = format!("Let its sync finish, which is {owner}.");
        plain("standby_partial", Priority::Felt, [&sign, &cause, &advice, command])
    } else if *lag_s > LAG_S_MAX || !failures.is_empty() {
        let cause = match failures.first() {
            Some(failure) => format!("Its sync says: {failure}."),
            None => format!("Its sync has stopped or is too slow. That is {owner}."),
        };
        let advice = "Check the sync. If the primary is lost, promote the standby.";
        plain("standby_late", Priority::Felt, [&sign, &cause, advice, command])
    } else {
        let cause = format!("All copies are whole. Only its sync may write, which is {owner}.");
        plain("standby", Priority::Later, [&sign, &cause, "Nothing is to be done.", command])
    };
    Finding { subject: database.clone(), figures: vec![("lag_s", *lag_s as f64)], ..finding }
}
