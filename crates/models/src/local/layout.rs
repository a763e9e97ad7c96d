//! Reads a model in the layout of sentence-transformers. Python's `_model_files.py` reads the same.

use super::source::{Files, Source};
use crate::wire::{Pooling, Steps};
use serde_json::Value;
use std::path::PathBuf;
use vicinal_config::ModelConfig;
use vicinal_hub::{Hub, is_repository};

const GRAPHS: [&str; 2] = ["onnx/model.onnx", "model.onnx"];
const TOKENIZER: &str = "tokenizer.json";
const MODULES: &str = "modules.json";

/// That of BERT, for a model whose files name no limit.
const TOKENS_DEFAULT: usize = 512;

/// The sizes of a large BERT, for the memory of a model whose files name none.
const WIDTH_DEFAULT: usize = 1_024;
const HEAD_COUNT_DEFAULT: usize = 16;

/// The switches of poolings, in the order in which their results are joined.
const SWITCHES: [(&str, Pooling); 6] = [
    ("pooling_mode_cls_token", Pooling::First),
    ("pooling_mode_max_tokens", Pooling::Max),
    ("pooling_mode_mean_tokens", Pooling::Mean),
    ("pooling_mode_mean_sqrt_len_tokens", Pooling::RootMean),
    ("pooling_mode_weightedmean_tokens", Pooling::WeightedMean),
    ("pooling_mode_lasttoken", Pooling::Last),
];

/// A model whose files are on this machine. Most fields are those of a [`Recipe`](crate::wire::Recipe).
pub(super) struct Layout {
    /// The name on the hub with its commit, or the last part of a folder's path.
    pub(super) origin: String,
    pub(super) graph: PathBuf,
    pub(super) weights: Vec<PathBuf>,
    pub(super) tokenizer: PathBuf,
    pub(super) steps: Steps,
    /// Whether no file says how to pool.
    pub(super) is_guessed: bool,
    pub(super) obstacle: Option<String>,
    /// That of the settings, or else that of the files.
    pub(super) query_prefix: String,
    pub(super) row_prefix: String,
    pub(super) pad_id: u32,
    pub(super) width: usize,
    pub(super) head_count: usize,
}

/// What follows the graph.
struct Modules {
    poolings: Vec<Pooling>,
    normalises: bool,
    pools_prefix: bool,
    /// One that is neither the graph, a pooling nor a normalising.
    other: Option<String>,
}

impl Layout {
    /// Downloads what the hub's cache lacks.
    pub(super) async fn fetch(source: &Source, config: &ModelConfig) -> Result<Self, String> {
        let (repository, revision) = match source {
            Source::Hub { repository, revision } => (repository, revision),
            Source::Folder(folder) => {
                let origin = folder.file_name().unwrap_or_default().to_string_lossy();
                let files = Files::Folder(folder.clone());
                return Self::read(origin.into_owned(), &files, None, config).await;
            }
        };
        let hub = Hub::of_environment().map_err(|error| error.to_string())?;
        let snapshot = hub.snapshot(repository, revision, TOKENIZER).await;
        let snapshot =
            snapshot.map_err(|error| format!("there is no folder {repository}, and {error}"))?;
        let origin = format!("{repository}@{}", snapshot.commit());
        let files = Files::Hub(snapshot);
        let original = original(&files).await?;
        let layout = Self::read(origin, &files, original.as_ref(), config).await?;
        original.iter().chain([&files]).try_for_each(Files::pin)?;
        Ok(layout)
    }

    async fn read(
        origin: String,
        files: &Files<'_>,
        original: Option<&Files<'_>>,
        config: &ModelConfig,
    ) -> Result<Self, String> {
        let settings = original.unwrap_or(files);
        let listed = settings.json(MODULES).await?;
        let modules = Modules::read(&listed, settings).await?;
        let own = settings.json("sentence_bert_config.json").await?;
        let about = settings.json("config_sentence_transformers.json").await?;
        let network = files.json("config.json").await?;
        let of_tokenizer = files.json("tokenizer_config.json").await?;
        let tokenizer =
            files.path(TOKENIZER).await?.ok_or_else(|| format!("{origin} has no {TOKENIZER}"))?;
        let (graph, weights) = graph_of(files, &config.file).await?;
        let stated = [&of_tokenizer["model_max_length"], &network["max_position_embeddings"]];
        let tokens_max = size(&own["max_seq_length"])
            .or_else(|| stated.into_iter().filter_map(size).min())
            .unwrap_or(TOKENS_DEFAULT);
        let query_prefix = prefix(&config.query_prefix, &about, &["query"]);
        let row_prefix = prefix(&config.row_prefix, &about, &["document", "passage", "corpus"]);
        let has_prefix = !query_prefix.is_empty() || !row_prefix.is_empty();
        let obstacle = match modules.other {
            Some(other) => Some(format!(
                "it has a module {other} that its graph lacks; run this model behind an endpoint"
            )),
            None => (has_prefix && !modules.pools_prefix)
                .then(|| "it leaves its prefixes out of the pooling".to_owned()),
        };
        let first_size = |keys: [&str; 3]| keys.into_iter().find_map(|key| size(&network[key]));
        Ok(Self {
            origin,
            graph,
            weights,
            tokenizer,
            steps: Steps {
                lowers: own["do_lower_case"] == true,
                tokens_max,
                poolings: modules.poolings,
                normalises: modules.normalises,
            },
            is_guessed: listed.is_null(),
            obstacle,
            query_prefix,
            row_prefix,
            pad_id: network["pad_token_id"].as_u64().and_then(|id| id.try_into().ok()).unwrap_or(0),
            width: first_size(["hidden_size", "d_model", "dim"]).unwrap_or(WIDTH_DEFAULT),
            head_count: first_size(["num_attention_heads", "num_heads", "n_heads"])
                .unwrap_or(HEAD_COUNT_DEFAULT),
        })
    }
}

impl Modules {
    async fn read(listed: &Value, files: &Files<'_>) -> Result<Self, String> {
        let mut modules = Self {
            poolings: vec![Pooling::Mean],
            normalises: false,
            pools_prefix: true,
            other: None,
        };
        for module in listed.as_array().into_iter().flatten() {
            match module["type"].as_str().unwrap_or_default().rsplit('.').next() {
                Some("Transformer") | None => {}
                Some("Normalize") => modules.normalises = true,
                Some("Pooling") => {
                    let name = format!("{}/config.json", module["path"].as_str().unwrap_or("."));
                    let pooling = files.json(&name).await?;
                    modules.poolings = poolings(&pooling)
                        .ok_or_else(|| format!("{name} is missing, or names no known pooling"))?;
                    modules.pools_prefix = pooling["include_prompt"] != false;
                }
                Some(other) => modules.other = Some(other.to_owned()),
            }
        }
        Ok(modules)
    }
}

/// Exports to ONNX often lack the settings, and name the model that has them.
async fn original<'a>(files: &Files<'a>) -> Result<Option<Files<'a>>, String> {
    let Files::Hub(snapshot) = files else { return Ok(None) };
    if files.path(MODULES).await?.is_some() {
        return Ok(None);
    }
    let network = files.json("config.json").await?;
    let name = network["_name_or_path"].as_str().filter(|name| is_repository(name));
    let is_reranker = network["architectures"][0].as_str().is_some_and(|it| it.contains("Classif"));
    let Some(name) = name.filter(|_| !is_reranker) else { return Ok(None) };
    let found = snapshot.relative(name, MODULES).await.map_err(|error| error.to_string())?;
    Ok(found.map(Files::Hub))
}

/// The graph, and the files of its weights.
async fn graph_of(files: &Files<'_>, chosen: &str) -> Result<(PathBuf, Vec<PathBuf>), String> {
    let names = if chosen.is_empty() { &GRAPHS[..] } else { &[chosen] };
    for name in names {
        let Some(graph) = files.path(name).await? else { continue };
        let mut weights = Vec::new();
        for ending in ["_data", ".data"] {
            weights.extend(files.path(&format!("{name}{ending}")).await?);
        }
        while !weights.is_empty()
            && let Some(more) = files.path(&format!("{name}_data_{}", weights.len())).await?
        {
            weights.push(more);
        }
        return Ok((graph, weights));
    }
    Err(format!(
        "it has no {}; take an export of the model to ONNX, or name its graph by the setting `file`",
        names.join(" and no ")
    ))
}

fn poolings(settings: &Value) -> Option<Vec<Pooling>> {
    let all: Vec<Pooling> = match &settings["pooling_mode"] {
        none if none.is_null() => {
            SWITCHES.iter().filter(|it| settings[it.0] == true).map(|it| it.1).collect()
        }
        several if several.is_array() => serde_json::from_value(several.clone()).ok()?,
        one => vec![serde_json::from_value(one.clone()).ok()?],
    };
    Some(all).filter(|all| !all.is_empty())
}

/// The setting, or else the first prompt of these names, or else the default one.
fn prefix(setting: &str, about: &Value, names: &[&str]) -> String {
    let names = names.iter().copied().chain(about["default_prompt_name"].as_str());
    let prompts = names.filter_map(|name| about["prompts"][name].as_str());
    [setting].into_iter().chain(prompts).find(|it| !it.is_empty()).unwrap_or_default().to_owned()
}

/// transformers writes 10^30 for no limit.
fn size(value: &Value) -> Option<usize> {
    value.as_u64().filter(|size| (1..1 << 24).contains(size))?.try_into().ok()
}
