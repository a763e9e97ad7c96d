//! What a command says, before and after its write, about taking it back.

use std::time::Duration;
use vicinal_client::proto::{Copies, Position};
use vicinal_client::{Collection, Reason};
use vicinal_terminal::connection::Target;
use vicinal_terminal::{output, way_back::WayBack};

/// How long a command waits to hear about the past.
const PATIENCE: Duration = Duration::from_secs(5);

/// The past of a collection that is about to be written to.
pub(crate) struct Past<'a> {
    collection: &'a Collection,
    /// None unless the disk is nearly full.
    room_bytes: Option<u64>,
    way_back: WayBack,
}

impl<'a> Past<'a> {
    /// Warns if the past has little room. A collection that cannot be described can still be changed.
    pub(crate) async fn warn_if_small(collection: &'a Collection) -> Self {
        let described = tokio::time::timeout(PATIENCE, collection.describe()).await;
        let room_bytes = described.ok().and_then(|answer| answer.ok()?.history_room_bytes);
        if let Some(bytes) = room_bytes {
            output::note(format_args!(
                "warning: the server's disk is so full that it keeps only {} of history, so this may be final",
                output::bytes(bytes)
            ));
        }
        Self { collection, room_bytes, way_back: WayBack::ask(collection).await }
    }

    /// Prints the command that takes a write back, if it may have changed a row and there is a past.
    pub(crate) async fn offer(
        &self,
        target: &Target,
        positions: &[Position],
        rows: u64,
        copies: Option<Copies>,
    ) {
        if (rows > 0 || copies.is_some_and(|of| of.pending))
            && self.room_bytes != Some(0)
            && !self.is_off().await
            && let Some(advice) = self.way_back.by_positions(target, positions)
        {
            let doubt =
                if self.room_bytes.is_some() { "if the history has room for it, " } else { "" };
            output::note(format_args!("{doubt}{advice}"));
        }
    }

    /// Asks for an empty page of the feed. `DescribeHistory` needs a right that writers lack.
    async fn is_off(&self) -> bool {
        let page = tokio::time::timeout(PATIENCE, self.collection.changes().next_page()).await;
        matches!(page, Ok(Err(failed)) if failed.reason == Reason::HistoryOff)
    }
}
