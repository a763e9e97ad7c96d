//! How an import is done.

use vicinal_client::{ElementType, Filter, Metric};

/// How to load.
#[derive(Clone, Debug)]
pub(crate) struct Options {
    /// None: rows whose ids exist stay as they are.
    pub(crate) upsert: Option<Upsert>,
    /// For a collection that is made.
    pub(crate) metric: Option<Metric>,
    /// For a collection that is made.
    pub(crate) element: Option<ElementType>,
    /// The column that the ids are taken from; none: `id`, or one with a usual name, or else
    /// they are row numbers.
    pub(crate) id: Option<String>,
    /// Columns of the file that are not loaded.
    pub(crate) leave_out: Vec<String>,
    /// None: as many as make 2 MiB.
    pub(crate) batch_rows: Option<usize>,
    pub(crate) in_flight: usize,
    /// None: all rows of the file.
    pub(crate) rows_max: Option<u64>,
    /// Rows a second; none: as fast as it goes.
    pub(crate) rate: Option<u32>,
    pub(crate) wait_indexed: bool,
}

/// Which rows take the place of others.
#[derive(Clone, Debug)]
pub(crate) struct Upsert {
    /// What the row that is there must pass; none: any does.
    pub(crate) condition: Option<Filter>,
    /// Whether rows whose ids are new are left out.
    pub(crate) existing_only: bool,
}
