//! The feature level that a node needs to apply a catalogue change.
//!
//! Every field and variant of a command is matched here, so a new one does not compile until it has
//! a feature level. Otherwise an older node would silently drop it, or fail to understand the
//! command.

use super::{CatalogueCommand, ClusterCommand};
use crate::catalogue::access::{
    AccessEdits, has_extended_rule, has_history_grant, has_rule_with_functions, writes_note,
};
use crate::catalogue::declaration::has_text_settings;
use crate::catalogue::schemas::ColumnDrops;
use crate::catalogue::schemas::texts::TextChange;
use vicinal_shard::command::NeededLevel;
use vicinal_types::{
    ArrayItem, CollectionSpec, Column, ColumnIndex, ColumnType, ElementType, IndexCodes,
    IndexEngine, IndexKind, IndexLayout, IndexObjective, IndexSpec, Metric, ScalarType,
    SegmentLimits, Tiering, Ttl, VectorOptions,
};

/// The feature level that all versions support.
const FIRST: NeededLevel = NeededLevel { level: 1, feature: "collections" };

pub(super) const ACCESS: NeededLevel = NeededLevel { level: 5, feature: "users, keys and roles" };

const VECTOR_OPTIONS: NeededLevel =
    NeededLevel { level: 5, feature: "nullable and default vector columns" };

const SHARDS: NeededLevel = NeededLevel { level: 6, feature: "collections with several shards" };

const CLUSTER: NeededLevel = NeededLevel { level: 7, feature: "nodes, replicas and readers" };

const GIVING_UP: NeededLevel = NeededLevel { level: 8, feature: "shards that are given up" };

pub(super) const STORE: NeededLevel = NeededLevel { level: 10, feature: "claims on a store" };

const TIERS: NeededLevel = NeededLevel { level: 10, feature: "`tier: far` and `far_above_bytes`" };

const ANY_METRIC: NeededLevel =
    NeededLevel { level: 13, feature: "vector columns with `any_metric`" };

const MODELS: NeededLevel = NeededLevel { level: 14, feature: "vector columns with a model" };

const TRUNCATED: NeededLevel = NeededLevel { level: 14, feature: "indexes with `dimensions`" };

const FAR_COLUMNS: NeededLevel = NeededLevel { level: 10, feature: "far columns" };

const POSTINGS: NeededLevel = NeededLevel { level: 11, feature: "text indexes and sparse columns" };
const MULTI: NeededLevel = NeededLevel { level: 14, feature: "columns with several vectors a row" };
const SHARD_KEYS: NeededLevel = NeededLevel { level: 12, feature: "shard keys" };
const SCALING: NeededLevel =
    NeededLevel { level: 12, feature: "`auto_split` and modes of replication" };
pub(super) const SPLITS: NeededLevel = NeededLevel { level: 12, feature: "splits of shards" };
pub(super) const NOTES: NeededLevel =
    NeededLevel { level: 13, feature: "descriptions, properties and automatic ids" };
const DATABASES: NeededLevel =
    NeededLevel { level: 13, feature: "commands that create or drop a database" };
const RENAMING: NeededLevel = NeededLevel { level: 13, feature: "new names for collections" };
const FINGERPRINTS: NeededLevel = NeededLevel { level: 15, feature: "fingerprints of models" };
pub(super) const TEXT_SETTINGS: NeededLevel = NeededLevel {
    level: 16,
    feature: "synonyms, stop words, symbols, `split: products` and models of several columns",
};
pub(super) const SESSIONS: NeededLevel = NeededLevel { level: 17, feature: "secrets for sessions" };
pub(super) const HISTORY_GRANTS: NeededLevel =
    NeededLevel { level: 17, feature: "grants with history" };
pub(super) const LEVELS: NeededLevel = NeededLevel { level: 6, feature: "held levels" };

impl CatalogueCommand {
    /// The feature level that the command's contents require.
    pub(crate) fn need(&self) -> NeededLevel {
        match self {
            Self::Create { database: _, spec }
            | Self::Restore { database: _, spec, schema_version: _, next_column: _, restored: _ }
            | Self::Alter {
                database: _,
                spec,
                drops: ColumnDrops::Refused | ColumnDrops::Allowed,
                splits: false,
            } => of_declaration(spec),
            Self::Access { version: _, edits } => of_access(edits),
            Self::Sessions(_) => SESSIONS,
            Self::Alter { splits: true, .. } | Self::Split { collection: _, step: _ } => SPLITS,
            Self::AddColumn { database: _, collection: _, column, index } => {
                of_column(column).max(index.map_or(FIRST, |index| of_index(&index.0)))
            }
            Self::DropColumn { database: _, collection: _, column: _ }
            | Self::Drop { database: _, name: _ }
            | Self::SetAlias { database: _, alias: _, collection: _ }
            | Self::DropAlias { database: _, alias: _ } => FIRST,
            Self::ChangeText { change: TextChange::Add(index), .. }
                if index.has_later_settings() =>
            {
                TEXT_SETTINGS
            }
            Self::RenewTexts { collection: _, step: _ } => TEXT_SETTINGS,
            Self::ChangeText { database: _, collection: _, change: _ } => POSTINGS,
            Self::Fingerprint { collection: _, column: _, text: _ } => FINGERPRINTS,
            Self::HoldLevel { level: _, of_rows: _ } => LEVELS,
            Self::OwnStore { previous: _, owner: _ } => STORE,
            Self::Notes(notes) => notes.along().map_or(FIRST, Self::need).max(NOTES),
            Self::ReserveIds { count: _ } => NOTES,
            Self::Erasure(_) => super::ERASURES,
            Self::Standby { database: _, step: _, micros: _ } => super::STANDBY,
            Self::TableSync(_) => NeededLevel { feature: "the owners of syncs", ..super::STANDBY },
            Self::Database(_) => DATABASES,
            Self::Rename(_) => RENAMING,
            Self::Cluster(command) => command.need(),
        }
    }
}

impl ClusterCommand {
    fn need(&self) -> NeededLevel {
        match self {
            Self::Placed { founders: _, command } => command.need().max(CLUSTER),
            Self::Admit(_)
            | Self::Describe { node: _, applicant: _ }
            | Self::Drain { node: _, is_draining: _ }
            | Self::Remove { node: _ }
            | Self::Secrets { version: _, text: _ }
            | Self::Replicas(_) => CLUSTER,
            Self::GiveUp { collection: _, group: _, version: _, founders: _ } => GIVING_UP,
        }
    }
}

pub(super) fn of_declaration(spec: &CollectionSpec) -> NeededLevel {
    let CollectionSpec {
        tiering,
        scaling,
        name: _,
        schema,
        segments,
        indexes,
        ttl,
        shards,
        replicas,
        readers,
    } = spec;
    let SegmentLimits { max_rows: _, max_bytes: _, max_interval_s: _ } = segments;
    if let Some(Ttl { column: _ }) = ttl {}
    let columns = schema.columns().iter().map(of_column);
    let of_shards = if *shards > 1 { SHARDS } else { FIRST };
    let of_copies = if replicas.is_some() || *readers > 0 { CLUSTER } else { FIRST };
    let Tiering { tier: _, far_above_bytes: _ } = tiering;
    let of_scaling = if scaling.is_plain() { FIRST } else { SCALING };
    let of_tiers = if tiering.is_plain() { FIRST } else { TIERS };
    let own = of_shards
        .max(of_scaling)
        .max(of_copies)
        .max(of_tiers)
        .max(if has_text_settings(schema) { TEXT_SETTINGS } else { FIRST })
        .max(if schema.texts().is_empty() { FIRST } else { POSTINGS });
    columns.chain(indexes.values().map(of_index)).fold(own, NeededLevel::max)
}

fn of_column(
    Column {
        is_far,
        id: _,
        name: _,
        kind,
        default: _,
        index,
        vector,
        sparse,
        multi,
        is_shard_key,
        embed,
    }: &Column,
) -> NeededLevel {
    let VectorOptions { nullable, is_default, any_metric } = *vector;
    let of_options = if embed.as_ref().is_some_and(|embed| !embed.also_from.is_empty()) {
        TEXT_SETTINGS
    } else if embed.is_some() {
        MODELS
    } else if any_metric {
        ANY_METRIC
    } else if nullable || is_default {
        VECTOR_OPTIONS
    } else {
        FIRST
    };
    let of_index = match index {
        ColumnIndex::Auto
        | ColumnIndex::None
        | ColumnIndex::Bitmap
        | ColumnIndex::Sorted
        | ColumnIndex::Inverted
        | ColumnIndex::Trigram => FIRST,
    };
    let of_kind = match kind {
        ColumnType::Vector(kind) => of_element(kind.element()).max(of_metric(kind.metric())),
        ColumnType::Scalar { .. } if *is_shard_key => SHARD_KEYS,
        ColumnType::Scalar { .. } if sparse.is_some() => POSTINGS,
        ColumnType::Scalar { .. } if multi.is_some() => MULTI,
        ColumnType::Scalar { scalar, nullable: _ } => of_scalar(*scalar),
    };
    of_index.max(of_kind).max(of_options).max(if *is_far { FAR_COLUMNS } else { FIRST })
}

fn of_element(element: ElementType) -> NeededLevel {
    match element {
        ElementType::F32
        | ElementType::F16
        | ElementType::Bf16
        | ElementType::I8
        | ElementType::U8
        | ElementType::Binary => FIRST,
    }
}

fn of_access(edits: &AccessEdits) -> NeededLevel {
    let writes = |is_such: fn(&str) -> bool| edits.values().flatten().any(|text| is_such(text));
    if writes(has_history_grant) {
        HISTORY_GRANTS
    } else if writes(has_rule_with_functions) {
        NeededLevel::FILTER_FUNCTIONS
    } else if writes(has_extended_rule) {
        NeededLevel::EXTENDED_FILTERS
    } else if writes_note(edits) {
        NOTES
    } else {
        ACCESS
    }
}

fn of_metric(metric: Metric) -> NeededLevel {
    match metric {
        Metric::L2 | Metric::InnerProduct | Metric::Cosine | Metric::Hamming | Metric::Jaccard => {
            FIRST
        }
    }
}

fn of_scalar(scalar: ScalarType) -> NeededLevel {
    match scalar {
        ScalarType::Bool
        | ScalarType::Int8
        | ScalarType::Int16
        | ScalarType::Int32
        | ScalarType::Int64
        | ScalarType::Float32
        | ScalarType::Float64
        | ScalarType::String
        | ScalarType::Timestamp
        | ScalarType::Json => FIRST,
        ScalarType::Array(item) => match item {
            ArrayItem::Bool
            | ArrayItem::Int8
            | ArrayItem::Int16
            | ArrayItem::Int32
            | ArrayItem::Int64
            | ArrayItem::Float32
            | ArrayItem::Float64
            | ArrayItem::String
            | ArrayItem::Timestamp => FIRST,
        },
    }
}

fn of_index(index: &IndexSpec) -> NeededLevel {
    let IndexSpec {
        kind,
        engine: IndexEngine::Native | IndexEngine::HnswRs | IndexEngine::Faiss,
        objective: IndexObjective::Latency | IndexObjective::Throughput | IndexObjective::Memory,
        min_recall: _,
        memory_budget: _,
        codes,
        layout: IndexLayout::Memory | IndexLayout::Paged,
        m: _,
        ef_construction: _,
        lists: _,
        pq_bits: _,
        pq_subvectors: _,
        flat_below_rows: _,
        dimensions,
    } = index;
    let of_codes = match codes {
        IndexCodes::Auto
        | IndexCodes::None
        | IndexCodes::Sq8
        | IndexCodes::Sq4
        | IndexCodes::Rabitq
        | IndexCodes::Inlined => FIRST,
    };
    let of_kind = match kind {
        IndexKind::Auto
        | IndexKind::Flat
        | IndexKind::IvfFlat
        | IndexKind::IvfSq8
        | IndexKind::IvfPq
        | IndexKind::IvfRabitq
        | IndexKind::Scann
        | IndexKind::Hnsw => FIRST,
    };
    of_codes.max(of_kind).max(if *dimensions > 0 { TRUNCATED } else { FIRST })
}
