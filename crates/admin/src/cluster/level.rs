//! `vicinal cluster hold` and `upgrade`.

use super::flags::Args;
use serde_json::json;
use vicinal_client::proto::{ClusterNode, FeatureLevel, UpgradeResponse};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

pub(super) const HOLD_EXAMPLES: &str = "\
Examples:
  vicinal cluster hold          at the level in force, before you install a new release
  vicinal cluster hold 5        so that a release with level 5 can still open the data

Requests that need a higher level are refused until `vicinal cluster upgrade`.";

pub(super) const UPGRADE_EXAMPLES: &str = "\
Examples:
  vicinal cluster upgrade
  vicinal cluster upgrade --json

The level cannot be lowered again. It stays held, so the next release needs an upgrade too.";

pub(super) async fn hold(level: Option<u32>, args: &Args) -> Result<(), Failure> {
    let client = args.connection.connect().await?;
    let FeatureLevel { in_force, is_held } = client.hold_level(level).await?;
    if args.json {
        return output::json(&json!({ "level": in_force, "is_held": is_held }));
    }
    output::line(format_args!("feature level {in_force} is held until `vicinal cluster upgrade`"))
}

pub(super) async fn upgrade(args: &Args) -> Result<(), Failure> {
    let client = args.connection.connect().await?;
    // Asked first, so that no failure follows the step that cannot be undone.
    let nodes = client.cluster_status().await?.nodes;
    let UpgradeResponse { level, previous } = client.upgrade_cluster().await?;
    let FeatureLevel { in_force, is_held } = level.unwrap_or_default();
    let warning = warning_of_nodes_behind(&nodes, in_force);
    if let Some(warning) = &warning {
        output::note(format_args!("warning: {warning}"));
    }
    if args.json {
        return output::json(
            &json!({ "level": in_force, "is_held": is_held, "previous": previous }),
        );
    }
    if previous != in_force {
        output::line(format_args!("feature level raised from {previous} to {in_force}"))
    } else if warning.is_some() {
        output::line(format_args!("feature level stays at {in_force}"))
    } else {
        output::line(format_args!("feature level {in_force} is the highest already"))
    }
}

/// Says why the level is below that of the newest program in the cluster.
fn warning_of_nodes_behind(nodes: &[ClusterNode], in_force: u32) -> Option<String> {
    let highest = nodes.iter().map(|node| node.program_level).max().filter(|it| *it > in_force)?;
    let behind = nodes.iter().filter(|node| node.program_level < highest);
    let behind = Vec::from_iter(behind.map(|it| format!("node {} ({})", it.node_id, it.version)));
    Some(if behind.is_empty() {
        format!("the cluster has not yet recorded that all nodes have level {highest}; try again")
    } else {
        format!("level {highest} needs a newer release on {}", behind.join(", "))
    })
}

#[cfg(test)]
mod tests {
    use super::{ClusterNode, warning_of_nodes_behind};

    fn warning(levels: [u32; 3], in_force: u32) -> Option<String> {
        let nodes = (1..).zip(levels).map(|(node_id, program_level)| ClusterNode {
            node_id,
            program_level,
            version: format!("0.{program_level}.0"),
            ..Default::default()
        });
        warning_of_nodes_behind(&Vec::from_iter(nodes), in_force)
    }

    #[test]
    fn the_nodes_that_keep_the_level_down_are_named() {
        assert_eq!(warning([18, 18, 18], 18), None);
        assert_eq!(
            warning([15, 18, 16], 15).as_deref(),
            Some("level 18 needs a newer release on node 1 (0.15.0), node 3 (0.16.0)")
        );
        assert!(warning([18, 18, 18], 16).is_some_and(|text| text.ends_with("try again")));
    }
}
