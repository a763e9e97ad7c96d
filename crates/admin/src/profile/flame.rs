//! A flame graph as one SVG, without scripts. Callers lie above what they call.

use super::functions::{Measure, Stack, share, short};
use std::collections::BTreeMap;

const WIDTH: f64 = 1200.0;
const MARGIN: f64 = 10.0;
const HEADING_HEIGHT: usize = 52;
const ROW_HEIGHT: usize = 17;

/// A character of a monospaced font of 11 pixels, with some slack.
const LETTER_WIDTH: f64 = 6.7;

/// Narrower boxes could not be seen, and would make up most of the file.
const BOX_WIDTH_MIN: f64 = 0.5;

/// The boxes are light in both themes, so their text is dark in both.
const STYLE: &str = "text{font:11px monospace;fill:#1f2328;pointer-events:none}\
rect:hover{stroke:#1f2328}\
.page{fill:#fff;pointer-events:none}.head{font:14px sans-serif}.key{font:12px sans-serif;fill:#59636e}\
.t{fill:#d1d5db}.o0{fill:#fdba74}.o1{fill:#fcd34d}.o2{fill:#fca583}.l0{fill:#a9c9ee}.l1{fill:#bfd8f2}.l2{fill:#a5d6e0}\
@media(prefers-color-scheme:dark){.page{fill:#0d1117}.head{fill:#f0f6fc}.key{fill:#9198a1}rect:hover{stroke:#fff}}";

/// The beginnings of names that only pass a call on. They would be half of all rows.
const PLUMBING: [&str; 12] = [
    "[libc.",
    "__rust_try",
    "core::future::",
    "core::ops::function::",
    "core::panic::",
    "core::pin::",
    "std::panic",
    "std::sys::backtrace::",
    "std::sys::thread::",
    "std::thread::",
    "tokio::runtime::",
    "tracing::instrument::",
];

const KEY: &str = "Callers lie above what they call. The width is the share. Vicinal's code is orange, \
and libraries are blue. Point at a box for its name and figures.";

/// A function under one chain of callers.
#[derive(Default)]
struct Frame<'a> {
    value: u64,
    is_function: bool,
    callees: BTreeMap<&'a str, Frame<'a>>,
}

struct Drawing {
    all: u64,
    measure: Measure,
    boxes: String,
    row_count: usize,
}

pub(super) fn svg(title: &str, stacks: &[Stack<'_>], measure: Measure) -> String {
    let mut root = Frame::default();
    for stack in stacks {
        let thread = (!stack.thread.is_empty()).then_some((stack.thread, false));
        let mut frame = &mut root;
        frame.value += stack.value;
        let functions = without_plumbing(&stack.functions).into_iter().map(|name| (name, true));
        for (name, is_function) in thread.into_iter().chain(functions) {
            frame = frame.callees.entry(name).or_default();
            frame.value += stack.value;
            frame.is_function = is_function;
        }
    }
    let mut drawing = Drawing { all: root.value, measure, boxes: String::new(), row_count: 0 };
    drawing.draw("all", &root, MARGIN, 0);
    let height = HEADING_HEIGHT + drawing.row_count * ROW_HEIGHT + 10;
    format!(
        r#"<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}">
<style>{STYLE}</style>
<rect class="page" width="{WIDTH}" height="{height}"/>
<text class="head" x="{MARGIN}" y="22">{}</text>
<text class="key" x="{MARGIN}" y="41">{KEY}</text>
{}</svg>
"#,
        escaped(title),
        drawing.boxes
    )
}

/// Leaves out the callers that say nothing. The innermost function always stays.
fn without_plumbing<'a>(functions: &[&'a str]) -> Vec<&'a str> {
    let Some((innermost, callers)) = functions.split_last() else { return Vec::new() };
    let is_plumbing =
        |name: &&str| PLUMBING.iter().any(|start| name.trim_start_matches('<').starts_with(start));
    callers.iter().copied().filter(|name| !is_plumbing(name)).chain([*innermost]).collect()
}

impl Drawing {
    /// Draws a frame with its callees, and returns its width.
    fn draw(&mut self, name: &str, frame: &Frame<'_>, x: f64, row: usize) -> f64 {
        let width = (WIDTH - 2.0 * MARGIN) * frame.value as f64 / self.all.max(1) as f64;
        if width < BOX_WIDTH_MIN {
            return width;
        }
        self.row_count = self.row_count.max(row + 1);
        let name = &short(name);
        let y = HEADING_HEIGHT + row * ROW_HEIGHT;
        let class = if frame.is_function { colour(name) } else { "t".to_owned() };
        self.boxes += &format!(
            r#"<rect class="{class}" x="{x:.1}" y="{y}" width="{:.1}" height="16"><title>{} ({}, {})</title></rect>"#,
            (width - 0.5).max(BOX_WIDTH_MIN),
            escaped(name),
            self.measure.text(frame.value),
            share(frame.value, self.all),
        );
        if let Some(label) = label(name, width) {
            let (x, y) = (x + 3.0, y + 12);
            self.boxes += &format!(r#"<text x="{x:.1}" y="{y}">{}</text>"#, escaped(&label));
        }
        self.boxes.push('\n');
        let mut next = x;
        for (name, callee) in &frame.callees {
            next += self.draw(name, callee, next, row + 1);
        }
        width
    }
}

/// The class of a function's box. The shade follows from the name, so that neighbours differ.
fn colour(name: &str) -> String {
    let owner = if name.contains("vicinal_") && !name.starts_with("core::") { 'o' } else { 'l' };
    format!("{owner}{}", name.bytes().map(usize::from).sum::<usize>() % 3)
}

/// As much of a name's end as fits into a box, since the end says the most.
fn label(name: &str, width: f64) -> Option<String> {
    #[expect(clippy::cast_possible_truncation, reason = "at most the letters of one line")]
    let room = ((width - 6.0) / LETTER_WIDTH) as usize;
    let name = name.trim_end_matches("::{{closure}}");
    let length = name.chars().count();
    if length <= room {
        return Some(name.to_owned());
    }
    (room >= 4).then(|| std::iter::once('…').chain(name.chars().skip(length + 1 - room)).collect())
}

fn escaped(text: &str) -> String {
    let text = text.replace(char::is_control, "?");
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn boxes_lie_below_their_callers_with_their_share_and_an_escaped_name() {
        let stacks = [
            (vec!["a", "<&b>"], 750_000),
            (vec!["a", "tokio::runtime::poll", "c"], 250_000),
            (vec!["tiny"], 1),
        ]
        .map(|(functions, value)| Stack { thread: "search", functions, value });
        let svg = svg("a <title>", &stacks, Measure::Micros);
        for part in [
            r#"x="10.0" y="69" width="1179.5" height="16"><title>search (1.00 s, 100.0 %)<"#,
            r#"x="10.0" y="103" width="884.5" height="16"><title>&lt;&amp;b&gt; (0.75 s, 75.0 %)<"#,
            r#"x="895.0" y="103" width="294.5" height="16"><title>c (0.25 s, 25.0 %)<"#,
            "a &lt;title&gt;",
        ] {
            assert!(svg.contains(part), "no {part} in {svg}");
        }
        assert!(!svg.contains("tiny"));
    }
}
