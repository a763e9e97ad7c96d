//! What routing needs to know of a request.

use crate::local::{Boxed, Local};
use std::sync::Arc;
use tonic::{Request, Response, Status};
use vicinal_api::v1;
use vicinal_engine::CollectionHandle;
use vicinal_gate::{Call, CancelOnDrop};
use vicinal_multiplex::Multiplexed;
use vicinal_types::{Cancel, NodeId, Result};

/// Has all parts of a collection answer a request, and gives at least one answer.
pub(crate) type Ask<'a, Q> = dyn Fn(Q) -> Boxed<'a, Result<Vec<<Q as Read>::Answer>>> + Sync + 'a;

pub(crate) type Sent<A> = Boxed<'static, Result<Response<A>, Status>>;

/// A request that reads one collection.
pub(crate) trait Read: Clone + Send + Sync + 'static {
    /// The default stands for the answer of no shard.
    type Answer: Default + Send;

    /// The parts of the request that decide where it goes.
    fn routing(&self) -> Routing<'_>;

    /// Answers from those of this node's replicas that the handle has.
    fn here<'a>(
        self,
        local: &'a Arc<Local>,
        call: &'a Call,
        cancel: CancelOnDrop,
        collection: CollectionHandle,
    ) -> Boxed<'a, Result<Self::Answer>>;

    /// Has another node answer.
    fn send(request: Request<Self>, line: Line) -> Sent<Self::Answer>;

    /// Gives the answer of the whole collection, from those of its parts.
    fn merge<'a>(
        self,
        collection: &'a CollectionHandle,
        ask: &'a Ask<'a, Self>,
        cancel: &'a Cancel,
    ) -> Boxed<'a, Result<Self::Answer>>;

    /// The parts of an answer that routing fills in.
    fn fields(answer: &mut Self::Answer) -> Fields<'_>;

    /// The memory of a part's answer that is charged as soon as it arrives, while others are awaited.
    fn part_bytes(_: &Self::Answer) -> usize {
        0
    }
}

/// RPCs of one kind are routed alike.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) enum Kind {
    /// Spread over the replicas, and hedged.
    Search,
    /// The same. Its times are kept apart, because batches take longer.
    Batch,
    /// Spread like a search.
    Explain,
    /// Read from this node's replicas where it has some.
    #[default]
    Rows,
    /// The same, without the default timeout.
    Export,
    /// Answered as well as possible, even without a majority.
    Figures,
    /// Always sent to the same node, which keeps the trial in its memory.
    Trial,
}

/// The parts of a request that decide where it goes.
#[derive(Default)]
pub(crate) struct Routing<'a> {
    pub(super) kind: Kind,
    pub(super) database: &'a str,
    pub(super) name: &'a str,
    pub(super) options: Option<&'a v1::ReadOptions>,
    pub(super) filter: Option<&'a v1::Filter>,
    /// The facets of a search, and the keys of its order.
    pub(super) facets: &'a [v1::Facet],
    pub(super) order: &'a [v1::Filter],
    /// Only the shards of these ids are needed.
    pub(super) ids: Option<&'a v1::Ids>,
    /// The tenant of those ids.
    pub(super) key: Option<&'a v1::Value>,
    /// The trees of a search.
    pub(super) trees: &'a [v1::Query],
    /// Whether it is about all shards, whatever the caller's row rule.
    pub(super) is_for_all: bool,
    /// Whether it asks for a page of a search.
    pub(super) is_paged: bool,
    /// Whether it is about this node's replicas alone.
    pub(super) is_local: bool,
    /// Whether every live replica must have done it before it is answered.
    pub(super) reaches_all: bool,
}

/// The parts of an answer that routing fills in.
pub(crate) enum Fields<'a> {
    Rows(RowFields<'a>),
    Search(RowFields<'a>, &'a mut v1::SearchReport),
    Plan(&'a mut v1::ExplainResponse),
    Description(&'a mut v1::DescribeCollectionResponse),
    Stats(&'a mut v1::CollectionStats),
    /// The rows of a collection in a list.
    Total(&'a mut u64),
    Nothing,
}

/// The fields that all answers with rows have.
pub(crate) struct RowFields<'a> {
    pub(super) read_at: &'a mut Vec<v1::Position>,
    pub(super) missing_rows: &'a mut Vec<String>,
}

/// The way to another node.
pub(crate) struct Line {
    pub(super) node: NodeId,
    pub(super) channel: Multiplexed,
    /// The limit of an answer.
    pub(super) message_bytes: usize,
}
