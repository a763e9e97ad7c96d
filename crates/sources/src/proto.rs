//! The messages of Milvus that an import uses.

mod packages {
    #![expect(missing_docs, unreachable_pub, clippy::all, reason = "generated")]
    include!(concat!(env!("OUT_DIR"), "/packages.rs"));
}

pub use packages::milvus::proto::{common, milvus as api, schema};
