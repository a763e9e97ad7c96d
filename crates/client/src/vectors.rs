//! The calls for models, and for columns with several vectors a row.

use crate::collection::Collection;
use crate::connect::Client;
use crate::error::Result;
use crate::link::Link;
use crate::probe::Feature;
use crate::proto;
use crate::spec::MultiSpec;
use vicinal_api::v1;

impl Client {
    /// Lists the models that a collection may use. It need not exist. The empty name stands for any
    /// collection of the database.
    ///
    /// # Errors
    /// Only the errors common to all calls.
    pub async fn list_models(&self, collection: &str) -> Result<Vec<proto::Model>> {
        let message = proto::ListModelsRequest {
            database: self.database(),
            collection: collection.to_owned(),
        };
        let send = |link: Link, request| async move {
            link.collections()
                .list_models(request)
                .await
                .map_err(|of| Feature::Ranking.explained(of))
        };
        Ok(self.call(message, send).await?.models)
    }

    /// Counts the tokens of up to 16,384 texts, by a model that the server runs. A text that the model
    /// would cut counts as one more than its `tokens_max`.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` for a model behind an endpoint.
    pub async fn count_tokens(
        &self,
        collection: &str,
        model: &str,
        texts: Vec<String>,
    ) -> Result<Vec<u32>> {
        let message = proto::CountTokensRequest {
            database: self.database(),
            collection: collection.to_owned(),
            model: model.to_owned(),
            texts,
        };
        let send = |link: Link, request| link.collections().count_tokens(request);
        Ok(self.call(message, send).await?.counts)
    }
}

impl Collection {
    /// Adds a nullable column with several vectors a row. [`drop_column`](Self::drop_column) drops
    /// it.
    ///
    /// # Errors
    /// `ALREADY_EXISTS` for its name; `INVALID_ARGUMENT` for its element type or metric.
    pub async fn add_multi_column(&self, column: MultiSpec) -> Result<()> {
        let multi = Some(column.nullable().message);
        self.add(v1::AddColumnRequest { multi, ..Default::default() }).await
    }
}
