//! Collection declarations and descriptions.

use super::choices::{forecast_out, profile_out, queries_out};
use super::models::{embedding_in, embedding_out};
use super::multi::{multi_column_in, multi_columns_out};
use super::scalar_columns::{scalar_column_in, scalar_column_out};
use super::scaling::{keep_scaling, scaling_in, scaling_out};
use super::sparse::{sparse_column_in, sparse_columns_out};
use super::texts::{keep_lists, texts_in, texts_out};
use super::tiers::tiering_in;
use super::vectors::metric_in;
use std::collections::BTreeMap;
use vicinal_api::{or, v1};
use vicinal_engine::{
    Applied, Change, CollectionStats, Description, DeviceFigures, LogFigures, NodeStats,
    SegmentDescription, SegmentIndexDescription, SegmentState, ShardDescription, Space, Summary,
    ValueSpread,
};
use vicinal_types::{
    CollectionSpec, Column, ColumnId, ElementType, Error, IdType, IndexSpec, Result, Schema,
    SegmentLimits, Tiering, Ttl, VectorType, limits,
};

/// The configured values of what a declaration leaves out.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Defaults {
    pub(crate) segments: SegmentLimits,
    pub(crate) index: IndexSpec,
    pub(crate) tiering: Tiering,
}

/// Parses a declaration. Omitted values come from the configuration.
///
/// Columns are numbered from 1 in their order, vectors first.
pub(crate) fn spec_in(
    spec: Option<v1::CollectionSpec>,
    Defaults { segments, index, tiering }: Defaults,
) -> Result<CollectionSpec> {
    let spec = given_spec(spec)?;
    let sparse = spec.sparse.unwrap_or_default().columns;
    let multi = spec.multi.unwrap_or_default().columns;
    let (count, max) =
        (spec.vectors.len() + sparse.len() + multi.len() + spec.columns.len(), limits::COLUMNS_MAX);
    if count > max {
        return Err(Error::invalid(format!("{count} columns are more than the limit of {max}")));
    }
    let mut columns = Vec::with_capacity(count);
    let mut indexes = BTreeMap::new();
    let mut ids = (1..).map(ColumnId);
    for (vector, id) in spec.vectors.into_iter().zip(&mut ids) {
        let (mut column, index) = vector_column_in(id, vector, index)?;
        column.vector.is_default = column.name == spec.default_vector;
        indexes.insert(column.name.clone(), index);
        columns.push(column);
    }
    if !spec.default_vector.is_empty() && !indexes.contains_key(&spec.default_vector) {
        let name: String = spec.default_vector.chars().take(limits::NAME_BYTES_MAX).collect();
        return Err(Error::invalid(format!(
            "default_vector {name:?} is not among the vector columns; name one of them, or leave it out"
        )));
    }
    for (column, id) in spec.columns.into_iter().zip(&mut ids) {
        columns.push(scalar_column_in(id, column)?);
    }
    for (column, id) in sparse.into_iter().zip(&mut ids) {
        columns.push(sparse_column_in(id, column)?);
    }
    for (column, id) in multi.into_iter().zip(&mut ids) {
        columns.push(multi_column_in(id, column)?);
    }
    let texts = texts_in(spec.texts.unwrap_or_default(), ids)?;
    let scaling = spec.scaling.unwrap_or_default();
    let id_type = v1::IdType::read(spec.id_type)?.unwrap_or(IdType::Int64);
    let schema = Schema::with_texts(id_type, columns, texts)?;
    let key = &scaling.shard_key;
    let spec = CollectionSpec {
        name: spec.name,
        schema: if key.is_empty() { schema } else { schema.with_shard_key(key)? },
        scaling: scaling_in(&scaling)?,
        segments: spec.segments.unwrap_or_default().read(segments),
        indexes,
        ttl: spec.ttl.map(|v1::Ttl { column }| Ttl { column }),
        shards: spec.shards.max(1),
        replicas: (spec.replicas > 0).then_some(spec.replicas),
        readers: spec.readers,
        tiering: tiering_in(spec.tier, spec.far_above_bytes, tiering)?,
    };
    spec.check()?;
    Ok(spec)
}

pub(crate) fn given_spec(spec: Option<v1::CollectionSpec>) -> Result<v1::CollectionSpec> {
    spec.ok_or_else(|| Error::invalid("there is no declaration; set `spec`"))
}

/// Fills in the settings that a declaration leaves out and that keep their values. Clients of
/// earlier releases have no way to name them.
pub(crate) fn keep_left_out(spec: &mut v1::CollectionSpec, existing: &CollectionSpec) {
    spec.shards = or(spec.shards, existing.shards);
    spec.tier = or(spec.tier, v1::Tier::from(existing.tiering.tier).into());
    spec.far_above_bytes.get_or_insert(existing.tiering.far_above_bytes);
    spec.scaling = Some(keep_scaling(spec.scaling.take().unwrap_or_default(), existing));
    spec.texts.iter_mut().for_each(|texts| keep_lists(texts, &existing.schema));
    spec.texts = spec.texts.take().or_else(|| texts_out(&existing.schema));
    spec.sparse = spec.sparse.take().or_else(|| sparse_columns_out(&existing.schema));
    spec.multi = spec.multi.take().or_else(|| multi_columns_out(&existing.schema));
    // More columns are refused later.
    for column in spec.vectors.iter_mut().take(limits::COLUMNS_MAX) {
        let known = existing.schema.column(&column.name);
        column.any_metric = column.any_metric.or(known.map(|known| known.vector.any_metric));
        if let dimensions @ 1.. = existing.index(&column.name).dimensions {
            column.index.get_or_insert_default().dimensions.get_or_insert(dimensions);
        }
        column.embed = column.embed.take().or_else(|| known?.embed.as_deref().map(embedding_out));
    }
    for column in spec.columns.iter_mut().take(limits::COLUMNS_MAX) {
        let is_far = |known: &Column| known.name == column.name && known.is_far;
        column.far = column.far.or(Some(existing.schema.columns().iter().any(is_far)));
    }
}

/// Parses a column to be added, and the index of a vector column. The engine gives the number.
pub(crate) fn new_column_in(
    scalar: Option<v1::ScalarColumn>,
    vector: Option<v1::VectorColumn>,
    sparse: Option<v1::SparseColumn>,
    index: IndexSpec,
) -> Result<(Column, Option<IndexSpec>)> {
    if let Some(sparse) = sparse {
        if scalar.is_some() || vector.is_some() {
            return Err(Error::invalid(
                "`sparse` is set beside another column; add them one by one",
            ));
        }
        return Ok((
            sparse_column_in(ColumnId::default(), v1::SparseColumn { nullable: true, ..sparse })?,
            None,
        ));
    }
    match (scalar, vector) {
        (Some(scalar), None) => Ok((scalar_column_in(ColumnId::default(), scalar)?, None)),
        (None, Some(vector)) => {
            let vector = v1::VectorColumn { nullable: true, ..vector };
            let (column, index) = vector_column_in(ColumnId::default(), vector, index)?;
            Ok((column, Some(index)))
        }
        (None, None) => Err(Error::invalid("there is no column; set `column` or `vector`")),
        (Some(_), Some(_)) => {
            Err(Error::invalid("both `column` and `vector` are set; add them one by one"))
        }
    }
}

fn vector_column_in(
    id: ColumnId,
    vector: v1::VectorColumn,
    index: IndexSpec,
) -> Result<(Column, IndexSpec)> {
    let element = v1::ElementType::read(vector.element)?.unwrap_or(ElementType::F32);
    let metric = metric_in(&vector.name, vector.metric)?;
    let kind = VectorType::new(vector.dimension, element, metric)?;
    let mut column = Column::vector(id, vector.name, kind);
    column.vector.nullable = vector.nullable;
    column.vector.any_metric = vector.any_metric.unwrap_or_default();
    column.embed = embedding_in(vector.embed);
    Ok((column, vector.index.unwrap_or_default().read(index)?))
}

/// A declaration as a message.
pub(crate) fn spec_out(spec: &CollectionSpec) -> v1::CollectionSpec {
    let vector = |(column, kind): (&Column, VectorType)| v1::VectorColumn {
        name: column.name.clone(),
        // Never saturates: a dimension is made from a u32.
        dimension: u32::try_from(kind.dim()).unwrap_or(u32::MAX),
        element: v1::ElementType::from(kind.element()).into(),
        metric: v1::Metric::from(kind.metric()).into(),
        index: Some(spec.index(&column.name).into()),
        nullable: column.vector.nullable,
        any_metric: column.vector.any_metric.then_some(true),
        embed: column.embed.as_deref().map(embedding_out),
    };
    let default_vector = spec.schema.declared_default().map(|(column, _)| column.name.clone());
    v1::CollectionSpec {
        name: spec.name.clone(),
        id_type: v1::IdType::from(spec.schema.id_type()).into(),
        vectors: spec.schema.vectors().map(vector).collect(),
        columns: spec
            .schema
            .scalars()
            .filter(|(column, ..)| !column.has_listed_vectors())
            .map(|(column, scalar, _)| scalar_column_out(column, scalar))
            .collect(),
        segments: Some(spec.segments.into()),
        ttl: spec.ttl.as_ref().map(|ttl| v1::Ttl { column: ttl.column.clone() }),
        default_vector: default_vector.unwrap_or_default(),
        shards: spec.shards,
        replicas: spec.replicas.unwrap_or(0),
        readers: spec.readers,
        tier: v1::Tier::from(spec.tiering.tier).into(),
        far_above_bytes: Some(spec.tiering.far_above_bytes),
        scaling: Some(scaling_out(spec)),
        texts: texts_out(&spec.schema),
        sparse: sparse_columns_out(&spec.schema),
        multi: multi_columns_out(&spec.schema),
    }
}

/// Converts the changes made by applying a declaration.
pub(crate) fn applied_out(applied: Applied) -> v1::ApplyCollectionResponse {
    let change = |Change { field, from, to }| v1::Change { field, from, to };
    v1::ApplyCollectionResponse {
        created: applied.created,
        changes: applied.changes.into_iter().map(change).collect(),
        segments_to_reindex: applied.segments_to_reindex,
    }
}

/// Converts the description of a collection and its segments.
pub(crate) fn description_out(description: Description) -> v1::DescribeCollectionResponse {
    v1::DescribeCollectionResponse {
        spec: Some(spec_out(&description.collection.spec)),
        collection_id: description.collection.id.0,
        rows: description.rows,
        segments: description.segments.into_iter().map(segment_out).collect(),
        aliases: description.aliases,
        fully_indexed: description.fully_indexed,
        log_bytes: description.log_bytes,
        queries: Some(queries_out(&description.queries)),
        shards: description.shards.into_iter().map(shard_out).collect(),
        ..Default::default()
    }
}

fn shard_out(shard: ShardDescription) -> v1::ShardDescription {
    v1::ShardDescription {
        splits_into: shard.splits_into.map_or(0, |child| child.0),
        shard: shard.shard.0,
        first_slot: shard.slots.first().into(),
        last_slot: shard.slots.last().into(),
        rows: shard.rows,
        segments: shard.segments,
        file_bytes: shard.file_bytes,
        memory_bytes: shard.memory_bytes,
        log_bytes: shard.log_bytes,
        fully_indexed: shard.fully_indexed,
        problem: shard.problem.unwrap_or_default(),
        node_id: 0,
    }
}

pub(super) fn state_out(state: SegmentState) -> v1::SegmentState {
    match state {
        SegmentState::Growing => v1::SegmentState::Growing,
        SegmentState::Frozen => v1::SegmentState::Frozen,
        SegmentState::Sealed => v1::SegmentState::Sealed,
    }
}

fn segment_out(segment: SegmentDescription) -> v1::SegmentDescription {
    v1::SegmentDescription {
        shard: segment.shard.0,
        segment: segment.segment.0,
        state: state_out(segment.state).into(),
        rows: segment.rows,
        deleted_rows: segment.deleted_rows,
        bytes: segment.bytes,
        far_bytes: segment.far_bytes,
        indexes: segment.indexes.into_iter().map(segment_index_out).collect(),
        digest: segment.digest.map_or_else(String::new, |digest| format!("{digest:016x}")),
    }
}

fn segment_index_out(index: SegmentIndexDescription) -> v1::SegmentIndex {
    let (building, progress) = index.building.unwrap_or_default();
    let point = |(effort, recall)| v1::CalibrationPoint { effort, recall };
    v1::SegmentIndex {
        column: index.column,
        index: index.index,
        building,
        progress,
        bytes: index.bytes,
        reason: index.reason,
        calibration: index.calibration.into_iter().map(point).collect(),
        live_queries: index.live_queries,
        live_calibration: index.live_calibration.into_iter().map(point).collect(),
        forecasts: index.forecasts.iter().map(forecast_out).collect(),
        profile: index.profile.as_ref().map(profile_out),
        distinct_values: index.distinct_values.unwrap_or_default(),
        spread: index.spread.map(spread_out),
    }
}

fn spread_out(spread: ValueSpread) -> v1::ValueSpread {
    let ValueSpread { nulls, quarters, common } = spread;
    let common = common.into_iter().map(|(value, rows)| v1::CommonValue { value, rows });
    v1::ValueSpread { nulls, quarters, common: common.collect() }
}

/// The collections of a database.
pub(crate) fn summaries_out(summaries: Vec<Summary>) -> v1::ListCollectionsResponse {
    let summary = |summary: Summary| v1::CollectionSummary {
        name: summary.name,
        collection_id: summary.id.0,
        rows: summary.rows,
    };
    v1::ListCollectionsResponse { collections: summaries.into_iter().map(summary).collect() }
}

/// The aliases of a database.
pub(crate) fn aliases_out(aliases: Vec<(String, String)>) -> v1::ListAliasesResponse {
    let alias = |(alias, collection)| v1::Alias { alias, collection };
    v1::ListAliasesResponse { aliases: aliases.into_iter().map(alias).collect() }
}

/// Converts the resource use of one collection.
pub(crate) fn collection_stats_out(stats: CollectionStats) -> v1::CollectionStats {
    v1::CollectionStats {
        database: stats.database,
        collection: stats.collection,
        rows: stats.rows,
        growing_segments: stats.growing_segments,
        frozen_segments: stats.frozen_segments,
        sealed_segments: stats.sealed_segments,
        indexed_segments: stats.indexed_segments,
        file_bytes: stats.file_bytes,
        far_bytes: stats.far_bytes,
        memory_bytes: stats.memory_bytes,
        log_bytes: stats.log_bytes,
        space: Some(space_out(stats.space)),
        shards: stats.shards.into_iter().map(shard_out).collect(),
    }
}

/// Converts the resource use of the collections and the log.
pub(crate) fn stats_out(
    collections: Vec<CollectionStats>,
    log: LogFigures,
) -> (Vec<v1::CollectionStats>, v1::LogStats) {
    let log = v1::LogStats {
        files: log.files,
        bytes: log.bytes,
        entries: log.entries,
        syncs: log.syncs,
        failure: log.failure.unwrap_or_default(),
    };
    (collections.into_iter().map(collection_stats_out).collect(), log)
}

/// Converts a NUMA node's statistics.
pub(crate) fn node_out(node: NodeStats) -> v1::NumaNode {
    let number = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
    v1::NumaNode {
        number: number(node.number),
        cores: node.cores.into_iter().map(number).collect(),
        search_threads: number(node.search_threads),
        segments: node.pieces,
        segment_bytes: node.bytes,
        local_searches: node.local_searches,
        remote_searches: node.remote_searches,
    }
}

/// Converts a GPU's memory and queue statistics.
pub(crate) fn gpu_out(device: DeviceFigures) -> v1::Gpu {
    let DeviceFigures { state, queries_waiting } = device;
    v1::Gpu {
        name: state.name,
        memory_bytes: state.memory_bytes,
        budget_bytes: state.budget_bytes,
        used_bytes: state.used_bytes,
        rounding_bytes: state.rounding_bytes,
        resident_segments: state.resident as u64,
        queries_waiting,
        is_lost: state.is_lost,
    }
}

fn space_out(space: Space) -> v1::Space {
    v1::Space {
        live_bytes: space.live_bytes,
        deleted_bytes: space.deleted_bytes,
        removal_bytes: space.removal_bytes,
        merges_running: space.merges_running,
        merges_queued: space.merges_queued,
        outlook: space.outlook,
    }
}
