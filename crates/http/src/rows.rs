//! Rows as plain objects. Messages have them as columns, with nulls as bit masks.

mod keys;
mod reading;
mod scalars;
mod spelled;
mod vectors;
mod writing;

pub(crate) use keys::{Tenant, add_keys, key_text, take_key};
pub(crate) use reading::{Gaps, columns_of, ids_of, row_batch, single_id, typed_ids};
pub(crate) use scalars::{integer, parameters_of, scalar, timestamp};
pub(crate) use spelled::{Given, may_be_spelled, respell};
pub(crate) use vectors::query_vectors;
pub(crate) use vicinal_forms::schemas::{
    AnyRow, AnyValue, Examples, Id, Integer, Parameters, Vector,
};
pub(crate) use writing::{Encoding, IdOut, Row, Table, Typed, Types, single_type, types_of};
