//! Vector indexes: scans, lists of near rows (IVF), graphs, and those of other libraries.
//!
//! An [`Index`] is built over the [`Vectors`] of a segment. A search takes a number of neighbours,
//! an effort and an optional mask of allowed rows. An index is stored as sections of bytes that are
//! searched in place.
//!
//! The crate has no files, clock or threads of its own. It takes and returns bytes, and callers
//! pass a rayon pool and a [`Cancel`](vicinal_types::Cancel) that says when to stop.
//!
//! # Floors
//! | floor | modules |
//! |---|---|
//! | roof | `index` chooses the kind, and may truncate the rows for it. `scratch`, `unsealed`, `calibration` and `accelerator` serve all kinds. |
//! | kinds | `flat`, `ivf`, `far`, `graph`, `engines`, `multi`. None of them knows another. |
//! | ground | `vectors`, `search`, `scan`, `codes`, `kmeans`, `masks`, `duplicates`, `format`, `words`, `pools` |
//!
//! # Invariants
//! * A search returns as many rows as asked for, or all that are allowed.
//! * FLAT is exact. Neighbours are ordered by key, ties by row.
//! * Opening checks every number that a search follows: damaged bytes are an
//!   error at opening, never a panic.
//! * A build on a pool of one thread is a function of its parameters and rows.
//!
//! # Example
//! ```
//! use bytes::Bytes;
//! use vicinal_index::{Index, IndexParams, Progress, Scratch, Search, Vectors};
//! use vicinal_types::{Cancel, ElementType, Metric, VectorType};
//!
//! let points = VectorType::new(2, ElementType::U8, Metric::L2)?;
//! let vectors = Vectors::new(points, Bytes::from_static(&[0, 0, 9, 9, 3, 4]))?;
//! let pool = rayon::ThreadPoolBuilder::new().num_threads(1).build().expect("a pool");
//! let never = Cancel::never();
//! let index = Index::build(&IndexParams::Flat, &vectors, &pool, &Progress::default(), &never)?;
//!
//! let search = Search::new(2, 2);
//! let found = index.search(&vectors, &[1, 1], &search, &mut Scratch::default(), &never)?;
//! let rows: Vec<_> = found.neighbors.iter().map(|neighbor| neighbor.row).collect();
//! assert_eq!(rows, [0, 2]);
//! # Ok::<(), vicinal_types::Error>(())
//! ```

mod accelerator;
mod ahead;
mod calibration;
mod codes;
mod duplicates;
mod engines;
mod error;
mod far;
mod flat;
mod format;
mod gauge;
mod graph;
mod hot;
mod index;
mod ivf;
mod kmeans;
mod known;
mod lines;
mod masks;
mod multi;
mod near_rows;
mod neighbors;
mod on_disk;
mod pools;
mod profile;
mod progress;
mod random;
mod range;
mod rivals;
mod row_map;
mod sampling;
mod scan;
mod scratch;
mod search;
mod unsealed;
mod vectors;
mod words;

pub use accelerator::{
    Accelerator, AcceleratorError, Batch, Candidates, DeviceState, DeviceWorkError, Faults,
    IndexWork, Question, SimulatedAccelerator, are_same_rows, settle,
};
pub use ahead::{Ahead, AheadUnit};
pub use calibration::{
    Calibration, RowQueries, calibrate, calibrate_unless, mirrored, recall_of, truths, visits_of,
};
pub use engines::{Faiss, HnswRs};
pub use error::{IndexError, SearchError};
pub use far::{Allowed, BuiltLists, Estimates, FarLists, ListPiece, Probe, RowSource, Terms};
pub use flat::{Flat, FlatCoded};
pub use format::{Section, section};
pub use gauge::Gauge;
pub use graph::inlined::{
    Extension, ExtensionSearch, Former, Graph, GrowingRecords, GrowingRows, Vicinity,
};
pub use graph::layered::{GrowingHnsw, Hnsw, HnswParams};
pub use graph::paged::Paged;
pub use index::{Index, IndexParams, Truncated};
pub use ivf::{Ivf, IvfLists, ListCodes};
pub use kmeans::Clustering;
pub use known::Known;
pub use multi::{MultiIndex, MultiRows, Shortlist};
pub use near_rows::NearRows;
pub use neighbors::{KeyRange, Neighbor, RowOrder, TopK, Work};
pub use on_disk::OnDisk;
pub use pools::{ScratchCounters, ScratchOptions, ScratchStats};
pub use profile::{inherit_profile, profile};
pub use progress::Progress;
pub use row_map::RowMap;
pub use sampling::sample_curves;
pub use scan::{scan, scan_by, scan_many, scan_many_by};
pub use scratch::Scratch;
pub use search::{Attempt, Found, Guide, Judge, KnownRows, Search};
pub use vectors::Vectors;
