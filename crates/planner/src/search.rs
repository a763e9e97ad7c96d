//! Plans the search of one segment: the ways through it, their efforts, recalls and costs.

pub(crate) mod calibration;
pub(crate) mod class;
pub(crate) mod climb;
pub(crate) mod cost;
pub(crate) mod drift;
pub(crate) mod effort;
pub(crate) mod far;
pub(crate) mod filters;
pub(crate) mod ladder;
pub(crate) mod ledger;
pub(crate) mod multi;
pub(crate) mod plan;
pub(crate) mod reads;
pub(crate) mod recall;
pub(crate) mod steps;
pub(crate) mod unit;
pub(crate) mod verdicts;
