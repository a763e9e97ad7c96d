//! Programs that were written against the Rust client of each release. They never change.
//!
//! `make released-check` compiles them against the client alone, because the workspace would lend
//! it features. The end-to-end tests run them against a server.

mod traits;
pub mod v0_11_0;
pub mod v0_1_0;
pub mod v0_35_0;

/// Compiles while the pattern covers the whole type.
macro_rules! whole {
    ($type:path: $($variant:ident)*) => {
        const _: () = {
            use $type as Whole;
            const _: fn(Whole) = |($(Whole::$variant { .. })|*)| ();
        };
    };
    ($type:ident$(<$of:ty>)? { $($field:ident)* }) => {
        const _: fn($type$(<$of>)?) = |$type { $($field: _),* }| ();
    };
}

use whole;
