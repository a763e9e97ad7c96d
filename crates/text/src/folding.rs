//! Takes the marks off a word that people leave out when they type.

use crate::letters::{NFKC, NFKD, category, is_mark, script};
use icu_properties::props::{GeneralCategory, Script};

/// The sign that stretches an Arabic word.
const TATWEEL: char = 'ـ';

/// Folds a word in lower case. The first version knows only Latin and Greek letters.
pub(crate) fn without_accents(word: &str, is_first: bool) -> String {
    let (mut bare, mut base) = (String::with_capacity(word.len()), ' ');
    for letter in NFKD.normalize_iter(word.chars()) {
        if is_mark(letter) {
            let is_lost = [Script::Latin, Script::Greek].contains(&script(base))
                || !is_first && is_optional(base, letter);
            bare.extend((!is_lost).then_some(letter));
            continue;
        }
        base = letter;
        // Unicode does not take these apart.
        match letter {
            'đ' => bare.push('d'),
            'ħ' => bare.push('h'),
            'ı' => bare.push('i'),
            'ł' => bare.push('l'),
            'ø' => bare.push('o'),
            'ŧ' => bare.push('t'),
            _ if is_first => bare.push(letter),
            'æ' => bare.push_str("ae"),
            'œ' => bare.push_str("oe"),
            'ٱ' => bare.push('ا'),
            'ک' => bare.push('ك'),
            'ی' | 'ى' => bare.push('ي'),
            'ة' => bare.push('ه'),
            TATWEEL => {}
            _ => bare.push(digit(letter).unwrap_or(letter)),
        }
    }
    if bare.is_empty() { word.to_owned() } else { NFKC.normalize(&bare).into_owned() }
}

/// Whether a mark makes no other word. The marks of `й`, `ї` and `ќ` do.
fn is_optional(base: char, mark: char) -> bool {
    let is_stress = matches!(mark, '\u{300}' | '\u{301}') && "аеиоуыэюяіє".contains(base);
    is_stress
        || (base, mark) == ('е', '\u{308}')
        || base == TATWEEL
        || [Script::Arabic, Script::Hebrew].contains(&script(base))
}

/// The ASCII digit for one of any script. Unicode has them in runs from 0 to 9.
fn digit(letter: char) -> Option<char> {
    let is_digit = |letter: &char| category(*letter) == GeneralCategory::DecimalNumber;
    let run = ('\0'..=letter).rev().take_while(is_digit).fold(0_u32, |count, _| count + 1);
    char::from_digit(run.checked_sub(1)? % 10, 10)
}
