//! Turns texts into vectors, by models behind endpoints that speak OpenAI's protocol, or in a child process
//! of the server. A reranker gives scores in the same way.
//!
//! It runs no model, and knows no rows and no requests. `models` finds a model by name. `model` cuts
//! texts into calls, and limits, repeats and caches them. `endpoint` makes one call, and `answer`
//! reads its body. `local` finds the files of a model and keeps its child running, and `wire` has their messages.
//!
//! # Invariants
//! * Only an address of the configuration is called. No redirect is followed, and only its own proxy is used.
//! * Only the start of the server causes a download.
//! * A key goes into one header and nowhere else. Whatever an endpoint says passes `Key::quote`.
//! * A vector that is handed out has the asked dimension, is finite, and is not all zeros.
//! * It comes from a model that gives the job's fingerprint, as far as the last probe tells.
//! * Every wait and every answer has a bound.

mod answer;
mod endpoint;
mod fingerprint;
mod key;
mod local;
mod model;
mod models;
pub mod wire;

pub use answer::Vector;
pub use fingerprint::PROBE_TEXT;
pub use local::Allowance;
pub use model::{Embedded, Job, Model, Receipt, Refusals};
pub use models::{Models, Room};
