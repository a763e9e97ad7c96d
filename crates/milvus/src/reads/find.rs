//! Has our handlers answer one part of a search.

use super::groups::Groups;
use super::options::{self, refusal};
use super::outputs::{self, Outputs};
use super::query::Reader;
use super::rows::{Cells, IDS, Key};
use super::sub_search::{Scale, SubSearch};
use super::vectors::{self, Queries};
use super::walk::{self, Hits, Walk};
use crate::failure::{Failure, Outcome};
use crate::proto::schema::template_array_value::Data;
use crate::proto::schema::template_value::Val;
use crate::proto::schema::{self, TemplateArrayValue, TemplateValue, i_ds::IdField};
use bytes::Bytes;
use std::collections::{HashMap, HashSet};
use vicinal_api::v1;
use vicinal_types::limits::HITS_MAX;

/// The hits of all queries, one query after another.
#[derive(Default)]
pub(super) struct Found {
    pub(super) hits: Hits,
    /// How many each query has.
    pub(super) counts: Vec<usize>,
}

/// Searches with what all parts of a request share.
#[derive(Clone, Copy)]
pub(super) struct Finder<'a> {
    pub(super) reader: &'a Reader<'a>,
    pub(super) outputs: &'a Outputs,
    /// Those of the outputs that come with the hits: all, or the first ones.
    pub(super) columns: &'a [String],
    pub(super) groups: Option<&'a Groups>,
}

impl Found {
    pub(super) fn push(&mut self, hits: Hits) -> Outcome<()> {
        self.counts.push(hits.scores.len());
        self.hits.append(hits)
    }
}

impl Finder<'_> {
    pub(super) async fn find(&self, mut part: SubSearch) -> Outcome<Found> {
        let zeros = replace_zeros(&mut part);
        let view = self.reader.view;
        let grouping =
            self.groups.map_or(Some((String::new(), 0)), |groups| groups.native(view, part.window));
        let mut found = match grouping {
            Some((column, size))
                if part.inner_radius.is_none() || view.fields[part.field].is_dense() =>
            {
                self.batch(part, column, size).await?
            }
            // Boxed, so that other searches do not carry this state.
            Some(_) | None => Box::pin(self.walked(&part)).await?,
        };
        let mut rest = &mut found.hits.scores[..];
        for (query, count) in found.counts.iter().enumerate() {
            let scores = rest.split_off_mut(..*count).expect("each hit has a score");
            if zeros.binary_search(&query).is_ok() {
                scores.fill(0.0);
            }
        }
        Ok(found)
    }

    /// The vectors or texts of the rows with these keys, as queries.
    pub(super) async fn queries_of(
        &self,
        part: &SubSearch,
        keys: &schema::IDs,
        within: Option<v1::Expression>,
    ) -> Outcome<Queries> {
        let (view, field) = (self.reader.view, &self.reader.view.fields[part.field]);
        let (asked, data): (Vec<_>, _) =
            match keys.id_field.clone().unwrap_or(IdField::IntId(Default::default())) {
                IdField::IntId(keys) => {
                    (keys.data.iter().copied().map(Key::Int).collect(), Data::LongData(keys))
                }
                IdField::StrId(keys) => {
                    (keys.data.iter().cloned().map(Key::Text).collect(), Data::StringData(keys))
                }
            };
        vectors::check_count(asked.len())?;
        if asked.iter().collect::<HashSet<_>>().len() < asked.len() {
            return Err(Failure::invalid("duplicate IDs found in search request"));
        }
        let list =
            TemplateValue { val: Some(Val::ArrayVal(TemplateArrayValue { data: Some(data) })) };
        let (text, templates) = (
            format!("{} in {{keys}}", view.key().name),
            HashMap::from([("keys".to_owned(), list)]),
        );
        let condition =
            options::condition(view, &text, &templates, &self.outputs.zone)?.within(within);
        let column = match &field.text_index {
            Some(index) => view.collection.spec.schema.text_index(index)?.columns[0].name.clone(),
            None => field.column.clone(),
        };
        let columns = Vec::from_iter(view.key_column.iter().cloned().chain([column]));
        let mut rows = self.reader.in_order(condition, &columns, None).await?;
        let places: HashMap<_, _> = (0..rows.len()).map(|row| (rows.key(IDS, row), row)).collect();
        let missing = Vec::from_iter(
            asked.iter().filter(|key| !places.contains_key(key)).map(Key::to_string),
        );
        if !missing.is_empty() {
            let missing = missing.join(" ");
            return Err(Failure::invalid(format!(
                "some of the provided primary key IDs do not exist: missing IDs = [{missing}]"
            )));
        }
        let column =
            rows.pick(&Vec::from_iter(asked.iter().map(|key| places[key]))).take(columns.len());
        let values = if let Cells::Vectors(vectors) = column.cells {
            vectors::as_declared(field, vectors)
        } else {
            outputs::strings(column.cells)?.into_iter().map(Bytes::from).collect()
        };
        let values = values
            .into_iter()
            .zip(column.valid)
            .map(|(value, is_valid)| if is_valid { value } else { Bytes::new() });
        Ok(Queries { values: values.collect(), element: vectors::declared_element(field) })
    }

    /// Sends all queries in one request.
    async fn batch(&self, part: SubSearch, group_by: String, group_size: u32) -> Outcome<Found> {
        let (view, columns) = (self.reader.view, self.columns);
        let (field, all) = (&view.fields[part.field], &part.queries.values);
        let given = || all.iter().filter(|query| !query.is_empty());
        let mut request = v1::SearchBatchRequest {
            database: view.database().to_owned(),
            collection: view.name().to_owned(),
            k: part.window.limit,
            offset: part.window.offset,
            columns: columns.to_vec(),
            params: Some(part.params),
            options: Some(self.reader.options.clone()),
            filter: part.filter,
            radius: part.radius,
            inner_radius: part.inner_radius,
            group_by,
            group_size,
            ..Default::default()
        };
        if field.is_function_output {
            let queries = given().map(|query| walk::text_query(field.text_index.as_deref(), query));
            request.queries = queries.collect::<Outcome<_>>()?;
        } else {
            request.vector_column.clone_from(&field.column);
            request.vectors = Some(match field.is_dense() {
                true => vectors::dense(part.queries.element, given()),
                false => vectors::sparse(given())?,
            });
        }
        let mut results = if given().next().is_some() {
            self.reader.cx.native.search_batch(request).await.map_err(refusal)?.results.into_iter()
        } else {
            Vec::new().into_iter()
        };
        let mut found = Found::default();
        for query in all {
            let hits = if query.is_empty() { None } else { results.next() };
            found.push(Hits::new(hits.unwrap_or_default(), columns)?)?;
        }
        Ok(found)
    }

    /// Walks the hits of each query, for what a single request cannot ask.
    async fn walked(&self, part: &SubSearch) -> Outcome<Found> {
        check_hit_count(self.hit_count(part))?;
        let (mut found, columns) = (Found::default(), self.columns);
        for query in &part.queries.values {
            let mut walk = Walk::new(self.reader, part, query, part.inner_radius)?;
            found.push(if let Some(groups) = self.groups {
                groups.gather(&mut walk, part.window, columns).await?
            } else {
                walk.next(part.window.offset as usize, &[]).await?;
                walk.next(part.window.limit as usize, columns).await?
            })?;
            self.reader.check_size(found.hits.bytes)?;
        }
        Ok(found)
    }

    /// The most hits that a part takes.
    pub(super) fn hit_count(&self, part: &SubSearch) -> usize {
        let size = self.groups.map_or(1, |groups| groups.size as usize);
        part.queries.values.len() * part.window.depth() as usize * size
    }
}

pub(super) fn check_hit_count(count: usize) -> Outcome<()> {
    if count <= HITS_MAX {
        return Ok(());
    }
    Err(Failure::invalid(format!(
        "the search asks for {count} hits, more than the {HITS_MAX} of one request; send fewer queries at once"
    )))
}

/// Under COSINE, Milvus gives every row the score 0 for a query of zeros, which we refuse. So any
/// rows are the nearest, and another query finds some. Returns the places of such queries.
pub(super) fn replace_zeros(part: &mut SubSearch) -> Vec<usize> {
    let mut places = Vec::new();
    if part.scale != Scale::Cosine {
        return places;
    }
    for (at, query) in part.queries.values.iter_mut().enumerate() {
        if !query.is_empty() && vectors::is_zero(part.queries.element, query) {
            // These bytes are a small positive float of every width.
            *query =
                if part.radius.is_none() { vec![0x3c; query.len()].into() } else { Bytes::new() };
            places.push(at);
        }
    }
    places
}
