//! The characters of a text in normal form, each with its class and its place in the text.

use icu_normalizer::{ComposingNormalizerBorrowed, DecomposingNormalizerBorrowed};
use icu_properties::props::{
    Alphabetic, DefaultIgnorableCodePoint, ExtendedPictographic, GeneralCategory,
    GeneralCategoryGroup, Script,
};
use icu_properties::{CodePointMapData, CodePointSetData};
use std::ops::Range;
use vicinal_types::limits::SYMBOLS_MAX;

pub(crate) const NFKC: ComposingNormalizerBorrowed<'_> = ComposingNormalizerBorrowed::new_nfkc();
pub(crate) const NFKD: DecomposingNormalizerBorrowed<'_> =
    DecomposingNormalizerBorrowed::new_nfkd();

/// Scripts without spaces between words, and Hangul, whose words carry their particles.
const UNSPACED: [Script; 8] = [
    Script::Han,
    Script::Hiragana,
    Script::Katakana,
    Script::Hangul,
    Script::Thai,
    Script::Lao,
    Script::Khmer,
    Script::Myanmar,
];

/// What a character does in a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Class {
    Upper,
    Lower,
    /// A letter without case.
    Uncased,
    Digit,
    /// A digit as in a footnote or a power.
    Raised,
    Emoji,
    Apostrophe,
    /// A letter of a script without spaces.
    Unspaced,
    /// It belongs to the character before it.
    Mark,
    Underscore,
    /// It separates words.
    Gap,
}

/// Calls `visit` for each character of the text's NFKC, with the bytes that it came from. `symbols` is None
/// for the first version, which knows no raised digits, emoji and apostrophes.
///
/// Invisible characters such as soft hyphens are left out.
pub(crate) fn each_letter(
    text: &str,
    symbols: Option<&Symbols>,
    mut visit: impl FnMut(char, Class, Range<usize>),
) {
    let mut letters = text.char_indices().peekable();
    while let Some((start, first)) = letters.next() {
        let mut end = start + first.len_utf8();
        while let Some((_, more)) = letters.next_if(|(_, it)| !it.is_ascii() && is_attached(*it)) {
            end += more.len_utf8();
        }
        let known = symbols.and_then(|symbols| own_class(first, symbols));
        if end == start + 1 || known.is_some_and(|class| class != Class::Raised) {
            visit(first, known.unwrap_or_else(|| ascii_class(first)), start..end);
            continue;
        }
        let normal = NFKC.normalize(&text[start..end]);
        let is_apart = symbols.is_some()
            && known.is_none()
            && is_sign(first)
            && !normal.starts_with(is_unspaced);
        if is_apart {
            visit(' ', Class::Gap, start..start);
        }
        for letter in normal.chars().filter(|it| !is_invisible(*it)) {
            let own = symbols.and_then(|symbols| {
                known.filter(|_| letter.is_ascii()).or_else(|| own_class(letter, symbols))
            });
            visit(letter, own.unwrap_or_else(|| class(letter)), start..end);
        }
        if is_apart {
            visit(' ', Class::Gap, end..end);
        }
    }
}

/// The class of a character that has a rule of its own.
#[inline]
fn own_class(letter: char, symbols: &Symbols) -> Option<Class> {
    Some(match letter {
        _ if letter.is_ascii_alphanumeric() => return None,
        _ if symbols.iter().any(|sign| sign == letter) => Class::Uncased,
        '\'' | '`' | '´' | 'ʹ' | 'ʻ' | 'ʼ' | '‘' | '’' | '‛' | '′' => Class::Apostrophe,
        '²' | '³' | '¹' | '⁰' | '⁴'..='⁹' => Class::Raised,
        '™' | '℠' => Class::Gap,
        _ if letter.is_ascii() => return None,
        _ if is_flag(letter) => Class::Emoji,
        // Those before are arrows, and signs such as ©.
        '\u{2300}'.. if CodePointSetData::new::<ExtendedPictographic>().contains(letter) => {
            Class::Emoji
        }
        _ => return None,
    })
}

/// Whether it is one half of a flag.
pub(crate) fn is_flag(letter: char) -> bool {
    ('\u{1f1e6}'..='\u{1f1ff}').contains(&letter)
}

/// Whether it is a symbol or a fraction, of which NFKC may make letters. The digits of `H₂O` are neither.
fn is_sign(letter: char) -> bool {
    let category = category(letter);
    (GeneralCategoryGroup::Symbol.contains(category) || category == GeneralCategory::OtherNumber)
        && !CodePointSetData::new::<Alphabetic>().contains(letter)
        && !('₀'..='₉').contains(&letter)
}

/// Whether it is a letter of a script without spaces.
pub(crate) fn is_unspaced(letter: char) -> bool {
    !letter.is_ascii() && class(letter) == Class::Unspaced
}

fn ascii_class(letter: char) -> Class {
    match letter {
        'a'..='z' => Class::Lower,
        'A'..='Z' => Class::Upper,
        '0'..='9' => Class::Digit,
        '_' => Class::Underscore,
        _ => Class::Gap,
    }
}

fn class(letter: char) -> Class {
    let category = category(letter);
    let is_letter = GeneralCategoryGroup::Letter.union(GeneralCategoryGroup::Number);
    // The signs of kana for long vowels and repeats belong to no single script.
    let is_unspaced =
        || matches!(letter, '\u{3005}'..='\u{30ff}') || UNSPACED.contains(&script(letter));
    if GeneralCategoryGroup::Mark.contains(category) {
        Class::Mark
    } else if !is_letter.contains(category) {
        ascii_class(letter)
    } else if category == GeneralCategory::UppercaseLetter {
        Class::Upper
    } else if category == GeneralCategory::LowercaseLetter {
        Class::Lower
    } else if is_unspaced() {
        Class::Unspaced
    } else if category == GeneralCategory::DecimalNumber {
        Class::Digit
    } else {
        Class::Uncased
    }
}

/// Whether NFKC may join it with what stands before it: a mark, or a later part of a Hangul syllable.
fn is_attached(letter: char) -> bool {
    let first = NFKD.normalize(letter.encode_utf8(&mut [0; 4])).chars().next();
    first.is_some_and(|first| is_mark(first) || matches!(first, '\u{1161}'..='\u{11c2}'))
}

/// The space without width is not among these, because it separates words.
fn is_invisible(letter: char) -> bool {
    letter != '\u{200b}' && CodePointSetData::new::<DefaultIgnorableCodePoint>().contains(letter)
}

pub(crate) fn is_mark(letter: char) -> bool {
    GeneralCategoryGroup::Mark.contains(category(letter))
}

pub(crate) fn category(letter: char) -> GeneralCategory {
    CodePointMapData::<GeneralCategory>::new().get(letter)
}

pub(crate) fn script(letter: char) -> Script {
    CodePointMapData::<Script>::new().get(letter)
}

/// Some signs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Symbols([Option<char>; SYMBOLS_MAX]);

impl Symbols {
    /// The signs of a text, which has at most [`SYMBOLS_MAX`].
    pub fn of(signs: &str) -> Self {
        let mut signs = signs.chars();
        Self([(); _].map(|()| signs.next()))
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = char> {
        self.0.iter().map_while(|sign| *sign)
    }
}
