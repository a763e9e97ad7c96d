//! Puts vectors in the place of the texts of a search. Other nodes get only the vectors.

use super::partial::without_texts;
use super::{Asking, circle_of, is_blank, object_of, waited};
use crate::convert::{self, Found, Inquiry};
use crate::handlers::Service;
use std::collections::BTreeMap;
use vicinal_api::v1;
use vicinal_api::v1::query::Kind;
use vicinal_engine::CollectionHandle;
use vicinal_gate::Call;
use vicinal_models::{Job, Room, Vector};
use vicinal_types::{ColumnType, Embedding, Error, ErrorKind, Result, limits};
use xxhash_rust::xxh3::xxh3_64;

/// How often a search begins anew because its name has got another model meanwhile.
const BEGINNINGS_MAX: usize = 3;

/// The column that a text is searched in.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ModelColumn {
    column: String,
    dim: usize,
    model: [String; 3],
}

/// The outcome of embedding a request's texts.
#[derive(Default)]
struct Made {
    work: Vec<v1::ModelWork>,
    /// What a cursor begins with: the hash of its text and model, and the vector. A model need not
    /// give the same bits twice, and pages must.
    cursor_start: Vec<u8>,
    /// Kept until the search has ended.
    rooms: Vec<Room>,
    /// A line for each stage that is left out, because its model has failed.
    missing: Vec<String>,
}

impl Service {
    /// Embeds and searches. The name is resolved for each of the two, so it is looked at once more.
    pub(in crate::handlers) async fn search_by_texts(
        &self,
        call: &Call,
        mut inquiry: Inquiry,
    ) -> Result<Found> {
        for _ in 0..BEGINNINGS_MAX {
            let mut sent = inquiry.clone();
            let cancel = self
                .local
                .cancel(call, sent.batch.options.as_ref().map_or(0, |options| options.timeout_ms));
            let mut found = self.columns(call, &mut sent);
            if found.is_err() && !self.router.is_alone() {
                cancel.wait(self.router.try_to_catch_up(call)).await?;
                found = self.columns(call, &mut sent);
            }
            let (collection, columns) = found?;
            let asking = Asking { call, cancel: &cancel, collection: &collection };
            let (made, failure) = self.embed_or_prune(asking, &columns, &mut sent).await?;
            let answer = match sent.page_by_vector() {
                Ok(()) => self.read_reranked(asking, sent).await,
                Err(error) => Err(error),
            };
            // A formula may need the stage that is left out.
            let answer = answer.map_err(|error| {
                failure.filter(|_| error.kind() == ErrorKind::Invalid).unwrap_or(error)
            });
            if self.columns(call, &mut inquiry)?.1 == columns {
                return Ok(made.added_to(answer?));
            }
        }
        Err(Error::unavailable(format!(
            "the model of the search changed {BEGINNINGS_MAX} times while it ran; try again"
        )))
    }

    /// Embeds the texts. For a partial answer the model gets half of the time, and its stages are left
    /// out if it fails. Its error is then returned too.
    async fn embed_or_prune(
        &self,
        asking: Asking<'_>,
        columns: &[ModelColumn],
        inquiry: &mut Inquiry,
    ) -> Result<(Made, Option<Error>)> {
        // A plan cannot say that a stage is missing, and pages would not fit together.
        let may_lack_stage = inquiry.explain.is_none() && inquiry.cursor.is_none();
        let is_partial = may_lack_stage && convert::partial_ok_in(inquiry.batch.options.as_ref());
        let rest = is_partial.then(|| without_texts(&inquiry.batch.queries)).flatten();
        let embedding = self.embed_queries(asking, columns, inquiry);
        let Some((trees, names)) = rest else { return Ok((embedding.await?, None)) };
        let late =
            |_| Err(Error::unavailable("its model did not answer in half of the search's time"));
        let error = match tokio::time::timeout(asking.cancel.cancel().time_left() / 2, embedding)
            .await
            .unwrap_or_else(late)
        {
            Err(error) if matches!(error.kind(), ErrorKind::Unavailable | ErrorKind::Exhausted) => {
                error
            }
            outcome => return Ok((outcome?, None)),
        };
        inquiry.batch.queries = trees;
        let missing = names.iter().map(|name| format!("{name} is left out: {error}")).collect();
        Ok((Made { missing, ..Made::default() }, Some(error)))
    }

    /// Checks the caller's right and the texts. Returns the column of each.
    fn columns(
        &self,
        call: &Call,
        Inquiry { batch, .. }: &mut Inquiry,
    ) -> Result<(CollectionHandle, Vec<ModelColumn>)> {
        let collection = call.collection(&self.local.engine, &batch.database, &batch.collection)?;
        let stages = stages_with_texts(&mut batch.queries);
        let (count, max) = (stages.len(), limits::QUERIES_MAX);
        if count > max {
            return Err(Error::invalid(format!("{count} texts are more than the limit of {max}")));
        }
        let target = |stage: &mut v1::Nearest| {
            check_text(stage)?;
            let (column, embed) = collection.spec.schema.embedded_column(&stage.column)?;
            let ColumnType::Vector(kind) = column.kind else { unreachable!("schemas check it") };
            let Embedding { model, own_name, query_prefix, .. } = embed;
            let model = [model, own_name, query_prefix].map(String::clone);
            Ok(ModelColumn { column: column.name.clone(), dim: kind.dim(), model })
        };
        let columns = stages.into_iter().map(target).collect::<Result<_>>()?;
        Ok((collection, columns))
    }

    async fn embed_queries(
        &self,
        Asking { call, cancel, collection }: Asking<'_>,
        columns: &[ModelColumn],
        inquiry: &mut Inquiry,
    ) -> Result<Made> {
        let mut by_column = BTreeMap::<_, Vec<_>>::new();
        for (target, stage) in columns.iter().zip(stages_with_texts(&mut inquiry.batch.queries)) {
            by_column.entry(target).or_default().push(stage);
        }
        let circle = &circle_of(collection);
        let (mut made, mut cursor) =
            (Made::default(), inquiry.cursor.as_mut().filter(|_| columns.len() == 1));
        for (target, stages) in by_column {
            let (_, embed) = collection.spec.schema.embedded_column(&target.column)?;
            let model = self.models.of_column(embed, object_of(collection))?;
            made.rooms.push(self.models.reserve(stages.len() * target.dim)?);
            let texts = Vec::from_iter(stages.iter().map(|stage| stage.text()));
            let hash = target.hash(texts[0]);
            let start = self.local.clock.now();
            let (vectors, cached) = match cursor.as_mut().filter(|cursor| !cursor.is_empty()) {
                Some(cursor) => (vec![take_vector(cursor, hash, target.dim)?], 1),
                None => {
                    let (prefix, time_left) = (&embed.query_prefix, cancel.cancel().time_left());
                    let (dim, fingerprint) = (target.dim, &embed.fingerprint);
                    let job = Job { texts: &texts, prefix, dim, time_left, circle, fingerprint };
                    let some = waited(call, cancel, model.queries(job)).await?;
                    if let Some((at, reason)) = some.refused.first() {
                        let bytes = texts[*at].len();
                        let what = format!("a text of {bytes} bytes was refused: {reason}");
                        return Err(Error::invalid(what));
                    }
                    (Vec::from_iter(some.vectors.into_iter().flatten()), some.cached)
                }
            };
            let small = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
            made.work.push(v1::ModelWork {
                column: target.column.clone(),
                model: embed.model.clone(),
                texts: small(texts.len()),
                cached: small(cached),
                us: self.local.clock.now().saturating_duration_since(start).as_secs_f64() * 1e6,
            });
            let elements = vectors[0].iter().flat_map(|element| element.to_le_bytes());
            made.cursor_start = hash.into_iter().chain(elements).collect();
            for (stage, vector) in stages.into_iter().zip(vectors) {
                put_vector(stage, target, &vector);
            }
        }
        Ok(made)
    }
}

impl ModelColumn {
    fn hash(&self, text: &str) -> [u8; 8] {
        let [_, own_name, prefix] = &self.model;
        xxh3_64([own_name, prefix, text].join("\0").as_bytes()).to_le_bytes()
    }
}

impl Made {
    fn added_to(self, mut found: Found) -> Found {
        if let Some(plan) = &mut found.plan {
            plan.models = self.work;
        }
        if !found.next.is_empty() {
            found.next = [self.cursor_start, found.next].concat();
        }
        if let Some(report) = found.batch.report.as_mut().filter(|_| !self.missing.is_empty()) {
            report.recall = None;
        }
        found.batch.missing_rows.extend(self.missing);
        found
    }
}

/// Whether this node is to call a model. For a forwarded search, the first node has done so.
pub(in crate::handlers) fn has_texts(call: &Call, trees: &[v1::Query]) -> bool {
    let has = |stage: &v1::Query| {
        matches!(&stage.kind, Some(Kind::Nearest(nearest)) if nearest.text.is_some())
            || matches!(&stage.kind, Some(Kind::Rerank(rerank)) if !rerank.model.is_empty())
            || has_texts(call, &stage.inputs)
    };
    trees.iter().any(has) && call.forwarded().is_none()
}

fn stages_with_texts(trees: &mut [v1::Query]) -> Vec<&mut v1::Nearest> {
    let (mut waiting, mut found) = (Vec::from_iter(trees.iter_mut().rev()), Vec::new());
    while let Some(v1::Query { kind, inputs, .. }) = waiting.pop() {
        if let Some(Kind::Nearest(nearest)) = kind
            && nearest.text.is_some()
        {
            found.push(nearest);
        }
        waiting.extend(inputs.iter_mut().rev());
    }
    found
}

fn check_text(stage: &v1::Nearest) -> Result<()> {
    let (bytes, max) = (stage.text().len(), limits::QUERY_TEXT_BYTES_MAX);
    Err(Error::invalid(if stage.vector.is_some() {
        "a stage has a vector or a text to embed, not both".to_owned()
    } else if bytes > max {
        format!("the text to embed has {bytes} bytes, the limit is {max}")
    } else if is_blank(stage.text()) {
        "the text to embed is blank".to_owned()
    } else {
        return Ok(());
    }))
}

fn put_vector(stage: &mut v1::Nearest, target: &ModelColumn, vector: &[f32]) {
    let data = Some(v1::vectors::Data::Floats(v1::FloatValues { values: vector.to_vec() }));
    stage.vector = Some(v1::Vectors { data, ..Default::default() });
    (stage.text, stage.column) = (None, target.column.clone());
}

/// Takes the vector off the start of a cursor.
fn take_vector(cursor: &mut Vec<u8>, hash: [u8; 8], dim: usize) -> Result<Vector> {
    let parts = cursor.strip_prefix(&hash).and_then(|rest| rest.split_at_checked(4 * dim));
    let Some((elements, rest)) = parts.filter(|(_, rest)| !rest.is_empty()) else {
        return Err(Error::invalid(
            "the cursor is not of a search for this text by this model; begin with an empty one",
        ));
    };
    let vector = elements.as_chunks().0.iter().copied().map(f32::from_le_bytes).collect();
    *cursor = rest.to_vec();
    Ok(vector)
}
