//! The calls and files of Linux.

pub(crate) mod cpu;
pub(crate) mod groups;
pub(crate) mod pages;
pub(crate) mod process;
pub(crate) mod scheduling;
