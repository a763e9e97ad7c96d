//! `--check`.

use super::copy::{Copy, DOUBTS_MAX};
use super::filling::Search;
use super::fitting::{self, Fitted};
use super::flaws::{Flaw, Lack};
use super::job::Job;
use super::pairing::Pair;
use super::patience::{End, PAUSE};
use super::target::Target;
use super::writing::{Cause, Writer};
use std::collections::BTreeSet;
use vicinal_sources::Error;
use vicinal_terminal::output;

pub(super) async fn check(job: &mut Job) -> Result<(), End> {
    // It changes nothing, so it may compare with any database.
    job.overwrites = true;
    let Pair { destination, relation, .. } = Pair::open(job).await?;
    let missing = || Error::new(format!("there is no collection `{}`", job.collection()));
    let target = destination.target.clone().ok_or_else(missing)?;
    let fitted = fitting::fit(job, relation, &destination, None).await?;
    name_uncompared(job, &target, &fitted);
    let mut faults = Vec::from_iter(
        fitted.unfed.iter().map(|unfed| format!("{}, which the collection lacks", unfed.reason)),
    );
    let mut copy = Copy::new(job, destination.client, target, fitted).await?;
    let mut pass = copy.begin(None).await?;
    while copy.step(&mut pass).await? {}
    drop(pass);
    for _ in 0..3 {
        if (1..DOUBTS_MAX).contains(&copy.doubts.len()) {
            tokio::time::sleep(PAUSE).await;
            let doubts = BTreeSet::from_iter(std::mem::take(&mut copy.doubts));
            copy.written = 0;
            copy.deleted = 0;
            copy.mend(&Vec::from_iter(doubts), Cause::Change).await?;
        }
    }
    find_unembedded(&copy.writer).await?;
    faults.extend(copy.doubts.first().map(|key| {
        format!("{} rows are different or missing, and {} surplus; see {key}; let the sync catch up, or use --repair", copy.written, copy.deleted)
    }));
    let flawed = copy.writer.flaws.counts().clauses();
    faults.extend(flawed.strip_prefix(", ").map(|counts| format!("not as in the table: {counts}")));
    if !faults.is_empty() {
        return Err(Error::new(faults.join("; ")).into());
    }
    Ok(output::line("all rows are equal").map_err(Error::new)?)
}

fn name_uncompared(job: &Job, target: &Target, Fitted { reads, layout, .. }: &Fitted) {
    let name = |what: &str, names: Vec<&str>| {
        if !names.is_empty() {
            output::note(format_args!("not compared: {what}: {}", names.join(", ")));
        }
    };
    let unread = reads
        .relation
        .columns
        .iter()
        .filter(|column| column.number > 0 && (!column.is_read() || column.lacks_dimension()));
    name("the table's columns that are not copied", unread.map(|column| &*column.name).collect());
    let converted = reads.relation.columns.iter().enumerate().filter(|(at, column)| {
        let ours = layout.column_of(*at).and_then(|name| target.scalar_type(name));
        column.exact_as().is_none() && ours.is_some_and(|ours| column.may_change_as(ours))
    });
    name(
        "what a conversion loses, as when a number is rounded or NaN becomes null, in",
        converted.map(|(_, column)| &*column.name).collect(),
    );
    let declared = target.column_names();
    let own = declared
        .iter()
        .map(String::as_str)
        .filter(|own| layout.column_names().all(|fed| fed != *own));
    let (embedded, others) =
        own.partition(|own| target.embedded.iter().any(|embedded| embedded.column == *own));
    name("the collection's columns that the table does not give", others);
    name("the values of embeddings (it is only checked that each text has one)", embedded);
    name(
        "the table's rows that fail --where",
        Vec::from_iter(job.args.part.row_condition.as_deref()),
    );
}

/// The first ones get some seconds, since a sync may be about to fill them.
async fn find_unembedded(Writer { target, flaws, .. }: &Writer) -> Result<(), Error> {
    for embedded in target.embedded.iter().filter(|embedded| embedded.is_nullable) {
        let mut search = Search::new(target, embedded);
        let mut pause = Some(3 * PAUSE);
        while let Some(mut keys) = search.next().await? {
            if let Some(pause) = pause.take_if(|_| !keys.is_empty()) {
                tokio::time::sleep(pause).await;
                let mut pages = target
                    .scroll(std::slice::from_ref(&embedded.column))
                    .filter(target.filter(&keys));
                let mut lacking = BTreeSet::new();
                while let Some(rows) = pages.next_page().await? {
                    let without = (0..rows.len())
                        .filter(|row| rows.vector_bytes(&embedded.column, *row).is_none());
                    lacking.extend(without.map(|row| target.key(&rows, row)));
                }
                keys.retain(|key| lacking.contains(key));
            }
            let reason =
                format!("model `{}` has refused its text, or has not had it yet", embedded.model);
            let flaw = |key| Flaw { key, lack: Lack::Embedding, reason: reason.clone() };
            flaws.replace(Lack::Embedding, [], &Vec::from_iter(keys.into_iter().map(flaw)));
        }
    }
    Ok(())
}
