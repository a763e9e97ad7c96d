//! The handlers and the catalogue, for a door that translates another protocol.

use super::Service;
use super::snapshot_rights::Stored;
use crate::convert;
use crate::local::Boxed;
use crate::route::Name;
use std::ops::Range;
use std::sync::Arc;
use vicinal_access::{Object, Registry, Right};
use vicinal_api::v1;
use vicinal_engine::{CatalogueNotes, Collection, ColumnChange, Database, NotesChange};
use vicinal_gate::{Call, Rpc};
use vicinal_types::Result;

/// Our own API, on behalf of one request of another protocol.
///
/// It has a method for each RPC, which checks that RPC's right. So a request may call several, and
/// gets no more than its caller has. Look-ups check the right of the request's own RPC.
///
/// The futures are boxed, so that the handlers are compiled in this crate only.
#[derive(Clone)]
pub struct Native {
    service: Arc<Service>,
    call: Call,
}

/// Changes a copy of the registry, and returns the words for the audit log.
pub type AccessEdit = Box<dyn FnOnce(&mut Registry) -> Result<String> + Send>;

/// Makes a collection's notes fit the rows that an undo has brought back. It gets the undo's call.
pub type AfterUndo = Box<dyn Fn(Call, Arc<Collection>) -> Boxed<'static, Result<()>> + Send + Sync>;

/// The whole declaration of a collection, as a message that can be applied again.
pub fn declaration_out(collection: &Collection) -> v1::CollectionSpec {
    convert::spec_out(&collection.spec)
}

impl Native {
    /// Serves a request that has passed the gate.
    pub fn new(service: Arc<Service>, call: Call) -> Self {
        Self { service, call }
    }

    /// The request.
    pub fn call(&self) -> &Call {
        &self.call
    }

    /// The state of all handlers.
    pub fn service(&self) -> &Arc<Service> {
        &self.service
    }

    /// Whether there are no other nodes. Then the catalogue is always fresh.
    pub fn is_alone(&self) -> bool {
        self.service.router.is_alone()
    }

    /// Whether the feature level in force has versions of rows.
    pub fn has_versions(&self, collection: &Collection) -> bool {
        let found = self.service.engine().collection(&collection.database, &collection.spec.name);
        found.map_or(true, |found| found.check_versions().is_ok())
    }

    /// Waits until this node knows every acknowledged change of collections and rights.
    ///
    /// # Errors
    /// `Unavailable` without a majority, `Unauthenticated` if the caller was removed.
    pub async fn catch_up(&self) -> Result<()> {
        if self.is_alone() { Ok(()) } else { self.service.catch_up(&self.call, None).await }
    }

    /// Like [`catch_up`](Self::catch_up), for lists. It also returns without a majority.
    pub async fn try_to_catch_up(&self) -> Result<()> {
        self.service.router.try_to_catch_up(&self.call).await
    }

    /// The collection of a name or alias, as this node knows it.
    ///
    /// # Errors
    /// Those of [`Call::collection`].
    pub fn collection(&self, database: &str, name: &str) -> Result<Arc<Collection>> {
        Ok(Arc::clone(self.call.collection(self.service.engine(), database, name)?.info()))
    }

    /// Like [`collection`](Self::collection), but only a fresh catalogue refuses the name.
    pub async fn find(&self, database: &str, name: &str) -> Result<Arc<Collection>> {
        if self.is_alone() {
            return self.collection(database, name);
        }
        let cancel = self.service.local.cancel(&self.call, 0);
        let found = self.service.router.find(&self.call, &cancel, Name { database, name }).await?;
        Ok(Arc::clone(found.info()))
    }

    /// The collections of a database that the caller may see, by name.
    pub fn collections(&self, database: &str) -> Vec<Arc<Collection>> {
        self.service.visible_collections(&self.call, database)
    }

    /// The aliases of a collection, in order.
    pub fn aliases_of(&self, collection: &Collection) -> Vec<String> {
        self.service.engine().aliases_of(collection.id)
    }

    /// The database of a name, as this node knows it.
    ///
    /// # Errors
    /// `Denied` without the right on anything in it, whether or not it exists. `NotFound` otherwise.
    pub fn database(&self, name: &str) -> Result<Arc<Database>> {
        if !self.call.may_within(name) {
            self.call.require(Object::Database(name))?;
        }
        self.service.engine().database(name)
    }

    /// The databases in which the caller may see something, by name.
    pub fn databases(&self) -> Vec<Arc<Database>> {
        self.service.visible_databases(&self.call)
    }

    /// Creates a collection that has notes from the start.
    pub fn create_with_notes(
        &self,
        request: v1::CreateCollectionRequest,
        notes: Vec<u8>,
    ) -> Boxed<'static, Result<v1::CreateCollectionResponse>> {
        self.run("Collections.CreateCollection", |service, call| async move {
            service.create_with_notes(&call, request, Some(notes)).await
        })
    }

    /// Applies a declaration to the collection of the notes, and changes them by the same command.
    /// The names in the request are ignored. It is a `Conflict` as [`NotesChange::new`] says.
    pub fn apply_with_notes(
        &self,
        request: v1::ApplyCollectionRequest,
        notes: NotesChange,
    ) -> Boxed<'static, Result<v1::ApplyCollectionResponse>> {
        self.run("Collections.ApplyCollection", |service, call| async move {
            service.apply_with_notes(&call, request, Some(notes)).await
        })
    }

    /// Like [`apply_with_notes`](Self::apply_with_notes), for a new column or text index.
    pub fn add_column_with_notes(
        &self,
        request: v1::AddColumnRequest,
        notes: NotesChange,
    ) -> Boxed<'static, Result<v1::AddColumnResponse>> {
        self.run("Collections.AddColumn", |service, call| async move {
            service.add_column_with_notes(&call, request, Some(notes)).await
        })
    }

    /// Like [`apply_with_notes`](Self::apply_with_notes), for a column or text index that goes.
    pub fn drop_column_with_notes(
        &self,
        request: v1::DropColumnRequest,
        notes: NotesChange,
    ) -> Boxed<'static, Result<v1::DropColumnResponse>> {
        self.run("Collections.DropColumn", |service, call| async move {
            service.drop_column_with_notes(&call, request, Some(notes)).await
        })
    }

    /// Like [`add_column_with_notes`](Self::add_column_with_notes), for a hidden column without which the
    /// door cannot store some rows. It needs only the right to write, so the caller must not choose it.
    pub fn add_column_for_rows(
        &self,
        column: v1::ScalarColumn,
        notes: NotesChange,
    ) -> Boxed<'static, Result<()>> {
        self.run("Rows.Insert", |service, call| async move {
            call.granted(service.engine(), notes.database(), notes.collection())?;
            service.admit_change(&call, notes.database())?;
            let (column, index) =
                convert::new_column_in(Some(column), None, None, service.local.index)?;
            let change = Some(ColumnChange::Add(Box::new(column), index));
            service.change(&call, None, move |engine, id| engine.set_notes(notes, change, id)).await
        })
    }

    /// Changes a collection's notes alone. It needs the right to manage the collection.
    pub fn set_notes(&self, notes: NotesChange) -> Boxed<'static, Result<()>> {
        self.run("Collections.ApplyCollection", |service, call| async move {
            service.set_notes(&call, notes, None, None).await
        })
    }

    /// Creates a database that has notes from the start.
    pub fn create_database_with_notes(
        &self,
        name: String,
        notes: Vec<u8>,
    ) -> Boxed<'static, Result<()>> {
        let request = v1::CreateDatabaseRequest { database: name, options: None };
        self.run("Collections.CreateDatabase", |service, call| async move {
            service.create_database_with_notes(&call, request, Some(notes)).await
        })
    }

    /// Replaces the notes of a database. It is a `Conflict` if they are no longer those of `read`.
    pub fn set_database_notes(
        &self,
        read: &Database,
        notes: Vec<u8>,
    ) -> Boxed<'static, Result<()>> {
        let read = read.clone();
        self.run("Collections.CreateDatabase", |service, call| async move {
            service.set_database_notes(&call, read, notes).await
        })
    }

    /// Takes consecutive positive ids that nobody in the cluster gets again. It needs the right to
    /// write to the collection.
    pub fn take_ids(
        &self,
        collection: &Collection,
        count: u32,
    ) -> Boxed<'static, Result<Range<i64>>> {
        let (database, name) = (collection.database.clone(), collection.spec.name.clone());
        self.run("Rows.Insert", move |service, call| async move {
            service.take_ids(&call, Name::new(&database, &name), count).await
        })
    }

    /// All users, keys and roles. It needs the right to list them.
    pub fn access(&self) -> Boxed<'static, Result<Arc<Registry>>> {
        self.run("Access.ListRoles", |service, _| async move { service.auth.registry() })
    }

    /// Changes users and roles in one step, or not at all. It needs the right to grant rights.
    pub fn edit_access(&self, edit: AccessEdit) -> Boxed<'static, Result<()>> {
        self.run("Access.GrantRight", |service, call| async move {
            service.edit(&call, |registry| Ok(((), edit(registry)?))).await
        })
    }

    /// The notes of the collections in a snapshot of the server's own store.
    pub fn snapshot_notes(&self, id: String) -> Boxed<'static, Result<Vec<CatalogueNotes>>> {
        self.run("Snapshots.ListSnapshots", |service, call| async move {
            service.check_snapshot(&call, Stored { store: "", snapshot: &id }).await?;
            let collections = service.snapshots.manifest("", &id).await?.collections;
            Ok(collections.iter().map(|stored| stored.collection.notes().clone()).collect())
        })
    }

    /// Runs work with the right of one of our RPCs.
    pub(crate) fn run<T, F: Future<Output = Result<T>> + Send + 'static>(
        &self,
        rpc: &'static str,
        work: impl FnOnce(Arc<Service>, Call) -> F + Send + 'static,
    ) -> Boxed<'static, Result<T>> {
        let native = self.clone();
        Box::pin(async move {
            let call = native.admit(rpc).await?;
            work(native.service, call).await
        })
    }

    /// Lets the request in for an RPC as the gate would: one that needs more than the right to write
    /// is judged by a fresh catalogue.
    async fn admit(&self, rpc: &'static str) -> Result<Call> {
        let rpc = Rpc::named(rpc).expect("the gate's table has all RPCs of ours");
        // Boxed, so that reads and writes of rows do not carry the state of these waits.
        if rpc.manages() {
            Box::pin(self.catch_up()).await?;
        } else if rpc.right() > Right::Write {
            Box::pin(self.try_to_catch_up()).await?;
        }
        self.call.acting_as(rpc)
    }
}
