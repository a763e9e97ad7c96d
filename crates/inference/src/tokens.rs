//! From texts to as many tokens as the model reads.

use tokenizers::utils::truncation::truncate_encodings;
use tokenizers::{Encoding, PostProcessor as _, Tokenizer, TruncationParams};
use vicinal_models::wire::Recipe;

/// Only so many bytes for each token of the window are tokenized. Prose has about five, and the library
/// needs a hundred times the memory of its input.
const TOKEN_BYTES_MAX: usize = 64;

/// The model's tokenizer with its window.
pub(crate) struct Reader {
    tokenizer: Tokenizer,
    lowers: bool,
    tokens_max: usize,
}

/// What the model reads of a text, or of a question and a text.
pub(crate) struct Tokens {
    pub(crate) ids: Vec<u32>,
    pub(crate) type_ids: Vec<u32>,
    pub(crate) is_cut: bool,
}

impl Reader {
    pub(crate) fn new(json: &[u8], recipe: &Recipe) -> tokenizers::Result<Self> {
        let mut tokenizer = Tokenizer::from_bytes(json)?;
        // The file has those of the model's training.
        tokenizer.with_padding(None).with_truncation(None)?;
        Ok(Self { tokenizer, lowers: recipe.steps.lowers, tokens_max: recipe.tokens_max })
    }

    /// Of a question and a text, the longer is cut first.
    pub(crate) fn read(&self, question: Option<&str>, text: &str) -> tokenizers::Result<Tokens> {
        let processor = self.tokenizer.get_post_processor();
        let marks = processor.map_or(0, |processor| processor.added_tokens(question.is_some()));
        let room = self.tokens_max.saturating_sub(marks);
        let mut is_cut = false;
        let mut encode = |text: &str| {
            let text = text.trim();
            let start = &text[..text.floor_char_boundary(self.tokens_max * TOKEN_BYTES_MAX)];
            is_cut |= start.len() < text.len();
            match self.lowers {
                true => self.tokenizer.encode_fast(start.to_lowercase(), false),
                false => self.tokenizer.encode_fast(start, false),
            }
        };
        let first = encode(question.unwrap_or(text))?;
        let second = question.map(|_| encode(text)).transpose()?;
        is_cut |= first.len() + second.as_ref().map_or(0, Encoding::len) > room;
        let cutting = TruncationParams { max_length: room, ..TruncationParams::default() };
        let (mut first, mut second) = truncate_encodings(first, second, &cutting)?;
        // The library would combine all the parts that were cut off.
        first.take_overflowing();
        if let Some(second) = &mut second {
            second.take_overflowing();
            second.set_type_ids(vec![1; second.len()]);
        }
        let whole = self.tokenizer.post_process(first, second, true)?;
        let type_ids = whole.get_type_ids().to_vec();
        Ok(Tokens { ids: whole.get_ids().to_vec(), type_ids, is_cut })
    }

    /// What the server is told about a text's tokens.
    pub(crate) fn count(&self, tokens: &Tokens) -> usize {
        if tokens.is_cut { self.tokens_max + 1 } else { tokens.ids.len() }
    }
}
