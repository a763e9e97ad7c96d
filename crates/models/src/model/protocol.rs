//! How the calls of each kind of endpoint differ.

use super::Model;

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

/// The reranker of text-embeddings-inference, and its words for a call in Cohere's form.
const RERANK_TEXTS: Protocol = Protocol { texts_key: "texts", batch_texts: 32, ..RERANK };
const LACKS_TEXTS: &str = "missing field `texts`";

impl Protocol {
    /// The usual one for a kind of model.
    pub(super) fn of(is_reranker: bool) -> Self {
        if is_reranker { RERANK } else { EMBEDDINGS }
    }
}

impl Model {
    /// Its protocol, with the sizes that the settings name.
    pub(super) fn protocol(&self) -> Protocol {
        let usual = *self.protocol.lock();
        let chosen = |setting: usize, default: usize| if setting == 0 { default } else { setting };
        Protocol {
            batch_texts: chosen(self.config.batch_texts, usual.batch_texts),
            batch_bytes: chosen(self.config.batch_bytes, usual.batch_bytes),
            ..usual
        }
    }

    /// Takes up the protocol that a refusal asks for, and says whether it asks for one.
    pub(super) fn learn_protocol(&self, refusal: &str) -> bool {
        let wants_texts = refusal.contains(LACKS_TEXTS) && self.is_reranker;
        if wants_texts {
            *self.protocol.lock() = RERANK_TEXTS;
        }
        wants_texts
    }

    /// Goes back to the protocol of the URL, since another program may answer there now.
    pub(super) fn forget_protocol(&self) {
        *self.protocol.lock() = Protocol::of(self.is_reranker);
    }
}
