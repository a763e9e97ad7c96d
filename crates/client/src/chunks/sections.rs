//! The headings of Markdown, and the text below each.

use std::ops::Range;

/// Each stretch between two headings, with the headings above it.
pub(super) fn of(text: &str, is_markdown: bool) -> Vec<(String, Range<usize>)> {
    let (mut sections, mut above) = (Vec::new(), Vec::<(usize, &str)>::new());
    let joined =
        |above: &[(usize, &str)]| Vec::from_iter(above.iter().map(|(_, title)| *title)).join(" › ");
    let (mut start, mut at, mut fence) = (0, front_matter(text), None::<&str>);
    // The line before, if a paragraph begins with it.
    let (mut lone, mut is_after_blank) = (None, true);
    for line in text[at..].split_inclusive('\n').filter(|_| is_markdown) {
        let (own, end) = (line.trim(), at + line.len());
        let run = |sign: char| &own[..own.len() - own.trim_start_matches(sign).len()];
        let (is_code, mut heading) =
            (fence.is_some() || line.starts_with("    ") || line.starts_with('\t'), None);
        if let Some(signs) = [run('`'), run('~')].into_iter().find(|signs| signs.len() >= 3) {
            fence = match fence {
                Some(open) => Some(open).filter(|open| !(signs.starts_with(open) && signs == own)),
                None => Some(signs).filter(|_| !own[signs.len()..].contains('`')),
            };
        } else if let (level @ 1..=6, false) = (run('#').len(), is_code) {
            let title = own[level..].strip_prefix([' ', '\t']).map(str::trim);
            heading = title.map(|title| {
                (level, title.trim_end_matches('#').strip_suffix(' ').unwrap_or(title), at)
            });
        } else if let (Some((title, first)), false) = (lone, is_code || own.is_empty()) {
            heading = [run('='), run('-')]
                .iter()
                .position(|signs| *signs == own)
                .map(|kind| (kind + 1, title, first));
        }
        if let Some((level, title, first)) = heading {
            sections.push((joined(&above), start..first));
            above.retain(|(outer, _)| *outer < level);
            above.push((level, title));
            start = end;
        }
        lone = (is_after_blank && heading.is_none() && !is_code && !own.is_empty())
            .then_some((own, at));
        (is_after_blank, at) = (own.is_empty() || heading.is_some(), end);
    }
    sections.push((joined(&above), start..text.len()));
    sections
}

/// The bytes of the settings at the top of a page, whose comments and closing line are no headings.
fn front_matter(text: &str) -> usize {
    let mut lines = text.split_inclusive('\n').scan(0, |end, line| {
        *end += line.len();
        Some((line.trim_end() == "---", *end))
    });
    let has_any = lines.next().is_some_and(|(is_rule, _)| is_rule);
    lines.find(|(is_rule, _)| *is_rule || !has_any).filter(|_| has_any).map_or(0, |(_, end)| end)
}
