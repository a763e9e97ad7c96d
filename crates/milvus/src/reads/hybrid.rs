//! Runs the searches of a ranker side by side, and reads columns only for the rows that it keeps.

use super::find::{self, Finder, Found};
use super::ranker::Ranker;
use super::rows::{IDS, Key, Rows};
use super::sub_search::{self, SubSearch};
use crate::failure::Outcome;
use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use std::collections::BTreeMap;
use vicinal_api::v1;
use vicinal_types::limits::FETCH_ROWS_MAX;
use vicinal_types::{Ids, TenantKey};

/// Searches of one request that are under way at once. It may have a thousand.
const SIDE_BY_SIDE_MAX: usize = 8;

/// Answers the searches, and joins their hits.
pub(super) async fn ranked(
    finder: Finder<'_>,
    parts: Vec<SubSearch>,
    ranker: &Ranker,
) -> Outcome<Found> {
    find::check_hit_count(parts.iter().map(|part| finder.hit_count(part)).sum())?;
    if let Some(count) = ranker.column_count.filter(|count| *count < finder.columns.len()) {
        let mut found =
            joined(Finder { columns: &finder.columns[..count], ..finder }, parts.clone(), ranker)
                .await?;
        if let Some(rows) = whole_rows(finder, &found.hits.rows, ranker.tenant).await? {
            found.hits.rows = rows;
            return Ok(found);
        }
        // A hit was deleted meanwhile. Columns that come with their searches cannot be missed.
    }
    joined(finder, parts, ranker).await
}

async fn joined(finder: Finder<'_>, parts: Vec<SubSearch>, ranker: &Ranker) -> Outcome<Found> {
    let decimals = Vec::from_iter(parts.iter().map(|part| part.decimals));
    let searches = Vec::from_iter(parts.into_iter().map(|part| finder.find(part)));
    let mut searches = stream::iter(searches).buffered(SIDE_BY_SIDE_MAX);
    let (mut answers, mut bytes) = (Vec::new(), 0);
    while let Some(mut found) = searches.try_next().await? {
        sub_search::round(&mut found.hits.scores, decimals[answers.len()]);
        bytes += found.hits.bytes;
        finder.reader.check_size(bytes)?;
        answers.push(found);
    }
    ranker.rank(answers, finder.groups)
}

/// The hits with all columns, unless one of them is gone. `tenant` is the place of the shard key.
async fn whole_rows(
    finder: Finder<'_>,
    hits: &Rows,
    tenant: Option<usize>,
) -> Outcome<Option<Rows>> {
    let mut by_tenant = BTreeMap::<_, Vec<_>>::new();
    for hit in 0..hits.len() {
        by_tenant
            .entry(tenant.map_or(Key::Null, |place| hits.key(place, hit)))
            .or_default()
            .push(hit);
    }
    let (mut rows, mut places, mut bytes) = (Rows::default(), vec![0; hits.len()], 0);
    for (tenant, own) in by_tenant {
        let key = match tenant {
            Key::Null => None,
            Key::Int(key) => Some(v1::Value::from(TenantKey::Int(key))),
            Key::Text(key) => Some(TenantKey::Str(key).into()),
        };
        for own in own.chunks(FETCH_ROWS_MAX) {
            let (read, read_bytes) =
                finder.reader.get(ids_of(hits, own).into(), key.clone(), finder.columns).await?;
            if read.len() < own.len() {
                return Ok(None);
            }
            bytes += read_bytes;
            finder.reader.check_size(bytes)?;
            own.iter().zip(rows.len()..).for_each(|(hit, place)| places[*hit] = place);
            rows.append(read)?;
        }
    }
    Ok(Some(rows.pick(&places)))
}

fn ids_of(hits: &Rows, picked: &[usize]) -> Ids {
    let (mut ints, mut texts) = (Vec::new(), Vec::new());
    for hit in picked {
        match hits.key(IDS, *hit) {
            Key::Int(id) => ints.push(id),
            Key::Text(id) => texts.push(id),
            Key::Null => unreachable!("every row has an id"),
        }
    }
    if texts.is_empty() { Ids::Int(ints) } else { Ids::Str(texts) }
}
