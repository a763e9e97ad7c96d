//! Taking back writes and drops, clones, erasure, and checks of a collection's files.

use crate::collection::Collection;
use crate::connect::Client;
use crate::error::Result;
use crate::filter::Filter;
use crate::link::Link;
use crate::tenants::KeyValue;
use crate::{convert, proto};
use std::time::Duration;
use vicinal_api::v1;
use vicinal_types::Ids;

/// A point in a collection's past.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Moment {
    /// Microseconds since 1970-01-01 UTC.
    At(i64),
    /// So long before now, by the server's clock.
    Ago(Duration),
}

/// What the server has kept of a drop.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Dropped {
    /// For [`Cloning::drop_id`]. It is 0 if nothing was kept.
    pub drop_id: u64,
    /// What could not be kept, and why. It is empty if all was, or if the server keeps no past.
    pub not_kept: String,
}

/// A copy to be made; from [`Collection::clone_as`] or [`Collection::undrop`].
#[derive(Clone, Debug)]
#[must_use = "nothing happens before `send`"]
pub struct Cloning {
    client: Client,
    message: proto::CloneCollectionRequest,
}

/// Writes to be taken back; from [`Collection::undo`] or [`Collection::undo_since`].
#[derive(Clone, Debug)]
#[must_use = "nothing happens before `send`"]
pub struct Undo {
    client: Client,
    message: proto::UndoRequest,
}

impl Client {
    /// Begins to record the inserts, upserts, updates and deletes of this client and its clones.
    pub fn record_writes(&self) {
        self.session().writes = Some(Vec::new());
    }

    /// Ends the record, and returns the positions of the acknowledged writes, for [`Collection::undo`].
    pub fn take_recorded_writes(&self) -> Vec<proto::Position> {
        self.session().writes.take().unwrap_or_default()
    }

    /// Returns the reach, the drops and the large writes of one name, or of all that the caller manages.
    ///
    /// # Errors
    /// `PERMISSION_DENIED` without `manage` on that name.
    pub async fn history(&self, name: Option<&str>) -> Result<proto::DescribeHistoryResponse> {
        let collection = name.unwrap_or_default().to_owned();
        let message = proto::DescribeHistoryRequest { database: self.database(), collection };
        self.call(message, |link: Link, request| link.history().describe_history(request)).await
    }
}

impl Collection {
    /// Prepares a writable copy in the same database, which shares this collection's files.
    pub fn clone_as(&self, name: &str) -> Cloning {
        let mut message = proto::CloneCollectionRequest::default();
        (message.database, message.collection) = (self.client().database(), self.name().into());
        Cloning { client: self.client().clone(), message }.named(name)
    }

    /// Prepares to bring back the latest drop of this name. That of a column needs another name.
    pub fn undrop(&self) -> Cloning {
        let mut cloning = self.clone_as("");
        cloning.message.dropped = true;
        cloning
    }

    /// Prepares to take back the writes whose answers had these positions.
    pub fn undo(&self, positions: &[proto::Position]) -> Undo {
        let mut message = proto::UndoRequest { positions: positions.into(), ..Default::default() };
        (message.database, message.collection) = (self.client().database(), self.name().into());
        Undo { client: self.client().clone(), message }
    }

    /// Prepares to take back all writes after a moment.
    pub fn undo_since(&self, moment: Moment) -> Undo {
        let mut undo = self.undo(&[]);
        (undo.message.since_us, undo.message.ago_us) = moment.fields();
        undo
    }

    /// Like [`drop_collection`](Self::drop_collection), and says what was kept.
    ///
    /// # Errors
    /// The same.
    pub async fn drop_collection_kept(&self) -> Result<Dropped> {
        let (client, collection) = (self.client(), self.name().to_owned());
        let (database, options) = (client.database(), client.write_options());
        let message = proto::DropCollectionRequest { database, collection, options };
        let send = |link: Link, sent| link.unary("/vicinal.v1.Collections/DropCollection", sent);
        let v1::DropCollectionResponse { drop_id, not_kept } = client.call(message, send).await?;
        Ok(Dropped { drop_id, not_kept })
    }

    /// Like [`drop_column`](Self::drop_column), and says what was kept.
    ///
    /// # Errors
    /// The same.
    pub async fn drop_column_kept(&self, column: &str) -> Result<Dropped> {
        let (client, collection, column) = (self.client(), self.name().into(), column.into());
        let (database, options) = (client.database(), client.write_options());
        let message = proto::DropColumnRequest { database, collection, column, options };
        let send = |link: Link, sent| link.unary("/vicinal.v1.Collections/DropColumn", sent);
        let v1::DropColumnResponse { drop_id, not_kept } = client.call(message, send).await?;
        Ok(Dropped { drop_id, not_kept })
    }

    /// Removes deleted rows, the past and the drops of this name for good. It has no timeout.
    ///
    /// # Errors
    /// `UNAVAILABLE` if a node or the store is away. It is safe to call again.
    pub async fn erase(&self) -> Result<proto::EraseResponse> {
        self.erase_by(proto::EraseRequest::default()).await
    }

    /// Like [`erase`](Self::erase), but only the deleted rows of this tenant have to go.
    ///
    /// # Errors
    /// The same.
    pub async fn erase_tenant(&self, key: impl Into<KeyValue>) -> Result<proto::EraseResponse> {
        let key = Some(convert::key(&key.into().0));
        self.erase_by(proto::EraseRequest { key, ..Default::default() }).await
    }

    /// Like [`erase`](Self::erase), but only the deleted versions of these rows have to go. With a shard
    /// key, they are those of one tenant.
    ///
    /// # Errors
    /// The same, and `INVALID_ARGUMENT` for none or more than 1,000.
    pub async fn erase_rows(
        &self,
        ids: impl Into<Ids>,
        key: Option<KeyValue>,
    ) -> Result<proto::EraseResponse> {
        // A release that lacks this call would ignore the ids, and erase all deleted rows.
        let send = |link: Link, request| link.standby().describe_standby(request);
        self.client().call(proto::DescribeStandbyRequest {}, send).await?;
        let key = key.map(|key| convert::key(&key.0));
        let ids = Some(convert::ids(ids.into()));
        self.erase_by(proto::EraseRequest { key, ids, ..Default::default() }).await
    }

    /// Repeats an erasure of which the feed of this collection's original has told.
    ///
    /// # Errors
    /// The same.
    pub async fn repeat_erasure(&self, erasure: proto::Erasure) -> Result<proto::EraseResponse> {
        self.erase_by(proto::EraseRequest { repeat: Some(erasure), ..Default::default() }).await
    }

    /// Like [`erase`](Self::erase), but only for the dropped collections of this name.
    ///
    /// # Errors
    /// The same.
    pub async fn erase_dropped(&self) -> Result<proto::EraseResponse> {
        self.erase_by(proto::EraseRequest { dropped: true, ..Default::default() }).await
    }

    /// Has every replica check its files and graphs. It has no timeout.
    ///
    /// # Errors
    /// `NOT_FOUND` if there is no such collection. Damage is no error: see each one's `problems`.
    pub async fn verify(&self) -> Result<Vec<proto::VerifiedReplica>> {
        let (client, collection) = (self.client(), self.name().to_owned());
        let message = proto::VerifyCollectionRequest { database: client.database(), collection };
        let stub = client.live_link().await?.history();
        Ok(client.answer(stub.verify_collection(client.unhurried(message)).await)?.replicas)
    }

    async fn erase_by(&self, mut message: proto::EraseRequest) -> Result<proto::EraseResponse> {
        let client = self.client();
        (message.database, message.collection) = (client.database(), self.name().into());
        client.answer(client.live_link().await?.history().erase(client.unhurried(message)).await)
    }
}

impl Cloning {
    /// Sets the name of the copy.
    pub fn named(mut self, name: &str) -> Self {
        name.clone_into(&mut self.message.into);
        self
    }

    /// Copies the rows as they were then. Default: now, or the time of the drop.
    pub fn at(mut self, moment: Moment) -> Self {
        (self.message.at_us, self.message.ago_us) = moment.fields();
        self
    }

    /// Copies this drop of the name.
    pub fn drop_id(mut self, id: u64) -> Self {
        self.message.drop_id = id;
        self
    }

    /// Makes the copy. The call is sent once, and has no timeout.
    ///
    /// # Errors
    /// `ALREADY_EXISTS` for the name, `NOT_FOUND` for a drop, `INVALID_ARGUMENT` for the moment.
    pub async fn send(self) -> Result<proto::CloneCollectionResponse> {
        let stub = self.client.live_link().await?.history();
        self.client.answer(stub.clone_collection(self.client.unhurried(self.message)).await)
    }
}

impl Undo {
    /// Takes only rows that pass, before or after the writes.
    pub fn filter(mut self, filter: impl Into<Filter>) -> Self {
        self.message.filter = Some(filter.into().into_message());
        self
    }

    /// Takes only the rows of this tenant.
    pub fn key(mut self, key: impl Into<KeyValue>) -> Self {
        self.message.key = Some(convert::key(&key.into().0));
        self
    }

    /// Only counts.
    pub fn dry_run(mut self) -> Self {
        self.message.dry_run = true;
        self
    }

    /// Writes the earlier rows again, and deletes the new ones. It is sent once, without a timeout.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` for writes out of reach. After other failures, a second run does the rest.
    /// That one needs [`Moment::At`], since a span may have moved past the slip.
    pub async fn send(self) -> Result<proto::UndoResponse> {
        let stub = self.client.live_link().await?.history();
        let answer = self.client.answer(stub.undo(self.client.unhurried(self.message)).await)?;
        self.client.advance_session(&answer.positions);
        Ok(answer)
    }
}

impl Moment {
    pub(crate) fn fields(self) -> (Option<i64>, Option<u64>) {
        match self {
            Self::At(micros) => (Some(micros), None),
            Self::Ago(time) => (None, Some(time.as_micros().try_into().unwrap_or(u64::MAX))),
        }
    }
}
