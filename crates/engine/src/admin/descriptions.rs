//! Descriptions of collections and of the resources that they use.

use crate::catalogue::{LiveCollection, Member, available};
use crate::engine::Engine;
use crate::handle::CollectionHandle;
use crate::request::{
    CollectionStats, Description, LogFigures, SegmentDescription, SegmentIndexDescription,
    SegmentState, ShardDescription, Stats, Summary, ValueSpread,
};
use crate::upkeep::holding_of_shard;
use std::sync::Arc;
use std::time::Duration;
use vicinal_planner::{QueryMix, shortfall};
use vicinal_scalar::{PathSummary, ScalarIndex, Spread};
use vicinal_segment::{Recipe, SealedView, SegmentView, StoredMulti, View, columns};
use vicinal_shard::{Shard, Space, params_of};
use vicinal_types::{Column, ColumnIndex, Result, ScalarType, VectorType};

/// The paths of a JSON column that a description names.
const PATHS_NAMED: usize = 12;

impl CollectionHandle {
    /// Returns the collection's declaration and the state of its segments and indexes.
    ///
    /// # Errors
    /// `NotFound` if it was dropped.
    pub fn describe(&self) -> Result<Description> {
        let live = self.live_part()?;
        live.shards.check_any_open()?;
        let (mut shards, mut segments) = (Vec::new(), Vec::new());
        for member in live.shards.members() {
            let open = member.opened.as_ref().ok().map(|shard| (&**shard, shard.view()));
            if let Some((shard, view)) = &open {
                let described = |segment| describe_segment(&live, shard, segment);
                segments.extend(view.segments.iter().filter_map(described));
            }
            shards.push(describe_shard(&live, member, open));
        }
        Ok(Description {
            collection: live.info.as_ref().clone(),
            rows: shards.iter().map(|shard| shard.rows).sum(),
            segments,
            aliases: self.engine.catalogue().names().aliases_of(live.info.id),
            fully_indexed: shards.iter().all(|shard| shard.fully_indexed),
            log_bytes: shards.iter().map(|shard| shard.log_bytes).sum(),
            queries: queries_of(&live),
            shards,
        })
    }

    /// Reports the resources that the collection uses.
    ///
    /// # Errors
    /// `NotFound` if it was dropped.
    pub fn stats(&self) -> Result<CollectionStats> {
        Ok(collection_stats(&*self.live_part()?))
    }
}

impl Engine {
    /// Predicts how long a new search would wait for a thread.
    pub fn search_wait(&self) -> Duration {
        let threads = self.pools().search_threads().max(1) as u64;
        Duration::from_nanos(self.queues().searches.stats().nanos / threads)
    }

    /// Lists the collections of a database, by name.
    ///
    /// # Errors
    /// None today; a database without collections is empty.
    pub fn list_collections(&self, database: &str) -> Result<Vec<Summary>> {
        let names = self.catalogue().names();
        let summary = |live: &LiveCollection| Summary {
            name: live.info.spec.name.clone(),
            id: live.info.id,
            rows: live.shards.open().map(|shard| shard.live_count()).sum(),
        };
        Ok(names.list(database).into_iter().map(|live| summary(live)).collect())
    }

    /// Lists the aliases of a database and their targets, sorted by alias.
    ///
    /// # Errors
    /// None today; a database without aliases is empty.
    pub fn list_aliases(&self, database: &str) -> Result<Vec<(String, String)>> {
        Ok(self.catalogue().names().aliases(database))
    }

    /// Reports the node's resource usage.
    pub fn stats(&self) -> Stats {
        let names = self.catalogue().names();
        let mut collections: Vec<_> = names.all().map(|live| collection_stats(live)).collect();
        collections.sort_by(|a, b| (&a.database, &a.collection).cmp(&(&b.database, &b.collection)));
        let log = self.node().log_stats();
        let scratch = self.resources().scratches.stats();
        let budget = self.upkeep().budget();
        Stats {
            collections,
            memory: self.upkeep().components(),
            memory_limit: budget.limit(),
            memory_used: budget.used(),
            scratch,
            filter_cache: self.resources().filter_cache.figures(),
            index_inserts: self.background().index_inserts(),
            idle_shards: self.upkeep().idle_shards(),
            log: LogFigures {
                files: log.files as u64,
                bytes: log.bytes,
                entries: log.entries,
                syncs: log.syncs,
                failure: self.failure(),
            },
            admission: self.queues().stats(),
            nodes: self.pools().node_stats(),
            devices: self.devices().map_or_else(Vec::new, |devices| devices.figures()),
        }
    }
}

fn describe_segment(
    live: &LiveCollection,
    shard: &Shard,
    segment: &SegmentView,
) -> Option<SegmentDescription> {
    match segment {
        // An empty growing segment is not listed.
        SegmentView::Memory(memory) if memory.row_count == 0 => None,
        SegmentView::Memory(memory) => Some(SegmentDescription {
            shard: shard.group,
            segment: memory.id,
            state: if memory.is_frozen { SegmentState::Frozen } else { SegmentState::Growing },
            rows: u64::from(memory.row_count),
            deleted_rows: u64::from(memory.deleted_count),
            bytes: memory.bytes() as u64,
            far_bytes: 0,
            digest: None,
            indexes: Vec::new(),
        }),
        SegmentView::Sealed(sealed) => {
            let indexes = live.info.spec.schema.vectors();
            let indexes = indexes.map(|(column, kind)| {
                let mut index = describe_index(shard, sealed, column, kind);
                let declared = live.info.spec.index(&column.name);
                if available(declared) != declared {
                    let engine = declared.engine;
                    index.reason +=
                        &format!("; engine {engine} is not in this build, so the index is native");
                }
                index
            });
            let scalars = live.info.spec.schema.scalars();
            let scalars = scalars.filter_map(|(column, scalar, _)| {
                describe_scalar_index(shard, sealed, column, scalar)
            });
            Some(SegmentDescription {
                shard: shard.group,
                segment: sealed.file.id,
                state: SegmentState::Sealed,
                rows: u64::from(sealed.file.rows.len()),
                deleted_rows: u64::from(sealed.deleted_count),
                bytes: sealed.file_bytes(),
                far_bytes: sealed.far_bytes(),
                digest: shard.digest(sealed.file.id),
                indexes: indexes
                    .chain(scalars)
                    .chain(describe_postings(live, sealed))
                    .chain(describe_multi(live, sealed))
                    .collect(),
            })
        }
    }
}

fn describe_index(
    shard: &Shard,
    sealed: &SealedView,
    column: &Column,
    kind: VectorType,
) -> SegmentIndexDescription {
    let id = column.search_id();
    let built = sealed.index(id);
    let awaits_merge = shard.indexes().awaits_merge(sealed) && shard.indexes().is_new(sealed);
    let merging = shard.indexes().merge_build_of(sealed.file.id, id).filter(|_| awaits_merge);
    let building = merging.or_else(|| shard.indexes().build_of(sealed.file.id, id));
    let chosen = sealed.choice(id);
    let wanted = chosen.map(|chosen| chosen.choice.params);
    let missing = wanted.filter(|wanted| building.is_none() && params_of(built) != *wanted);
    let wait = missing.and_then(|params| shard.indexes().build_waits(&sealed.file, kind, &params));
    let far = sealed.file.rows.far.as_deref().filter(|far| far.has(id));
    let is_misplaced = shard.indexes().is_misplaced(sealed);
    let mut reason = match chosen {
        _ if far.is_some() && is_misplaced => "it waits to come back from the store".to_owned(),
        _ if far.is_some() => "its vectors are in the store".to_owned(),
        _ if is_misplaced => "it waits to move to its tier".to_owned(),
        _ if shard.indexes().is_represented(sealed) && sealed.file.rows.has_vectors(id) => {
            why_represented(sealed)
        }
        _ if awaits_merge => "one merge builds the index for all segments of its load".to_owned(),
        Some(chosen) if shard.indexes().has_choices(sealed) => chosen.choice.reason.clone(),
        None if sealed.file.rows.stored_vectors(id).is_none() => {
            "its rows have no vectors in this column".to_owned()
        }
        Some(_) | None => "the index is being chosen".to_owned(),
    };
    let reached =
        built.zip(chosen).and_then(|(built, of)| shortfall(built.calibration(), &of.spec));
    if let Some(reached) = reached {
        reason += &format!(
            "; this index reaches recall {reached:.3} at best, so searches that ask for more compare every row"
        );
    }
    let learned = built.and_then(|built| built.learned().curve(built.measured()?));
    SegmentIndexDescription {
        column: column.name.clone(),
        index: sealed.index_name(id),
        building: building.map(|build| (build.name(), build.progress())),
        bytes: built.map_or(0, |built| built.file_bytes),
        reason: match built.and_then(|built| built.hot_report(&sealed.file)).or(wait) {
            Some(report) => format!("{reason}; {report}"),
            None => reason,
        },
        forecasts: chosen.map_or_else(Vec::new, |chosen| chosen.choice.forecasts.clone()),
        profile: chosen.map(|chosen| chosen.profile),
        distinct_values: None,
        spread: None,
        calibration: match far {
            Some(far) => far.calibration(id).to_vec(),
            None => built.map_or_else(Vec::new, |built| built.calibration().to_vec()),
        },
        live_queries: learned.as_ref().map_or(0, |learned| learned.live),
        live_calibration: learned.map_or_else(Vec::new, |learned| learned.points),
    }
}

fn why_represented(sealed: &SealedView) -> String {
    match sealed.successor_count() {
        0 => "too few of its rows are left for an index".to_owned(),
        count => format!(
            "{count} of its rows were updated and kept their vectors, so they are found in the index of their earlier versions"
        ),
    }
}

/// The index of each column with several vectors a row.
fn describe_multi(live: &LiveCollection, sealed: &SealedView) -> Vec<SegmentIndexDescription> {
    let describe = |(column, kind): (&Column, VectorType)| {
        let mut described = SegmentIndexDescription {
            column: column.name.clone(),
            index: "none".to_owned(),
            reason: "several vectors a row".to_owned(),
            ..SegmentIndexDescription::default()
        };
        if let Some(stored) = sealed.file.postings.multi(column.id) {
            let curve = stored.index.curves().iter().find(|curve| curve.k == 10);
            described.index = format!("centroids({})", stored.index.centroid_count());
            described.bytes = stored.file_bytes;
            described.calibration = curve.map(|curve| curve.points.clone()).unwrap_or_default();
        } else if StoredMulti::sizes(&sealed.file.rows, (column.id, kind)).is_some() {
            described.building = Some(("centroids".to_owned(), 0.0));
        } else {
            described.reason = format!("fewer than {} rows have vectors", StoredMulti::ROWS_MIN);
        }
        described
    };
    live.info.spec.schema.multi_columns().map(describe).collect()
}

/// The postings of each text index and sparse column.
fn describe_postings(live: &LiveCollection, sealed: &SealedView) -> Vec<SegmentIndexDescription> {
    let describe = |recipe: Recipe| {
        let bytes = sealed.file.postings.stored_bytes(&recipe);
        let (index, reason) =
            if recipe.is_sparse() { ("sparse", "exact") } else { ("words", "named") };
        SegmentIndexDescription {
            column: recipe.name,
            index: bytes.map_or("none", |_| index).to_owned(),
            building: bytes.is_none().then(|| (index.to_owned(), 0.0)),
            bytes: bytes.unwrap_or(0),
            reason: reason.to_owned(),
            ..SegmentIndexDescription::default()
        }
    };
    Recipe::all(&live.info.spec.schema).into_iter().map(describe).collect()
}

/// Names the commonest paths of an index.
fn paths_text(PathSummary { path_count, common, unlisted }: &PathSummary) -> String {
    let mut text = format!("auto: every path, {path_count} in all");
    if !common.is_empty() {
        text += &format!(": {}", common.join(", "));
    }
    if common.len() < *path_count {
        text += ", …";
    }
    if *unlisted > 0 {
        text += &format!("; documents that every filter must read: {unlisted}");
    }
    text
}

/// The index of a scalar column, if it has one or is about to.
fn describe_scalar_index(
    shard: &Shard,
    sealed: &SealedView,
    column: &Column,
    scalar: ScalarType,
) -> Option<SegmentIndexDescription> {
    let indexes = &sealed.scalar_indexes;
    let is_building = shard.indexes().builds_scalar_indexes(sealed.file.id)
        && !indexes.is_as_declared(column, scalar, &sealed.file.rows);
    let index = sealed.scalar_index(column.id);
    let paths = indexes.paths(column.id).map(|paths| paths_text(&paths.summary(PATHS_NAMED)));
    if index.is_none() && paths.is_none() && !is_building {
        return None;
    }
    let without_values = if paths.is_some() { "paths" } else { "none" };
    let reason = match column.index {
        ColumnIndex::Auto => paths.as_deref().unwrap_or("auto: by its type and values"),
        ColumnIndex::None
        | ColumnIndex::Bitmap
        | ColumnIndex::Sorted
        | ColumnIndex::Inverted
        | ColumnIndex::Trigram => "named",
    };
    Some(SegmentIndexDescription {
        column: column.name.clone(),
        index: index.map_or(without_values.to_owned(), |index| index.kind().to_string()),
        building: is_building.then(|| (column.index.to_string(), 0.0)),
        bytes: indexes.bytes(column.id),
        reason: reason.to_owned(),
        forecasts: Vec::new(),
        profile: None,
        distinct_values: index.and_then(ScalarIndex::distinct_count).map(|count| count as u64),
        spread: index.zip(sealed.file.rows.scalars(column.id)).map(|(index, values)| {
            let Spread { nulls, quarters, common } = index.spread();
            let text = |row: u32| columns::text_of(scalar, values, row as usize);
            ValueSpread {
                nulls: nulls as u64,
                quarters: quarters.into_iter().map(text).collect(),
                common: common.into_iter().map(|(row, rows)| (text(row), rows as u64)).collect(),
            }
        }),
        calibration: Vec::new(),
        live_queries: 0,
        live_calibration: Vec::new(),
    })
}

fn collection_stats(live: &LiveCollection) -> CollectionStats {
    let mut stats = CollectionStats {
        database: live.info.database.clone(),
        collection: live.info.spec.name.clone(),
        ..CollectionStats::default()
    };
    for member in live.shards.members() {
        let open = member.opened.as_ref().ok().map(|shard| (&**shard, shard.view()));
        if let Some((shard, view)) = &open {
            count_segments(&mut stats, shard, view);
            stats.drifts.extend(shard.learning().drifts());
        }
        let shard = describe_shard(live, member, open);
        stats.rows += shard.rows;
        stats.file_bytes += shard.file_bytes;
        stats.memory_bytes += shard.memory_bytes;
        stats.log_bytes += shard.log_bytes;
        stats.shards.push(shard);
    }
    stats.space = Space::of(live.shards.open().map(Arc::as_ref));
    stats
}

fn count_segments(stats: &mut CollectionStats, shard: &Shard, view: &View) {
    for segment in &view.segments {
        match segment {
            SegmentView::Memory(memory) if memory.is_frozen => stats.frozen_segments += 1,
            SegmentView::Memory(_) => stats.growing_segments += 1,
            SegmentView::Sealed(sealed) => {
                stats.sealed_segments += 1;
                stats.indexed_segments += u64::from(shard.indexes().is_indexed(sealed));
                stats.far_bytes += sealed.far_bytes();
                stats.cold_bytes += sealed.cold_bytes();
            }
        }
    }
}

/// Describes a shard. If it is open, `open` has it and its view.
fn describe_shard(
    live: &LiveCollection,
    member: &Member,
    open: Option<(&Shard, Arc<View>)>,
) -> ShardDescription {
    let place = live.places().iter().find(|place| place.group == member.group);
    let mut described = ShardDescription {
        splits_into: place.and_then(|place| place.splitting).map(|split| split.child),
        shard: member.group,
        slots: member.slots,
        rows: 0,
        segments: 0,
        file_bytes: 0,
        memory_bytes: 0,
        log_bytes: 0,
        fully_indexed: false,
        problem: live.shards.shard(member).err().map(|error| error.to_string()),
    };
    let Some((shard, view)) = open else { return described };
    for segment in &view.segments {
        match segment {
            SegmentView::Memory(memory) => described.segments += u64::from(memory.row_count > 0),
            SegmentView::Sealed(sealed) => {
                described.segments += 1;
                described.file_bytes += sealed.file_bytes();
            }
        }
    }
    ShardDescription {
        rows: view.live_count(),
        memory_bytes: holding_of_shard(shard).memory_bytes,
        log_bytes: shard.log_bytes(),
        fully_indexed: is_fully_indexed(shard, &view),
        problem: view.damage(),
        ..described
    }
}

/// The query mix of a collection. Every shard counts all searches, but only its own writes.
fn queries_of(live: &LiveCollection) -> QueryMix {
    let mixes = || live.shards.open().map(|shard| shard.indexes().queries());
    QueryMix {
        written: mixes().map(|mix| mix.written).sum(),
        replaced: mixes().map(|mix| mix.replaced).sum(),
        ..mixes().max_by_key(|mix| mix.searches).unwrap_or_default()
    }
}

fn is_fully_indexed(shard: &Shard, view: &View) -> bool {
    view.segments.iter().all(|segment| match segment {
        SegmentView::Memory(memory) => {
            memory.row_count == memory.deleted_count && !memory.is_frozen
        }
        SegmentView::Sealed(sealed) => shard.indexes().is_indexed(sealed),
    })
}
