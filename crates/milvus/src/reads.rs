//! `Query`, `Search` and `HybridSearch`.
//!
//! A request is read against its collection's view, without waiting for anything. Our handlers then
//! find the rows. `rows` joins and cuts their answers, and `outputs` gives them Milvus' shape.

mod find;
mod groups;
mod hybrid;
mod iterator;
mod options;
mod outputs;
mod query;
mod questions;
mod ranker;
mod rows;
mod search;
mod sub_search;
mod vectors;
mod walk;

pub(crate) use query::query;
pub(crate) use search::{hybrid_search, search};
pub(crate) use sub_search::searched_field;
