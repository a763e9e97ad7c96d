//! `vicinal erase`.

use crate::confirmation::confirmed;
use serde_json::json;
use std::time::Duration;
use vicinal_client::Client;
use vicinal_client::proto::EraseResponse;
use vicinal_terminal::connection::{Target, block_on, parse_ids};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::split_ids;
use vicinal_terminal::output::{self, Form};
use vicinal_terminal::tenant::KeyArgs;

/// An erasure that takes longer says what it may be waiting for.
const SILENCE_MAX: Duration = Duration::from_secs(15);

/// Servers before this release can leave expired rows and dropped shards, and do not say so.
const WHOLE_ERASURE_RELEASE: [u64; 2] = [0, 36];

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal erase -c docs
  vicinal erase -c docs --key acme --yes
  vicinal erase -c docs --key acme 7 8
  vicinal erase -c docs --dropped

Live rows stay. What is erased can no longer be brought back, nor can any drop of that name.
Every node must be up.";

/// The arguments of `vicinal erase`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    target: Target,

    /// Erase only the deleted and replaced versions of these rows.
    #[arg(value_name = "ID", allow_negative_numbers = true, conflicts_with = "dropped")]
    ids: Vec<String>,

    #[command(flatten)]
    key: KeyArgs,

    /// Erase only the dropped collections of that name.
    #[arg(long, conflicts_with = "key")]
    dropped: bool,

    /// Do not ask for confirmation.
    #[arg(long, short = 'y')]
    yes: bool,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    block_on(async {
        let client = args.target.connection.connect().await?;
        let collection = client.collection(&args.target.collection);
        let (name, tenant) = (collection.name(), args.key.ask(&collection).await?);
        let what = match &tenant {
            _ if !args.ids.is_empty() => "the past of these rows, and all drops".to_owned(),
            Some(tenant) => format!("the past of tenant {}, and all drops", tenant.key),
            None if args.dropped => "the drops".to_owned(),
            None => "the deleted rows, the past and the drops".to_owned(),
        };
        if !args.yes && !confirmed(&format!("erase {what} of `{name}` for good"), name)? {
            output::note("nothing was erased");
            return Ok(());
        }
        let erased = match tenant {
            _ if !args.ids.is_empty() => {
                let spec = collection.describe().await?.spec.unwrap_or_default();
                let ids = parse_ids(&split_ids(&args.ids, &spec), &spec)?;
                with_progress(collection.erase_rows(ids, tenant.map(|tenant| tenant.key.into())))
                    .await
            }
            Some(tenant) => with_progress(collection.erase_tenant(tenant.key)).await,
            None if args.dropped => with_progress(collection.erase_dropped()).await,
            None => with_progress(collection.erase()).await,
        };
        report(&client, erased?, args.json.into()).await
    })
}

pub(crate) async fn with_progress<T>(erasure: impl Future<Output = T>) -> T {
    let mut erasure = std::pin::pin!(erasure);
    let first = tokio::time::timeout(SILENCE_MAX, &mut erasure);
    if let Ok(outcome) = output::spinning("erasing", first).await {
        return outcome;
    }
    output::note(
        "still erasing: segments are written anew, and an open export of the old ones is awaited for up to ten minutes",
    );
    output::spinning("erasing", erasure).await
}

/// Prints what an erasure has done. A server of an earlier release cannot warn of itself.
pub(crate) async fn report(
    client: &Client,
    mut erased: EraseResponse,
    form: Form,
) -> Result<(), Failure> {
    erased.warnings.extend(match client.stats().await {
        Ok(stats) => warning_of_release(&stats.version),
        Err(error) => Some(format!(
            "the server did not tell its release, and erasures of earlier ones can leave rows behind: {error}"
        )),
    });
    print(&erased, form)
}

fn warning_of_release(version: &str) -> Option<String> {
    let numbers = version.split('.').map_while(|number| number.parse::<u64>().ok());
    numbers.lt(WHOLE_ERASURE_RELEASE).then(|| {
        format!(
            "the server runs release {version}, whose erasures can leave rows behind; erase again when all nodes are upgraded"
        )
    })
}

fn print(erased: &EraseResponse, form: Form) -> Result<(), Failure> {
    let EraseResponse { segments, drops, objects, snapshots, clones, warnings, .. } = erased;
    if form == Form::Json {
        return output::json(&json!({
            "segments": segments, "drops": drops, "objects": objects,
            "snapshots": snapshots, "clones": clones, "warnings": warnings,
        }));
    }
    output::note(format_args!(
        "erased: {segments} segments written anew, {drops} drops and {objects} objects removed"
    ));
    for (kind, names) in [("snapshot", snapshots), ("collection", clones)] {
        names.iter().for_each(|it| output::note(format!("{kind} `{it}` may still have the rows")));
    }
    if !clones.is_empty() {
        output::note("if such a collection is dropped, erase it with --dropped");
    }
    warnings.iter().for_each(|text| output::note(format_args!("warning: {text}")));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::warning_of_release;

    #[test]
    fn only_earlier_releases_get_a_warning() {
        for version in ["0.4.0", "0.35.0", "0.35.12"] {
            assert!(warning_of_release(version).is_some_and(|text| text.contains(version)));
        }
        for version in ["0.36.0", "0.36.0-rc.1", "0.100.0", "1.0.0"] {
            assert_eq!(warning_of_release(version), None, "{version}");
        }
    }
}
