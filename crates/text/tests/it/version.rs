//! Pins the words that stored postings rest on.

use crate::words;
use vicinal_text::{Analyser, Language, Split};
use xxhash_rust::xxh3::Xxh3;

/// Inflected words, of which every stemmer shortens some.
const INFLECTED: &str = "والمكتبات المعلمون գրքերով տներում etxeetako liburuarekin cançons \
    treballadores městech nejkrásnější bøgernes kærligheden mogelijkheden huisjes loveth generously \
    universities skies hundojn raamatutega taloissamme continuellement étudiées Häusern \
    Freundlichkeiten ανθρώπων αγαπούσαμε लड़कियों házakban mempermainkan bhfocail abbandonarono \
    namuose किताबहरू hemmelighetene کتابها książkami informações copiilor собаками kućama dibuka \
    canciones flickornas புத்தகங்கள் kitaplarımızdan книжками קינדער";

fn hash_of(version: u32) -> u64 {
    let plain = Analyser { version, ..Analyser::default() };
    let (mut hash, code) = (Xxh3::new(), Analyser { split: Split::Code, ..plain });
    let all: String = ('\0'..=char::MAX).flat_map(|letter| [' ', 'a', letter]).collect();
    code.each_word(&all, &mut |word| {
        if word.text != "a" {
            hash.update(word.text.as_bytes());
            hash.update(&word.position.to_le_bytes());
        }
    });
    for language in Language::all().skip(1) {
        let analyser = Analyser { language, ..plain };
        let stems = words(analyser, INFLECTED);
        assert_ne!(stems, words(plain, INFLECTED), "no word of {}", language.name());
        hash.update((analyser.label() + &stems).as_bytes());
    }
    hash.digest()
}

#[test]
fn other_words_need_a_new_version_of_the_analysis() {
    let all = Vec::from_iter((1..=Analyser::default().version).map(hash_of));
    assert_eq!(
        all,
        [9_183_998_239_125_130_305, 17_744_111_794_706_214_032],
        "raise the version, and add its hash"
    );
}
