//! Writes whose vectors a model makes. The engine calls none: it gets the vectors.

use crate::catalogue::CatalogueCommand;
use crate::handle::CollectionHandle;
use vicinal_shard::Write;
use vicinal_types::{ColumnId, Error, Result, Schema};

impl CollectionHandle {
    /// Refuses a write as [`write`](Self::write) would now, and proposes nothing.
    ///
    /// # Errors
    /// Those of a write that come before its log.
    pub fn check_write(&self, write: &Write) -> Result<()> {
        self.uncounted_proposal(self.live()?, write, None).map(drop)
    }

    /// Returns the same collection, whose updates by ids fill in vectors. Each brings the texts of the
    /// column `source`, and of those of earlier calls, that they were made of. When it is applied, it leaves out the rows that have
    /// another text, or a vector.
    #[must_use]
    pub fn filling_from(mut self, source: ColumnId) -> Self {
        self.sources.push(source);
        self
    }

    /// Makes sure that the collection still has the models that it had at lookup.
    ///
    /// # Errors
    /// `Unavailable` if not, and `NotFound` if it was dropped.
    pub fn check_same_models(&self) -> Result<()> {
        let live = self.live()?;
        let [then, now] = [&self.spec.schema, &live.info.spec.schema].map(|schema| {
            schema.embeddings().map(|(column, embed)| (column.id, embed.to_string()))
        });
        if then.eq(now) {
            return Ok(());
        }
        Err(Error::unavailable(format!(
            "the models of collection `{}` changed while texts were embedded, and nothing was written; try again",
            self.spec.name
        )))
    }

    /// Gives a column with a model its fingerprint, unless it has one. Returns the one that it has then.
    /// Below their feature level it keeps none. This blocks.
    ///
    /// # Errors
    /// Those of a change of the catalogue.
    pub fn record_fingerprint(&self, column: ColumnId, fingerprint: &str) -> Result<String> {
        let command = CatalogueCommand::Fingerprint {
            collection: self.id,
            column,
            text: fingerprint.to_owned(),
        };
        if command.need().level <= self.engine.catalogue().level_in_force() {
            self.engine.change(command, None)?;
        }
        let live = self.live()?;
        let own = live.info.spec.schema.embeddings().find(|(of, _)| of.id == column);
        Ok(own.map(|(_, embed)| embed.fingerprint.clone()).unwrap_or_default())
    }

    /// Refuses an update that would leave a row with the vector of its former text.
    pub(super) fn check_texts(&self, schema: &Schema, write: &Write) -> Result<()> {
        let (Write::Update(update), []) = (write, &self.sources[..]) else { return Ok(()) };
        schema.check_embedded(|column| {
            update.vectors.iter().any(|(id, _)| *id == column)
                || update.scalars.iter().any(|(id, _)| *id == column)
        })
    }
}
