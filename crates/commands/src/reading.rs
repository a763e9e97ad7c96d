//! Flags for partial answers, read timeouts and consistency.

use serde_json::json;
use std::time::Duration;
use vicinal_client::proto::ReadOptions;
use vicinal_client::{Collection, Ids, Partial, Rows};
use vicinal_terminal::connection::Target;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::{ReplicaArgs, millis};
use vicinal_terminal::output;
use vicinal_terminal::tenant::Keyed;

/// How much later than its deadline an answer may arrive.
const ON_ITS_WAY: Duration = Duration::from_secs(1);

/// The options of every read.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct ReadArgs {
    /// Return a partial answer instead of an error, and report what is missing. Damaged segments
    /// and silent shards are skipped, and a search that reaches --timeout returns its hits so far.
    #[arg(long)]
    partial_ok: bool,

    /// How long to wait for the answer, for example `50ms` or `2s`. Default: 30 seconds.
    #[arg(long, value_name = "TIME", value_parser = millis)]
    timeout: Option<u32>,

    #[command(flatten)]
    replicas: ReplicaArgs,
}

impl ReadArgs {
    /// Connects to the collection, with a client timeout that covers --timeout.
    pub(crate) async fn connect(&self, target: &Target) -> Result<Collection, Failure> {
        let mut client = target.connection.connect().await?;
        if let Some(millis) = self.timeout {
            // Wait past the server's deadline, so that a partial answer can still arrive.
            let timeout = Duration::from_millis(millis.into()) + ON_ITS_WAY;
            client = client.with_timeout(Some(timeout));
        }
        Ok(client.collection(&target.collection))
    }

    /// Reads rows by their ids, in a tenant if there is one.
    pub(crate) async fn get(
        &self,
        (collection, tenant): (&Collection, Option<&Keyed>),
        ids: Ids,
        columns: &[&str],
    ) -> Result<Partial<Rows>, Failure> {
        Ok(match tenant {
            Some(of) => {
                collection.tenant(of.key.clone()).get_with(ids, columns, self.options()).await?
            }
            None => collection.get_with(ids, columns, self.options()).await?,
        })
    }

    pub(crate) fn options(&self) -> ReadOptions {
        ReadOptions {
            timeout_ms: self.timeout.unwrap_or(0),
            partial_ok: self.partial_ok,
            ..self.replicas.options()
        }
    }
}

/// Prints the rows missing from an answer: one line per damaged segment, or a single line of JSON.
pub(crate) fn print_missing(missing_rows: &[String], form: output::Form) -> Result<(), Failure> {
    if form == output::Form::Json && !missing_rows.is_empty() {
        return output::json(&json!({ "missing_rows": missing_rows }));
    }
    missing_rows.iter().try_for_each(|missing| output::labelled("incomplete: ", missing))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_are_options_of_the_request() {
        let options =
            ReadArgs { partial_ok: true, timeout: Some(50), ..ReadArgs::default() }.options();
        assert_eq!((options.partial_ok, options.timeout_ms), (true, 50));
        assert_eq!(ReadArgs::default().options(), ReadOptions::default());
    }
}
