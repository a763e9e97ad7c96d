//! Texts that are too long for their room.

use console::{measure_text_width, truncate_str};
use std::collections::HashMap;

/// Breaks a text between words. Only a word that is longer than a line is broken within.
pub(super) fn wrapped(text: &str, width: usize) -> Vec<String> {
    let (mut lines, mut line) = (Vec::new(), String::new());
    let mut add = |part: &str| {
        let needed = measure_text_width(part.trim_end());
        if needed > 0 && !line.is_empty() && measure_text_width(&line) + needed > width {
            lines.push(std::mem::take(&mut line).trim_end().to_owned());
        }
        line.push_str(part);
    };
    for word in text.split_inclusive(' ') {
        if measure_text_width(word.trim_end()) > width {
            word.split_inclusive(|_: char| true).for_each(&mut add);
        } else {
            add(word);
        }
    }
    lines.push(line.trim_end().to_owned());
    lines
}

/// Cuts the texts of a column at their ends. Those that would then read alike lose a part of their
/// common beginning instead.
pub(super) fn cut(texts: &[&str], width: usize) -> Vec<String> {
    let short = |text: &str| match measure_text_width(text) > width {
        true => truncate_str(text, width, "…").into_owned(),
        false => text.to_owned(),
    };
    let mut cells = Vec::from_iter(texts.iter().map(|text| short(text)));
    let mut alike = HashMap::<String, Vec<usize>>::new();
    for (at, cell) in cells.iter().enumerate().filter(|(at, cell)| **cell != texts[*at]) {
        alike.entry(cell.clone()).or_default().push(at);
    }
    for places in alike.values() {
        let first = texts[places[0]];
        let others = places.iter().map(|at| texts[*at]).filter(|text| *text != first);
        let shared =
            |text: &str| text.chars().zip(first.chars()).take_while(|(a, b)| a == b).count();
        let Some(common) = others.map(shared).min() else { continue };
        let head = truncate_str(first, width / 4 + 1, "…");
        let room = width.saturating_sub(measure_text_width(&head));
        let longest = places.iter().map(|at| measure_text_width(texts[*at])).max().unwrap_or(0);
        for at in places {
            let rest = texts[*at].chars().skip(common.min(longest.saturating_sub(room)));
            cells[*at] = short(&String::from_iter(head.chars().chain(rest)));
        }
    }
    cells
}
