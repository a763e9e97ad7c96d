//! The hits of one query, page by page and to any depth.

use super::options::refusal;
use super::query::Reader;
use super::rows::Rows;
use super::sub_search::SubSearch;
use super::vectors;
use crate::failure::{Failure, Outcome};
use bytes::Bytes;
use prost::Message as _;
use vicinal_api::v1;
use vicinal_types::limits::K_MAX;

/// Hits of the first page that is passed over. Each further one has four times as many.
const PASSED_FIRST: usize = 256;

/// Hits with their scores, the nearest first.
#[derive(Default)]
pub(super) struct Hits {
    pub(super) rows: Rows,
    pub(super) scores: Vec<f32>,
    /// What they took in our messages.
    pub(super) bytes: usize,
}

pub(super) struct Walk<'a> {
    reader: &'a Reader<'a>,
    part: &'a SubSearch,
    /// All that its pages share.
    request: v1::SearchRequest,
    /// Where the next page begins. None after the last.
    pub(super) cursor: Option<Vec<u8>>,
    /// The best score that is wanted, until the hits before it have been passed over.
    passing_to: Option<f32>,
}

impl Hits {
    pub(super) fn new(hits: v1::Hits, columns: &[String]) -> Outcome<Self> {
        let bytes = if columns.is_empty() {
            size_of::<(i64, f32)>() * hits.scores.len()
        } else {
            hits.encoded_len()
        };
        Ok(Self { rows: Rows::new(hits.ids, hits.columns, columns)?, scores: hits.scores, bytes })
    }

    pub(super) fn append(&mut self, other: Self) -> Outcome<()> {
        if self.scores.is_empty() {
            *self = other;
            return Ok(());
        }
        self.scores.extend(other.scores);
        self.bytes += other.bytes;
        self.rows.append(other.rows)
    }

    /// Moves some hits out, in this order.
    pub(super) fn pick(&mut self, hits: &[usize]) -> Self {
        let bytes = self.bytes / self.scores.len().max(1) * hits.len();
        Self {
            rows: self.rows.pick(hits),
            scores: hits.iter().map(|hit| self.scores[*hit]).collect(),
            bytes,
        }
    }
}

impl<'a> Walk<'a> {
    /// Starts at the hits that score `best` or worse.
    pub(super) fn new(
        reader: &'a Reader<'a>,
        part: &'a SubSearch,
        query: &Bytes,
        best: Option<f32>,
    ) -> Outcome<Self> {
        let field = &reader.view.fields[part.field];
        let mut request = v1::SearchRequest {
            database: reader.view.database().to_owned(),
            collection: reader.view.name().to_owned(),
            params: Some(part.params),
            options: Some(reader.options.clone()),
            filter: part.filter.clone(),
            radius: part.radius,
            ..Default::default()
        };
        if field.is_function_output {
            request.query = Some(text_query(field.text_index.as_deref(), query)?);
        } else if field.is_dense() {
            request.vector = Some(vectors::dense(part.queries.element, [query].into_iter()));
            (request.vector_column, request.inner_radius) = (field.column.clone(), best);
        } else {
            request.vector = Some(vectors::sparse([query].into_iter())?);
            request.vector_column.clone_from(&field.column);
        }
        let is_past = best
            .zip(part.radius)
            .is_some_and(|(best, end)| part.scale.merit(best) <= part.scale.merit(end));
        let cursor = (!query.is_empty() && !is_past).then(Vec::new);
        Ok(Self { reader, part, request, cursor, passing_to: best.filter(|_| !field.is_dense()) })
    }

    /// Goes on where a walk with the same request has stopped.
    pub(super) fn resume(&mut self, cursor: Vec<u8>) {
        (self.cursor, self.passing_to) = (Some(cursor), None);
    }

    /// The next `count` hits, or fewer at the end.
    pub(super) async fn next(&mut self, count: usize, columns: &[String]) -> Outcome<Hits> {
        if let Some(best) = self.passing_to.take() {
            self.pass_to(best).await?;
        }
        self.page(count, columns).await
    }

    /// Refuses to keep hits of so many bytes.
    pub(super) fn check_size(&self, bytes: usize) -> Outcome<()> {
        self.reader.check_size(bytes)
    }

    /// Only searches of dense vectors have an inner radius. Others read the better hits as well,
    /// without their columns.
    async fn pass_to(&mut self, best: f32) -> Outcome<()> {
        let (scale, mut count) = (self.part.scale, PASSED_FIRST);
        while let Some(start) = self.cursor.clone() {
            let scores = self.page(count, &[]).await?.scores;
            let better = scores.partition_point(|score| scale.merit(*score) > scale.merit(best));
            if better < scores.len() {
                self.cursor = Some(start);
                return self.page(better, &[]).await.map(drop);
            }
            count *= 4;
        }
        Ok(())
    }

    async fn page(&mut self, count: usize, columns: &[String]) -> Outcome<Hits> {
        let Some(cursor) = self.cursor.take_if(|_| count > 0) else { return Ok(Hits::default()) };
        let request = v1::SearchRequest {
            k: u32::try_from(count.min(K_MAX)).expect("a page is small"),
            columns: columns.to_vec(),
            cursor: Some(cursor),
            ..self.request.clone()
        };
        let answer = self.reader.cx.native.search(request).await.map_err(refusal)?;
        self.cursor = Some(answer.next).filter(|next| !next.is_empty());
        Hits::new(answer.hits.unwrap_or_default(), columns)
    }
}

/// The stage that ranks by the words of a query.
pub(super) fn text_query(index: Option<&str>, query: &Bytes) -> Outcome<v1::Query> {
    let text =
        str::from_utf8(query).map_err(|_| Failure::invalid("the text of a query is no UTF-8"))?;
    let text = v1::Text {
        text: text.to_owned(),
        index: index.unwrap_or_default().to_owned(),
        ..Default::default()
    };
    Ok(v1::Query { kind: Some(v1::query::Kind::Text(text)), ..Default::default() })
}
