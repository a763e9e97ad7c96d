//! Trees and groups over several parts. The engine's [`Rounds`] says what to ask, and ranks. Here the
//! rounds are carried, and the columns of the hits are put together.

use std::collections::HashMap;
use std::time::Duration;

use prost::Message as _;
use tokio::runtime::{Handle, RuntimeFlavor};
use vicinal_api::v1;
use vicinal_engine::{CollectionHandle, Rounds, Search, SearchMemory, TreeAnswer};
use vicinal_types::{Result, ScalarValue};

use super::columns::{self, Block};
use super::reports::{both_rounds, report};
use super::{lines, malformed};
use crate::convert::{self, Found, Inquiry};
use crate::local::concealment;
use crate::route::read::Ask;

/// Longer replies may take milliseconds to rank, most of all if they are vectors for diversity.
const SHORT_REPLIES_BYTES: usize = 1 << 20;

/// Sends the tasks of each round with the search itself.
pub(super) async fn of_trees(
    collection: &CollectionHandle,
    mut rounds: Rounds,
    mut inquiry: Inquiry,
    ask: &Ask<'_, Inquiry>,
) -> Result<Found> {
    let mut heard = Vec::new();
    let memory = rounds.memory();
    while let Some(tasks) = rounds.ask()? {
        inquiry.batch.round = tasks;
        let mut answers = ask(inquiry.clone()).await?;
        let replies = Vec::from_iter(answers.iter_mut().map(Found::take_reply));
        hear(&mut rounds, &Vec::from_iter(replies.iter().map(Vec::as_slice)))?;
        charge(&answers, &memory)?;
        heard.push(answers);
    }
    match inquiry.explain {
        Some(_) => Ok(Found::of_plan(explained(collection, rounds.finish()?, heard))),
        None => with_columns(collection, rounds.finish()?, &heard),
    }
}

/// Goes on from the parts' `first` answers to a search for groups by dense vectors. Its rounds are plain
/// searches, so they bring the columns along, and nodes without trees can take part.
pub(super) async fn of_groups(
    collection: &CollectionHandle,
    search: Search,
    first: Vec<Found>,
    mut inquiry: Inquiry,
    ask: &Ask<'_, Inquiry>,
    memory: &SearchMemory,
) -> Result<Found> {
    let mut rounds = collection.rounds_of_groups(search, first[0].batch.results.len())?;
    let keys_out = |keys: Vec<Option<ScalarValue>>| v1::GroupKeys {
        keys: keys.into_iter().map(|key| key.map(Into::into).unwrap_or_default()).collect(),
    };
    let mut heard = vec![first];
    loop {
        let parts = heard[heard.len() - 1]
            .iter()
            .map(|found| found.batch.results.iter().map(convert::part_hits_in).collect());
        let Some(keys) = rounds.hear_hits(&parts.collect::<Result<Vec<_>>>()?)? else {
            return with_columns(collection, rounds.finish()?, &heard);
        };
        (inquiry.batch.offset, inquiry.batch.only_groups) =
            (0, keys.into_iter().map(keys_out).collect());
        let answers = ask(inquiry.clone()).await?;
        charge(&answers, memory)?;
        heard.push(answers);
    }
}

/// Charges the answers of the parts. Until then only the limit of a message bounds each.
pub(super) fn charge(answers: &[Found], memory: &SearchMemory) -> Result<()> {
    memory.take(answers.iter().map(|found| found.batch.encoded_len()).sum())
}

/// Takes the replies to a round. If that is long, other requests go on with another thread.
fn hear(rounds: &mut Rounds, replies: &[&[u8]]) -> Result<()> {
    let is_long = replies.iter().map(|reply| reply.len()).sum::<usize>() > SHORT_REPLIES_BYTES;
    let has_threads = |runtime: Handle| runtime.runtime_flavor() == RuntimeFlavor::MultiThread;
    if is_long && Handle::try_current().is_ok_and(has_threads) {
        return tokio::task::block_in_place(|| rounds.hear(replies));
    }
    rounds.hear(replies)
}

/// Completes the ranked hits from the answers of all parts in each round.
fn with_columns(
    collection: &CollectionHandle,
    ranked: TreeAnswer,
    rounds: &[Vec<Found>],
) -> Result<Found> {
    let mut all = convert::trees_out(collection, ranked, Duration::ZERO)?;
    let answers = rounds.iter().flatten().map(|found| &*found.batch);
    all.batch.report = rounds.iter().map(|parts| report(parts)).reduce(both_rounds);
    all.batch.missing_rows = lines(answers.clone().map(|answer| &answer.missing_rows));
    for (at, hits) in all.batch.results.iter_mut().enumerate() {
        let fetched = Vec::from_iter(answers.clone().filter_map(|answer| answer.results.get(at)));
        if !fetched.is_empty() {
            take_fetched(hits, &fetched)?;
        }
    }
    Ok(all)
}

/// Gives hits the columns and highlights that the parts have fetched for them. The last ones count.
fn take_fetched(hits: &mut v1::Hits, parts: &[&v1::Hits]) -> Result<()> {
    let blocks =
        Vec::from_iter(parts.iter().map(|part| Block::new(part.ids.as_ref(), &part.columns)));
    let mut places = HashMap::new();
    for (part, fetched) in parts.iter().enumerate() {
        places.extend(convert::names_of(fetched).into_iter().zip((0..).map(|row| (part, row))));
    }
    let picks = convert::names_of(hits).into_iter().map(|name| places.get(&name).copied());
    let picks: Vec<_> = picks.collect::<Option<_>>().ok_or_else(malformed)?;
    hits.columns = columns::take(&blocks, &picks)?.columns;
    for (hit, (part, row)) in (0..).zip(picks) {
        let all = &parts[part].highlights;
        let own = all[all.partition_point(|mark| (mark.hit as usize) < row)..]
            .iter()
            .take_while(|mark| mark.hit as usize == row);
        hits.highlights.extend(own.map(|mark| v1::Highlight { hit, ..mark.clone() }));
    }
    Ok(())
}

fn explained(
    collection: &CollectionHandle,
    mut ranked: TreeAnswer,
    rounds: Vec<Vec<Found>>,
) -> v1::ExplainResponse {
    let rounds = Vec::from_iter(
        rounds.into_iter().map(|parts| Vec::from_iter(parts.into_iter().map(Found::into_plan))),
    );
    let (answers, report) = (rounds.iter().flatten(), &mut ranked.found.report);
    let recalls = answers.clone().map(|plan| plan.recall.map(convert::recall_in));
    report.recall = recalls.reduce(|a, b| Some(a?.weaker(b?))).flatten();
    report.distances = answers.clone().filter_map(|plan| Some(plan.analysis?.distances)).sum();
    ranked.found.missing = lines(answers.clone().map(|plan| &plan.missing_rows));
    let slowest = |parts: &Vec<v1::ExplainResponse>| {
        parts
            .iter()
            .filter_map(|plan| Duration::try_from_secs_f64(plan.analysis?.total_us / 1e6).ok())
            .max()
    };
    let mut all = convert::tree_explanation_out(ranked, rounds.iter().map(slowest).sum());
    (all.placement, all.threads) =
        answers.map(|plan| (plan.placement, plan.threads)).max().unwrap_or_default();
    if collection.row_rule().is_some() {
        concealment::explanation(&mut all);
    }
    all
}
