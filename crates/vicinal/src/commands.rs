//! The commands that run a server, size one, or work on the directory of a stopped one.

pub(crate) mod audit;
pub(crate) mod calibrate;
pub(crate) mod cluster;
pub(crate) mod demo;
pub(crate) mod doctor;
pub(crate) mod machine;
pub(crate) mod serve;
pub(crate) mod size;
pub(crate) mod verify;
