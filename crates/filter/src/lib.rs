//! The filter language: from a text to the rows that pass.
//!
//! ```text
//! price < {max} and category in ["noun.food", "noun.plant"]
//!     and json_get(meta, "$.a") is not null and created > now() - interval '7 days'
//! ```
//!
//! A filter only selects rows; it does not sort them or choose columns. A [`Formula`] is a text of
//! the same language that gives each row a number. The crate knows nothing of files, threads or
//! clocks.
//!
//! # Grammar
//! Lowest precedence first. Keywords and functions ignore case, but column names must be spelled as
//! declared.
//!
//! | | |
//! |---|---|
//! | `a or b` | also `\|\|` |
//! | `a and b` | also `&&` |
//! | `not a` | also `!` |
//! | `=` `!=` `<` `<=` `>` `>=` | also `==`, `<>`; they do not chain |
//! | `a in [1, 2]`, `a not in {list}` | also in parentheses; constants only |
//! | `a between 1 and 5` | both included |
//! | `a like 'a%'`, `… escape '!'` | `%` any text, `_` one character, `\\` escapes |
//! | `a ilike 'a%'`, `… escape '!'` | `like` on the small letters of both sides |
//! | `a matches r'^\d+$'` | also `regex`; finds anywhere in the string, linear time |
//! | `a is null`, `a is not null` | the only tests that are never unknown |
//! | `+` `-`, then `*` `/` `%`, then `-a` | |
//! | `contains(array, a)`, `contains_any(array, [a, b])`, `contains_all(array, [a, b])` | arrays, and arrays within JSON |
//! | `length(a)` | characters of a string, items of an array |
//! | `item(array, 0)` | the item at a place; of JSON also `item(a, 'any key')` |
//! | `array = [1, 2]`, `array in [[1], [2, 3]]` | arrays, and arrays within JSON, item by item |
//! | `bit_and(a, b)`, `bit_or`, `bit_xor`, `shift_left`, `shift_right` | integers; a shift by less than 0 or more than 63 is null |
//! | `ln(a)`, `exp(a)`, `sqrt(a)`, `pow(a, b)`, `abs(a)` | |
//! | `min(a, b, …)`, `max(a, b, …)`, `coalesce(a, b, …)` | they pass over nulls |
//! | `if(condition, a, b)` | `b` also if the condition is unknown |
//! | `decay(a, origin, scale)`, `decay(…, 'gauss')` | 1 at the origin, 0.5 a scale away; `exp`, `gauss`, `linear` |
//! | `geo_distance(lat, lon, lat, lon)` | metres on a sphere; null for degrees that are no place |
//! | `geo_in_box(lat, lon, south, west, north, east)` | with its edges, which are constants; eastward from `west` |
//! | `any_item(array, x, x.a = 1 and x.b)` | true or false for an array, unknown for anything else |
//! | `lower(a)`, `upper(a)` | one character for one, by Unicode 17 |
//! | `now()` | when the command was given, the same on every replica |
//! | `date_trunc('day', t)` | second, minute, hour, day, week, month, quarter, year; UTC |
//! | `json_get(column, '$.a.b[0]')` | also `['any name']` |
//! | `12`, `-0.5`, `1e9`, `true`, `'text'`, `"text"` | `\n \t \r \0 \\ \' \" \u0041 \u{1f600}`, and quotes doubled |
//! | `r'…'` | nothing in it is an escape |
//! | `timestamp'2026-01-31T12:00:00Z'`, `timestamp(0)` | microseconds since 1970 in parentheses |
//! | `interval'1 day 2 hours'` | weeks to microseconds; months have no fixed length |
//! | `{name}` | a value given with the filter, never read as text |
//!
//! A plain column name consists of letters, digits, `_` and `.`. Other names, and names that are
//! keywords, need backticks. `id` is the primary id.
//!
//! # What it means
//! * **Unknown.** Logic has three values, as in SQL: comparing with null is unknown,
//!   `false and unknown` is false, `true or unknown` is true, `not unknown` is unknown.
//!   A row passes only if the filter is true. So neither `a = 1` nor `a != 1` finds
//!   rows in which `a` is null. `a in []` is false, and unknown for null. There is no
//!   constant null.
//! * **Numbers** compare as numbers, whatever their types: `2^53 + 1` and the float
//!   `2^53` differ. -0.0 equals 0.0. NaN and infinities do not occur. A float that is
//!   compared with a column of 32-bit floats is rounded as the column rounds, so that
//!   `a = 0.1` finds what was stored as 0.1; within arithmetic nothing is rounded to 32
//!   bits.
//! * **Arithmetic** on integers is in 64 bits; between an integer and a float both are
//!   floats. What does not fit, a division by zero, and a float that is not finite are
//!   null, never an error: a filter cannot fail at a row. `/` of integers rounds toward
//!   zero, `%` has the sign of its left side.
//! * **Strings** compare byte by byte, which for UTF-8 is the order of code points;
//!   only `ilike` ignores case. Positions and lengths count code points.
//! * **Timestamps** are microseconds in UTC. A string that is compared with one is read
//!   as one. Their difference is an interval; intervals are added to them, added to each
//!   other, multiplied and divided by integers.
//! * **JSON.** What a path finds is compared as what it is: with a value of another type
//!   it is unknown. An array is only equal to a list or not, and an object to nothing. `null` and a path
//!   that leads nowhere are null, and so is arithmetic on what is no number. Of names that come twice in an
//!   object the last counts. A number is an integer if it is written as one of 64 bits.
//!   Items of another type in `contains` are just not equal. `column is null` is about
//!   the column: a document that is `null` is a value.
//!
//! # Invariants
//! * Reading a text takes no recursion; trees are at most
//!   [`FILTER_DEPTH_MAX`](vicinal_types::limits::FILTER_DEPTH_MAX) levels high, so what
//!   walks over them may recurse.
//! * A tree prints as one text, and that text reads as the same tree.
//! * Results have the same bits on every machine, whatever compiler built the program.
//! * A filter that fits its schema is evaluated without an error and without a panic on
//!   any values.
//!
//! # Example
//! ```
//! use arrow_array::Int64Array;
//! use std::sync::Arc;
//! use vicinal_filter::{ColumnRef, Columns, Expression, Filter, Parameters, Value};
//! # use vicinal_types::{Column, ColumnId, ElementType, IdType, Metric, Schema, VectorType};
//! # let vector = VectorType::new(4, ElementType::F32, Metric::L2)?;
//! # let schema = Schema::new(IdType::Int64, vec![Column::vector(ColumnId(1), "v", vector)])?;
//!
//! let expression = Expression::parse("id between 2 and {last}")?;
//! let parameters = Parameters::from([("last".to_owned(), Value::Int(3))]);
//! let filter = Filter::new(&expression, &schema, &parameters, 0)?;
//!
//! let mut columns = Columns::new(4);
//! columns.insert(ColumnRef::Id, Arc::new(Int64Array::from(vec![1, 2, 3, 4])))?;
//! let rows = filter.evaluate(&columns, None, &mut |_leaf| None)?;
//! assert_eq!(rows.iter().collect::<Vec<_>>(), [1, 2]);
//!
//! let error = Expression::parse("id = = 2").expect_err("a second `=`");
//! assert_eq!(error.column(), 6);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod allowance;
mod case;
mod check;
mod cost;
mod error;
mod eval;
mod exact;
mod expression;
mod extensions;
mod filter;
mod formula;
mod grammar;
mod json;
mod json_path;
mod lookup;
pub mod moment;
mod number;
mod order;
mod parameters;
mod parse;
mod pattern;
mod place;
mod plan;
mod print;
mod regex;
mod row_filter;
mod terms;
mod time;
mod token;
mod tree;
mod value;
mod watch;

pub use self::regex::Regex;
pub use check::{WordTest, WordsWanted};
pub use error::FilterError;
pub use eval::{Begun, Columns, EvaluateError, Indexes};
pub use expression::Expression;
pub use filter::Filter;
pub use formula::Formula;
pub use json_path::{JsonKey, JsonPath};
pub use lookup::{Looked, Lookup, TermTest, Terms};
pub use number::compare as compare_numbers;
pub use order::OrderKey;
pub use parameters::Parameters;
pub use pattern::Like;
pub use place::Place;
pub use plan::circle::{Circle, Circled, Places};
pub use plan::operand::ColumnRef;
pub use plan::{Leaf, Set, Test};
pub use row_filter::RowFilter;
pub use terms::{ITEMS, Pieces, UNLISTED, path_text};
pub use time::{
    DateOrder, TimeUnit, TimestampError, parse_timestamp, parse_timestamp_in, print_timestamp,
};
pub use tree::{Grammar, Node, NodeKind, Operator};
pub use value::Value;
pub use watch::watched;
