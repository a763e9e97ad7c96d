//! Compression, keep-alive and pools of connections.
