//! The models of vector columns.

use vicinal_api::v1;
use vicinal_types::Embedding;

/// Parses the model of a column. An empty message stands for none.
pub(super) fn embedding_in(embed: Option<v1::Embedding>) -> Option<Box<Embedding>> {
    let v1::Embedding { model, from, also_from, own_name, query_prefix, row_prefix, fingerprint } =
        embed.filter(|embed| *embed != v1::Embedding::default())?;
    let (query_prefix, row_prefix) =
        (query_prefix.unwrap_or_default(), row_prefix.unwrap_or_default());
    Some(Box::new(Embedding {
        model,
        from,
        also_from,
        own_name,
        query_prefix,
        row_prefix,
        fingerprint,
    }))
}

pub(super) fn embedding_out(embed: &Embedding) -> v1::Embedding {
    let Embedding { model, from, also_from, own_name, query_prefix, row_prefix, fingerprint } =
        embed.clone();
    let (query_prefix, row_prefix) = (Some(query_prefix), Some(row_prefix));
    v1::Embedding { model, from, also_from, own_name, query_prefix, row_prefix, fingerprint }
}
