//! The messages that carry rows and searches, with all fields of today's API.
//!
//! Their other parts are the types of `proto`. With the messages of `vicinal_api::v1`, every search
//! would have to convert its options, its filter and its report.

#![expect(unreachable_pub, reason = "generated")]

include!(concat!(env!("OUT_DIR"), "/unfrozen/vicinal.v1.rs"));
