//! Texts for the analysers, and for the syntax of queries.

use vicinal_text::{Accents, Analyser, Language, Query, Reading, Split};

/// Characters with rules of their own, which random bytes would seldom give.
const AWKWARD: &str =
    "\"“+-*_ ()'.:™1aEsßİǅﬁ½㎒Σᾳςйя数ｶﾞーㄱㅏ각ำกﷺال\u{301}\u{338}\u{345}\u{11a8}\u{ad}\u{200b}";

/// Analyses a text, and reads it as a query. The first two bytes choose the analyser and the reading. A byte that
/// is no UTF-8 stands for an awkward character.
///
/// # Panics
/// If a word or a highlight has a wrong range, or a short text is refused.
pub fn text(data: &[u8]) {
    let [language, flags, ref data @ ..] = *data else { return };
    let languages = Vec::from_iter(Language::all());
    let analyser = Analyser {
        language: languages[usize::from(language) % languages.len()],
        split: [Split::Words, Split::Code, Split::Products, Split::Words]
            [usize::from(flags & 1 | flags >> 4 & 2)],
        accents: [Accents::Fold, Accents::Keep][usize::from(flags >> 1 & 1)],
        ..Analyser::default()
    };
    let mut text = String::new();
    for chunk in data[..data.len().min(256)].utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend(
            chunk.invalid().iter().filter_map(|at| AWKWARD.chars().cycle().nth((*at).into())),
        );
    }
    let highlights = Query::plain(analyser, &text).expect("a short text").highlights(&text);
    assert!(highlights.is_sorted_by(|a, b| a.end < b.start), "{text:?}");
    analyser.each_word(&text, &mut |word| {
        assert!(!word.text.is_empty() && !text[word.bytes.clone()].is_empty(), "{text:?}");
        let (start, end) = (word.bytes.start, word.bytes.end);
        assert!(highlights.iter().any(|it| it.start <= start && end <= it.end), "{text:?}");
    });
    let [has_syntax, has_typos, ends_in_prefix, needs_all] =
        [4, 8, 16, 64].map(|bit| flags & bit != 0);
    let reading =
        Reading { has_syntax, has_typos, ends_in_prefix, needs_all, guesses_synonyms: true };
    // A pattern stands for the word that it was made from, too.
    let loose = Query::read(analyser, &text, Reading { has_syntax: false, ..reading });
    assert_eq!(loose.expect("a short text").highlights(&text), highlights, "{text:?}");
    let read = Query::read(analyser, &text, reading);
    for query in [read, Query::with_syntax(analyser, &text), Query::phrase(analyser, &text, 0)] {
        let query = query.expect("a short text");
        assert!(query.highlights(&text).is_sorted_by(|a, b| a.end < b.start), "{text:?}");
        for phrase in query.required() {
            assert!(phrase.words().is_sorted_by(|a, b| a.1 < b.1 && b.1 <= a.1 + 2), "{text:?}");
            assert!(phrase.words().all(|(word, _)| query.words().any(|(it, _)| it == word)));
        }
    }
}
