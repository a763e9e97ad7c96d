//! A model that the server runs itself: from its settings to a running child process.

mod layout;
mod process;
mod runner;
mod source;

pub(crate) use runner::{Runner, Unmade};
pub(crate) use source::Source;

use crate::wire::Recipe;
use layout::Layout;
use vicinal_config::ModelConfig;

/// What stands between a model's source and its hash in its own name.
const HASH_MARK: &str = " sha256:";

/// What the server's own limits leave to a model whose settings name none.
#[derive(Clone, Copy, Debug)]
pub struct Allowance {
    /// Threads for the texts of searches.
    pub query_threads: usize,
    /// Threads for the texts of rows.
    pub row_threads: usize,
    /// The server's limit of memory.
    pub memory_bytes: u64,
}

/// Gets the files, starts the child and waits until the model has run once. The settings get what the files
/// say about its name and prefixes.
pub(crate) async fn start(
    name: &str,
    config: &mut ModelConfig,
    allowance: Allowance,
) -> Result<Runner, String> {
    let layout = Layout::fetch(&Source::parse(&config.source)?, config).await?;
    let chosen = |setting: usize, default: usize| if setting == 0 { default } else { setting };
    let window = layout.steps.tokens_max;
    if config.max_tokens > window {
        tracing::warn!(
            "model `{name}` has a window of {window} tokens, which max_tokens cannot widen"
        );
    }
    let recipe = Recipe {
        tokens_max: chosen(config.max_tokens, usize::MAX).min(window),
        query_threads: chosen(config.threads, allowance.query_threads),
        row_threads: chosen(config.threads, allowance.row_threads),
        memory_bytes: match config.memory_bytes {
            0 => allowance.memory_bytes,
            bytes => bytes.min(allowance.memory_bytes),
        },
        graph: layout.graph,
        weights: layout.weights,
        tokenizer: layout.tokenizer,
        steps: layout.steps,
        obstacle: layout.obstacle,
        pad_id: layout.pad_id,
        width: layout.width,
        head_count: layout.head_count,
    };
    if recipe.weights.iter().chain([&recipe.graph]).any(|path| path.to_str().is_none()) {
        return Err("its path is not UTF-8".to_owned());
    }
    let runner = Runner::start(name, recipe).await?;
    let found = &runner.ready().sha256;
    if config.pinned_hash().is_some_and(|pinned| !pinned.eq_ignore_ascii_case(found)) {
        return Err(format!("its files have the hash {found}, and its `sha256` says another"));
    }
    let mut own_name = format!("{}{HASH_MARK}{found}", layout.origin);
    if runner.tokens_max() < window {
        // Long texts then get other vectors, which no fingerprint would tell.
        own_name += &format!(" max_tokens:{}", runner.tokens_max());
    }
    let kind = if runner.ready().is_reranker { "reranks" } else { "embeds" };
    tracing::info!("model `{name}` {kind} up to {} tokens: {own_name}", runner.tokens_max());
    if layout.is_guessed && !runner.ready().is_reranker {
        tracing::warn!("model `{name}` has no modules.json, so the mean of its tokens is taken");
    }
    if config.model.is_empty() {
        config.model = own_name;
    }
    config.query_prefix = layout.query_prefix;
    config.row_prefix = layout.row_prefix;
    Ok(runner)
}

/// Whether two own names stand for the same model. The same files may come from several places, so
/// only the hash counts, with what follows it.
pub(crate) fn is_same(first: &str, second: &str) -> bool {
    match (first.rsplit_once(HASH_MARK), second.rsplit_once(HASH_MARK)) {
        (Some((_, first)), Some((_, second))) => first == second,
        _ => first == second,
    }
}
