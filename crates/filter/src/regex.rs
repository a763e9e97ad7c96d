//! Regular expressions whose compiling is bounded, and whose matching can be stopped.

mod classes;
mod stepwise;

use crate::allowance::Allowance;
use crate::watch::{self, STEPS_PER_LOOK};
use regex_automata::meta;
use regex_automata::nfa::thompson::WhichCaptures;
use regex_syntax::ast::parse::ParserBuilder;
use regex_syntax::hir::translate::TranslatorBuilder;
use regex_syntax::hir::{Hir, HirKind};
use std::fmt;
use std::sync::{Arc, OnceLock};
use stepwise::Stepwise;
use vicinal_types::limits;

/// Levels of groups, classes and repetitions.
const NESTING_MAX: u32 = 64;

/// A regular expression. Two are equal if they are spelled alike.
#[derive(Clone)]
pub struct Regex(Arc<Compiled>);

struct Compiled {
    pattern: String,
    hir: Hir,
    /// The steps that one byte of a text takes at worst.
    places: usize,
    /// The library's fastest search. It cannot be stopped, so it gets only texts that take little.
    whole: meta::Regex,
    /// Made for the first text that may take long.
    stepwise: OnceLock<Stepwise>,
    cache_bytes: usize,
}

impl PartialEq for Regex {
    fn eq(&self, other: &Self) -> bool {
        self.pattern() == other.pattern()
    }
}

impl fmt::Debug for Regex {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Regex").field(&self.pattern()).finish()
    }
}

impl Regex {
    /// Compiles a pattern.
    ///
    /// # Errors
    /// A message that explains why the pattern is invalid, or which limit it is past.
    pub(crate) fn new(pattern: &str, allowance: &mut Allowance) -> Result<Self, String> {
        let wrong = |why: &dyn fmt::Display| format!("the pattern is no regular expression: {why}");
        let ast = ParserBuilder::new().nest_limit(NESTING_MAX).build().parse(pattern);
        let ast = ast.map_err(|error| wrong(error.kind()))?;
        classes::charge(pattern, &ast, allowance)?;
        let hir = TranslatorBuilder::new().utf8(false).build().translate(pattern, &ast);
        let hir = hir.map_err(|error| wrong(error.kind()))?;
        let (max, cache_bytes) = (limits::FILTER_PATTERN_BYTES_MAX, allowance.take_cache());
        let config = meta::Config::new()
            .utf8_empty(false)
            .which_captures(WhichCaptures::Implicit)
            .nfa_size_limit(Some(max))
            .hybrid_cache_capacity(cache_bytes);
        let whole = meta::Builder::new().configure(config).build_from_hir(&hir);
        let whole = whole.map_err(|error| match error.size_limit() {
            Some(_) => format!("the pattern takes more than {max} bytes when compiled; shorten it"),
            None => wrong(&error),
        })?;
        allowance.take_compiled(whole.memory_usage())?;
        let (pattern, places, stepwise) = (pattern.to_owned(), places(&hir), OnceLock::new());
        Ok(Self(Arc::new(Compiled { pattern, hir, places, whole, stepwise, cache_bytes })))
    }

    /// The pattern's source text.
    pub fn pattern(&self) -> &str {
        &self.0.pattern
    }

    /// Whether it matches anywhere in a text.
    pub fn is_match(&self, text: &[u8]) -> bool {
        let Compiled { hir, places, whole, stepwise, cache_bytes, .. } = &*self.0;
        match self.steps(text.len()) {
            steps @ ..=STEPS_PER_LOOK => watch::spend(steps) && whole.is_match(text),
            _ => stepwise.get_or_init(|| Stepwise::new(hir, *cache_bytes)).is_match(text, *places),
        }
    }

    /// The steps that a text of so many bytes takes at worst.
    pub(crate) fn steps(&self, bytes: usize) -> usize {
        self.0.places.saturating_mul(bytes)
    }
}

/// The places in a pattern at which a match can stand at the same time.
fn places(hir: &Hir) -> usize {
    match hir.kind() {
        HirKind::Empty | HirKind::Class(_) | HirKind::Look(_) => 1,
        HirKind::Literal(literal) => literal.0.len(),
        HirKind::Capture(capture) => places(&capture.sub),
        HirKind::Concat(parts) | HirKind::Alternation(parts) => {
            parts.iter().map(places).fold(0, usize::saturating_add)
        }
        HirKind::Repetition(repeated) => {
            let copies = repeated.max.unwrap_or(repeated.min).max(1) as usize;
            // The compiled pattern has a bound, and a byte of it stands for at most one place.
            let all = places(&repeated.sub).saturating_add(1).saturating_mul(copies);
            all.min(limits::FILTER_PATTERN_BYTES_MAX)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn pattern() -> impl Strategy<Value = String> {
        let atoms =
            ["a", "b", "é", ".", r"\w", r"\b", r"\B", "^", "$", "(?m:^)", "(?i:É)", "", " "];
        let atom = proptest::sample::select(atoms.to_vec()).prop_map(str::to_owned);
        atom.prop_recursive(3, 12, 2, |inner| {
            let times = proptest::sample::select(vec!["*", "+", "?", "{2}", "{1,3}?"]);
            prop_oneof![
                (inner.clone(), inner.clone()).prop_map(|(a, b)| format!("{a}{b}")),
                (inner.clone(), inner.clone()).prop_map(|(a, b)| format!("({a}|{b})")),
                (inner, times).prop_map(|(a, times)| format!("(?:{a}){times}")),
            ]
        })
    }

    proptest! {
        #[test]
        fn every_way_to_match_agrees_with_the_library(
            pattern in pattern(),
            texts in proptest::collection::vec("[abé \n]{0,9}", 16),
        ) {
            let oracle = ::regex::bytes::Regex::new(&pattern).expect("a pattern");
            let ours = Regex::new(&pattern, &mut Allowance::of_log()).expect("a pattern");
            let stepwise = Stepwise::new(&ours.0.hir, 0);
            for text in texts.iter().map(String::as_bytes) {
                let found = [ours.is_match(text), stepwise.is_match(text, 1), stepwise.by_sets(text)];
                prop_assert_eq!(found, [oracle.is_match(text); 3]);
            }
        }
    }
}
