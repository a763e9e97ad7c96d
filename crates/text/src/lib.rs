//! From a text to its words: analysers, the syntax of queries, and highlights.
//!
//! It knows no rows, indexes or scores. Those are in `vicinal-postings`.
//!
//! # Invariants
//! * Any text can be analysed, in time that is linear in its length.
//! * The words of a text depend only on the [`Analyser`].
//! * A word's range covers whole characters of the text as it was given.
//!
//! # Example
//! ```
//! use vicinal_text::{Analyser, Query};
//!
//! let english = Analyser { language: "english".parse()?, ..Analyser::default() };
//! let query = Query::plain(english, "running cafe")?;
//! assert_eq!(query.highlights("She runs two Cafés."), [4..8, 13..19]);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod analyser;
mod cutter;
mod endings;
mod folding;
mod language;
mod letters;
mod lexicon;
mod near;
mod pattern;
mod phrase;
mod query;
mod snippet;

pub use analyser::{Accents, Analyser, Spelling, Split, Word};
pub use language::{Language, UnknownLanguage};
pub use letters::Symbols;
pub use lexicon::Lexicon;
pub use near::{Near, Verdict};
pub use pattern::{Forms, Pattern};
pub use phrase::{Match, Phrase, Places, PlacesOf, column_key, end_key, is_marker};
pub use query::{Condition, Query, QueryError, QueryWord, Reading, Rules, joined};
pub use snippet::snippet;
