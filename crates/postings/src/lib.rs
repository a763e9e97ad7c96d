//! The inverted index of texts and sparse vectors: building, merging, counting and the best k rows.
//!
//! It takes and returns bytes, and uses no files or threads. `docs/internals/words.md` explains it.
//!
//! # Invariants
//! * The same rows give the same bytes, whether they were built at once or merged.
//! * No score is stored. A text's score depends only on its row, the query, `k1`, `b` and the
//!   [`Statistics`]. The [`Way`], the other rows and the CPU do not change a bit of it.
//! * Skipping never changes an answer.
//! * Bytes are checked when they are opened. After that nothing panics. Wrong values, bounds and
//!   positions are for a checksum to find.
//!
//! # Example
//! ```
//! use vicinal_postings::{Bm25, Search, TextBuilder, TextQuery};
//! use vicinal_text::{Analyser, Query};
//! use vicinal_types::Cancel;
//!
//! let mut builder = TextBuilder::new(Analyser::default());
//! for text in ["a cat", "a dog and a cat", "a dog"] {
//!     builder.push([(text, 1)]);
//! }
//! let (query, never) = (Query::plain(Analyser::default(), "Dog")?, Cancel::never());
//! let postings = builder.finish(&never)?;
//! let statistics = postings.statistics(&query, None);
//! let text = TextQuery { query: &query, statistics: &statistics, bm25: Bm25::default(), words_min: 1 };
//! let found = postings.search_text(&text, &Search::top(10, &never))?;
//! assert_eq!(Vec::from_iter(found.hits.iter().map(|hit| hit.row)), [2, 1]);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod bound;
mod build;
mod conditions;
mod counts;
mod cut;
mod error;
mod format;
mod merge;
mod phrases;
mod postings;
mod reader;
mod score;
mod search;
mod sparse;
mod statistics;
mod unions;
mod unpacked;

pub use build::{SparseBuilder, TextBuilder};
pub use counts::Counts;
pub use cut::Asked;
pub use error::{BuildError, OpenError};
pub use format::{Kind, Sections, Union};
pub use merge::Part;
pub use postings::Postings;
pub use score::Bm25;
pub use search::{Found, Scored, Search, TextQuery, Way};
pub use sparse::{SparseError, SparseVector};
pub use statistics::Statistics;
