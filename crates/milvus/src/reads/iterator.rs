//! The pages of a search iterator. The client carries all that says where one goes on.
//!
//! | a request has | it comes from | its page |
//! |---|---|---|
//! | nothing | any client, at first | has the size of the batch |
//! | a cursor | a client that knows cursors | has the size of the batch |
//! | `last_bound` | an older client | begins beyond that score, and ends after all hits of its own last one |
//!
//! The first page cannot tell the two kinds of clients apart, and may end among hits of one score.
//! An older client keeps only its token, so that has the cursor and the score of the first page. A
//! request with this score goes on at this cursor.

use super::find::{Finder, Found, replace_zeros};
use super::options;
use super::sub_search::SubSearch;
use super::walk::{Hits, Walk};
use crate::failure::{Failure, Outcome};
use crate::pairs;
use crate::proto::common::KeyValuePair;
use crate::proto::schema::SearchIteratorV2Results;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;

/// A token is never empty, or the client would take us for a server without such iterators.
const TOKEN_START: &str = "vicinal.";

/// What a request says of its page.
pub(super) struct Page {
    batch: usize,
    /// The token of its first page.
    id: Option<String>,
    last_bound: Option<f32>,
    cursor: Option<Vec<u8>>,
}

impl Page {
    /// None unless the search is of the iterator with tokens.
    pub(super) fn new(params: &[KeyValuePair]) -> Outcome<Option<Self>> {
        if !pairs::is_set(params, "search_iter_v2") {
            return Ok(None);
        }
        if options::integer(params, "offset")?.is_some_and(|offset| offset != 0) {
            return Err(Failure::invalid(
                "Setting an offset is not permitted when using a search iterator v2",
            ));
        }
        let batch = options::integer(params, "search_iter_batch_size")?;
        let batch = batch.ok_or_else(|| Failure::invalid("batch size is required"))?;
        let get = |key| pairs::get(params, key).filter(|text| !text.is_empty());
        let bound = |text: &str| {
            let bound = text.parse::<f32>().ok().filter(|bound| !bound.is_nan());
            bound
                .ok_or_else(|| Failure::invalid(format!("failed to parse input last bound {text}")))
        };
        let cursor = |text| {
            BASE64.decode(text).map_err(|_| Failure::invalid("invalid cursor of an iterator"))
        };
        Ok(Some(Self {
            batch: options::count("batch size", batch)? as usize,
            id: get("search_iter_id").map(str::to_owned),
            last_bound: get("search_iter_last_bound").map(bound).transpose()?,
            cursor: get("search_iter_cursor").map(cursor).transpose()?,
        }))
    }

    pub(super) async fn find(
        self,
        finder: &Finder<'_>,
        mut part: SubSearch,
    ) -> Outcome<(Found, SearchIteratorV2Results)> {
        if part.queries.values.len() != 1 {
            return Err(Failure::invalid("a search iterator takes one query"));
        }
        let is_zero = !replace_zeros(&mut part).is_empty();
        let (query, columns) = (&part.queries.values[0], &finder.outputs.columns);
        let start = |best| Walk::new(finder.reader, &part, query, best);
        let merit = |score| part.scale.merit(score);
        let (best, worst) = (merit(f32::MAX), merit(f32::MIN));
        let (first_bound, first_cursor) = self.id.as_deref().and_then(first_page).unzip();
        let (mut hits, cursor) = match (self.cursor, self.last_bound) {
            (None, Some(bound)) if first_bound == Some(bound) => {
                let mut walk = start(part.inner_radius)?;
                walk.resume(first_cursor.unwrap_or_default());
                (whole_scores(&mut walk, self.batch, first_bound, columns).await?, None)
            }
            (None, Some(bound)) => {
                let beyond = merit(bound).next_down().min(merit(part.inner_radius.unwrap_or(best)));
                let mut walk = start(Some(merit(beyond)))?;
                walk.cursor.take_if(|_| !beyond.is_finite());
                (whole_scores(&mut walk, self.batch, None, columns).await?, None)
            }
            (cursor, _) => {
                let mut walk = start(part.inner_radius)?;
                if let Some(cursor) = cursor {
                    walk.resume(cursor);
                }
                (walk.next(self.batch, columns).await?, walk.cursor)
            }
        };
        let mut last_bound = hits.scores.last().copied().or(self.last_bound).unwrap_or(best);
        if cursor.is_none() && first_bound == Some(last_bound) {
            // The walk is over, and a request with this score would go back to the second page.
            last_bound = worst;
        }
        if is_zero {
            hits.scores.fill(0.0);
        }
        let token = self.id.unwrap_or_else(|| token(last_bound, cursor.as_deref()));
        let cursor = cursor.map(|cursor| BASE64.encode(cursor)).unwrap_or_default();
        let counts = vec![hits.scores.len()];
        Ok((Found { hits, counts }, SearchIteratorV2Results { token, last_bound, cursor }))
    }
}

/// The next `batch` hits, and all further ones of the last score. They do not end with the score
/// `unfit`, unless the walk does.
async fn whole_scores(
    walk: &mut Walk<'_>,
    batch: usize,
    unfit: Option<f32>,
    columns: &[String],
) -> Outcome<Hits> {
    let mut hits = walk.next(batch + 1, columns).await?;
    loop {
        let scores = &hits.scores;
        let is_end = |at: &usize| scores[*at] != scores[at - 1] && Some(scores[at - 1]) != unfit;
        if let Some(end) = (batch..scores.len()).find(is_end) {
            return Ok(hits.pick(&Vec::from_iter(0..end)));
        }
        if walk.cursor.is_none() {
            return Ok(hits);
        }
        let more = walk.next(scores.len().max(1), columns).await?;
        hits.append(more)?;
        walk.check_size(hits.bytes)?;
    }
}

fn token(last_bound: f32, cursor: Option<&[u8]>) -> String {
    let bytes = cursor.map(|cursor| [&last_bound.to_le_bytes(), cursor].concat());
    format!("{TOKEN_START}{}", BASE64.encode(bytes.unwrap_or_default()))
}

/// The last score and the cursor of the first page, if another page followed it.
fn first_page(token: &str) -> Option<(f32, Vec<u8>)> {
    let bytes = BASE64.decode(token.strip_prefix(TOKEN_START)?).ok()?;
    let (score, cursor) = bytes.split_first_chunk()?;
    Some((f32::from_le_bytes(*score), cursor.to_vec()))
}
