//! Warnings of the drops on a node that leaves. Unlike its replicas, they do not move.

use vicinal_engine::{Drops, KeptDrop};
use vicinal_types::NodeId;

/// The warnings of a drain.
pub(super) fn at_stake(drops: &Drops, node: NodeId) -> Vec<String> {
    let named = drops.kept.iter().map(|drop| {
        let KeptDrop { id, database, name, columns, .. } = drop;
        let into = if columns.is_empty() { String::new() } else { format!(" --into drop_{id}") };
        format!(
            "{} does not move, and is lost with node {node}; to save it before the removal: vicinal undrop -c {name} --database {database} --id {id}{into}",
            described(drop)
        )
    });
    named.chain(unknown(drops, node)).collect()
}

/// The warnings of a removal.
pub(super) fn lost(drops: &Drops, node: NodeId) -> Vec<String> {
    let verb = if drops.silent.is_empty() { "was" } else { "may have been" };
    let lost = drops.kept.iter().filter(|drop| drop.needs_one_of(&[node]));
    let named = lost.map(|drop| format!("{} {verb} lost with node {node}", described(drop)));
    named.chain(unknown(drops, node)).collect()
}

fn described(drop: &KeptDrop) -> String {
    let part = if drop.columns.is_empty() { "" } else { "columns of " };
    format!("the drop of {part}`{}/{}`", drop.database, drop.name)
}

fn unknown(drops: &Drops, node: NodeId) -> Option<String> {
    let is_silent = drops.silent.iter().any(|(silent, _)| *silent == node);
    is_silent.then(|| {
        format!(
            "node {node} did not answer; a dropped collection that only it kept cannot be undropped"
        )
    })
}
