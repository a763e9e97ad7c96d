//! Loads a model within its memory, and refuses one that cannot run.

use crate::network::{Kind, Network, run_bytes_max};
use crate::tokens::Reader;
use rten::{ModelOptions, ThreadPool};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use sha2::{Digest as _, Sha256};
use std::path::Path;
use std::sync::Arc;
use vicinal_models::PROBE_TEXT;
use vicinal_models::wire::{Ready, Recipe};

/// The memory of the program itself, and of each thread's stack and buffers.
const OWN_BYTES: u64 = 32 << 20;
const THREAD_BYTES: u64 = 4 << 20;

/// The tokens that are tried at the start. A graph of a fixed length or with fewer positions fails there.
/// They are a few more than BERT's 512 positions, so that a window beyond those is refused too.
const TRIED_TOKENS_MAX: usize = 520;

/// A model that has run.
pub(crate) struct Loaded {
    pub(crate) reader: Reader,
    pub(crate) network: Network,
    pub(crate) recipe: Recipe,
    pub(crate) ready: Ready,
    /// The memory for the runs of one lane.
    pub(crate) lane_bytes: u64,
}

pub(crate) fn load(recipe: Recipe) -> Result<Loaded, String> {
    let lane_bytes = limit_memory(&recipe)?;
    // Columns record this hash, so neither its parts nor their order may change.
    let mut hash = Sha256::new();
    hash.update(serde_json::to_vec(&recipe.steps).expect("steps are plain data"));
    let mut read = |path: &Path| {
        let bytes = std::fs::read(path).map_err(|error| format!("{}: {error}", path.display()))?;
        hash.update(Sha256::digest(&bytes));
        Ok::<_, String>(bytes)
    };
    let of_tokenizer = |error| format!("its tokenizer.json cannot be used: {error}");
    let reader = Reader::new(&read(&recipe.tokenizer)?, &recipe).map_err(of_tokenizer)?;
    let graph = read(&recipe.graph)?;
    if graph.starts_with(b"version https://git-lfs") {
        return Err("its graph is only a pointer of Git LFS; run `git lfs pull` there".to_owned());
    }
    let mut options = ModelOptions::with_all_ops();
    for path in &recipe.weights {
        options.external_data(&path.file_name().unwrap_or_default().to_string_lossy(), read(path)?);
    }
    let model = options.prepack_weights(true).load(graph);
    let model =
        model.map_err(|error| format!("{} is not loaded: {error}; if the file is incomplete or damaged, copy or export it again", recipe.graph.display()))?;
    let threads = Arc::new(ThreadPool::with_num_threads(1));
    let probe = reader.read(None, PROBE_TEXT).map_err(of_tokenizer)?;
    let network = Network::new(model, &recipe, &probe, &threads)?;
    let is_reranker = network.kind == Kind::Score;
    let long = PROBE_TEXT.replace('.', " ").repeat(TRIED_TOKENS_MAX / 10);
    let mut long = reader.read(is_reranker.then_some(PROBE_TEXT), &long).map_err(of_tokenizer)?;
    long.ids.truncate(TRIED_TOKENS_MAX);
    let both = network.run(&[&probe, &probe], &threads);
    let dim = both.map_err(|error| format!("for two texts, {error}"))?[0].len();
    network.run(&[&long], &threads).map_err(|error| {
        format!("for {} tokens, {error}; a lower `max_tokens` may help", long.ids.len())
    })?;
    let sha256 = hash.finalize().iter().map(|byte| format!("{byte:02x}")).collect();
    Ok(Loaded { reader, network, recipe, ready: Ready { sha256, is_reranker, dim }, lane_bytes })
}

/// Sets the system's limit, and gives the memory of a lane.
///
/// The weights are held up to three times: as the file, as tensors, and packed for the kernels. Each of the
/// two lanes gets a quarter of the rest, since the allocator keeps what a run has freed for a while.
fn limit_memory(recipe: &Recipe) -> Result<u64, String> {
    let mut weights_bytes = 0;
    for path in recipe.weights.iter().chain([&recipe.graph]) {
        weights_bytes += path.metadata().map_err(|it| format!("{}: {it}", path.display()))?.len();
    }
    let Rlimit { current, maximum } = getrlimit(Resource::Data);
    let limit = current.map_or(recipe.memory_bytes, |current| current.min(recipe.memory_bytes));
    let threads = (recipe.query_threads + recipe.row_threads) as u64;
    let fixed = 3 * weights_bytes + OWN_BYTES + threads * THREAD_BYTES;
    let needed = run_bytes_max(recipe).saturating_mul(4).saturating_add(fixed);
    if needed > limit {
        return Err(format!(
            "it needs about {needed} bytes of memory for texts of {} tokens, and may have {limit}; raise its `memory_bytes` and memory.limit_bytes, or lower its `max_tokens`",
            recipe.tokens_max
        ));
    }
    match setrlimit(Resource::Data, Rlimit { current: Some(limit), maximum }) {
        // Only Linux is known to have this limit.
        Ok(()) | Err(rustix::io::Errno::INVAL) => Ok((limit - fixed) / 4),
        Err(error) => Err(format!("its memory cannot be limited: {error}")),
    }
}
