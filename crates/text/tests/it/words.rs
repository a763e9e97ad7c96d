//! Which words a text has.

use crate::{speaking, words};
use icu_normalizer::{ComposingNormalizerBorrowed, DecomposingNormalizerBorrowed};
use rand::SeedableRng as _;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom as _;
use vicinal_text::{Accents, Analyser, Language, Split};

#[track_caller]
fn check(analyser: Analyser, cases: &[(&str, &str)]) {
    for (text, expected) in cases {
        assert_eq!(words(analyser, text), *expected, "{text}");
    }
}

fn code() -> Analyser {
    Analyser { split: Split::Code, ..Analyser::default() }
}

#[test]
fn spellings_of_a_word_have_one_form() {
    let cases = [
        ("The Who's e-mail_2, 3.14!", "the whos e mail 2 3 14"),
        ("Café CAFE\u{301} ｃａｆｅ", "cafe cafe cafe"),
        ("Straße STRASSE ﬁn x²", "strasse strasse fin x2"),
        ("Łódź Tromsø İzmir Việt", "lodz tromso izmir viet"),
        ("ΟΔΟΣ οδός", "οδοσ οδοσ"),
        ("\u{feff}hy\u{ad}phen a\u{200b}b\u{a0}c\r\n", "hyphen a b c"),
        ("Йод हिन्दी", "йод हिन्दी"),
        ("\u{301} 🙂 -- \0", "🙂"),
    ];
    check(Analyser::default(), &cases);
    check(Analyser { accents: Accents::Keep, ..Analyser::default() }, &[("CAFE\u{301}", "café")]);
}

#[test]
fn a_long_word_is_cut_between_characters() {
    let (long, cut) = (format!("a{} b", "ж".repeat(100_000)), format!("a{} b", "ж".repeat(31)));
    check(Analyser::default(), &[(&long, &cut)]);
}

#[test]
fn words_are_stemmed_before_they_lose_their_accents() {
    check(speaking("English"), &[("Running dogs", "run dog")]);
    check(speaking(" DE "), &[("Häuser Haus", "haus haus")]);
    check(speaking("french"), &[("mangées manger", "mang mang")]);
    check(speaking("russian"), &[("Собаками собака", "собак собак")]);
    check(speaking("turkish"), &[("KİTAPLARI kitapları", "kitap kitap")]);
    let error = "chinese".parse::<Language>().unwrap_err().to_string();
    assert!(error.contains("`none` suits") && error.contains(", german, "), "{error}");
}

#[test]
fn unspaced_scripts_give_characters_and_pairs() {
    let cases = [
        ("数据库", "(数) 数据 (据) 据库 (库)"),
        ("用Rust写，好", "用 rust 写 好"),
        ("ﾃﾞｰﾀ", "(デ) デー (ー) ータ (タ)"),
        ("\u{1112}\u{1161}\u{11ab}국", "(한) 한국 (국)"),
        ("ที่ดี", "(ที่) ที่ดี (ดี)"),
    ];
    for analyser in [speaking("english"), code()] {
        check(analyser, &cases);
    }
}

#[test]
fn code_gives_names_beside_their_parts() {
    let cases = [
        ("getUser user_id Plain MAX", "get user (getuser) user id (user_id) plain max"),
        ("HTTPServer utf8Text", "http server (httpserver) utf8 text (utf8text)"),
        ("__init__ ___", "init (__init__)"),
        ("größeÄndern", "grosse andern (grosseandern)"),
    ];
    check(code(), &cases);
}

#[test]
fn a_word_knows_its_position_and_its_bytes() {
    let (text, mut found) = ("ﬁn, XMLFile 向量 e\u{301}", Vec::new());
    let count = code().each_word(text, &mut |word| {
        found.push(format!("{}:{}", word.position, &text[word.bytes]));
    });
    assert_eq!(found.join(" "), "0:ﬁn 1:XML 2:File 1:XMLFile 3:向 3:向量 4:量 5:e\u{301}");
    assert_eq!(count, 6);
}

#[test]
fn normal_forms_of_a_text_have_the_same_words() {
    let letters =
        "aE_ 1=ßİǅﬁ½㎒Σᾳй数ｶﾞーㄱㅏ각ำก\u{301}\u{323}\u{338}\u{345}\u{11a8}\u{ad}\u{bc6}\u{bbe}க";
    let (letters, mut random) = (Vec::from_iter(letters.chars()), SmallRng::seed_from_u64(1));
    let first = Analyser { version: 1, ..Analyser::default() };
    for analyser in [first, Analyser::default(), Analyser { accents: Accents::Keep, ..code() }] {
        // After the first version, a symbol ends a word whatever its normal form is.
        let letters = Vec::from_iter(
            letters.iter().copied().filter(|it| analyser == first || !"=½㎒".contains(*it)),
        );
        for _ in 0..5_000 {
            let text: String = (0..6).map(|_| letters.choose(&mut random).unwrap()).collect();
            let composed = ComposingNormalizerBorrowed::new_nfkc().normalize(&text);
            let apart = DecomposingNormalizerBorrowed::new_nfkd().normalize(&text);
            let expected = words(analyser, &text);
            check(analyser, &[(&composed, &expected), (&apart, &expected)]);
        }
    }
}
