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

/// Names writes to a collection. It is made before them, since the server may be gone afterwards.
#[derive(Debug)]
pub struct WayBack {
    /// None if the server does not tell it.
    cluster_id: Option<String>,
}

impl WayBack {
    /// Asks which cluster has the collection.
    pub async fn ask(collection: &Collection) -> Self {
        Self { cluster_id: collection.cluster_id().await.ok() }
    }

    /// Names the writes by their positions. None if there are no writes.
    pub fn by_positions(&self, target: &Target, positions: &[Position]) -> Option<String> {
        if positions.is_empty() {
            return None;
        }
        let command = target.command("undo", &self.write_flags(positions));
        Some(format!("to take it back: {command}"))
    }

    /// The same, but many writes are named by the server's time before them.
    pub fn short(&self, target: &Target, positions: &[Position], began_us: i64) -> Option<String> {
        if positions.len() <= POSITIONS_SHOWN_MAX {
            return self.by_positions(target, positions);
        }
        let since = format!("--since {}", output::text(&Value::Timestamp(began_us)));
        let command = target.command("undo", &since);
        Some(format!("to take it back, with all other writes since: {command}"))
    }

    /// The flags of `undo` for some writes. They name the cluster, since another one has other writes at
    /// the same positions.
    pub fn write_flags(&self, positions: &[Position]) -> String {
        let write = writes_text(positions);
        match &self.cluster_id {
            Some(id) => format!("--write {write} --cluster {id:.CLUSTER_CHARS$}"),
            None => format!("--write {write}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_flags_name_the_cluster_that_was_asked_before() {
        let positions = [Position { shard: 4, index: 7 }];
        let flags = |id: Option<&str>| {
            WayBack { cluster_id: id.map(str::to_owned) }.write_flags(&positions)
        };
        assert_eq!(flags(Some("f393934d5a")), "--write 4:7 --cluster f393934d");
        assert_eq!(flags(None), "--write 4:7");
    }
}
