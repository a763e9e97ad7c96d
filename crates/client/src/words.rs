//! The calls for text indexes and sparse columns.

use crate::collection::Collection;
use crate::connect::Client;
use crate::error::Result;
use crate::link::Link;
use crate::spec::{SparseSpec, TextSpec};
use crate::{convert, proto};
use tonic::{Code, Status};
use vicinal_api::v1;

impl Collection {
    /// Adds a text index while the collection is read and written.
    ///
    /// # Errors
    /// `ALREADY_EXISTS` for its name; `INVALID_ARGUMENT` for its columns or settings.
    pub async fn add_text_index(&self, index: TextSpec) -> Result<()> {
        self.add(v1::AddColumnRequest { text: Some(index.message), ..Default::default() }).await
    }

    /// Drops a text index. Its columns stay.
    ///
    /// # Errors
    /// `NOT_FOUND` if it is not there; `INVALID_ARGUMENT` if nothing would be left to search by.
    pub async fn drop_text_index(&self, index: &str) -> Result<()> {
        let client = self.client();
        let message = v1::DropColumnRequest {
            database: client.database(),
            collection: self.name().to_owned(),
            column: String::new(),
            options: client.write_options().as_ref().map(convert::current),
            text: index.to_owned(),
        };
        let (path, probe) = ("/vicinal.v1.Collections/DropColumn", client.words_probe(self.name()));
        let _: proto::DropColumnResponse = client.declare(path, message, Some(probe)).await?;
        Ok(())
    }

    /// Adds a nullable sparse column. [`drop_column`](Self::drop_column) drops it.
    ///
    /// # Errors
    /// `ALREADY_EXISTS` for its name; `INVALID_ARGUMENT` for its element type.
    pub async fn add_sparse_column(&self, column: SparseSpec) -> Result<()> {
        let sparse = Some(column.nullable().message);
        self.add(v1::AddColumnRequest { sparse, ..Default::default() }).await
    }

    /// Returns the words that a text index makes of a text. `None` is the default index.
    ///
    /// # Errors
    /// A refusal if there is no such index, or if the text has more than 64 KiB.
    pub async fn analyze(&self, text: &str, index: Option<&str>) -> Result<proto::AnalyzeResponse> {
        let message = proto::AnalyzeRequest {
            database: self.client().database(),
            collection: self.name().to_owned(),
            index: index.unwrap_or_default().to_owned(),
            text: text.to_owned(),
        };
        let send = |link: Link, request| async move {
            link.search().analyze(request).await.map_err(explained)
        };
        self.client().call(message, send).await
    }
}

impl Client {
    /// A request that only a server with text indexes and sparse columns understands.
    pub(crate) fn words_probe(&self, collection: &str) -> proto::AnalyzeRequest {
        let (database, collection) = (self.database(), collection.to_owned());
        proto::AnalyzeRequest { database, collection, ..Default::default() }
    }

    /// Sends a change of a declaration. A server ignores the fields that it does not know, so the
    /// probe goes first, to the same node.
    pub(crate) async fn declare<Q, A>(
        &self,
        path: &'static str,
        message: Q,
        probe: Option<proto::AnalyzeRequest>,
    ) -> Result<A>
    where
        Q: prost::Message + Clone + 'static,
        A: prost::Message + Default + 'static,
    {
        // With these, a server shows that it knows the call.
        const UNDERSTOOD: [Code; 4] = [
            Code::NotFound,
            Code::InvalidArgument,
            Code::FailedPrecondition,
            Code::PermissionDenied,
        ];
        let send = |link: Link, request| {
            let probe = probe.clone().map(|probe| self.request(probe));
            async move {
                if let Some(probe) = probe
                    && let Err(status) = link.clone().search().analyze(probe).await
                    && !UNDERSTOOD.contains(&status.code())
                {
                    return Err(explained(status));
                }
                link.unary(path, request).await
            }
        };
        self.call(message, send).await
    }
}

fn explained(status: Status) -> Status {
    if status.code() != Code::Unimplemented {
        return status;
    }
    Status::unimplemented("the server knows no text indexes or sparse columns; upgrade it")
}
