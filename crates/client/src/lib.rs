//! The Rust client of Vicinal: connect, declare, write in batches, search.
//!
//! It talks to a server over the gRPC API in proto/. It caches no rows, embeds no database and
//! knows nothing of how the server stores rows. Given several addresses of a cluster, it sends
//! writes to leaders, spreads reads over replicas, and passes over nodes that fail.
//!
//! # Invariants
//! * Only `UNAVAILABLE`, broken connections and refusals that say when to come again are
//!   retried, with exponential backoff and jitter; every write carries a request id, so
//!   that a repeated write happens once.
//! * Every failure is one sentence that says what to do, with the gRPC code.
//!
//! # Example
//! ```no_run
//! use vicinal_client::{Client, CollectionSpec, ElementType, Metric, Rows, ScalarType, VectorType};
//!
//! #[tokio::main]
//! async fn main() -> Result<(), Box<dyn std::error::Error>> {
//!     let client = Client::connect("127.0.0.1:7878").await?;
//!     let spec = CollectionSpec::new("words")
//!         .vector("vector", VectorType::new(4, ElementType::F32, Metric::Cosine)?)
//!         .column("word", ScalarType::String);
//!     client.create(spec).await?;
//!
//!     let words = client.collection("words");
//!     let rows = Rows::new([1, 2])
//!         .vectors("vector", &[0.1, 0.9, 0.2, 0.0, 0.8, 0.1, 0.0, 0.3])
//!         .column("word", vec!["near", "far"]);
//!     words.insert(rows).await?; // on stable storage when this returns
//!
//!     let query = [0.1, 0.8, 0.3, 0.0];
//!     let found = words.search(&query).k(10).min_recall(0.95).columns(["word"]).send().await?;
//!     for row in 0..found.hits.rows.len() {
//!         let word = found.hits.rows.text("word", row).unwrap_or_default();
//!         eprintln!("{word}: {}", found.hits.scores[row]);
//!     }
//!     Ok(())
//! }
//! ```

mod aim;
mod connect;
mod credentials;
mod doubt;
mod dynamic;
mod error;
mod failed;
mod key_source;
mod link;
mod renewal;
mod retry;
mod route;
mod session;

mod access;
mod aggregate;
mod changes;
mod chunks;
mod cluster;
mod collection;
mod copies;
mod databases;
mod embed;
mod export;
mod filter;
mod halving;
mod history;
mod index_spec;
mod map;
mod monitoring;
mod names;
mod probe;
mod query;
mod rows;
mod scroll;
mod search;
mod snapshots;
mod spec;
mod standby;
mod store;
mod tenants;
mod trials;
mod update;
mod upsert;
mod vectors;
mod versioned;
mod words;
mod writer;

mod convert;
mod messages;
pub mod proto;
mod unfrozen;

pub use aggregate::{Aggregate, Group, Groups};
pub use aim::Aim;
pub use changes::{ChangePage, Cursor, Feed, RowChange};
pub use chunks::{Chunk, Chunker, estimated_tokens};
pub use cluster::Removal;
pub use collection::{Apply, Collection, FlushUntil, Partial};
pub use connect::{Client, ClientBuilder};
pub use dynamic::{Answers, Method, MethodError};
pub use embed::Embed;
pub use error::{Error, Result};
pub use export::Export;
pub use failed::{Failed, detailed};
pub use filter::{Filter, FilterValue};
pub use halving::{Answered, Halving};
pub use history::{Cloning, Dropped, Moment, Undo};
pub use index_spec::IndexSpec;
pub use map::{Map, Picture};
pub use names::column_name;
pub use query::{Diverse, Fuse, Nearest, Query, Recommend, RecommendMethod, Rerank, Text};
pub use retry::Retry;
pub use rows::{Columns, Rows, Scalars, SparseVector, Value, Vectors};
pub use scroll::Scroll;
pub use search::{
    Explain, Facet, FacetCounts, FacetValue, Found, Highlight, HitGroup, Hits, Many, ManyTrees,
    Matches, One, OneTree, Ranked, Search, SearchPages, Stage, StageHit, TreePages,
};
pub use snapshots::Restore;
pub use spec::{
    CollectionSpec, ColumnSpec, EmbedSpec, MultiSpec, SparseSpec, TextSpec, VectorSpec,
    column_index, default_value, default_vector, embedding, index_spec, scalar_type, vector_type,
};
pub use tenants::{KeyValue, Tenant, TenantPages, TenantSize};
pub use tonic::Code;
pub use update::{UpdateParts, UpdateWhere, UpdatedPart};
pub use upsert::UpsertIf;
pub use versioned::Versioned;
pub use vicinal_types::{
    ArrayItem, ColumnIndex, Effort, ElementType, IdType, Ids, IndexCodes, IndexEngine, IndexKind,
    IndexLayout, IndexObjective, Metric, Nearer, Reason, RecallTarget, Replication, RowId,
    ScalarType, ScalarValue, SegmentLimits, TenantKey, Tier, VectorType,
};
pub use writer::{OnExisting, Writer, WriterOptions, Written};
