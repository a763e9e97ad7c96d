//! The vectors that a database declares.

use super::draft::Draft;
use crate::error::Result;
use crate::formats::{Declared, VectorForm};
use vicinal_types::{ElementType, Metric, VectorType};

/// The free columns with vectors of this form.
pub(super) fn free(draft: &Draft<'_>, form: VectorForm) -> Vec<usize> {
    let is_it = |at: &usize| {
        let declared = draft.column(*at).field.vectors.as_ref();
        declared.is_some_and(|of| of.form == form) && !draft.types.contains_key(at)
    };
    draft.free.iter().copied().filter(is_it).collect()
}

/// The type of a declared column in a new collection. A flag counts for the columns that it suits.
pub(super) fn kind(draft: &mut Draft<'_>, at: usize) -> Result<Option<VectorType>> {
    let Some(Declared { form, len, element, metric }) = draft.column(at).field.vectors.clone()
    else {
        return Ok(None);
    };
    let (name, has_bits) = (draft.name(at).to_owned(), element == ElementType::Binary);
    let suited: &[Metric] = match form {
        VectorForm::Dense if has_bits => &[Metric::Hamming, Metric::Jaccard],
        VectorForm::Dense => &[Metric::L2, Metric::InnerProduct, Metric::Cosine],
        VectorForm::Multi => &[Metric::InnerProduct, Metric::Cosine],
        VectorForm::Sparse => &[Metric::InnerProduct],
    };
    let metric = match draft.choices.metric.filter(|of| suited.contains(of)).map(Ok).or(metric) {
        Some(Ok(metric)) if suited.contains(&metric) => metric,
        Some(other) => {
            let other = other.map_or_else(|name| name, |metric| metric.to_string());
            return Err(draft.source.error(format_args!(
                "`{name}` is searched by {other}, which Vicinal lacks for such vectors; choose another, as with --metric {}, or --leave-out the column", suited[0]
            )));
        }
        None => {
            let note = format!(
                "`{name}` has no index to take a metric from, so its metric is {}",
                suited[0]
            );
            draft.notes.push(note + "; --metric gives another");
            suited[0]
        }
    };
    let needs_floats = metric == Metric::Cosine || form == VectorForm::Multi;
    let own = if element == ElementType::U8 && needs_floats { ElementType::F32 } else { element };
    let element = draft.choices.element.filter(|_| !has_bits).unwrap_or(own);
    let dim = if element == ElementType::Binary { len * 8 } else { len };
    let kind = VectorType::new(dim.try_into().unwrap_or(u32::MAX), element, metric);
    kind.map(Some).map_err(|error| draft.source.error(format_args!("column `{name}`: {error}")))
}
