//! `vicinal cluster hold` and `upgrade`.

use super::flags::Args;
use serde_json::json;
use vicinal_client::proto::{FeatureLevel, UpgradeResponse};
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
    let UpgradeResponse { level, previous } = client.upgrade_cluster().await?;
    let FeatureLevel { in_force, is_held } = level.unwrap_or_default();
    if args.json {
        return output::json(
            &json!({ "level": in_force, "is_held": is_held, "previous": previous }),
        );
    }
    if previous == in_force {
        return output::line(format_args!("feature level {in_force} is the highest already"));
    }
    output::line(format_args!("feature level raised from {previous} to {in_force}"))
}
