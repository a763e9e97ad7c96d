//! One file per command, with its flags and implementation.

pub(crate) mod access;
pub(crate) mod aggregate;
pub(crate) mod apply;
pub(crate) mod calibrate;
pub(crate) mod count;
pub(crate) mod delete;
pub(crate) mod demo;
pub(crate) mod describe;
pub(crate) mod drop;
pub(crate) mod explain;
pub(crate) mod export;
pub(crate) mod flush;
pub(crate) mod get;
pub(crate) mod health;
pub(crate) mod import;
pub(crate) mod inspect;
pub(crate) mod list;
pub(crate) mod machine;
pub(crate) mod scroll;
pub(crate) mod search;
pub(crate) mod serve;
pub(crate) mod snapshot;
pub(crate) mod stats;
pub(crate) mod tune;
pub(crate) mod update;
pub(crate) mod verify;
