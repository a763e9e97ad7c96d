//! Better advice for two slips: a mistyped collection, and the HTTP port in place of gRPC's.
//!
//! Both take another question to the server, so they are looked for once, after a command has
//! failed. If that question fails too, the message stays as it is.

use crate::failure::Failure;
use crate::probe;
use std::cell::Cell;
use std::time::Duration;
use vicinal_client::Client;

/// How long an error waits for its advice.
const PATIENCE: Duration = Duration::from_secs(5);

tokio::task_local! {
    /// The client that the command has connected last.
    static CLIENT: Cell<Option<Client>>;
}

/// Notes whom to ask if the command fails.
pub(crate) fn remember(client: &Client) {
    let _is_within_command = CLIENT.try_with(|last| last.set(Some(client.clone())));
}

/// Runs a command, and improves the advice of its failure.
pub(crate) async fn advised(
    command: impl Future<Output = Result<(), Failure>>,
) -> Result<(), Failure> {
    let (outcome, client) =
        CLIENT.scope(Cell::new(None), async { (command.await, CLIENT.with(Cell::take)) }).await;
    let Err(Failure::Message(message)) = outcome else { return outcome };
    let named = tokio::time::timeout(PATIENCE, similar_name(&message, client)).await;
    Err(Failure::Message(named.ok().flatten().or_else(|| wrong_port(&message)).unwrap_or(message)))
}

/// The names come from the caller's own lists, so none is revealed that it may not see.
async fn similar_name(message: &str, client: Option<Client>) -> Option<String> {
    let (fact, rest) = message.split_once("`; create it first")?;
    let names = fact.split_once("there is no collection or alias `")?.1;
    let (name, database) = names.split_once("` in database `")?;
    let client = client?.with_database(database);
    let collections = client.list().await.ok()?.into_iter().map(|of| of.name);
    let aliases = client.aliases().await.ok()?.into_iter().map(|of| of.alias);
    let distance = |other: &str| strsim::osa_distance(&name.to_lowercase(), &other.to_lowercase());
    let (edits, nearest) = collections.chain(aliases).map(|it| (distance(&it), it)).min()?;
    (nearest != name && edits <= (name.chars().count() + 1) / 3)
        .then(|| format!("{fact}`; did you mean `{nearest}`?{rest}"))
}

fn wrong_port(message: &str) -> Option<String> {
    let (addresses, reason) =
        message.strip_prefix("cannot reach the server at ")?.split_once(": ")?;
    if !reason.contains("check that it runs") || reason.contains("timed out") {
        return None;
    }
    let address = addresses.split(',').next()?.rsplit("://").next()?.trim().trim_end_matches('/');
    let answer = probe::get(address, "/healthz", PATIENCE).ok()?;
    (answer.starts_with("HTTP/1.1 200 ") && answer.ends_with("\r\n\r\nok\n")).then(|| {
        format!("{address} is the HTTP port; commands need the gRPC port, `server.address`, by default 7878")
    })
}
