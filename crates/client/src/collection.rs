//! One collection's rows and state, and the catalogue around it.

use crate::connect::Client;
use crate::convert;
use crate::error::Result;
use crate::filter::Filter;
use crate::link::Link;
use crate::probe::Feature;
use crate::rows::Rows;
use crate::spec::{CollectionSpec, ColumnSpec, VectorSpec, is_later_vector};
use crate::spec::{has_several_sources, is_later_text};
use crate::{proto, unfrozen};
use vicinal_api::v1;
use vicinal_types::{Ids, TenantKey};

/// A handle to a collection by name or alias. [`Client::collection`] creates it without checking
/// that the collection exists.
#[derive(Clone, Debug)]
pub struct Collection {
    client: Client,
    name: String,
}

/// How a declaration is applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Apply {
    /// Create or change the collection. It is an error if the declaration omits an existing column.
    Now,
    /// Create or change the collection, and drop omitted columns with their values.
    DroppingColumns,
    /// Report the changes without applying them.
    DryRun,
}

/// An answer that may lack the rows of damaged segments, or of shards that did not answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Partial<T> {
    /// The answer from the readable segments.
    pub value: T,
    /// The missing rows, with one line per segment or shard. Empty if the answer is complete.
    pub missing_rows: Vec<String>,
}

/// The state that a flush waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FlushUntil {
    /// Everything written so far is in sealed segments.
    Sealed,
    /// Everything written so far is sealed, and every sealed segment has its index.
    Indexed,
}

impl Client {
    /// A handle to the collection of that name or alias.
    pub fn collection(&self, name: impl Into<String>) -> Collection {
        Collection { client: self.clone(), name: name.into() }
    }

    /// Creates a collection and returns its number.
    ///
    /// # Errors
    /// `ALREADY_EXISTS` if the name is taken; `INVALID_ARGUMENT` naming what is
    /// wrong with the declaration.
    pub async fn create(&self, spec: CollectionSpec) -> Result<u32> {
        let (name, needed) = (spec.name().to_owned(), spec.latest_feature());
        let message = v1::CreateCollectionRequest {
            database: self.database(),
            spec: Some(spec.into_message()),
            options: self.write_options().as_ref().map(convert::current),
        };
        let path = "/vicinal.v1.Collections/CreateCollection";
        let answer: proto::CreateCollectionResponse =
            self.declare(path, message, (&name, needed)).await?;
        Ok(answer.collection_id)
    }

    /// Creates or updates a collection to match the declaration, or only reports the changes.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` naming the field that is invalid or cannot be changed.
    pub async fn apply(
        &self,
        spec: CollectionSpec,
        apply: Apply,
    ) -> Result<proto::ApplyCollectionResponse> {
        let (name, needed) = (spec.name().to_owned(), spec.latest_feature());
        let message = v1::ApplyCollectionRequest {
            database: self.database(),
            spec: Some(spec.into_message()),
            dry_run: apply == Apply::DryRun,
            options: self.write_options().as_ref().map(convert::current),
            drop_columns: apply == Apply::DroppingColumns,
        };
        let path = "/vicinal.v1.Collections/ApplyCollection";
        self.declare(path, message, (&name, needed)).await
    }

    /// Lists the collections of the database, by name.
    ///
    /// # Errors
    /// Only the errors common to all calls.
    pub async fn list(&self) -> Result<Vec<proto::CollectionSummary>> {
        let message = proto::ListCollectionsRequest { database: self.database() };
        let send =
            |link: Link, request| async move { link.collections().list_collections(request).await };
        let answer = self.call(message, send).await?;
        Ok(answer.collections)
    }

    /// Points an alias at a collection, and returns its previous target.
    ///
    /// # Errors
    /// `NOT_FOUND` if there is no such collection.
    pub async fn set_alias(&self, alias: &str, collection: &str) -> Result<Option<String>> {
        let message = proto::SetAliasRequest {
            database: self.database(),
            alias: alias.to_owned(),
            collection: collection.to_owned(),
            options: self.write_options(),
        };
        let send = |link: Link, request| async move { link.collections().set_alias(request).await };
        let answer = self.call(message, send).await?;
        Ok(Some(answer.previous).filter(|previous| !previous.is_empty()))
    }

    /// Removes an alias.
    ///
    /// # Errors
    /// `NOT_FOUND` if it is not there.
    pub async fn drop_alias(&self, alias: &str) -> Result<()> {
        let message = proto::DropAliasRequest {
            database: self.database(),
            alias: alias.to_owned(),
            options: self.write_options(),
        };
        let send =
            |link: Link, request| async move { link.collections().drop_alias(request).await };
        self.call(message, send).await?;
        Ok(())
    }

    /// Lists the aliases of the database, by name.
    ///
    /// # Errors
    /// Only the errors common to all calls.
    pub async fn aliases(&self) -> Result<Vec<proto::Alias>> {
        let message = proto::ListAliasesRequest { database: self.database() };
        let send =
            |link: Link, request| async move { link.collections().list_aliases(request).await };
        let answer = self.call(message, send).await?;
        Ok(answer.aliases)
    }

    /// Returns the server's properties and resource use.
    ///
    /// # Errors
    /// Only the errors common to all calls.
    pub async fn stats(&self) -> Result<proto::StatsResponse> {
        self.call(proto::StatsRequest {}, |link: Link, request| async move {
            link.admin().stats(request).await
        })
        .await
    }
}

impl Collection {
    /// The name or alias.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Makes the calls of this handle part of a trace. See [`Client::with_traceparent`].
    ///
    /// # Errors
    /// [`Error::Invalid`](crate::Error::Invalid) if the text is no `traceparent`.
    pub fn with_traceparent(self, traceparent: &str) -> Result<Self> {
        Ok(Self { client: self.client.with_traceparent(traceparent)?, ..self })
    }

    /// The id of the cluster that has it.
    ///
    /// # Errors
    /// Those of [`Client::cluster_id`].
    pub async fn cluster_id(&self) -> Result<String> {
        self.client.cluster_id().await
    }

    pub(crate) fn client(&self) -> &Client {
        &self.client
    }

    /// Adds rows; those whose ids exist are left out and named in the answer.
    ///
    /// The answer to each write has its [`copies`](proto::Copies). If they are `pending`, its counts
    /// and lists leave out rows that were written.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` naming the row and the column that is wrong.
    pub async fn insert(&self, rows: Rows) -> Result<proto::InsertResponse> {
        rows.check()?;
        let aim = self.client.aim_rows(&self.name, &rows);
        let message = unfrozen::InsertRequest {
            database: self.client.database(),
            collection: self.name.clone(),
            rows: Some(rows.into_message()),
            options: self.client.write_options(),
        };
        let send = |link: Link, request| {
            link.unary::<_, proto::InsertResponse>("/vicinal.v1.Rows/Insert", request)
        };
        self.client.call_aimed((aim, message), send, |answer| &answer.positions).await
    }

    /// Deletes rows by id. Ids that do not exist are ignored. With a shard key, use
    /// [`tenant`](Self::tenant), unless the caller's row rule fixes the key.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` if the ids are not of the collection's type.
    pub async fn delete(&self, ids: impl Into<Ids>) -> Result<proto::DeleteResponse> {
        self.delete_rows(None, Some(convert::ids(ids.into())), None).await
    }

    /// Deletes all rows that pass the filter, atomically in each shard.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` with the place in the filter that is wrong.
    pub async fn delete_where(&self, filter: impl Into<Filter>) -> Result<proto::DeleteResponse> {
        self.delete_rows(None, None, Some(filter.into().into_message())).await
    }

    pub(crate) async fn delete_rows(
        &self,
        key: Option<&TenantKey>,
        ids: Option<proto::Ids>,
        filter: Option<proto::Filter>,
    ) -> Result<proto::DeleteResponse> {
        let message = unfrozen::DeleteRequest {
            key: key.map(convert::key),
            database: self.client.database(),
            collection: self.name.clone(),
            ids,
            options: self.client.write_options(),
            filter,
            versions: Vec::new(),
        };
        let aim = self.client.aim_ids(&self.name, key, message.ids.as_ref());
        let send = |link: Link, request| {
            link.unary::<_, proto::DeleteResponse>("/vicinal.v1.Rows/Delete", request)
        };
        self.client.call_aimed((aim, message), send, |answer| &answer.positions).await
    }

    /// Reads rows by id, in the order asked for; ids that do not exist are left
    /// out. `*` stands for all scalar columns, `**` for the vectors, too.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` naming a column that is not there.
    pub async fn get(&self, ids: impl Into<Ids>, columns: &[&str]) -> Result<Rows> {
        let options = proto::ReadOptions::default();
        self.get_with(ids, columns, options).await.map(|answer| answer.value)
    }

    /// [`get`](Self::get), without the rows of damaged segments if there are any.
    ///
    /// # Errors
    /// As [`get`](Self::get).
    pub async fn get_partial(
        &self,
        ids: impl Into<Ids>,
        columns: &[&str],
    ) -> Result<Partial<Rows>> {
        let options = proto::ReadOptions { partial_ok: true, ..Default::default() };
        self.get_with(ids, columns, options).await
    }

    /// [`get`](Self::get) with the options of a read: consistency, a time limit, partial
    /// answers.
    ///
    /// # Errors
    /// As [`get`](Self::get).
    pub async fn get_with(
        &self,
        ids: impl Into<Ids>,
        columns: &[&str],
        options: proto::ReadOptions,
    ) -> Result<Partial<Rows>> {
        self.get_rows(None, ids.into(), columns, options).await
    }

    pub(crate) async fn get_rows(
        &self,
        key: Option<&TenantKey>,
        ids: Ids,
        columns: &[&str],
        options: proto::ReadOptions,
    ) -> Result<Partial<Rows>> {
        let mut message = unfrozen::GetRequest {
            key: key.map(convert::key),
            database: self.client.database(),
            collection: self.name.clone(),
            ids: Some(convert::ids(ids)),
            columns: columns.iter().map(ToString::to_string).collect(),
            options: Some(options),
            with_versions: false,
        };
        let options = message.options.get_or_insert_default();
        let aim = self.client.aim_read(&message.collection, options, None);
        let send = |link: Link, request| {
            link.unary::<_, unfrozen::GetResponse>("/vicinal.v1.Rows/Get", request)
        };
        let answer = self.client.call_aimed((aim, message), send, |answer| &answer.read_at).await?;
        let rows = answer.rows.unwrap_or_default();
        let value = Rows::from_parts(rows.ids, rows.columns)
            .map_err(|reason| self.client.answer_error(reason))?;
        Ok(Partial { value, missing_rows: answer.missing_rows })
    }

    /// Counts the rows.
    ///
    /// # Errors
    /// `NOT_FOUND` if there is no such collection.
    pub async fn count(&self) -> Result<u64> {
        self.count_with(None, proto::ReadOptions::default()).await.map(|answer| answer.value)
    }

    /// Counts the rows that pass.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` with the place in the filter that is wrong.
    pub async fn count_where(&self, filter: impl Into<Filter>) -> Result<u64> {
        let options = proto::ReadOptions::default();
        self.count_with(Some(filter.into()), options).await.map(|answer| answer.value)
    }

    /// Counts all rows, or those that pass `filter`, skipping damaged segments.
    ///
    /// # Errors
    /// As [`count_where`](Self::count_where).
    pub async fn count_partial(&self, filter: Option<Filter>) -> Result<Partial<u64>> {
        let options = proto::ReadOptions { partial_ok: true, ..Default::default() };
        self.count_with(filter, options).await
    }

    /// Counts the rows, or those that pass, with the options of a read: consistency, a time
    /// limit, partial answers.
    ///
    /// # Errors
    /// As [`count_where`](Self::count_where).
    pub async fn count_with(
        &self,
        filter: Option<Filter>,
        options: proto::ReadOptions,
    ) -> Result<Partial<u64>> {
        let mut message = proto::CountRequest {
            database: self.client.database(),
            collection: self.name.clone(),
            options: Some(options),
            filter: filter.map(Filter::into_message),
        };
        let options = message.options.get_or_insert_default();
        let aim = self.client.aim_read(&message.collection, options, message.filter.as_ref());
        let send = |link: Link, request| async move { link.rows().count(request).await };
        let answer = self.client.call_aimed((aim, message), send, |answer| &answer.read_at).await?;
        Ok(Partial { value: answer.rows, missing_rows: answer.missing_rows })
    }

    /// Seals the growing segments and returns the number of sealed segments. It has no timeout.
    ///
    /// # Errors
    /// `NOT_FOUND` if there is no such collection.
    pub async fn flush(&self, until: FlushUntil) -> Result<u64> {
        let message = proto::FlushRequest {
            database: self.client.database(),
            collection: self.name.clone(),
            wait_indexed: until == FlushUntil::Indexed,
        };
        let client = self.client.clone().with_timeout(None);
        let send = |link: Link, request| async move { link.rows().flush(request).await };
        let answer = client.call(message, send).await?;
        Ok(answer.sealed_segments)
    }

    /// Adds a column without blocking reads or writes. Existing rows get its default, or null.
    ///
    /// # Errors
    /// `ALREADY_EXISTS` for the column's name; `INVALID_ARGUMENT` for a column that
    /// is neither nullable nor has a default.
    pub async fn add_column(&self, column: ColumnSpec) -> Result<()> {
        self.add(v1::AddColumnRequest { column: Some(column.into_message()), ..Default::default() })
            .await
    }

    /// Adds a nullable vector column while the collection is read and written. The rows that
    /// are there have no vector in it until [`update`](Self::update) sets one.
    ///
    /// # Errors
    /// `ALREADY_EXISTS` for the column's name; `INVALID_ARGUMENT` for its index.
    pub async fn add_vector_column(&self, column: VectorSpec) -> Result<()> {
        self.add(v1::AddColumnRequest { vector: Some(column.into_message()), ..Default::default() })
            .await
    }

    pub(crate) async fn add(&self, addition: v1::AddColumnRequest) -> Result<()> {
        let has_words = addition.text.is_some() || addition.sparse.is_some();
        let is_later =
            addition.multi.is_some() || addition.vector.as_ref().is_some_and(is_later_vector);
        let needed = is_later.then_some(Feature::Ranking).or(has_words.then_some(Feature::Words));
        let is_latest = addition.text.iter().any(is_later_text)
            || addition.vector.iter().any(has_several_sources);
        let probe = (self.name(), needed.max(is_latest.then_some(Feature::Pages)));
        let message = v1::AddColumnRequest {
            database: self.client.database(),
            collection: self.name.clone(),
            options: self.client.write_options().as_ref().map(convert::current),
            ..addition
        };
        let path = "/vicinal.v1.Collections/AddColumn";
        let _: proto::AddColumnResponse = self.client.declare(path, message, probe).await?;
        Ok(())
    }

    /// Drops a column and its values.
    ///
    /// # Errors
    /// `NOT_FOUND` if it is not there; `INVALID_ARGUMENT` for a column of a text index, and if
    /// nothing would be left to search by.
    pub async fn drop_column(&self, column: &str) -> Result<()> {
        self.drop_column_kept(column).await.map(drop)
    }

    /// Returns the collection's declaration and the state of its segments and indexes.
    ///
    /// # Errors
    /// `NOT_FOUND` if there is no such collection.
    pub async fn describe(&self) -> Result<proto::DescribeCollectionResponse> {
        self.description(false).await
    }

    /// Describes only the replicas on the node that answers. Connect to one address to choose it.
    ///
    /// # Errors
    /// `NOT_FOUND` if there is no such collection.
    pub async fn describe_local(&self) -> Result<proto::DescribeCollectionResponse> {
        self.description(true).await
    }

    /// Returns the collection's whole declaration, to change it or to apply it elsewhere.
    ///
    /// # Errors
    /// `NOT_FOUND` if there is no such collection.
    pub async fn declaration(&self) -> Result<CollectionSpec> {
        let (database, collection) = (self.client.database(), self.name.clone());
        let message = v1::DescribeCollectionRequest { database, collection, local: false };
        let send =
            |link: Link, request| link.unary("/vicinal.v1.Collections/DescribeCollection", request);
        let described: v1::DescribeCollectionResponse = self.client.call(message, send).await?;
        Ok(CollectionSpec::whole(described.spec.unwrap_or_default()))
    }

    async fn description(&self, local: bool) -> Result<proto::DescribeCollectionResponse> {
        let message = proto::DescribeCollectionRequest {
            database: self.client.database(),
            collection: self.name.clone(),
            local,
        };
        let send = |link: Link, request| async move {
            link.collections().describe_collection(request).await
        };
        self.client.call(message, send).await
    }

    /// Drops the collection with its rows and aliases. [`undrop`](Self::undrop) brings it back.
    ///
    /// # Errors
    /// `NOT_FOUND` if there is no collection of that name.
    pub async fn drop_collection(&self) -> Result<()> {
        self.drop_collection_kept().await.map(drop)
    }
}
