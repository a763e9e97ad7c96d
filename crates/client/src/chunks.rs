//! Cuts a document into chunks that fit a model: at headings, and then at paragraphs, lines and sentences.

mod markdown;
mod outline;

use outline::{Outline, Stretch};
use std::collections::HashMap;
use std::ops::Range;

/// The ends of a sentence. The first three need a space behind them.
const STOPS: [char; 8] = ['.', '!', '?', '。', '！', '？', '؟', '।'];

/// How documents are cut.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Chunker {
    /// The most tokens of a chunk, with its heading and a blank line before it.
    pub tokens: usize,
    /// The most tokens that a chunk repeats of the one before, if they share a paragraph.
    pub overlap: usize,
    /// Whether the text is Markdown. Pictures that are written into it in base64 are then left out.
    pub is_markdown: bool,
    /// Whether a long table of Markdown is cut by itself, with the names of its columns in the heading.
    pub has_table_heads: bool,
    /// Whether a form feed ends a page, which no chunk crosses. Markdown has no pages.
    pub has_pages: bool,
}

/// A part of a document.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Chunk {
    /// A hash of the document's name, the heading and the text. It stays when other chunks change.
    pub id: String,
    /// The headings above it, the outermost first, joined by ` › `.
    pub heading: String,
    /// Its part of the document.
    pub text: String,
    /// The characters before that.
    pub start: usize,
}

/// What ends a piece of text. The better places for a cut are greater.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum End {
    Letter,
    Word,
    Line,
    Sentence,
    Paragraph,
}

/// A stretch that is not cut.
struct Piece {
    bytes: Range<usize>,
    tokens: usize,
    end: End,
}

/// The cutting of the text below one heading.
struct Section<'a, E> {
    text: &'a str,
    /// The tokens of a text without those that every text gets.
    count: &'a mut dyn FnMut(&str) -> Result<usize, E>,
    /// Those that a chunk may have beside its heading.
    room: usize,
    pieces: Vec<Piece>,
}

impl Chunker {
    /// The fewest tokens that leave room for a heading and a text.
    pub const TOKENS_MIN: usize = 16;

    /// Chunks of Markdown with so many tokens, of which an eighth may be repeated.
    pub fn new(tokens: usize) -> Self {
        Self {
            tokens,
            overlap: tokens / 8,
            is_markdown: true,
            has_table_heads: true,
            has_pages: false,
        }
    }

    /// Cuts the document of some name. `count` gives the tokens of a text, such as [`estimated_tokens`].
    ///
    /// # Errors
    /// Those of `count`.
    pub fn cut<E>(
        self,
        name: &str,
        text: &str,
        count: impl FnMut(&str) -> Result<usize, E>,
    ) -> Result<Vec<Chunk>, E> {
        self.cut_titled(name, "", text, count)
    }

    /// Like [`cut`](Self::cut), with a title that leads every heading.
    ///
    /// # Errors
    /// Those of `count`.
    pub fn cut_titled<E>(
        self,
        name: &str,
        title: &str,
        text: &str,
        mut count: impl FnMut(&str) -> Result<usize, E>,
    ) -> Result<Vec<Chunk>, E> {
        let fixed = count("")?;
        let count = &mut |text: &str| Ok(count(text)?.saturating_sub(fixed));
        let tokens = self.tokens.saturating_sub(fixed);
        let (mut chunks, mut seen, mut place) = (Vec::new(), HashMap::<u128, u32>::new(), (0, 0));
        let stretches = Outline::new(text, title, tokens / 2, count).stretches(self)?;
        for Stretch { heading, bytes } in stretches {
            let lead = if heading.is_empty() { String::new() } else { format!("{heading}\n\n") };
            let room = tokens.saturating_sub(count(&lead)?).max(1);
            let mut section = Section { text, count, room, pieces: Vec::new() };
            sentences(text, bytes)
                .into_iter()
                .try_for_each(|(bytes, end)| section.add(bytes, end))?;
            for bytes in section.chunks(&lead, tokens, self.overlap.min(room / 2))? {
                place = (bytes.start, place.1 + text[place.0..bytes.start].chars().count());
                let hash = xxhash_rust::xxh3::xxh3_128(
                    [name, &heading, &text[bytes.clone()]].join("\0").as_bytes(),
                );
                let repeats = *seen.entry(hash).and_modify(|count| *count += 1).or_default();
                let id = format!("{:032x}", hash.wrapping_add(repeats.into()));
                chunks.push(Chunk {
                    id,
                    heading: heading.clone(),
                    text: text[bytes].to_owned(),
                    start: place.1,
                });
            }
        }
        Ok(chunks)
    }
}

impl<E> Section<'_, E> {
    /// Adds a stretch. One that is too long is halved, between words if it has several.
    fn add(&mut self, bytes: Range<usize>, end: End) -> Result<(), E> {
        let text = &self.text[bytes.clone()];
        // No token is that long, and counting all of a huge line at each halving would be slow.
        let tokens = if text.len() / 64 > self.room { usize::MAX } else { (self.count)(text)? };
        let middle = text.ceil_char_boundary(text.len() / 2);
        if tokens <= self.room || middle == text.len() {
            self.pieces.push(Piece { bytes, tokens, end });
            return Ok(());
        }
        let space = text[..middle].rfind(char::is_whitespace).filter(|at| *at > middle / 2);
        let (first, second) = text.split_at(space.unwrap_or(middle));
        let (first, second) = (first.trim_end().len(), second.trim_start().len());
        self.add(
            bytes.start..bytes.start + first,
            if space.is_some() { End::Word } else { End::Letter },
        )?;
        self.add(bytes.end - second..bytes.end, end)
    }

    /// Joins the pieces. A chunk ends at the best place in the second half of what fits.
    fn chunks(self, lead: &str, tokens_max: usize, overlap: usize) -> Result<Vec<Range<usize>>, E> {
        let (Self { text, count, room, pieces }, mut chunks) = (self, Vec::new());
        // The first piece of the chunk, and the first that no chunk has had.
        let (mut first, mut new) = (0, 0);
        while new < pieces.len() {
            let (mut sum, mut last, mut best) = (0, new, End::Letter);
            for (at, piece) in pieces.iter().enumerate().skip(first) {
                sum += piece.tokens.max(1);
                if sum > room {
                    break;
                } else if at >= new && (piece.end >= best || at + 1 == pieces.len()) {
                    (last, best) = (at, if 2 * sum < room { End::Letter } else { piece.end });
                }
            }
            // The tokens of pieces need not add up.
            let bytes =
                |first: usize, last: usize| pieces[first].bytes.start..pieces[last].bytes.end;
            while first < last && count(&[lead, &text[bytes(first, last)]].concat())? > tokens_max {
                if last > new { last -= 1 } else { first += 1 }
            }
            chunks.push(bytes(first, last));
            let (earliest, mut repeated) = (first + 1, 0);
            (first, new) = (last + 1, last + 1);
            while first > earliest
                && pieces[first - 1].end < End::Paragraph
                && repeated + pieces[first - 1].tokens <= overlap
            {
                (first, repeated) = (first - 1, repeated + pieces[first - 1].tokens);
            }
        }
        Ok(chunks)
    }
}

/// The sentences and lines in some bytes of a text, without the spaces around them.
fn sentences(text: &str, bytes: Range<usize>) -> Vec<(Range<usize>, End)> {
    let (mut all, mut start) = (Vec::<(Range<usize>, End)>::new(), bytes.start);
    for line in text[bytes].split_inclusive('\n') {
        if let (Some((_, end)), "") = (all.last_mut(), line.trim()) {
            *end = End::Paragraph;
        }
        let is_end = |(at, stop): &(usize, &str)| {
            !stop.is_ascii() || line[at + 1..].starts_with(char::is_whitespace)
        };
        let stops = line
            .match_indices(STOPS)
            .filter(is_end)
            .map(|(at, stop)| (at + stop.len(), End::Sentence));
        let mut from = 0;
        for (to, end) in stops.chain([(line.len(), End::Line)]) {
            let own = line[from..to].trim_start();
            let first = start + to - own.len();
            all.extend((!own.is_empty()).then(|| (first..first + own.trim_end().len(), end)));
            from = to;
        }
        start += line.len();
    }
    all
}

/// About the tokens that the usual tokenizers make of a text. It is mostly too high.
pub fn estimated_tokens(text: &str) -> usize {
    // In quarters of a token.
    let weight = |letter: char| match letter {
        'a'..='z' | 'A'..='Z' => 1,
        '0'..='9' => 2,
        '\u{c0}'..'\u{900}' => 3,
        _ => 4,
    };
    let runs = text
        .split_whitespace()
        .flat_map(|word| word.split_inclusive(|letter: char| letter.is_ascii_punctuation()));
    2 + runs.map(|run| run.chars().map(weight).sum::<usize>().div_ceil(4)).sum::<usize>()
}
