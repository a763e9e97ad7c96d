//! `text_match` and `phrase_match`. They heed the field's analyzer, or say which part they cannot.

use super::terms::{Constant, Node, Term};
use crate::view::{Field, View};
use crate::{pairs, words};
use vicinal_api::v1::FilterOperator as Operator;
use vicinal_text::Analyser;
use vicinal_types::limits::{FILTER_WORD_TESTS_MAX, PHRASE_SLOP_MAX};

/// The most that Milvus takes for `minimum_should_match`.
const WORDS_MIN_MAX: i64 = 1_000;

/// The property by which a collection accepts our words where Milvus has others.
const OWN_WORDS: &str = "vicinal.own_words";

/// A text that is to be matched with a field.
pub(super) struct Matcher<'a> {
    view: &'a View,
    field: &'a Field,
    index: Node,
    analyser: Analyser,
    text: &'a str,
}

impl<'a> Matcher<'a> {
    pub(super) fn new(view: &'a View, index: Node, text: &'a str) -> Result<Self, String> {
        let Node::Column(name) = &index else { unreachable!("`text_index` names a column") };
        let field = view
            .fields
            .iter()
            .find(|field| field.is_matched && field.text_index.as_ref() == Some(name));
        let field = field.expect("`text_index` has found it");
        let analyser =
            words::of_index(view, name).map_err(|failure| failure.reason().to_owned())?;
        words::check_length(text)?;
        let matcher = Self { view, field, index, analyser, text };
        if let Some(part) = &field.sieve.unheeded {
            matcher.differs(part)?;
        }
        if text.chars().any(|letter| is_unspaced(analyser, letter)) {
            matcher.differs("the tokenizer `standard` on a script without spaces")?;
        }
        Ok(matcher)
    }

    /// For Milvus, a dropped word between two others stands for any word.
    pub(super) fn phrase(self, slop: i64) -> Result<Term, String> {
        if !(0..=PHRASE_SLOP_MAX.into()).contains(&slop) {
            return Err(format!(
                "\"slop\" should be in range [0, {PHRASE_SLOP_MAX}], but got {slop}"
            ));
        }
        let (mut start, mut end, mut gap) = (None, 0, None);
        self.analyser.each_word(self.text, &mut |word| {
            if !self.field.sieve.drops(&word) {
                start.get_or_insert(word.bytes.start);
                end = word.bytes.end.max(end);
            } else if start.is_some() {
                gap.get_or_insert(word.bytes);
            }
        });
        if let Some(gap) = gap.filter(|gap| gap.start < end) {
            self.differs(&format!("the stop word `{:.64}` within a phrase", &self.text[gap]))?;
        }
        let text = Node::text(&self.text[start.unwrap_or(0)..end]);
        Node::call(Operator::HasPhrase, vec![self.index, text, Node::Constant(Constant::Int(slop))])
            .map(Term::Condition)
    }

    /// The condition that a row has at least some of the different words.
    ///
    /// We test for all words or for any. So a row must have all words of some group of `least`, or,
    /// which is the same, a word of every group that leaves out fewer. The fewer groups are taken.
    pub(super) fn some_words(self, least: i64) -> Result<Term, String> {
        if !(1..=WORDS_MIN_MAX).contains(&least) {
            let bound = if least < 1 { ">= 1".to_owned() } else { format!("<= {WORDS_MIN_MAX}") };
            return Err(format!("minimum_should_match should be {bound}, got {least}"));
        }
        let text = self.field.sieve.sifted(self.analyser, self.text);
        if least == 1 && words::fits(self.analyser, &text) {
            return self.tests(Operator::Or, Operator::HasAnyWord, vec![text]);
        }
        let all = words::different(self.analyser, &text);
        let (count, least) = (all.len(), usize::try_from(least).expect("it was checked"));
        let (chain, test, size) = match least {
            // This is false, and still a test for words.
            _ if least > count => {
                return self.tests(Operator::Or, Operator::HasAnyWord, vec![String::new()]);
            }
            1 => return self.tests(Operator::Or, Operator::HasAnyWord, words::portions(&all)),
            _ if 2 * least > count => (Operator::Or, Operator::HasWords, least),
            _ => (Operator::And, Operator::HasAnyWord, count - least + 1),
        };
        let groups = groups(count, size).ok_or_else(|| {
            format!("{least} of {count} words take more than {FILTER_WORD_TESTS_MAX} tests; ask for fewer words")
        })?;
        let texts = groups
            .iter()
            .map(|group| Vec::from_iter(group.iter().map(|at| all[*at].written)).join(" "));
        self.tests(chain, test, texts.collect())
    }

    fn tests(&self, chain: Operator, test: Operator, texts: Vec<String>) -> Result<Term, String> {
        let tests = texts
            .into_iter()
            .map(|text| Node::call(test, vec![self.index.clone(), Node::text(text)]));
        Node::chain(chain, tests.collect::<Result<_, _>>()?).map(Term::Condition)
    }

    /// Refuses a difference, unless the collection accepts it or was made through our own API.
    fn differs(&self, cause: &str) -> Result<(), String> {
        let notes = &self.view.notes;
        if notes.created == 0 || pairs::is_set(&notes.properties, OWN_WORDS) {
            return Ok(());
        }
        Err(format!(
            "because of {cause}, Vicinal would match other rows of field {} than Milvus; to match by Vicinal's words, set the collection's property {OWN_WORDS} to true",
            self.field.name
        ))
    }
}

/// Whether we cut a run of such letters into pairs. Milvus' standard tokenizer leaves it whole.
fn is_unspaced(analyser: Analyser, letter: char) -> bool {
    let mut is_cut = false;
    // No such script comes before Thai.
    if letter >= '\u{e00}' {
        analyser.each_word(&String::from_iter([letter; 2]), &mut |word| is_cut |= word.is_extra);
    }
    is_cut
}

/// All ways to choose `size` of `count` places, unless they are more than a filter can test.
fn groups(count: usize, size: usize) -> Option<Vec<Vec<usize>>> {
    if size < count && count > FILTER_WORD_TESTS_MAX {
        return None;
    }
    let (mut group, mut groups) = (Vec::from_iter(0..size), Vec::new());
    while groups.len() < FILTER_WORD_TESTS_MAX {
        groups.push(group.clone());
        let Some(last) = (0..size).rfind(|at| group[*at] < count - size + at) else {
            return Some(groups);
        };
        let first = group[last] + 1;
        group[last..].iter_mut().zip(first..).for_each(|(place, next)| *place = next);
    }
    None
}
