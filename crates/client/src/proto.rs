//! The messages, clients and server traits of the gRPC API.
//!
//! A program that compiles against these types compiles against every later version:
//!
//! * Requests and their parts gain no fields, enums no variants, and traits no methods. A later
//!   option is a method of a builder.
//! * Answers may gain fields. Take them apart with `..`.
//! * Types that came after 0.11.0 are `#[non_exhaustive]`.

#![expect(missing_docs, reason = "generated; the comments of proto/ are carried over")]
#![expect(
    clippy::all,
    clippy::allow_attributes,
    clippy::allow_attributes_without_reason,
    reason = "generated"
)]

tonic::include_proto!("vicinal.v1");
