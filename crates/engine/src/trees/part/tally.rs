//! Counts the matches of a tree by their values, as rows or as groups.

use std::sync::Arc;

use vicinal_segment::{Labels, Rows, SearchMemory, Shelf, source};
use vicinal_types::limits::GROUP_BYTES_MAX;
use vicinal_types::{Bitmap, ErrorKind, Result, ScalarValue};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::matches::{FacetFilters, restrict};
use super::{Job, PartSearch};
use crate::reads::aggregate::{Extremes, KeyColumn};
use crate::search::GroupKey;
use crate::trees::facets::{keep_distinct, keep_first, summed, united};
use crate::trees::forest::{CheckedFacet, NO_FILTER};
use crate::trees::format::{self, Packed, Reply, TalliedGroups, Tally, Work};
use crate::trees::sizes::text_bytes;

/// So many rows with arrays are counted between two looks at the deadline. Full arrays take some milliseconds.
const COUNTED_ROWS: usize = 1_024;

/// The hash of a group is in memory so many times: in a list that grows, united with others, and packed.
const HASH_COPIES: usize = 4;

/// The matches of one segment.
struct SegmentCounts {
    total: u64,
    /// The hashes of their groups, if groups are counted.
    groups: Vec<u64>,
    /// For each facet, the counts of its blocks.
    facets: Vec<Vec<BlockCounts>>,
}

/// The values of a facet in one block.
struct BlockCounts {
    labels: Arc<Labels>,
    /// The matches of each.
    rows: Vec<u32>,
    /// The hashes of the groups of each. Empty unless groups are counted.
    groups: Vec<Vec<u64>>,
}

/// Some matches in one block.
struct Block<'a> {
    shelf: &'a Shelf,
    rows: &'a Rows,
    /// They count from the block's first row.
    asked: Vec<u32>,
    /// The hash of the group of each of its rows that matches. Empty unless groups are counted.
    hashes: &'a [u64],
}

impl Job<'_> {
    /// Counts the matches of the texts, or the task's other rows.
    pub(super) fn tally(&self) -> Result<Reply> {
        let forest = &self.part.forest;
        let facets = forest.facets.as_ref().ok_or_else(format::unfit)?;
        let given = (self.task.work == Work::TallyRows)
            .then(|| self.sets_of(self.task.rows.iter().filter_map(|row| row.place)));
        let memory = &forest.memory.another();
        let segments = self.threads.map(self.view.segments.len(), |at| {
            if given.as_ref().is_some_and(|given| given[at].count == 0) {
                return Ok(None);
            }
            self.in_time(at, || {
                let mut rows = self.text_matches(at, FacetFilters::Ignored)?;
                if let Some(given) = &given {
                    rows = rows.inverted();
                    restrict(&mut rows, &given[at]);
                }
                self.tally_segment(at, &rows, facets, memory)
            })
        })?;
        let segments = Vec::from_iter(segments.into_iter().flatten());
        let total = segments.iter().map(|segment| segment.total).sum();
        let mut tally = Tally { total, ..Tally::default() };
        let mut groups = Vec::new();
        for (nth, facet) in facets.iter().enumerate() {
            memory.check_time()?;
            let blocks = segments.iter().flat_map(|segment| &segment.facets[nth]);
            tally.facets.push(self.values_counted(facet, blocks.clone(), memory)?);
            groups.push(groups_of_values(blocks));
        }
        if forest.rules.counts_groups {
            let mut all = Vec::from_iter(segments.into_iter().flat_map(|segment| segment.groups));
            keep_distinct(&mut all);
            tally.groups = Some(TalliedGroups { total: Packed::of_hashes(&all), facets: groups });
        }
        Ok(Reply { tallies: vec![tally], ..Reply::default() })
    }

    /// The ascending values of a facet with their rows. If no other counts will be added, it has only those of
    /// the answer, and the number of the others.
    fn values_counted<'a>(
        &self,
        facet: &'a CheckedFacet,
        blocks: impl Iterator<Item = &'a BlockCounts>,
        memory: &SearchMemory,
    ) -> Result<(Vec<(ScalarValue, u64)>, usize)> {
        let forest = &self.part.forest;
        let mut of_facet = memory.another();
        let mut all = Vec::new();
        for BlockCounts { labels, rows, .. } in blocks {
            let found = labels.values.iter().zip(rows).filter(|(_, rows)| **rows > 0);
            all.extend(found.filter_map(|(value, rows)| Some((value.as_ref()?, u64::from(*rows)))));
            // Sorting takes as much again.
            of_facet.set(2 * size_of_val(&all[..]))?;
        }
        let mut all = summed(&facet.asked, all)?;
        let count = all.len();
        if !self.part.live.shards.is_part()
            && !forest.rules.counts_groups
            && forest.sources[forest.tree_of(self.task.stage)].handed.is_empty()
        {
            keep_first(facet, &mut all);
        }
        let bytes = |(value, rows): &(&ScalarValue, u64)| {
            size_of_val(*value) + size_of_val(rows) + text_bytes(value)
        };
        memory.take(all.iter().map(bytes).sum())?;
        Ok((all.iter().map(|(value, rows)| ((*value).clone(), *rows)).collect(), count - all.len()))
    }

    fn tally_segment(
        &self,
        at: usize,
        matches: &Bitmap,
        facets: &[CheckedFacet],
        memory: &SearchMemory,
    ) -> Result<SegmentCounts> {
        let counts_groups = self.part.forest.rules.counts_groups;
        if facets.is_empty() && !counts_groups {
            let total = matches.count() as u64;
            return Ok(SegmentCounts { total, groups: Vec::new(), facets: Vec::new() });
        }
        let chosen = facets.iter().filter(|facet| facet.filter != NO_FILTER);
        let chosen = chosen
            .map(|facet| Ok((facet.filter, self.passing(facet.filter, at)?)))
            .collect::<Result<Vec<_>>>()?;
        let without = |own: usize| {
            let mut rows = matches.clone();
            let others = chosen.iter().filter(|(filter, _)| *filter != own);
            others.for_each(|(_, passing)| restrict(&mut rows, passing));
            Vec::from_iter(rows.iter())
        };
        let of_segment = memory.another();
        let hashes =
            if counts_groups { self.group_hashes(at, matches, &of_segment)? } else { Vec::new() };
        let strict = without(NO_FILTER);
        let mut groups = Vec::new();
        if counts_groups {
            of_segment.take(size_of::<u64>() * strict.len())?;
            groups.extend(strict.iter().map(|row| hashes[*row as usize]));
            keep_distinct(&mut groups);
            groups.shrink_to_fit();
            memory.take(HASH_COPIES * size_of_val(&groups[..]))?;
        }
        let mut all = Vec::new();
        for facet in facets {
            memory.check_time()?;
            let loose = (facet.filter != NO_FILTER).then(|| without(facet.filter));
            let mut rest = &loose.as_ref().unwrap_or(&strict)[..];
            let mut counts = Vec::new();
            for (first, shelf, rows) in self.view.segments[at].shelves() {
                if let Some(own @ [_, ..]) =
                    rest.split_off(..rest.partition_point(|row| *row < first + rows.len()))
                {
                    let asked = own.iter().map(|row| row - first).collect();
                    let hashes = hashes.get(first as usize..).unwrap_or_default();
                    let block = Block { shelf, rows, asked, hashes };
                    counts.push(if facet.asked.is_min_max {
                        self.extremes(facet, &block)?
                    } else {
                        self.tally_block(facet, &block, memory)?
                    });
                }
            }
            all.push(counts);
        }
        Ok(SegmentCounts { total: strict.len() as u64, groups, facets: all })
    }

    /// For each row of a segment, the hash of its group if it matches.
    fn group_hashes(&self, at: usize, matches: &Bitmap, memory: &SearchMemory) -> Result<Vec<u64>> {
        let grouping = self.part.forest.grouping.as_ref().ok_or_else(format::unfit)?;
        memory.take(size_of::<u64>() * matches.len())?;
        let mut hashes = vec![0; matches.len()];
        for (nth, row) in matches.iter().enumerate() {
            let source = source(self.view, at, row);
            if nth.is_multiple_of(COUNTED_ROWS) {
                self.part.cancel.check()?;
            }
            grouping.check_time(source, &self.part.cancel)?;
            hashes[row as usize] = hash_of(&grouping.key(source));
        }
        Ok(hashes)
    }

    /// The least and the greatest number of a block, as if they were its only values.
    fn extremes(&self, facet: &CheckedFacet, block: &Block<'_>) -> Result<BlockCounts> {
        let mut extremes = Extremes::new(&self.part.live.info.spec.schema, &facet.asked.by)?;
        extremes.add(block.rows, &block.asked, &self.part.cancel)?;
        let values = Vec::from_iter(extremes.ends().into_iter().flatten().map(Some));
        let rows = vec![1; values.len()];
        let labels = Arc::new(Labels { values, ..Labels::default() });
        Ok(BlockCounts { labels, rows, groups: Vec::new() })
    }

    fn tally_block(
        &self,
        facet: &CheckedFacet,
        block: &Block<'_>,
        memory: &SearchMemory,
    ) -> Result<BlockCounts> {
        let PartSearch { live, resources, cancel, .. } = self.part;
        let Block { shelf, rows, asked, hashes } = block;
        let labels_of = |some: &mut dyn Iterator<Item = u32>| {
            let schema = &live.info.spec.schema;
            let column = KeyColumn::of_facet(schema, &facet.asked.by, &facet.asked.bounds)?;
            let texts = resources.group_texts(GROUP_BYTES_MAX);
            let labels = column.labels(rows, some, &texts, memory.another(), cancel)?;
            memory.take(labels.bytes()).map(|()| labels)
        };
        let of_all = || match labels_of(&mut (0..rows.len())) {
            Err(error) if error.kind() == ErrorKind::Invalid => Ok(None),
            made => made.map(Some),
        };
        let kept = shelf.labels.get(&facet.key, [asked.len(), rows.len() as usize], of_all)?;
        let is_of_all = kept.is_some();
        let labels =
            kept.map_or_else(|| labels_of(&mut asked.iter().copied()).map(Arc::new), Ok)?;
        memory.take(size_of::<u32>() * labels.values.len())?;
        let mut counts = vec![0; labels.values.len()];
        let piece_rows = if labels.starts.is_empty() { asked.len() } else { COUNTED_ROWS };
        for (start, piece) in (0..).step_by(piece_rows).zip(asked.chunks(piece_rows)) {
            if start > 0 {
                cancel.check()?;
            }
            if is_of_all {
                labels.count(piece.iter().copied(), &mut counts);
            } else {
                labels.count((start..).take(piece.len()), &mut counts);
            }
        }
        if hashes.is_empty() {
            return Ok(BlockCounts { labels, rows: counts, groups: Vec::new() });
        }
        let pairs: usize = counts.iter().map(|count| *count as usize).sum();
        memory
            .take(HASH_COPIES * (size_of::<u64>() * pairs + size_of::<Packed>() * counts.len()))?;
        let mut groups =
            Vec::from_iter(counts.iter().map(|rows| Vec::with_capacity(*rows as usize)));
        for (nth, row) in (0..).zip(asked) {
            if (nth as usize).is_multiple_of(COUNTED_ROWS) {
                cancel.check()?;
            }
            for label in labels.of_row(if is_of_all { *row } else { nth }) {
                groups[usize::from(*label)].push(hashes[*row as usize]);
            }
        }
        Ok(BlockCounts { labels, rows: counts, groups })
    }
}

/// The groups of each of a facet's ascending values that has matches.
fn groups_of_values<'a>(blocks: impl Iterator<Item = &'a BlockCounts>) -> Vec<Packed> {
    let each = blocks.flat_map(|block| block.labels.values.iter().zip(&block.groups));
    let found = each.filter(|(_, hashes)| !hashes.is_empty());
    let all = found.filter_map(|(value, hashes)| Some((value.as_ref()?, hashes.clone())));
    united(all.collect()).iter().map(|(_, hashes)| Packed::of_hashes(hashes)).collect()
}

/// Nodes of all releases must compute it alike. Among ten million groups, two have the same hash with a chance
/// of three in a million.
fn hash_of(key: &GroupKey<'_>) -> u64 {
    match key {
        GroupKey::Null => xxh3_64_with_seed(&[], 0),
        GroupKey::Bool(value) => xxh3_64_with_seed(&[u8::from(*value)], 1),
        GroupKey::Int(value) => xxh3_64_with_seed(&value.to_le_bytes(), 2),
        GroupKey::Float(bits) => xxh3_64_with_seed(&bits.to_le_bytes(), 3),
        GroupKey::Text(text) => xxh3_64_with_seed(text.as_bytes(), 4),
    }
}
