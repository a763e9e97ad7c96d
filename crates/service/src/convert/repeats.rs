//! The parts of a declaration that a description and an export have a second time.
//!
//! Released Rust clients decode a `CollectionSpec` that lacks them. Today's client decodes the whole
//! one, so a new key of a declaration is not added here.

use vicinal_api::v1;

/// Sets the repeated fields of an answer from its `spec`.
macro_rules! repeat_declaration {
    ($answer:ident) => {
        if let Some(spec) = &$answer.spec {
            $answer.tiering = Some($crate::convert::tiering_of(spec));
            $answer.index_dimensions = $crate::convert::index_dimensions_of(spec);
            $answer.embeddings = $crate::convert::embeddings_of(spec);
            ($answer.scaling, $answer.texts) = (spec.scaling.clone(), spec.texts.clone());
            ($answer.sparse, $answer.multi) = (spec.sparse.clone(), spec.multi.clone());
        }
    };
}
pub(crate) use repeat_declaration;

/// A declaration from a node of an earlier release names no tier.
pub(crate) fn tiering_of(spec: &v1::CollectionSpec) -> v1::Tiering {
    let far = spec.columns.iter().filter(|column| column.far());
    v1::Tiering {
        tier: spec.tier().max(v1::Tier::Near).into(),
        far_above_bytes: spec.far_above_bytes(),
        far_columns: far.map(|column| column.name.clone()).collect(),
    }
}

pub(crate) fn index_dimensions_of(spec: &v1::CollectionSpec) -> Vec<v1::IndexDimensions> {
    let truncated = |column: &v1::VectorColumn| {
        let dimensions = column.index?.dimensions?;
        Some(v1::IndexDimensions { column: column.name.clone(), dimensions })
    };
    spec.vectors.iter().filter_map(truncated).collect()
}

pub(crate) fn embeddings_of(spec: &v1::CollectionSpec) -> Vec<v1::EmbeddedColumn> {
    let embedded = |column: &v1::VectorColumn| v1::EmbeddedColumn {
        column: column.name.clone(),
        embed: column.embed.clone(),
    };
    spec.vectors.iter().filter(|column| column.embed.is_some()).map(embedded).collect()
}
