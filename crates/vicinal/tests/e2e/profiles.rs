//! Profiles of a running server.
