//! The door for HTTP: JSON, its description in OpenAPI, the console's files and MCP.
//!
//! It turns JSON into the messages of the API and back. It gives no request its meaning, and opens
//! no socket.
//!
//! # Invariants
//! * Whatever reads or changes data passes the gate as an RPC of its table, before its body is read.
//! * No page of a foreign origin gets past [`HttpDoor::answer`].
//! * A fault in a body is told with its place.
//!
//! # Example
//! ```
//! use vicinal_http::HttpDoor;
//!
//! assert!(HttpDoor::serves("/v1/collections/docs/search"));
//! assert!(!HttpDoor::serves("/metrics"));
//! ```

mod browsers;
mod console;
mod content;
mod costs;
mod door;
mod failure;
mod handlers;
mod json;
mod mcp;
mod messages;
mod openapi;
mod passage;
mod reply;
mod rows;
mod sample;
mod session;
mod short;

pub use browsers::{Browsers, Sender, is_from_browser, preflight};
pub use door::HttpDoor;
pub use failure::refusal;
pub use passage::receive_json;
pub use reply::{Body, Response};
pub use sample::Sample;
