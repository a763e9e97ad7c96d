//! The advice that names the command which takes writes back.

use crate::connection::Target;
use crate::flags::writes_text;
use crate::output;
use vicinal_client::proto::Position;
use vicinal_client::{Collection, Value};

/// So many positions make a command of about three lines.
const POSITIONS_SHOWN_MAX: usize = 24;

/// So many digits of a random id tell two sites apart.
const CLUSTER_CHARS: usize = 8;

/// Names the writes by their positions. None if there are no writes.
pub async fn by_positions(
    target: &Target,
    collection: &Collection,
    positions: &[Position],
) -> Option<String> {
    if positions.is_empty() {
        return None;
    }
    let command = target.command("undo", &write_flags(collection, positions).await);
    Some(format!("to take it back: {command}"))
}

/// The same, but many writes are named by the server's time before them.
pub async fn short(
    target: &Target,
    collection: &Collection,
    positions: &[Position],
    began_us: i64,
) -> Option<String> {
    if positions.len() <= POSITIONS_SHOWN_MAX {
        return by_positions(target, collection, positions).await;
    }
    let since = format!("--since {}", output::text(&Value::Timestamp(began_us)));
    let command = target.command("undo", &since);
    Some(format!("to take it back, with all other writes since: {command}"))
}

/// The flags of `undo` for some writes. They name the cluster, since another one has other writes at
/// the same positions. A server that does not tell its id gets the positions alone.
pub async fn write_flags(collection: &Collection, positions: &[Position]) -> String {
    let write = writes_text(positions);
    match collection.cluster_id().await {
        Ok(id) => format!("--write {write} --cluster {id:.CLUSTER_CHARS$}"),
        Err(_) => format!("--write {write}"),
    }
}
