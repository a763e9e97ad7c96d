//! What every request passes, whichever door it came through.
//!
//! The [`Gate`] starts a record, checks the caller, and gives the request a deadline and a place
//! among those in flight. The handler then gets a [`Call`]. The gate decodes no message and knows
//! no handler.
//!
//! # Invariants
//! * A path that is not in the table of [`Rpc`] never reaches a handler.
//! * Rights are checked in two places: [`Auth::admit`] for the RPC, and [`Call`] for its object.
//! * A request that may take long runs aside, and one that would be late is refused at once.
//! * Every request is counted once with its code, and has at most one line in the audit log.
//!
//! # Example
//! ```
//! use vicinal_access::Right;
//! use vicinal_gate::Rpc;
//!
//! let rpc = Rpc::of("/vicinal.v1.Rows/Delete");
//! assert_eq!((rpc.name(), rpc.right()), ("Rows.Delete", Right::Write));
//! ```

mod aside;
mod audit;
mod auth;
mod belonging;
mod body;
mod call;
mod ended;
mod floods;
mod forward_header;
mod gate;
mod histogram;
mod peeked;
mod record;
mod requests;
mod rpc;
mod sequel;
mod shapes;
mod trace;
mod turns;
mod watch;
mod windows;

pub use aside::LONG_BYTES;
pub use audit::Audit;
pub use auth::{Auth, AuthParts, Lease, Tokens};
pub use body::{Metered, Response, TEXT_BYTES_MAX, check_text};
pub use call::{ATTEMPTS_MAX, Call, CancelOnDrop};
pub use ended::{Attempt, Ended, WORK, micros, phases_out, plan_out};
pub use forward_header::{ForwardHeader, TOOK_US};
pub use gate::{Answer, Gate, HEALTH_BYTES_MAX, HeldBody, HeldResponse, Outcome, ShortRequest};
pub use peeked::Peeked;
pub use record::{Records, SLOW_ENTRIES_MAX, SlowRequest, Tally, TraceQueue, Views};
pub use requests::Requests;
pub use rpc::{Requirement, Rpc};
pub use sequel::Sequel;
pub use shapes::{Content, Shape, Shapes, too_deep};
pub use trace::Trace;
pub use watch::{foresee, look, spend};
pub use windows::{Stretches, Windows, add_node, fill_percentiles};
