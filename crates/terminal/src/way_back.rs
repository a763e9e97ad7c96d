//! The advice that names the command which takes writes back.

use crate::connection::Target;
use crate::flags::session_text;
use crate::output;
use vicinal_client::Value;
use vicinal_client::proto::Position;

/// So many positions make a command of about three lines.
const POSITIONS_SHOWN_MAX: usize = 24;

/// Names the writes by their positions. None if there are no writes.
pub fn by_positions(target: &Target, positions: &[Position]) -> Option<String> {
    let command = target.command("undo", &format!("--write {}", session_text(positions)));
    (!positions.is_empty()).then(|| format!("to take it back: {command}"))
}

/// The same, but many writes are named by the server's time before them.
pub fn short(target: &Target, positions: &[Position], began_us: i64) -> Option<String> {
    if positions.len() <= POSITIONS_SHOWN_MAX {
        return by_positions(target, positions);
    }
    let since = format!("--since {}", output::text(&Value::Timestamp(began_us)));
    let command = target.command("undo", &since);
    Some(format!("to take it back, with all other writes since: {command}"))
}
