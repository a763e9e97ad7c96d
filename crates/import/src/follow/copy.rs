//! Makes some rows of a collection, or all, equal to those of its table.

use super::job::Job;
use super::writing::{PAUSE, Wanted, Writer};
use indicatif::ProgressBar;
use std::collections::HashSet;
use std::sync::Arc;
use tokio::task::JoinSet;
use vicinal_files::{ChunkSize, Layout, ReadOptions, Reader, Repeats, Source};
use vicinal_sources::Error;
use vicinal_sources::postgres::{Key, Relation, Scope};
use vicinal_terminal::flags::session_text;
use vicinal_terminal::output;
use vicinal_types::frozen::{list, quoted};

/// The keys of one query.
const KEYS: u16 = 4_096;

/// The batches that are written at once. No two of them share a row.
const IN_FLIGHT: usize = 4;

/// A check looks again at so many rows that differ, since their changes may be on their way.
const DOUBTS_MAX: usize = 100_000;

pub(super) struct Copy {
    pub(super) relation: Arc<Relation>,
    layout: Layout,
    options: ReadOptions,
    size: ChunkSize,
    writer: Arc<Writer>,
    owned: String,
    bar: ProgressBar,
    /// In a check, the rows that would be.
    written: usize,
    deleted: usize,
    doubts: Vec<Key>,
}

impl Copy {
    pub(super) fn new(
        relation: Arc<Relation>,
        layout: Layout,
        size: ChunkSize,
        writer: Writer,
        job: &Job,
    ) -> Result<Self, Error> {
        let (options, writer) = (job.args.column.options().map_err(Error::new)?, Arc::new(writer));
        let (owned, bar, doubts) = (job.saved.owned.clone(), ProgressBar::hidden(), Vec::new());
        Ok(Self {
            relation,
            layout,
            options,
            size,
            writer,
            owned,
            bar,
            written: 0,
            deleted: 0,
            doubts,
        })
    }

    /// All that decides what the rows should be, apart from their values. The state file has a hash
    /// of this, and another spelling would have all rows compared again.
    pub(super) fn shape(&self) -> String {
        let names = spell_names(self.layout.column_names().collect(), &self.options.renames);
        format!("{} {} {names} {}", self.relation.shape, self.owned, self.writer.shape)
    }

    pub(super) async fn has_changed(&self) -> Result<bool, Error> {
        Ok(self.relation.has_changed()? || self.writer.has_changed().await?)
    }

    pub(super) fn summary(&self) -> String {
        format!("{} rows written, {} deleted", self.written, self.deleted)
    }

    /// Writes the present rows of these keys where ours differ. A key without a good row is deleted.
    pub(super) async fn mend(&mut self, keys: &[Key]) -> Result<(), Error> {
        for keys in keys.chunks(KEYS.into()) {
            let mut gone = HashSet::from_iter(keys.iter().cloned());
            self.write(Scope::Keys(keys.into()), Wanted::Different, &mut gone).await?;
            let deleted = self.writer.delete(gone).await?;
            self.deleted += deleted.len();
            self.doubt(deleted);
        }
        Ok(())
    }

    /// Mends the rows that we have, and then adds the others. Neither pass keeps anything for each row.
    pub(super) async fn mend_all(&mut self) -> Result<(), Error> {
        let collection = self.writer.collection().clone();
        let (theirs, ours) = (self.relation.count()?, collection.count().await?);
        let verb = if ours == 0 && !self.writer.is_check { "copying" } else { "comparing" };
        output::note(format_args!(
            "{verb} all {} rows of {}",
            output::count(theirs),
            self.relation.name
        ));
        if theirs == 0 && ours > 0 && !self.writer.is_check {
            let write = session_text(&collection.delete_where("true").await?.positions);
            output::note(format_args!(
                "the table is empty, so all {ours} rows are deleted; to take it back: vicinal undo -c {} --write {write}",
                collection.name()
            ));
            self.deleted += usize::try_from(ours).map_err(Error::new)?;
        }
        self.bar = output::rows_bar(Some(ours + theirs), verb);
        let mut pages = collection
            .scroll()
            .columns(self.layout.key.iter().map(|key| &key.name))
            .page_rows(KEYS.into());
        while let Some(rows) = pages.next_page().await? {
            self.mend(&Vec::from_iter(self.writer.keys(&rows))).await?;
        }
        self.write(
            Scope::Paged,
            if ours == 0 { Wanted::All } else { Wanted::Absent },
            &mut HashSet::new(),
        )
        .await?;
        std::mem::replace(&mut self.bar, ProgressBar::hidden()).finish_and_clear();
        if !self.writer.is_check {
            output::note(self.summary());
        }
        Ok(())
    }

    /// `--check`.
    pub(super) async fn check(&mut self) -> Result<(), Error> {
        self.mend_all().await?;
        for _ in 0..3 {
            if (1..DOUBTS_MAX).contains(&self.doubts.len()) {
                tokio::time::sleep(PAUSE).await;
                let doubts = std::mem::take(&mut self.doubts);
                (self.written, self.deleted) = (0, 0);
                self.mend(&doubts).await?;
            }
        }
        let Some(key) = self.doubts.first() else {
            return output::line("all rows are equal").map_err(Error::new);
        };
        Err(Error::new(format!(
            "{} rows are different or missing, and {} surplus; see id {}; let the sync catch up, or use --repair",
            self.written,
            self.deleted,
            key.join(" of tenant ")
        )))
    }

    /// Takes the keys of the good rows out of `gone`.
    async fn write(
        &mut self,
        scope: Scope,
        wanted: Wanted,
        gone: &mut HashSet<Key>,
    ) -> Result<(), Error> {
        let source = Source::of_database(
            &self.relation.name,
            self.relation.rows(scope, None),
            self.options.clone(),
        );
        let mut reader =
            Reader::new(source.map_err(Error::new)?, self.layout.clone(), Repeats::default());
        let mut flying = JoinSet::new();
        let sent = async {
            // What stays wrong with the table is found when it is opened again.
            while let Some(chunk) = reader.next_chunk(self.size).map_err(Error::passing)? {
                for row in chunk.bad {
                    let which = row
                        .id
                        .map_or_else(|| format!("{:.200}", row.content), |id| format!("id {id}"));
                    self.writer.refuse(&which, &row.reason)?;
                }
                for batch in chunk.batches {
                    if !gone.is_empty() {
                        self.writer.keys(&batch.rows).for_each(|key| _ = gone.remove(&key));
                    }
                    self.land(&mut flying, IN_FLIGHT - 1).await?;
                    self.bar.inc(batch.rows.len() as u64);
                    flying.spawn(Arc::clone(&self.writer).write(batch.rows, wanted));
                }
            }
            Ok(())
        };
        // A write that is abandoned could land after a newer one.
        let mut outcome = sent.await;
        while !flying.is_empty() {
            outcome = outcome.and(self.land(&mut flying, 0).await);
        }
        outcome
    }

    async fn land(
        &mut self,
        flying: &mut JoinSet<Result<Vec<Key>, Error>>,
        left_max: usize,
    ) -> Result<(), Error> {
        while flying.len() > left_max
            && let Some(outcome) = flying.join_next().await
        {
            let written = outcome.map_err(Error::new)??;
            self.written += written.len();
            self.doubt(written);
        }
        Ok(())
    }

    fn doubt(&mut self, keys: Vec<Key>) {
        if self.writer.is_check && self.doubts.len() < DOUBTS_MAX {
            self.doubts.extend(keys);
        }
    }
}

fn spell_names(mut columns: Vec<&str>, renames: &[(String, String)]) -> String {
    columns.sort_unstable();
    let renames = renames.iter().map(|(from, to)| format!("({}, {})", quoted(from), quoted(to)));
    format!("{} {}", list(columns.into_iter().map(quoted)), list(renames))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_names_of_a_shape_keep_their_spelling() {
        let renames = [("Größe".to_owned(), "size".to_owned())];
        assert_eq!(
            spell_names(vec!["v", "size"], &renames),
            r#"["size", "v"] [("Größe", "size")]"#
        );
    }
}
