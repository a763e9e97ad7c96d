//! How an import is done.

use super::tiering::TierArgs;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use vicinal_client::Filter;
use vicinal_files::{Choices, ChunkSize};
use vicinal_types::{Replication, limits};

/// The usual batch. It is large enough for thousands of rows to share one sync of the log, and
/// small enough for several to fit into the windows of a connection.
pub(crate) const CHUNK: ChunkSize = ChunkSize { rows: limits::FETCH_ROWS_MAX, bytes: 2 << 20 };

/// How to load.
#[derive(Clone, Debug)]
pub(crate) struct Options {
    pub(crate) mode: Mode,
    /// An existing row must pass this to be replaced or updated.
    pub(crate) condition: Option<Filter>,
    pub(crate) choices: Choices,
    /// The shards of a new collection. An existing one must have as many.
    pub(crate) shards: Option<u32>,
    /// Likewise.
    pub(crate) replication: Option<Replication>,
    pub(crate) tiering: TierArgs,
    /// None: from 0.
    pub(crate) numbering: Option<Numbering>,
    pub(crate) on_bad_row: OnBadRow,
    /// None: as [`CHUNK`] says.
    pub(crate) batch_rows: Option<usize>,
    pub(crate) in_flight: usize,
    /// Rows per second; `None` for no limit.
    pub(crate) rate: Option<u32>,
    pub(crate) wait_indexed: bool,
    /// The load sets it before it reads the rows that it sends. A source may let go of its snapshot after these.
    pub(crate) is_last_pass: Arc<AtomicBool>,
}

/// The effect on rows whose ids exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    /// They stay as they are.
    Insert,
    /// They are replaced.
    Upsert { existing_only: bool },
    /// They get the file's columns.
    Update,
}

/// Where the numbers of rows without ids begin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Numbering {
    From(i64),
    /// Behind the greatest id of the collection.
    Append,
    /// From a number that was drawn, since a row rule hides the greatest id.
    Drawn(i64),
}

/// The effect of a row that cannot be imported.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum OnBadRow {
    Stop,
    Skip { report: Option<PathBuf> },
}

impl Default for Options {
    fn default() -> Self {
        Self {
            mode: Mode::Insert,
            condition: None,
            choices: Choices::default(),
            shards: None,
            replication: None,
            tiering: TierArgs::default(),
            numbering: None,
            on_bad_row: OnBadRow::Stop,
            batch_rows: None,
            in_flight: 4,
            rate: None,
            wait_indexed: false,
            is_last_pass: Arc::default(),
        }
    }
}
