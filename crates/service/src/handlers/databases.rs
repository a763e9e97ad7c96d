//! Creating, listing and dropping databases.

use super::Service;
use std::sync::Arc;
use vicinal_access::Object;
use vicinal_api::v1;
use vicinal_engine::{Collection, Database};
use vicinal_gate::Call;
use vicinal_types::{Result, check_object_name};

impl Service {
    pub(crate) async fn create_database(
        &self,
        call: &Call,
        mut request: v1::CreateDatabaseRequest,
    ) -> Result<v1::CreateDatabaseResponse> {
        self.settle_id(call, "CreateDatabase", &mut request, |asked| &mut asked.options).await?;
        self.create_database_with_notes(call, request, None).await?;
        Ok(v1::CreateDatabaseResponse {})
    }

    pub(super) async fn create_database_with_notes(
        &self,
        call: &Call,
        request: v1::CreateDatabaseRequest,
        notes: Option<Vec<u8>>,
    ) -> Result<()> {
        let name = request.database;
        call.require(Object::Database(&name))?;
        check_object_name("database", &name)?;
        self.admit_change(call, &name)?;
        self.change(call, request.options.as_ref(), move |engine, request_id| {
            engine.create_database(&name, notes.as_deref(), request_id)
        })
        .await
    }

    pub(super) async fn set_database_notes(
        &self,
        call: &Call,
        read: Database,
        notes: Vec<u8>,
    ) -> Result<()> {
        call.require(Object::Database(&read.name))?;
        self.admit_change(call, &read.name)?;
        self.change(call, None, move |engine, _| engine.set_database_notes(&read, &notes)).await
    }

    pub(crate) async fn drop_database(
        &self,
        call: &Call,
        mut request: v1::DropDatabaseRequest,
    ) -> Result<v1::DropDatabaseResponse> {
        self.settle_id(call, "DropDatabase", &mut request, |asked| &mut asked.options).await?;
        let name = request.database;
        call.require(Object::Database(&name))?;
        self.admit_change(call, &name)?;
        self.change(call, request.options.as_ref(), move |engine, request_id| {
            engine.drop_database(&name, request_id)
        })
        .await?;
        Ok(v1::DropDatabaseResponse {})
    }

    pub(crate) async fn list_databases(
        &self,
        call: &Call,
        _: v1::ListDatabasesRequest,
    ) -> Result<v1::ListDatabasesResponse> {
        self.router.try_to_catch_up(call).await?;
        let summary = |database: Arc<Database>| {
            let count = self.visible_collections(call, &database.name).len();
            v1::DatabaseSummary {
                name: database.name.clone(),
                database_id: database.id.0,
                collections: u32::try_from(count).expect("collections are few"),
                notes_version: database.notes.version(),
            }
        };
        let databases = self.visible_databases(call).into_iter().map(summary).collect();
        Ok(v1::ListDatabasesResponse { databases })
    }

    /// The databases that a list may show to the caller.
    pub(super) fn visible_databases(&self, call: &Call) -> Vec<Arc<Database>> {
        let mut all = self.local.engine.databases();
        all.retain(|database| call.may_within(&database.name));
        all
    }

    /// The collections of a database that a list may show to the caller.
    pub(super) fn visible_collections(&self, call: &Call, database: &str) -> Vec<Arc<Collection>> {
        let all = self.local.engine.collections(database).into_iter();
        let visible = all.filter(|found| call.may(Object::Collection(database, &found.spec.name)));
        visible.map(|found| Arc::clone(found.info())).collect()
    }
}
