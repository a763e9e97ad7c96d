//! The part of a text that a page of results shows.

use std::collections::HashMap;
use std::ops::Range;

const CUT: &str = "…";

/// An end moves by at most so many characters, to fall between words.
const WORD_CHARACTERS: usize = 20;

/// The stretch of at most `characters` with the most different marks, and the marks in it. They must ascend.
/// Without marks it is the start. An ellipsis stands where the text is cut.
pub fn snippet(
    text: &str,
    marks: &[Range<usize>],
    characters: usize,
) -> (String, Vec<Range<usize>>) {
    let core = densest(text, marks, characters);
    let spare = characters.saturating_sub(text[core.clone()].chars().take(characters).count());
    // A third of the room goes before the marks, and all that the end of the text leaves.
    let behind = text[core.end..].chars().take(spare).count();
    let before = text[..core.start].char_indices().rev().take((spare / 3).max(spare - behind));
    let mut start = before.last().map_or(core.start, |(at, _)| at);
    let mut end =
        text[start..].char_indices().nth(characters).map_or(text.len(), |(at, _)| start + at);
    let is_space = |(_, letter): &(usize, char)| letter.is_whitespace();
    if start > 0 && !text[..start].ends_with(char::is_whitespace) {
        start += text[start..core.start]
            .char_indices()
            .take(WORD_CHARACTERS)
            .find(is_space)
            .map_or(0, |(at, _)| at);
    }
    if end < text.len() && end > core.end && !text[end..].starts_with(char::is_whitespace) {
        let space = text[core.end..end].char_indices().rev().take(WORD_CHARACTERS).find(is_space);
        end = space.map_or(end, |(at, _)| core.end + at);
    }
    let cut = |rest: &str| if rest.trim().is_empty() { "" } else { CUT };
    let (head, tail, body) = (cut(&text[..start]), cut(&text[end..]), text[start..end].trim());
    let start = end - text[start..end].trim_start().len();
    let inside = marks.iter().map(|mark| mark.start.max(start)..mark.end.min(start + body.len()));
    let moved = |mark: Range<usize>| mark.start - start + head.len()..mark.end - start + head.len();
    ([head, body, tail].concat(), inside.filter(|mark| !mark.is_empty()).map(moved).collect())
}

/// The bytes from the first to the last of the marks that fit together best.
fn densest(text: &str, marks: &[Range<usize>], characters: usize) -> Range<usize> {
    let (mut byte, mut count) = (0, 0);
    let mut place = |at: usize| {
        count += text[std::mem::replace(&mut byte, at)..at].chars().count();
        count
    };
    let places = Vec::from_iter(marks.iter().map(|mark| place(mark.start)..place(mark.end)));
    let word = |at: usize| text[marks[at].clone()].to_lowercase();
    let (mut inside, mut first, mut best) = (HashMap::<String, usize>::new(), 0, ((0, 0), 0..0));
    for last in 0..marks.len() {
        *inside.entry(word(last)).or_default() += 1;
        while first < last && places[last].end - places[first].start > characters {
            let left = inside.remove_entry(&word(first));
            inside.extend(
                left.filter(|(_, count)| *count > 1).map(|(word, count)| (word, count - 1)),
            );
            first += 1;
        }
        let merit = (inside.len(), last + 1 - first);
        if merit > best.0 {
            best = (merit, marks[first].start..marks[last].end);
        }
    }
    best.1
}
