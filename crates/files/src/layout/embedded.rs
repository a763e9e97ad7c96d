//! The vector column of a new collection that a model fills.

use super::ScalarColumn;
use super::draft::{Draft, find, lookup};
use crate::error::{FileError, Result};
use crate::names::VECTOR;
use vicinal_client::{EmbedSpec, VectorSpec};
use vicinal_types::{ElementType, Metric, ScalarType};

/// The model that the user names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EmbedChoice {
    /// Its name in the server's configuration.
    pub model: String,
    /// The columns of the texts. There is at least one.
    pub from: Vec<String>,
}

/// A vector column whose vectors are in no file.
#[derive(Clone, Debug)]
pub struct EmbeddedColumn {
    /// Its name in the collection.
    pub name: String,
    /// Its model, and the name that the column of texts has in the collection.
    pub embed: EmbedChoice,
    /// Its element type.
    pub element: ElementType,
    /// Its metric.
    pub metric: Metric,
}

/// Takes the column's name, and settles the type of the texts, so that titles like `1984` stay text.
pub(super) fn reserve(draft: &mut Draft<'_>) -> Result<Option<EmbeddedColumn>> {
    let choices = draft.choices;
    let Some(mut embed) = choices.embed.clone().filter(|_| draft.purpose.spec().is_none()) else {
        return Ok(None);
    };
    // A column may have a comma in its name.
    let whole = embed.from.join(",");
    if lookup(draft.source, &whole, draft.source.scalar_side()).is_some() {
        embed.from = vec![whole];
    }
    for from in &embed.from {
        let at = find(draft.source, from, draft.source.scalar_side())?;
        let own = draft.column(at).field.scalar.unwrap_or(ScalarType::String);
        let scalar = *draft.types.entry(at).or_insert(own);
        if scalar != ScalarType::String {
            return Err(FileError(format!(
                "--embed-from {from}: the column holds {scalar} values, not text; --type {from}=string makes text of them"
            )));
        }
    }
    let (element, metric) =
        (choices.element.unwrap_or(ElementType::F32), choices.metric.unwrap_or(Metric::Cosine));
    Ok(Some(EmbeddedColumn { name: draft.take_name(VECTOR), embed, element, metric }))
}

impl EmbeddedColumn {
    /// The same, with the name that its texts have in the collection.
    pub(super) fn placed(mut self, draft: &Draft<'_>, scalars: &[ScalarColumn]) -> Result<Self> {
        for from in &mut self.embed.from {
            let at = lookup(draft.source, from, draft.source.scalar_side());
            let column =
                scalars.iter().find(|column| Some(column.from) == at).ok_or_else(|| {
                    FileError(format!(
                        "--embed-from {from}: name a column of strings that is imported"
                    ))
                })?;
            from.clone_from(&column.name);
        }
        Ok(self)
    }

    /// Its declaration. It is nullable, since real files have blank texts.
    pub(super) fn spec(&self) -> VectorSpec {
        let first = EmbedSpec::new(&self.embed.model, &self.embed.from[0]);
        let model = self.embed.from[1..].iter().fold(first, EmbedSpec::also_from);
        VectorSpec::embedded(&self.name, model, self.element, self.metric).nullable()
    }
}
