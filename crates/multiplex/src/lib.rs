//! Many gRPC calls on one stream, so that each pays for no stream, headers and trailers of its own.
//!
//! [`Multiplexed`] stands in for a client's channel. A server's [`Answerer`] hands each call to a function.
//! Neither knows what a message means, or who may send it.
//!
//! # Invariants
//! * The stream is only ever a shorter way. A call that it does not take goes as a plain call.
//! * A call is begun at most once. It is sent again only if the server has said that it never will begin it.
//! * A large answer is sent in parts, and others pass between them.

mod answerer;
mod caller;
mod format;
mod timeout;

pub use answerer::{Answered, Answerer, Asked, Begun, Limits, Prepared, Work};
pub use caller::{Ahead, Multiplexed};
pub use format::{PART_BYTES_MAX, PATH, PREFIX_BYTES, ok_trailers, whole_message};
pub use timeout::grpc_timeout;
