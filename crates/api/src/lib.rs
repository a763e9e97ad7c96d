//! The generated gRPC code of Vicinal, from proto/.
//!
//! It grows with the API, and users never see it: `client` shows them a form that stays. The parts of
//! messages that both clients and servers convert to and from `vicinal-types` are converted here.

mod codec;
mod convert;
mod searches;
mod untyped;

pub use codec::{SizedCodec, SizedEncoder};
pub use convert::or;
pub use untyped::{Sent, Untyped};

/// Version 1 of the API.
pub mod v1 {
    #![expect(missing_docs, reason = "generated; the comments of proto/ are carried over")]
    #![expect(
        clippy::all,
        clippy::allow_attributes,
        clippy::allow_attributes_without_reason,
        reason = "generated"
    )]
    tonic::include_proto!("vicinal.v1");
}

/// The calls between the nodes of a cluster.
pub mod peer {
    #![expect(missing_docs, reason = "generated; the comments of proto/ are carried over")]
    #![expect(clippy::allow_attributes_without_reason, reason = "generated")]
    tonic::include_proto!("vicinal.peer.v1");
}

/// The part of OTLP that traces need.
pub mod otlp {
    #![expect(missing_docs, reason = "generated; the comments of proto/ are carried over")]
    tonic::include_proto!("opentelemetry.proto.collector.trace.v1");
}

/// The encoded file descriptors, for gRPC reflection.
pub const DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/vicinal.bin"));
