//! Gives a copy the columns, indexes and settings of its original.

use super::site::{Place, Site};
use vicinal_api::v1;
use vicinal_client::{Apply, Code, CollectionSpec, Result};
use vicinal_terminal::output;
use vicinal_types::frozen::{list, optional, quoted};
use xxhash_rust::xxh3::xxh3_64;

/// A declaration of the primary.
pub(super) struct News<'a> {
    pub(super) spec: CollectionSpec,
    /// The columns that are new since the cursor.
    pub(super) added: &'a [String],
    pub(super) cursor: Option<String>,
}

/// How far a copy has taken a declaration.
pub(super) enum Fit {
    Whole,
    /// Rows have changed with it, of which the feed says nothing.
    NotItsRows,
    /// As when a column has come back with another type.
    Never,
}

/// Spells out what an apply would otherwise leave as it is.
fn spelt_out(spec: CollectionSpec, place: &Place) -> v1::CollectionSpec {
    let mut spec = v1::CollectionSpec { name: place.name.clone(), ..spec.into() };
    for column in &mut spec.vectors {
        column.embed.get_or_insert_default();
        column.any_metric.get_or_insert_default();
        column.index.get_or_insert_default().dimensions.get_or_insert_default();
    }
    for index in spec.texts.iter_mut().flat_map(|texts| &mut texts.indexes) {
        index.symbols.get_or_insert_default();
        index.stop_words.get_or_insert_default();
        index.synonyms.get_or_insert_default();
    }
    spec
}

/// The declaration that the copy of a collection gets.
pub(super) fn for_standby(spec: CollectionSpec, place: &Place) -> v1::CollectionSpec {
    let mut spec = spelt_out(spec, place);
    // A write that the standby acknowledged and then lost would never come again.
    if let Some(of) = spec.scaling.as_mut().filter(|of| of.replication() == v1::Replication::Async)
    {
        of.set_replication(v1::Replication::Quorum);
    }
    spec
}

pub(super) async fn follow(standby: &Site, place: &Place, news: News<'_>) -> Result<Fit> {
    let (client, copy) = (standby.database(&place.database), standby.collection(place));
    let has = copy.declaration().await?;
    let (old, new) = (has.column_names(), news.spec.column_names());
    let is_renewed = news.added.iter().any(|name| old.contains(&name.as_str()));
    let is_untold =
        new.iter().any(|name| !old.contains(name) && !news.added.iter().any(|of| of == name));
    // A repeat finds the same name, and so makes no second clone.
    let kept = place.kept(clone_number(news.cursor.as_deref(), &old));
    // The column itself cannot stay: if it is required, it refuses the writes that lack it.
    if is_renewed || old.iter().any(|name| !new.contains(name)) {
        match copy.clone_as(&kept.name).send().await {
            Err(error) if error.code() != Code::AlreadyExists => return Err(error),
            _ => output::note(format_args!("{place}: its earlier columns stay in {kept}")),
        }
    }
    let has = spelt_out(has, place);
    let mut wanted = for_standby(news.spec, place);
    wanted.shards = wanted.shards.max(has.shards);
    // Rows that had expired were never copied, and come back without the `ttl`.
    let is_stale = is_renewed || is_untold || has.ttl.is_some() && has.ttl != wanted.ttl;
    if wanted != has {
        // A split or a tier may be refused for now, which is no reason for a new copy.
        let columns = v1::CollectionSpec { shards: 0, tier: 0, ..wanted.clone() };
        match client.apply(columns.into(), Apply::DroppingColumns).await {
            Err(error) if error.code() == Code::InvalidArgument => {
                wanted.name = place.kept(u64::MAX).name;
                client.apply(wanted.into(), Apply::DryRun).await?;
                output::note(format_args!("{place}: it is copied anew: {error}"));
                return Ok(Fit::Never);
            }
            applied => applied?,
        };
        client.apply(wanted.into(), Apply::Now).await?;
    }
    Ok(if is_stale { Fit::NotItsRows } else { Fit::Whole })
}

/// The number in the name of the clone that keeps these columns. Every release finds the same.
fn clone_number(cursor: Option<&str>, columns: &[&str]) -> u64 {
    let cursor = optional(cursor.map(quoted));
    let columns = list(columns.iter().copied().map(quoted));
    xxh3_64(format!("{cursor} {columns}").as_bytes()) >> 32
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clones_keep_their_numbers() {
        assert_eq!(clone_number(Some("BgE"), &["v", "title"]), 0xffb9_2bb7);
        assert_eq!(clone_number(None, &["v"]), 0x30ce_2e80);
    }
}
