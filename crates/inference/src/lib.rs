//! The child process that runs an embedding model or a reranker for a server.
//!
//! `rten` runs the graph, and Hugging Face's library makes the tokens. `child` reads the server's messages,
//! `lane` hands their work to threads, and `network` does it. It knows no hub and no settings: the
//! server sends a recipe.
//!
//! # Invariants
//! * It opens no port, writes no file, and ends when the server's socket closes.
//! * A run takes one thread. Those for rows have the lowest priority, so the system stops them for a search.
//! * The runs of a lane stay within its memory, as far as their estimate holds. The system's limit ends
//!   the process beyond that.
//! * A text's vector does not depend on the other texts of its run, except by rounding.

mod child;
mod lane;
mod loading;
mod network;
mod pooling;
mod tokens;

pub use child::run_as_child;
pub use vicinal_models::wire::RUN_COMMAND;
