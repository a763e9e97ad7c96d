//! A collection's columns, for doors whose requests can be read only by their types.

use super::Service;
use crate::route::Name;
use std::ops::Deref;
use std::sync::Arc;
use vicinal_access::Right;
use vicinal_engine::{Collection, SearchMemory};
use vicinal_gate::Call;
use vicinal_types::{Cancel, ErrorKind, Result, Schema};

/// The schema of a collection as it was when a request named it.
pub struct Declared(Arc<Collection>);

impl Deref for Declared {
    type Target = Schema;

    fn deref(&self) -> &Schema {
        &self.0.spec.schema
    }
}

impl Service {
    /// A budget for what a door builds from a request, or for its answer. The gate watches its deadline.
    pub fn door_memory(&self) -> SearchMemory {
        self.local.engine.search_memory(Cancel::never())
    }

    /// Has `read` read a request by the schema of its collection. In a cluster, only a fresh
    /// catalogue refuses the request, and a write is read by no other.
    ///
    /// # Errors
    /// Those of [`Call::collection`] and of `read`.
    pub async fn read_by_schema<T>(
        &self,
        call: &Call,
        Name { database, name }: Name<'_>,
        read: impl Fn(&Schema) -> Result<T>,
    ) -> Result<(Declared, T)> {
        let attempt = || {
            let found = call.collection(&self.local.engine, database, name)?;
            Ok((Declared(Arc::clone(found.info())), read(&found.spec.schema)?))
        };
        if self.router.is_alone() {
            return attempt();
        }
        if call.rpc().right() == Right::Write {
            self.router.catch_up(call, &self.local.cancel(call, 0)).await?;
            return attempt();
        }
        match attempt() {
            Err(error) if may_be_outdated(&error) => {}
            outcome => return outcome,
        }
        self.router.try_to_catch_up(call).await?;
        attempt()
    }
}

fn may_be_outdated(error: &vicinal_types::Error) -> bool {
    matches!(error.kind(), ErrorKind::Invalid | ErrorKind::NotFound | ErrorKind::Denied)
}
