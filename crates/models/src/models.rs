//! The models of a node, and which collection may use which.

use crate::endpoint::Endpoint;
use crate::local::{self, Allowance, Source};
use crate::model::{Model, Way};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use vicinal_access::{Object, Scope};
use vicinal_config::{Config, ConfigError};
use vicinal_types::limits::{EMBEDDED_BYTES_MAX, EMBEDDED_BYTES_WAITING_MAX, NAME_BYTES_MAX};
use vicinal_types::{Clock, Embedding, Error, Reason, Result};

/// The models of a node's configuration.
#[derive(Clone)]
pub struct Models {
    by_name: BTreeMap<String, Arc<Model>>,
    /// One permit for each byte of the vectors that requests wait for.
    room: Arc<Semaphore>,
}

/// Memory for the vectors of one request. It is given back when this is dropped.
pub struct Room {
    _bytes: OwnedSemaphorePermit,
}

impl Models {
    /// Reads the files that the settings of endpoints name, and looks at each `source`. It calls nobody.
    ///
    /// # Errors
    /// [`ConfigError::Value`] naming the model and its setting.
    pub fn check(config: &Config, clock: &Arc<dyn Clock>) -> Result<(), ConfigError> {
        for (name, settings) in &config.models {
            if settings.is_local() {
                Source::parse(&settings.source).map_err(|reason| cannot_run(name, &reason))?;
            } else {
                Endpoint::new(settings, Arc::clone(clock)).map_err(|error| error.of_model(name))?;
            }
        }
        Ok(())
    }

    /// Downloads and starts the models that have a `source`. It calls no endpoint.
    ///
    /// # Errors
    /// [`ConfigError::Value`] naming the model, and its wrong setting or why it cannot run.
    pub async fn start(
        config: &Config,
        allowance: Allowance,
        clock: &Arc<dyn Clock>,
    ) -> Result<Self, ConfigError> {
        let mut by_name = BTreeMap::new();
        for (name, settings) in &config.models {
            let mut settings = settings.clone();
            let way = if settings.is_local() {
                let runner = Box::pin(local::start(name, &mut settings, allowance)).await;
                Way::Child(runner.map_err(|reason| cannot_run(name, &reason))?)
            } else {
                let endpoint = Endpoint::new(&settings, Arc::clone(clock));
                Way::Endpoint(Box::new(endpoint.map_err(|error| error.of_model(name))?))
            };
            let model = Model::new(name, &settings, way, Arc::clone(clock));
            by_name.insert(name.clone(), Arc::new(model));
        }
        Ok(Self { by_name, room: Arc::new(Semaphore::new(EMBEDDED_BYTES_WAITING_MAX)) })
    }

    /// The models that a collection may use, or some collection of a database, by name.
    pub fn usable<'a>(&'a self, by: Object<'_>) -> Vec<&'a Arc<Model>> {
        let reaches = |scope: &Scope| scope.covers(by) || Scope::from(by).covers(scope.object());
        self.by_name.values().filter(|model| model.config().scopes.iter().any(reaches)).collect()
    }

    /// The model of a name, for a collection.
    ///
    /// # Errors
    /// `Invalid` if there is none, and `Denied` if its `for` leaves the collection out.
    pub fn named(&self, name: &str, collection: Object<'_>) -> Result<&Arc<Model>> {
        let model = self.any(name, collection)?;
        if model.is_reranker() {
            return Err(Error::invalid(format!(
                "model `{name}` is a reranker, and embeds nothing"
            )));
        }
        Ok(model)
    }

    /// The reranker of a name.
    ///
    /// # Errors
    /// As [`named`](Self::named).
    pub fn reranker(&self, name: &str, collection: Object<'_>) -> Result<&Arc<Model>> {
        let model = self.any(name, collection)?;
        if !model.is_reranker() {
            let cause = match model.config().is_local() {
                true => "its graph gives vectors",
                false => "its url does not end in /rerank",
            };
            return Err(Error::invalid(format!("model `{name}` is no reranker, since {cause}")));
        }
        Ok(model)
    }

    fn any(&self, name: &str, collection: Object<'_>) -> Result<&Arc<Model>> {
        let usable = self.usable(collection);
        if let Some(model) = usable.iter().find(|model| model.name() == name) {
            return Ok(model);
        }
        if self.by_name.contains_key(name) {
            return Err(Error::denied(format!(
                "model `{name}` is not for collection {collection}; its `for` in the server's configuration says which may use it"
            )));
        }
        let name: String = name.chars().take(NAME_BYTES_MAX).collect();
        let known = Vec::from_iter(usable.iter().map(|model| model.name())).join("`, `");
        let known = match known.is_empty() {
            true => {
                "none; `vicinal serve --model mini=Xenova/all-MiniLM-L6-v2` runs one".to_owned()
            }
            false => format!("`{known}`"),
        };
        Err(Error::invalid(format!(
            "the server's configuration has no model {name:?} under `models`; for collection {collection} there are {known}"
        )))
    }

    /// The model of a column.
    ///
    /// # Errors
    /// Those of [`named`](Self::named), and `Invalid` if the name stands for another model here.
    pub fn of_column(&self, embed: &Embedding, collection: Object<'_>) -> Result<&Arc<Model>> {
        let name = &embed.model;
        let recorded = &embed.own_name;
        if !self.by_name.contains_key(name) {
            return Err(Error::invalid(format!(
                "the server's configuration has no model {name:?} under `models`, and the vectors of collection {collection} are from {recorded:?}; start the server with that model, by `--model {name}=SOURCE` or in Python by `local(models=…)`"
            )));
        }
        let model = self.named(name, collection)?;
        let here = &model.config().model;
        if model.is_called(recorded) {
            return Ok(model);
        }
        Err(Error::invalid(format!(
            "model `{name}` is {here:?} in this server's configuration, but the vectors of collection {collection} are from {recorded:?}; correct the configuration, or add a column for the new model"
        )))
    }

    /// Why this node cannot embed for a column, as far as that is known without a call.
    pub fn fault(&self, embed: &Embedding, collection: Object<'_>) -> Option<String> {
        match self.of_column(embed, collection) {
            Ok(model) => model.failure(),
            Err(error) => Some(error.message().to_owned()),
        }
    }

    /// Reserves memory for this many elements of vectors.
    ///
    /// # Errors
    /// `Invalid` if they are too many for one request, and `Exhausted` if too many wait already.
    pub fn reserve(&self, elements: usize) -> Result<Room> {
        let (bytes, max) = (elements.saturating_mul(size_of::<f32>()), EMBEDDED_BYTES_MAX);
        let permits = u32::try_from(bytes).ok().filter(|_| bytes <= max).ok_or_else(|| {
            Error::invalid(format!(
                "the vectors for the texts of this request take {bytes} bytes, the limit is {max}; send fewer at once"
            ))
        })?;
        let taken = Arc::clone(&self.room).try_acquire_many_owned(permits);
        taken.map(|bytes| Room { _bytes: bytes }).map_err(|_| {
            let max = EMBEDDED_BYTES_WAITING_MAX;
            let reason = format!("requests already wait for {max} bytes of vectors from models");
            Error::exhausted(format!("{reason}; try again later"))
                .because(Reason::Busy)
                .retry_after(Duration::from_secs(1))
        })
    }

    /// The memory of the caches, and of the vectors that requests wait for.
    pub fn bytes(&self) -> u64 {
        let waiting = EMBEDDED_BYTES_WAITING_MAX - self.room.available_permits();
        waiting as u64 + self.by_name.values().map(|model| model.cache_bytes()).sum::<u64>()
    }

    /// The memory of the child processes.
    pub fn process_bytes(&self) -> u64 {
        self.by_name.values().map(|model| model.process_bytes()).sum()
    }

    /// Empties the caches of all models.
    pub fn forget_vectors(&self) {
        self.by_name.values().for_each(|model| model.forget_vectors());
    }
}

fn cannot_run(name: &str, reason: &str) -> ConfigError {
    ConfigError::Value {
        key: "models",
        reason: format!("has `{name}`, which cannot run: {reason}"),
    }
}
