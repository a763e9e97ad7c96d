//! Finds functions that take a tuple as a parameter.

use crate::offence::Offence;
use crate::source::{Token, closing, mask, tokens};

/// The files that still have such functions. Whoever changes one of those functions mends it, and
/// takes the file off the list when none is left.
const KNOWN: &str = include_str!("tuples.txt");

/// Reports the tuples of a file, or that it is listed without having any.
pub(crate) fn tuple_parameters(path: &str, text: &str) -> Vec<Offence> {
    let masked = mask(text);
    let tokens = tokens(&masked);
    let starts = (0..tokens.len()).filter(|at| tokens[*at].text == "fn");
    let lines = Vec::from_iter(starts.filter_map(|at| tuple_line(&tokens[at..])));
    match (KNOWN.lines().any(|known| known == path), lines.is_empty()) {
        (true, true) => {
            vec![Offence::new(path, 1, "it has no tuples: take it out of tests/tidy/tuples.txt")]
        }
        (true, false) => Vec::new(),
        (false, _) => {
            let what = "a tuple is a parameter: pass its parts, or name them in a struct";
            lines.into_iter().map(|line| Offence::new(path, line, what)).collect()
        }
    }
}

/// The line of the first such parameter of the function at the start of `tokens`.
fn tuple_line(tokens: &[Token<'_>]) -> Option<usize> {
    let mut depth = 0;
    let open = tokens.windows(2).position(|pair| {
        depth +=
            i32::from(pair[1].text == "<") - i32::from(pair[1].text == ">" && pair[0].text != "-");
        depth == 0 && pair[1].text == "("
    })? + 1;
    let (mut at, end) = (open + 1, closing(tokens, open)?);
    while at < end {
        if ["(", "[", "{"].contains(&tokens[at].text) {
            let close = closing(tokens, at)?;
            if [tokens[at - 1].text, tokens[at].text] == [":", "("] && close > at + 1 {
                return Some(tokens[at].line);
            }
            at = close;
        }
        at += 1;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::offence::lines;

    #[test]
    fn tuples_are_found_among_parameters_only() {
        let good =
            "fn f<F: Fn(u8) -> (u8, u8)>(a: &[(u8, u8)], S { b: (c, d) }: S, e: ()) -> (u8, u8) {}";
        assert!(tuple_parameters("a.rs", good).is_empty());
        let bad = "fn f(a: u8,\n(b, c): (u8, u8)) {}\nfn g<F: Fn() -> u8>(pair: (u8, F)) {}";
        assert_eq!(lines(&tuple_parameters("a.rs", bad)), [2, 3]);
        let known = KNOWN.lines().next().expect("a file");
        assert_eq!([bad, good].map(|text| tuple_parameters(known, text).len()), [0, 1]);
    }
}
