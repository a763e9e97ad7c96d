//! What a tree may ask while older nodes may take part in it.
//!
//! Those would ignore `typos`, and read a star as a space. Their scores would not fit the others.

use vicinal_shard::command::NeededLevel;
use vicinal_types::Result;

use crate::request::trees::{Stage, StageKind, TreeSearch};

const PATTERNS: NeededLevel = NeededLevel { level: 14, feature: "typos and prefixes" };

const PAGES: NeededLevel = NeededLevel {
    level: 16,
    feature: "totals, facets, `order_by`, snippets, `min_percent` and rerankers",
};

/// From this level on, every node knows which words get no typos, sifts rows, and guesses synonyms.
pub(super) const WHOLE_PAGES: NeededLevel =
    NeededLevel { level: 18, feature: "`count_groups` and `min_max`" };

/// Refuses what needs more than the level in force.
pub(super) fn fit_to_level(search: &mut TreeSearch, in_force: u32) -> Result<()> {
    let page = &search.page;
    if page.counts() || !page.order.is_empty() || page.snippet_characters > 0 {
        PAGES.check(in_force)?;
    }
    if page.counts_groups || page.facets.iter().any(|facet| facet.is_min_max) {
        WHOLE_PAGES.check(in_force)?;
    }
    search.trees.iter_mut().try_for_each(|top| fit_stage(top, in_force))
}

/// Below the level of patterns, a star is a stray sign.
fn fit_stage(stage: &mut Stage, in_force: u32) -> Result<()> {
    if matches!(stage.kind, StageKind::Rerank(_) | StageKind::Text { percent_min: 1.., .. }) {
        PAGES.check(in_force)?;
    }
    if let StageKind::Text { reading, .. } = &mut stage.kind {
        reading.guesses_synonyms = in_force >= WHOLE_PAGES.level;
    }
    if let (StageKind::Text { text, reading, .. }, true) =
        (&mut stage.kind, in_force < PATTERNS.level)
    {
        if reading.has_typos || reading.ends_in_prefix {
            return PATTERNS.check(in_force);
        }
        // A space would let a sign follow.
        *text = text.replace('*', ".");
    }
    stage.inputs.iter_mut().try_for_each(|input| fit_stage(input, in_force))
}
