//! Prefixes and typos: where a query has them, and which words they stand for.

use crate::queries::shown;
use crate::speaking;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use vicinal_text::{Accents, Analyser, Lexicon, Query, QueryError, Reading, Rules, Split, Verdict};
use vicinal_types::{Synonym, WordLists};

/// The letters `s`, `t` and `p` turn on the syntax, typos and a prefix at the end.
fn read(analyser: Analyser, flags: &str, text: &str) -> Result<Query, QueryError> {
    let [has_syntax, has_typos, ends_in_prefix] = ['s', 't', 'p'].map(|flag| flags.contains(flag));
    Query::read(
        analyser,
        text,
        Reading { has_syntax, has_typos, ends_in_prefix, ..Reading::default() },
    )
}

fn marked(analyser: Analyser, (flags, query): (&str, &str), text: &str) -> String {
    let found = read(analyser, flags, query).unwrap().highlights(text);
    Vec::from_iter(found.into_iter().map(|bytes| &text[bytes])).join(" ")
}

/// The plain table of edits.
fn edits(a: &[char], b: &[char]) -> usize {
    let mut table = vec![vec![0; b.len() + 1]; a.len() + 1];
    for (i, j) in (0..=a.len()).flat_map(|i| (0..=b.len()).map(move |j| (i, j))) {
        table[i][j] = if i.min(j) == 0 {
            i + j
        } else {
            let is_swap = i.min(j) > 1 && (a[i - 1], a[i - 2]) == (b[j - 2], b[j - 1]);
            let swapped = if is_swap { table[i - 2][j - 2] + 1 } else { usize::MAX };
            let replaced = table[i - 1][j - 1] + usize::from(a[i - 1] != b[j - 1]);
            (table[i - 1][j].min(table[i][j - 1]) + 1).min(replaced).min(swapped)
        };
    }
    table[a.len()][b.len()]
}

/// The words of a text that a query marks, under some synonyms.
fn marked_with_synonyms(reading: Reading, query: &str, is_found: &[bool], text: &str) -> String {
    let synonym = |words: &[&str]| Synonym {
        words: words.iter().map(|&it| it.into()).collect(),
        also: Vec::new(),
    };
    let groups =
        [["pants", "trousers"], ["new york", "nyc"], ["paint", "lacquer"], ["sofa", "couch"]];
    let lists =
        WordLists { synonyms: groups.map(|words| synonym(&words)).into(), ..WordLists::default() };
    let analyser = speaking("english");
    let lexicon = Lexicon::new(analyser, &lists).expect("synonyms");
    let rules = Rules { lexicon: Some(&lexicon), ..analyser.into() };
    let reading = Reading { guesses_synonyms: true, ..reading };
    let found =
        Query::read_sparing(rules, query, reading, is_found).expect("a query").highlights(text);
    Vec::from_iter(found.into_iter().map(|bytes| &text[bytes])).join(" ")
}

#[test]
fn issue_97_a_prefix_or_a_typo_has_the_synonyms_of_its_words() {
    let text = "trousers, nyc, couch";
    let typos = Reading { has_typos: true, ..Reading::default() };
    let prefix = Reading { ends_in_prefix: true, ..Reading::default() };
    for (reading, query, expected) in [
        (typos, "patns", "trousers"),
        (prefix, "pan", "trousers"),
        (prefix, "new yor", "nyc"),
        (prefix, "old yor", ""),
        (prefix, "pa", ""),
        (prefix, "pan sof", "couch"),
        (Reading::default(), "patns pan", ""),
    ] {
        assert_eq!(marked_with_synonyms(reading, query, &[], text), expected, "{query}");
    }
}

#[test]
fn issue_97_a_word_that_is_found_gets_no_typos() {
    let text = "chair hair table cable lacquer";
    let typos = Reading { has_typos: true, ..Reading::default() };
    for (query, is_found, expected) in [
        ("chair table", [false, false], "chair hair table cable"),
        ("chair table", [true, false], "chair table cable"),
        ("table chair", [false, true], "chair hair table"),
        ("chairs pains", [true, false], "chair lacquer"),
        ("chairs pains", [true, true], "chair"),
    ] {
        assert_eq!(marked_with_synonyms(typos, query, &is_found, text), expected, "{query}");
    }
}

#[test]
fn a_star_or_the_end_makes_a_prefix_and_long_words_may_have_typos() {
    for (flags, text, expected) in [
        ("", "dog* horse", "dog horse"),
        ("s", "Dog* dog +ca*, -bi*", "ca* dog dog* +ca* -bi*"),
        ("s", "\"new yo*\" +e-ma*", "e ma* new yo* +e·ma* +new·yo*"),
        ("s", "* *a 2*3 b * c** \"d\"*", "2 3 a b c* d +d"),
        ("s", "数据* 数*", "据 数 数 数据"),
        ("p", "black do", "black do*"),
        ("p", "black do ", "black do"),
        ("sp", "a +do", "a do* +do*"),
        ("sp", "a -do", "a -do"),
        ("sp", "a \"do\"", "a do +do"),
        (
            "t",
            "four horse elephant crocodile 1234567",
            "1234567 crocodile~2 elephant~1 four horse~1",
        ),
        (
            "st",
            "+horse \"zebra\" -tiger +polar-bears",
            "bears horse~1 polar zebra +horse~1 +polar·bears +zebra -tiger",
        ),
        ("stp", "hors* horse* eleph", "eleph*~1 hors* horse*~1"),
    ] {
        // Behind a bar stands the word as it is joined with a neighbour.
        let all = shown(&read(Analyser::default(), flags, text).unwrap());
        let own = Vec::from_iter(all.split(' ').filter_map(|key| key.split('|').next()));
        assert_eq!(own.join(" "), expected, "{text}");
    }
}

#[test]
fn a_prefix_finds_the_stems_of_the_words_that_begin_with_it() {
    for (language, word) in [
        ("english", "running"),
        ("english", "happiness"),
        ("english", "organizations"),
        ("english", "studies"),
        ("german", "häusern"),
        ("german", "möglichkeiten"),
        ("french", "générations"),
        ("spanish", "rápidamente"),
        ("russian", "красивыми"),
        ("none", "café"),
    ] {
        for accents in [Accents::Fold, Accents::Keep] {
            for (at, letter) in word.char_indices() {
                let start = &word[..at + letter.len_utf8()];
                let analyser = Analyser { accents, ..speaking(language) };
                assert_eq!(marked(analyser, ("p", start), word), word, "{start}, {accents:?}");
            }
        }
    }
}

#[test]
fn a_pattern_finds_the_words_that_are_meant_and_no_others() {
    let (plain, english) = (Analyser::default(), speaking("english"));
    let code = Analyser { split: Split::Code, ..plain };
    for (analyser, query, text, expected) in [
        (english, ("s", "runni*"), "Running runs rung runway ru", "Running runs"),
        (english, ("s", "carpe*"), "car carpets card", "carpets"),
        (english, ("t", "runnimg"), "running runs rug fun", "running runs"),
        (english, ("t", "rnuning"), "running ran", "running"),
        (english, ("t", "running"), "runs sun rug rub", "runs sun"),
        (english, ("t", "infromaton"), "information informs reform", "information informs"),
        (english, ("tp", "elpeh"), "elephants elves", "elephants"),
        (speaking("russian"), ("t", "красивымт"), "красивая краска", "красивая"),
        (plain, ("t", "horse"), "house hose hrose horses hours", "house hose hrose horses"),
        (plain, ("s", "CAFÉ* -caff*"), "Cafeteria cafés caffeine", "Cafeteria cafés"),
        (plain, ("t", "สวัสดีครับ"), "ดู", ""),
        (code, ("s", "getUs*"), "getUserName setName", "getUserName"),
    ] {
        assert_eq!(marked(analyser, query, text), expected, "{query:?}");
    }
}

#[test]
fn typos_are_those_of_the_plain_table_and_no_skip_passes_one() {
    let (mut random, mut matches) = (SmallRng::seed_from_u64(1), 0);
    for round in 0..300 {
        let letter = |random: &mut SmallRng| ['a', 'b', 'c', 'я'][random.random_range(0..4)];
        let word = Vec::from_iter((0..[5, 8, 9, 12][round % 4]).map(|_| letter(&mut random)));
        let (is_prefix, most) = (round % 3 == 0, if word.len() < 9 { 1 } else { 2 });
        let mut others = vec![word.clone(); 60];
        for other in &mut others {
            for _ in 0..random.random_range(0..5) {
                let at = random.random_range(0..other.len().max(1));
                match random.random_range(0..3) {
                    0 if at + 1 < other.len() => other.swap(at, at + 1),
                    1 if at < other.len() => _ = other.remove(at),
                    _ => other.insert(at, letter(&mut random)),
                }
            }
        }
        others.sort_unstable();
        let query = read(
            Analyser::default(),
            ["t", "tp"][usize::from(is_prefix)],
            &String::from_iter(&word),
        )
        .unwrap();
        let forms = query.patterns().next().unwrap().1.forms();
        let mut skipped_below = String::new();
        for other in others {
            let mut ends = if is_prefix { 0 } else { other.len() }..=other.len();
            let (is_near, other) =
                (ends.any(|end| edits(&word, &other[..end]) <= most), String::from_iter(&other));
            assert_eq!(forms.has(&other), is_near, "{word:?} {other}");
            match forms.near.last().unwrap().judge(&other) {
                Verdict::Match => assert!(other >= skipped_below, "{word:?} {other}"),
                Verdict::Short => {}
                Verdict::Astray { shared, next } => {
                    let bound = format!("{}{}", &other[..shared], next.unwrap_or(char::MAX));
                    assert!(bound > other);
                    skipped_below = skipped_below.max(bound);
                }
            }
            matches += usize::from(is_near);
        }
    }
    assert!((5_000..15_000).contains(&matches), "{matches}");
}

#[test]
fn stars_take_no_text_past_a_limit_and_typos_have_their_own() {
    let error = |flags, count, spelled: fn(u32) -> String| {
        read(speaking("english"), flags, &String::from_iter((0..count).map(spelled))).err()
    };
    let starred = |number| format!("{number}walk {number}walks* -{number}walked* ");
    assert_eq!(
        [1_024, 1_025].map(|count| error("s", count, starred)),
        [None, Some(QueryError::Words(1_025))]
    );
    let long = |number| format!("{number} horse{number} ");
    assert_eq!(
        [128, 129].map(|count| error("t", count, long)),
        [None, Some(QueryError::TypoWords(129))]
    );
}

#[test]
fn what_cursors_hash_of_a_query_stays_the_same() {
    assert_eq!(
        read(Analyser { version: 1, ..Analyser::default() }, "s", "+a").unwrap().fingerprint(),
        "Query { analyser: Analyser { language: Language(None), split: Words, accents: Fold }, \
         words: {\"a\": QueryWord { count: 1, is_extra: false }}, \
         required: {Phrase { words: [(\"a\", 0)], slop: 0 }}, excluded: {} }"
    );
}
