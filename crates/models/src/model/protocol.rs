//! How the calls of each kind of endpoint differ.

use super::Model;
use vicinal_config::ModelConfig;

/// The form and size of a call.
#[derive(Clone, Copy)]
pub(super) struct Protocol {
    /// The member that has the texts.
    pub(super) texts_key: &'static str,
    pub(super) batch_texts: usize,
    pub(super) batch_bytes: usize,
}

/// text-embeddings-inference takes 32 texts by default. Mistral takes 16,384 tokens, and most tokens
/// have more than two bytes.
const EMBEDDINGS: Protocol =
    Protocol { texts_key: "input", batch_texts: 32, batch_bytes: 32 << 10 };

/// Cohere bills a call of few texts like one of 100. The bytes leave each of them a few pages.
const RERANK: Protocol =
    Protocol { texts_key: "documents", batch_texts: 100, batch_bytes: 1 << 20 };

impl Protocol {
    /// The one that the URL suggests.
    pub(super) fn of(config: &ModelConfig) -> Self {
        if config.is_reranker() { RERANK } else { EMBEDDINGS }
    }
}

impl Model {
    /// Its protocol, with the sizes that the settings name.
    pub(super) fn protocol(&self) -> Protocol {
        let usual = self.protocol;
        let chosen = |setting: usize, default: usize| if setting == 0 { default } else { setting };
        Protocol {
            batch_texts: chosen(self.config.batch_texts, usual.batch_texts),
            batch_bytes: chosen(self.config.batch_bytes, usual.batch_bytes),
            ..usual
        }
    }
}
