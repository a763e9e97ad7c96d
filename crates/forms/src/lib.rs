//! Stages, short searches and declarations as people write them, in JSON or YAML.
//!
//! The short paths of HTTP and the files of commands have the same keys. They are read here, and
//! become messages of `vicinal_api::v1`.
//!
//! Some values can be read only by the types of a collection, such as ids and vectors. A form holds
//! them as a type of its caller's choice, and the caller reads them.

mod declaration;
mod facet;
mod lists;
mod names;
mod ranking;
pub mod schemas;
mod stage;

pub use declaration::Declaration;
pub use facet::{Facet, FacetOptions, GroupOrder, applied, facet_column, group_column};
pub use names::{AnyCase, SHOWN_MAX, at, shown};
pub use ranking::Ranking;
pub use stage::{
    Diverse, Fusion, Likeness, Stage, Values, condition, condition_bytes, effort_of,
    parameter_names,
};
