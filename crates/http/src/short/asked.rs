//! A request to a short path: what its address names, and how it reaches a handler.

use super::Route;
use super::options::{Filtered, Reading, Writing};
use crate::costs::{SMALL_ANSWER_BYTES, charge_declaration, charge_parameters, charged_json};
use crate::handlers::Handlers;
use crate::json::{Keys, shown, unknown};
use crate::reply::{Reply, aside, to_json};
use crate::rows::{Given, Tenant, may_be_spelled, respell};
use percent_encoding::percent_decode_str;
use serde_json::value::RawValue;
use std::sync::Arc;
use std::time::Duration;
use vicinal_api::v1;
use vicinal_gate::{Call, LONG_BYTES};
use vicinal_service::{Boxed, Declared, Name, SearchMemory};
use vicinal_types::{Error, Result, Schema};

/// What the path and the query say.
#[derive(Clone, Default)]
pub(crate) struct Target {
    /// Empty if none is named.
    pub(crate) database: String,
    pub(crate) collection: String,
    pub(crate) is_dry_run: bool,
    pub(crate) drops_columns: bool,
}

/// A request that the gate has let in.
pub(super) struct Asked {
    pub(super) handlers: Arc<Handlers>,
    pub(super) call: Call,
    pub(super) target: Target,
    pub(super) request_id: Vec<u8>,
    /// The limit of a message.
    pub(super) bytes_max: usize,
    /// The length of the body.
    pub(super) bytes: usize,
}

impl Target {
    pub(crate) fn of(route: &Route, name: &str, query: &str) -> Result<Self> {
        let collection = percent_decode_str(name).decode_utf8_lossy().into_owned();
        let mut target = Self { collection, ..Self::default() };
        let known: &[_] =
            if route.applies() { &["database", "dry_run", "drop_columns"] } else { &["database"] };
        for (key, value) in form_urlencoded::parse(query.as_bytes()) {
            let flag = || match value.to_lowercase().as_str() {
                "" | "true" | "1" => Ok(true),
                "false" | "0" => Ok(false),
                _ => Err(Error::invalid(format!("?{key}: {:?} is no bool", shown(&value)))),
            };
            match key.as_ref() {
                "database" => target.database = value.into_owned(),
                "dry_run" if route.applies() => target.is_dry_run = flag()?,
                "drop_columns" if route.applies() => target.drops_columns = flag()?,
                _ => return Err(Error::invalid(unknown("parameter of the address", &key, known))),
            }
        }
        Ok(target)
    }
}

impl Asked {
    /// Finds the keys of the body. Their values are read within the timeout that it names.
    pub(super) fn keys<'a>(&self, text: &'a [u8]) -> Result<Keys<'a>> {
        let keys = Keys::of(text)?;
        keys.timeout().into_iter().for_each(|timeout| self.call.decode_within(timeout));
        if text.len() > LONG_BYTES
            && let Some(parameters) = keys.peek("parameters")
        {
            charge_parameters(parameters, &self.memory())?;
        }
        if text.len() > LONG_BYTES && self.call.record().rpc.name().starts_with("Collections.") {
            charge_declaration(text, &self.memory())?;
        }
        Ok(keys)
    }

    /// A budget for what is built from the body, or for the answer.
    pub(super) fn memory(&self) -> SearchMemory {
        self.handlers.service.door_memory()
    }

    /// Has the gate watch the deadline while a large answer is written. A partial one has used up its time.
    pub(super) async fn prepare_for(&self, encoded_bytes: usize, reading: &Reading) {
        if encoded_bytes > LONG_BYTES && !reading.partial_ok {
            self.call.step_aside().await;
            if reading.timeout_ms > 0 {
                self.call.decode_within(Duration::from_millis(reading.timeout_ms.into()));
            }
        }
    }

    /// The JSON of an answer whose message has so many bytes. Each of its rows repeats the names of the columns.
    pub(super) fn json(
        &self,
        answer: &impl serde::Serialize,
        encoded_bytes: usize,
    ) -> Result<Vec<u8>> {
        if encoded_bytes <= SMALL_ANSWER_BYTES {
            return Ok(to_json(answer));
        }
        aside(encoded_bytes, || charged_json(answer, &self.memory()))
    }

    /// The database and the collection, for a message.
    pub(super) fn names(&self) -> (String, String) {
        (self.target.database.clone(), self.target.collection.clone())
    }

    pub(super) fn send<Q: 'static, A: 'static>(&self, request: Q) -> Boxed<'static, Result<A>> {
        self.handlers.call(&self.call, request)
    }

    /// Reads the values whose types only the collection knows.
    pub(super) async fn read<T>(
        &self,
        read: impl Fn(&Schema) -> Result<T>,
    ) -> Result<(Declared, T)> {
        let names = Name::new(&self.target.database, &self.target.collection);
        let read = |schema: &Schema| aside(self.bytes, || read(schema));
        self.handlers.service.read_by_schema(&self.call, names, read).await
    }

    pub(super) async fn schema(&self) -> Result<Declared> {
        Ok(self.read(|_| Ok(())).await?.0)
    }

    /// Reads the value of `key`, if there is one.
    pub(super) async fn tenant(&self, key: Option<&RawValue>) -> Result<Option<Tenant>> {
        let Some(key) = key else { return Ok(None) };
        Ok(Some(self.read(|schema| Tenant::of(schema, key, "key")).await?.1))
    }

    /// The filter of a read, within the tenant that `key` names.
    pub(super) async fn filter(
        &self,
        key: Option<&RawValue>,
        filtered: Filtered,
    ) -> Result<Option<v1::Filter>> {
        let filter = self.typed(filtered.message()?).await?;
        match self.tenant(key).await? {
            Some(tenant) => tenant.narrow(filter).map(Some),
            None => Ok(filter),
        }
    }

    /// A filter whose parameters have the types of their columns.
    pub(super) async fn typed(&self, mut filter: Option<v1::Filter>) -> Result<Option<v1::Filter>> {
        if let Some(v1::Filter { form: Some(v1::filter::Form::Text(text)), parameters }) =
            &mut filter
        {
            self.respell(&[text.as_str()], parameters).await?;
        }
        Ok(filter)
    }

    pub(super) async fn respell(&self, expressions: &[&str], given: &mut Given) -> Result<()> {
        if !may_be_spelled(given) {
            return Ok(());
        }
        respell(&*self.schema().await?, expressions, given)
    }

    /// Answers a write of no rows, if its collection is there and the caller may write it.
    pub(super) async fn nothing<T: Default + serde::Serialize>(&self) -> Result<Reply> {
        self.schema().await.map(|_| Reply::of(&T::default()))
    }

    pub(super) fn options(&self, writing: &Writing) -> Option<v1::WriteOptions> {
        let request_id = self.request_id.clone();
        Some(v1::WriteOptions { request_id, timeout_ms: writing.timeout_ms })
    }
}
