//! Gives the text indexes of a collection the latest analysis.
//!
//! Each gets a successor under a new number, whose postings are built beside its own. One command then puts it in
//! its place, so all replicas change at one point of the catalogue's log.

use serde::{Deserialize, Serialize};
use vicinal_types::{ANALYSIS_VERSION, CollectionId, ColumnId, Result, Schema, TextIndex};

use super::needs::TEXT_SETTINGS;
use super::{CatalogueCommand, CatalogueOutcome, State};
use crate::catalogue::schemas::texts::TextChange;

/// Both may be repeated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum RenewalStep {
    Begin,
    End,
}

impl RenewalStep {
    /// The step that a schema waits for.
    pub(crate) fn due(schema: &Schema) -> Option<Self> {
        let outdated = schema.texts().iter().filter(|index| index.analysis < ANALYSIS_VERSION);
        outdated
            .map(|index| index.successor.is_some())
            .min()
            .map(|has_begun| if has_begun { Self::End } else { Self::Begin })
    }
}

impl State {
    pub(super) fn renew_texts(
        &mut self,
        collection: CollectionId,
        step: RenewalStep,
    ) -> Result<CatalogueOutcome> {
        let mut ids = (self.entry(collection)?.next_column().0..).map(ColumnId);
        let entry = self.entry_mut(collection);
        let renew = |index: &TextIndex| match step {
            RenewalStep::Begin if index.analysis < ANALYSIS_VERSION => {
                TextIndex { successor: index.successor.or_else(|| ids.next()), ..index.clone() }
            }
            RenewalStep::Begin => index.clone(),
            RenewalStep::End => index.renewed().unwrap_or_else(|| index.clone()),
        };
        let schema = &entry.spec.schema;
        let texts = schema.texts().iter().map(renew).collect();
        entry.set_schema(Schema::with_texts(schema.id_type(), schema.columns().to_vec(), texts)?);
        // An earlier release does not know that these numbers are taken.
        entry.next_column = entry.next_column().0;
        Ok(CatalogueOutcome::Altered)
    }

    /// While nodes of an earlier release may take part, new indexes get the only analysis that they have.
    pub(super) fn with_analysis_in_force(&self, mut command: CatalogueCommand) -> CatalogueCommand {
        use CatalogueCommand::{Alter, ChangeText, Create, Restore};
        if self.level_in_force() >= TEXT_SETTINGS.level {
            return command;
        }
        if let Create { spec, .. } | Alter { spec, .. } | Restore { spec, .. } = &mut command {
            spec.schema = spec.schema.clone().with_first_analysis();
        } else if let ChangeText { change: TextChange::Add(index), .. } = &mut command {
            index.analysis = 1;
        }
        command
    }
}
