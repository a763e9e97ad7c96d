//! Work on data directories whose server is stopped.

pub(crate) mod forking;
pub(crate) mod recovery;
pub(crate) mod signs;
pub(crate) mod verify;
