//! The settings and the knowledge that a client adds to reads and writes.

use crate::connect::Client;
use crate::error::Result;
use crate::link::Link;
use crate::proto;
use crate::route::{Target, Work};
use crate::rows::Rows;
use tonic::{Request, Response, Status};
use vicinal_types::{RowId, SlotRange, TenantKey};

/// Says which nodes of a cluster suit a request. The default suits any node.
///
/// The typed calls make their own. A binding gives one to a [`Method`](crate::Method).
#[derive(Clone, Default)]
pub struct Aim(pub(crate) Option<Target>);

impl Aim {
    /// A write that suits any node. Its error says if an earlier attempt may have been applied.
    pub fn write() -> Self {
        Self(Some(Target::unrouted_write()))
    }

    /// Allows the read to be sent to a second replica when it is slow. Such reads should take
    /// about equally long, as single searches do.
    #[must_use]
    pub fn hedged(mut self) -> Self {
        if let Some(Target { work: Work::Read { is_hedged, .. }, .. }) = &mut self.0 {
            *is_hedged = true;
        }
        self
    }
}

impl std::fmt::Debug for Aim {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Aim").field(&self.0.as_ref().map(|target| target.work)).finish()
    }
}

impl Client {
    /// Says whether the client chooses among several nodes. If not, every [`Aim`] suits its only one.
    pub fn is_routing(&self) -> bool {
        self.nodes().is_some()
    }

    /// Aims a write at the leader of the shard that has the first of the ids.
    pub fn aim_write(&self, collection: &str, ids: Option<&proto::Ids>) -> Aim {
        let first = || match ids?.kind.as_ref()? {
            proto::ids::Kind::Ints(ids) => ids.values.first().copied().map(TenantKey::Int),
            proto::ids::Kind::Strings(ids) => ids.values.first().cloned().map(TenantKey::Str),
        };
        self.aim_slot(collection, first)
    }

    /// Aims a write at the leader of the shard that has a tenant.
    pub fn aim_tenant(&self, collection: &str, key: &TenantKey) -> Aim {
        self.aim_slot(collection, || Some(key.clone()))
    }

    /// The column whose first value aims a write of rows. A client that routes learns it in the
    /// background, of collections with several shards.
    pub fn known_shard_key(&self, collection: &str) -> Option<String> {
        self.nodes()?.shard_key(self.route_request(collection))
    }

    pub(crate) fn aim_ids(
        &self,
        collection: &str,
        key: Option<&TenantKey>,
        ids: Option<&proto::Ids>,
    ) -> Aim {
        key.map_or_else(|| self.aim_write(collection, ids), |key| self.aim_tenant(collection, key))
    }

    /// Aims at the shard of the first row. There must be one.
    pub(crate) fn aim_rows(&self, collection: &str, rows: &Rows) -> Aim {
        self.aim_slot(collection, || match self.known_shard_key(collection) {
            Some(column) => rows.key_in(&column, 0),
            None => Some(match rows.ids().get(0) {
                RowId::Int(id) => TenantKey::Int(id),
                RowId::Str(id) => TenantKey::Str(id),
            }),
        })
    }

    /// An id has the slot of a key with the same value.
    fn aim_slot(&self, collection: &str, placed_by: impl FnOnce() -> Option<TenantKey>) -> Aim {
        let Some(nodes) = self.nodes() else { return Aim::write() };
        let slot = placed_by().map_or(0, |key| SlotRange::slot_of(key.hash()));
        Aim(Some(nodes.write_target(self.route_request(collection), slot)))
    }

    /// Aims a read at a replica. It completes the options with the client's consistency, its
    /// policy and its session.
    pub fn aim_read(
        &self,
        collection: &str,
        options: &mut proto::ReadOptions,
        filter: Option<&proto::Filter>,
    ) -> Aim {
        if options.consistency == 0 {
            options.set_consistency(self.consistency);
        }
        if options.balance == 0 {
            options.set_balance(self.balance);
        }
        if options.consistency() == proto::Consistency::Session {
            self.session().add_to(options);
        }
        let nodes = self.nodes();
        Aim(nodes.map(|nodes| nodes.read_target(self.route_request(collection), options, filter)))
    }

    /// The positions that this client and its clones have written or read. Another client that
    /// [advances its session](Self::advance_session) to them sees as much. None if the session has
    /// grown beyond 1,024 shards; its reads are then strong.
    pub fn session_positions(&self) -> Option<Vec<proto::Position>> {
        self.session().positions()
    }

    /// Makes later reads with the consistency `Session` see everything up to these positions.
    pub fn advance_session(&self, positions: &[proto::Position]) {
        if !positions.is_empty() {
            self.session().advance(positions);
        }
    }

    /// Learns the load of a node from the report of a search. The typed calls do that themselves.
    pub fn note_report(&self, report: &proto::SearchReport) {
        if let (Some(nodes), [node]) = (self.nodes(), report.nodes.as_slice()) {
            nodes.note_wait(*node, report.wait_us);
        }
    }

    pub(crate) fn route_request(&self, collection: &str) -> proto::RouteRequest {
        proto::RouteRequest { database: self.database(), collection: collection.to_owned() }
    }

    /// Sends a read or a write of rows, and adds the positions of its answer to the session.
    pub(crate) async fn call_aimed<Q, A, S, F>(
        &self,
        (aim, message): (Aim, Q),
        send: S,
        positions: fn(&A) -> &[proto::Position],
    ) -> Result<A>
    where
        Q: Clone + Send,
        A: Send + 'static,
        S: Fn(Link, Request<Q>) -> F + Send,
        F: Future<Output = Result<Response<A>, Status>> + Send,
    {
        let answer = self.call_at(aim.0.as_ref(), message, send).await?;
        self.advance_session(positions(&answer));
        if matches!(aim.0, Some(Target { work: Work::Write { .. }, .. }))
            && let Some(writes) = &mut self.session().writes
        {
            writes.extend_from_slice(positions(&answer));
        }
        Ok(answer)
    }
}
