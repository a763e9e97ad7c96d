//! Indexes of scalar columns: from a test of one column to the rows that pass, as a
//! bitmap, without reading the column.
//!
//! The filter language is in `vicinal-filter`, which decides which tests to run and asks this crate
//! before it reads a column. This crate takes and returns bytes and uses no files or threads.
//!
//! | kind | what it has | bytes | answers |
//! |---|---|---|---|
//! | bitmap | the rows of each value, as in roaring bitmaps | to 2 a row, and 2 a row | `=`, `in`, ranges, prefixes, `like`, `matches` |
//! | sorted | the rows in the order of their values | 4 a row, and 2 a row; none if the column is in order | `=`, `in`, ranges, prefixes, `like 'a%…'` |
//! | inverted | the rows of each item | to 2 an item, 14 an item that is there once | `contains`, `contains_any`, `contains_all` |
//! | trigram | the rows of each three bytes | to 2 a byte | `like`, `ilike`, prefixes and `=` of three bytes or more |
//! | [paths](PathIndex) | the rows of each value at each path of JSON | 4 a value; a distinct value or key 12 and its text | conditions on one path |
//! | [places](PlaceIndex) | a tree of the points of two coordinates, in memory | 20 a row | distances from a place |
//!
//! Bitmap and sorted indexes use 2 extra bytes per row so that ranges of any width take the same
//! time. These hold a bitmap of the rows before each sixteenth of the order. These two kinds also
//! find the [first rows](ScalarIndex::leading) in the order of their column.
//!
//! # Invariants
//! * Values are not stored again, except by an index of paths or places. The others read those of their column.
//! * Answers are exact and have no null rows. What an index cannot say, or not faster
//!   than a look at all values does, it does not answer.
//! * Bytes are checked when they are opened. After that no answer panics; a wrong order
//!   of values, which is for a checksum to find, gives wrong rows.
//!
//! # Example
//! ```
//! use arrow_array::{ArrayRef, Int64Array};
//! use std::sync::Arc;
//! use vicinal_filter::{ColumnRef, Leaf, Test};
//! use vicinal_scalar::{Kind, ScalarIndex};
//! use vicinal_types::{ColumnId, ScalarType};
//!
//! let prices: ArrayRef = Arc::new(Int64Array::from(vec![Some(30), None, Some(10), Some(20)]));
//! let index = ScalarIndex::build(Kind::Sorted, ScalarType::Int64, &prices)?;
//! let index = ScalarIndex::open(&index.to_bytes().into(), ScalarType::Int64, &prices)?;
//! let cheap = Leaf {
//!     column: ColumnRef::Column(ColumnId(1)),
//!     scalar: ScalarType::Int64,
//!     test: Test::IntRange { min: 0, max: 20 },
//! };
//! assert_eq!(index.count(&cheap), Some(2));
//! let rows = index.answer(&cheap).expect("a range is for it");
//! assert_eq!(rows.iter().collect::<Vec<_>>(), [2, 3]);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod build;
mod choose;
mod cumulative;
mod error;
mod format;
mod index;
mod kind;
mod order;
mod paths;
mod places;
mod postings;
mod trigrams;
mod values;
mod words;

pub use choose::{AUTO_ROWS_MIN, BITMAP_VALUES_MAX, Profile, choose};
pub use error::{BuildError, OpenError};
pub use index::{Leading, ScalarIndex, Spread};
pub use kind::Kind;
pub use paths::{PathIndex, PathSummary};
pub use places::PlaceIndex;
