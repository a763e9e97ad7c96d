//! Cuts chunks by the tokens of a model that the server runs. Python's `_api/window.py` does the same.
//!
//! A request for each sentence would be slow. So a text is cut with 0 for every count that is not known, the
//! server is asked for all of those, and the text is cut again until none is missing. That mostly takes three
//! rounds, and gives the chunks that a tokenizer at hand would give.

use std::collections::{BTreeSet, HashMap};

use vicinal_client::proto::{DescribeCollectionResponse, Embedding};
use vicinal_client::{Chunk, Client};
use vicinal_terminal::failure::Failure;

/// A text with more bytes for each token of a chunk is too long without asking.
const TOKEN_BYTES_MAX: usize = 64;

/// A request stays below what a default nginx lets pass. Each text weighs some bytes more than it has.
const REQUEST_BYTES_MAX: usize = 256 << 10;
const TEXT_BYTES_MIN: usize = 32;

/// The model that embeds a collection's chunks.
pub(super) struct Window {
    client: Client,
    collection: String,
    embed: Embedding,
    /// The tokens that it reads of a text.
    pub(super) tokens_max: usize,
}

impl Window {
    /// None unless the server runs a model that reads the column `text`. Of several, it is the narrowest.
    pub(super) async fn of(
        client: &Client,
        collection: &str,
        described: &DescribeCollectionResponse,
    ) -> Result<Option<Self>, Failure> {
        let reads_text =
            |it: &&Embedding| it.from == "text" || it.also_from.iter().any(|of| of == "text");
        let embeds =
            Vec::from_iter(described.embeddings.iter().flat_map(|of| &of.embed).filter(reads_text));
        if embeds.is_empty() {
            return Ok(None);
        }
        let models = client.list_models(collection).await?;
        let window = |embed: &Embedding| {
            let model = models.iter().find(|it| it.name == embed.model && it.tokens_max > 0)?;
            Some(Self {
                client: client.clone(),
                collection: collection.to_owned(),
                embed: embed.clone(),
                tokens_max: model.tokens_max as usize,
            })
        };
        Ok(embeds.into_iter().filter_map(window).min_by_key(|window| window.tokens_max))
    }

    /// Gives `cut` the model's counts for chunks of so many tokens.
    pub(super) async fn cut(
        &self,
        tokens: usize,
        cut: impl Fn(&mut dyn FnMut(&str) -> usize) -> Vec<Chunk>,
    ) -> Result<Vec<Chunk>, Failure> {
        let mut known = HashMap::<String, usize>::new();
        loop {
            let mut unknown = BTreeSet::new();
            let chunks = cut(&mut |text| match known.get(text) {
                Some(count) => *count,
                None if text.len() > TOKEN_BYTES_MAX * tokens => self.tokens_max + 1,
                None => {
                    unknown.insert(text.to_owned());
                    0
                }
            });
            if unknown.is_empty() {
                return Ok(chunks);
            }
            while !unknown.is_empty() {
                let some = first_request(&mut unknown);
                let prefix = self.embed.row_prefix.as_deref().unwrap_or_default();
                let texts = some.iter().map(|text| [prefix, text].concat()).collect();
                let counts = self.client.count_tokens(&self.collection, &self.embed.model, texts);
                known.extend(some.into_iter().zip(counts.await?.into_iter().map(|it| it as usize)));
            }
        }
    }
}

fn first_request(texts: &mut BTreeSet<String>) -> Vec<String> {
    let mut some = Vec::new();
    let mut bytes = 0;
    while bytes < REQUEST_BYTES_MAX
        && let Some(text) = texts.pop_first()
    {
        bytes += text.len() + TEXT_BYTES_MIN;
        some.push(text);
    }
    some
}
