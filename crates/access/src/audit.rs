//! The audit log: JSON lines, each chained to the one before by a hash.

mod format;
mod verification;
mod writer;

pub use format::AuditEntry;
pub use verification::{AuditReport, verify_audit};
pub use writer::{AuditLog, AuditOptions};
