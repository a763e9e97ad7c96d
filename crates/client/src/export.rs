//! Reading a whole collection as it was at one moment.

use crate::aim::Aim;
use crate::changes::Cursor;
use crate::collection::Collection;
use crate::connect::Client;
use crate::error::{Error, Result};
use crate::failed::Failed;
use crate::filter::Filter;
use crate::link::Link;
use crate::renewal::Renewed;
use crate::rows::Rows;
use crate::spec::CollectionSpec;
use crate::{convert, proto, unfrozen};
use tonic::codegen::http::uri::PathAndQuery;
use vicinal_api::SizedCodec;

/// The declaration and the rows of a collection as they were when the export began.
/// Dropping it ends the export. So does the end of the caller's key or rights, unless
/// [`key_from`](crate::ClientBuilder::key_from) gives a new key in time.
///
/// ```no_run
/// # async fn copy(from: vicinal_client::Collection, to: vicinal_client::Client) -> Result<(), vicinal_client::Error> {
/// let mut export = from.export().await?;
/// to.create(export.declaration()).await?;
/// while let Some(rows) = export.next_page().await? {
///     to.collection(&export.spec().name).insert(rows).await?;
/// }
/// # Ok(())
/// # }
/// ```
#[derive(Debug)]
pub struct Export {
    client: Client,
    answers: Renewed<unfrozen::ExportResponse>,
    declaration: CollectionSpec,
    spec: proto::CollectionSpec,
    tiering: proto::Tiering,
    texts: proto::TextIndexes,
    sparse: Vec<proto::SparseColumn>,
    multi: Vec<proto::MultiColumn>,
    embeddings: Vec<proto::EmbeddedColumn>,
    scaling: proto::Scaling,
    index_dimensions: Vec<proto::IndexDimensions>,
    cursor: Vec<u8>,
    row_count: u64,
    received_count: u64,
    missing_rows: Vec<String>,
}

impl Collection {
    /// Begins an export of all rows. It has no time limit.
    ///
    /// # Errors
    /// `NOT_FOUND` if there is no such collection; `RESOURCE_EXHAUSTED` if too many exports run.
    pub async fn export(&self) -> Result<Export> {
        self.export_with(None, proto::ReadOptions::default()).await
    }

    /// Begins an export of the rows that pass. A timeout in `options` covers the whole export.
    ///
    /// # Errors
    /// As [`export`](Self::export), and `INVALID_ARGUMENT` for the filter.
    pub async fn export_with(
        &self,
        filter: Option<Filter>,
        mut options: proto::ReadOptions,
    ) -> Result<Export> {
        let client = self.client().clone().with_timeout(None);
        let filter = filter.map(Filter::into_message);
        let Aim(target) = client.aim_read(self.name(), &mut options, filter.as_ref());
        let message = proto::ExportRequest {
            database: client.database(),
            collection: self.name().to_owned(),
            filter,
            options: Some(options),
        };
        let send = |link: Link, request| async move {
            let path = PathAndQuery::from_static("/vicinal.v1.Rows/Export");
            let mut stub = link.clone().dynamic().await?;
            let answer = stub.server_streaming(request, path, SizedCodec::default()).await?;
            Ok(Renewed::export(link, answer))
        };
        client.refresh_key().await;
        let mut answers = client.call_at(target.as_ref(), message, send).await?;
        let head = client.answer(answers.message().await.map(tonic::Response::new))?;
        let Some(unfrozen::ExportResponse {
            spec: Some(spec),
            tiering,
            texts,
            sparse,
            multi,
            embeddings,
            scaling,
            index_dimensions,
            row_count,
            missing_rows,
            read_at,
            cursor,
            ..
        }) = head
        else {
            return Err(client.answer_error("an export begins without its declaration"));
        };
        client.advance_session(&read_at);
        Ok(Export {
            client,
            answers,
            spec: convert::current(&spec),
            declaration: CollectionSpec::whole(spec),
            tiering: tiering.unwrap_or_default(),
            texts: texts.unwrap_or_default(),
            sparse: sparse.unwrap_or_default().columns,
            multi: multi.unwrap_or_default().columns,
            embeddings,
            scaling: scaling.unwrap_or_default(),
            index_dimensions,
            row_count,
            received_count: 0,
            cursor,
            missing_rows,
        })
    }
}

impl Export {
    /// The collection's declaration, without its [tier](Self::tiering), its
    /// [text indexes](Self::texts), its [sparse columns](Self::sparse), its columns with
    /// [several vectors a row](Self::multi), its [models](Self::embeddings) and its
    /// [shard key](Self::scaling).
    pub fn spec(&self) -> &proto::CollectionSpec {
        &self.spec
    }

    /// The collection's tier and far columns.
    pub fn tiering(&self) -> &proto::Tiering {
        &self.tiering
    }

    /// The vector columns whose indexes have only the first dimensions.
    pub fn index_dimensions(&self) -> &[proto::IndexDimensions] {
        &self.index_dimensions
    }

    /// The collection's text indexes.
    pub fn texts(&self) -> &proto::TextIndexes {
        &self.texts
    }

    /// The collection's sparse columns.
    pub fn sparse(&self) -> &[proto::SparseColumn] {
        &self.sparse
    }

    /// The collection's columns with several vectors a row.
    pub fn multi(&self) -> &[proto::MultiColumn] {
        &self.multi
    }

    /// The collection's vector columns that have a model.
    pub fn embeddings(&self) -> &[proto::EmbeddedColumn] {
        &self.embeddings
    }

    /// The collection's shard key, splits and replication.
    pub fn scaling(&self) -> &proto::Scaling {
        &self.scaling
    }

    /// The whole declaration, to make the same collection elsewhere.
    pub fn declaration(&self) -> CollectionSpec {
        self.declaration.clone()
    }

    /// Where the [feed](Collection::changes) goes on from exactly these rows.
    ///
    /// # Errors
    /// [`Error::Invalid`] if the server gave none.
    pub fn cursor(&self) -> Result<Cursor> {
        let none = || {
            Error::Invalid(
                "the export has no cursor; upgrade all nodes, and export all shards".to_owned(),
            )
        };
        (!self.cursor.is_empty()).then(|| Cursor(self.cursor.clone())).ok_or_else(none)
    }

    /// How many rows all pages have together.
    pub fn row_count(&self) -> u64 {
        self.row_count
    }

    /// With `partial_ok`: a line for each damaged segment whose rows are left out.
    pub fn missing_rows(&self) -> &[String] {
        &self.missing_rows
    }

    /// The next rows, with all columns. Returns none once every row has arrived.
    ///
    /// # Errors
    /// Those of any call. An export cannot be continued after an error; begin another.
    pub async fn next_page(&mut self) -> Result<Option<Rows>> {
        let client = &self.client;
        let answer = self.answers.message().await;
        let answer = answer.map_err(|status| Failed::new(&status, client.address()))?;
        let Some(answer) = answer else {
            let (received, all) = (self.received_count, self.row_count);
            if received == all {
                return Ok(None);
            }
            return Err(
                client.answer_error(format!("an export of {all} rows ends after {received}"))
            );
        };
        let rows = answer.rows.unwrap_or_default();
        let rows = Rows::from_parts(rows.ids, rows.columns)
            .map_err(|reason| client.answer_error(reason))?;
        self.received_count += rows.len() as u64;
        Ok(Some(rows))
    }
}
