//! From a file to its chunks. Python's `_data/reading.py` makes the same.

use std::convert::Infallible;

use sha2::{Digest, Sha256};
use vicinal_client::{Chunk, Chunker, estimated_tokens};
use vicinal_documents::{Converted, Converter, Document, FrontMatter, Kind};
use vicinal_files::{FileError, decode_text, decode_web_page, read_document};
use vicinal_terminal::failure::Failure;

use super::contents::{Contents, StoredFile};
use super::flags::Options;
use super::window::Window;

const TOKENS_DEFAULT: u16 = 256;
const READ_SECONDS_DEFAULT: u32 = 60;

/// The bytes of a file's hash that its digest has.
const DIGEST_BYTES: usize = 12;

/// Reads the files for one collection.
#[derive(Clone, Copy)]
pub(super) struct Reader<'a> {
    pub(super) options: &'a Options<'a>,
    /// See [`collection`](super::collection).
    pub(super) is_full: bool,
    /// Without one, tokens are estimated.
    pub(super) window: Option<&'a Window>,
}

/// What a file turns out to be.
pub(super) enum Reading {
    Unchanged,
    /// It is named and skipped, and keeps its rows.
    Bad(Failure),
    Changed(Contents),
}

impl Reader<'_> {
    /// Refuses chunks that the model would cut.
    pub(super) fn check_tokens(self) -> Result<(), Failure> {
        match self.options.own.chunk_tokens.zip(self.window) {
            Some((tokens, Window { tokens_max, .. })) if usize::from(tokens) > *tokens_max => {
                Err(Failure::new(format!(
                    "--chunk-tokens is {tokens}, but the model reads only {tokens_max} tokens of a text; lower it, or leave it out"
                )))
            }
            _ => Ok(()),
        }
    }

    /// A file whose digest is stored is not cut again, so a later version of a parser embeds nothing.
    pub(super) async fn read(
        self,
        document: &Document,
        stored: &StoredFile,
    ) -> Result<Reading, Failure> {
        let bytes = match self.load(document) {
            Ok(bytes) => bytes,
            Err(error) => {
                let failure = Failure::file(&document.path, error);
                let is_skipped = self.options.skips_bad || document.kind.is_converted();
                return if is_skipped { Ok(Reading::Bad(failure)) } else { Err(failure) };
            }
        };
        let hash = Sha256::digest(&bytes);
        let hash = String::from_iter(hash[..DIGEST_BYTES].iter().map(|byte| format!("{byte:02x}")));
        let digest = |rows: usize| self.is_full.then(|| format!("{hash}-{}-{rows}", self.tokens()));
        if self.is_full && stored.digests.iter().eq([&digest(stored.places.len())]) {
            return Ok(Reading::Unchanged);
        }
        let mut contents = if document.kind.is_converted() {
            let seconds = self.options.own.read_seconds.unwrap_or(READ_SECONDS_DEFAULT);
            let converted =
                Converter { seconds }.convert(document.kind, &bytes).map_err(|error| {
                    Failure::file(&document.path, format_args!("its reader does not run: {error}"))
                })?;
            match converted {
                Ok(converted) => self.of_converted(document, &converted).await?,
                Err(unread) => return Ok(Reading::Bad(Failure::file(&document.path, unread))),
            }
        } else {
            self.of_text(document, str::from_utf8(&bytes).expect("it was decoded")).await?
        };
        contents.digest = digest(contents.chunks.len());
        let is_same = contents.places() == stored.places;
        let is_unchanged = is_same && (!self.is_full || contents.chunks.is_empty());
        Ok(if is_unchanged { Reading::Unchanged } else { Reading::Changed(contents) })
    }

    fn tokens(self) -> u16 {
        self.options.own.chunk_tokens.unwrap_or(TOKENS_DEFAULT)
    }

    /// A text comes as UTF-8, so that its digest is the same in every encoding and with every line end.
    fn load(self, Document { path, kind, .. }: &Document) -> Result<Vec<u8>, FileError> {
        let bytes = read_document(path)?;
        let label = self.options.files.encoding.as_deref();
        Ok(match kind {
            Kind::Markdown | Kind::Plain => decode_text(&bytes, label)?.into_bytes(),
            Kind::Html => decode_web_page(&bytes, label)?.into_bytes(),
            Kind::Pdf | Kind::Word => bytes,
        })
    }

    async fn of_text(self, document: &Document, text: &str) -> Result<Contents, Failure> {
        let has_settings = self.is_full && document.kind == Kind::Markdown;
        let Some(matter) = has_settings.then(|| FrontMatter::of(text)).flatten() else {
            let chunks = self.cut(document, None, text).await?;
            return Ok(Contents { chunks, ..Contents::default() });
        };
        // A page of nothing but settings is found by them.
        let skipped = if text[matter.bytes..].trim().is_empty() { 0 } else { matter.bytes };
        let mut chunks = self.cut(document, matter.title.as_deref(), &text[skipped..]).await?;
        let skipped = text[..skipped].chars().count();
        chunks.iter_mut().for_each(|chunk| chunk.start += skipped);
        Ok(Contents { chunks, front_matter: Some(matter.json), ..Contents::default() })
    }

    async fn of_converted(
        self,
        document: &Document,
        Converted { title, text }: &Converted,
    ) -> Result<Contents, Failure> {
        let chunks = self.cut(document, title.as_deref(), text).await?;
        let mut pages = Vec::new();
        if document.kind == Kind::Pdf {
            let ends = text.chars().enumerate().filter(|(_, letter)| *letter == '\x0c');
            let ends = Vec::from_iter(ends.map(|(at, _)| at));
            let page = |chunk: &Chunk| 1 + ends.partition_point(|end| *end < chunk.start);
            pages.extend(chunks.iter().map(|it| i64::try_from(page(it)).expect("fewer pages")));
        }
        Ok(Contents { chunks, pages, ..Contents::default() })
    }

    async fn cut(
        self,
        document: &Document,
        title: Option<&str>,
        text: &str,
    ) -> Result<Vec<Chunk>, Failure> {
        let tokens_max = self.window.map_or(usize::MAX, |window| window.tokens_max);
        let mut chunker = Chunker::new(tokens_max.min(self.tokens().into()));
        chunker.is_markdown = !matches!(document.kind, Kind::Plain | Kind::Pdf);
        chunker.has_pages = document.kind == Kind::Pdf;
        chunker.has_table_heads = self.is_full;
        let title = if self.is_full { title.unwrap_or(document.plain_title()) } else { "" };
        let cut = |count: &mut dyn FnMut(&str) -> usize| {
            let count = |text: &str| Ok::<_, Infallible>(count(text));
            let Ok(chunks) = chunker.cut_titled(&document.name, title, text, count);
            chunks
        };
        match self.window {
            Some(window) => window.cut(chunker.tokens, cut).await,
            None => Ok(cut(&mut estimated_tokens)),
        }
    }
}
