//! Numbers as programs and spreadsheets write them.

use crate::options::Decimal;
use std::borrow::Cow;

/// Every integer up to this one is also a 64-bit float.
pub(crate) const EXACT_MAX: u64 = 1 << 53;

/// Why a text is not taken as a number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NumberError {
    NoNumber,
    /// `1.234` in a file that does not show its decimal mark.
    Ambiguous,
}

/// The number in the form that Rust parses. It is borrowed if it had that form.
pub(crate) fn plain(text: &str, decimal: Decimal) -> Result<Cow<'_, str>, NumberError> {
    let text = text.trim();
    let has_point = matches!(decimal, Decimal::Plain | Decimal::Point);
    if has_point && text.parse::<f64>().is_ok() {
        return Ok(text.into());
    }
    if !text.ends_with(char::is_numeric) || text.starts_with(char::is_alphabetic) {
        return text.parse::<f64>().map(|_| text.into()).or(Err(NumberError::NoNumber));
    }
    let ascii = ascii(text);
    let found = match decimal {
        Decimal::Plain => ascii.parse::<f64>().is_ok().then(|| ascii.to_string()),
        Decimal::Point => with_mark(&ascii, '.'),
        Decimal::Comma => with_mark(&ascii, ',').or_else(|| with_mark(&ascii, '.')),
        Decimal::Unknown => match (with_mark(&ascii, '.'), with_mark(&ascii, ',')) {
            (Some(point), Some(comma)) if point != comma => return Err(NumberError::Ambiguous),
            (point, comma) => point.or(comma),
        },
    };
    let found = found.ok_or(NumberError::NoNumber)?;
    Ok(if found == text { text.into() } else { found.into() })
}

/// The decimal mark, if the text is a number with only one of the two.
pub(crate) fn mark_of(text: &str) -> Option<Decimal> {
    let text = ascii(text.trim());
    match (with_mark(&text, '.'), with_mark(&text, ',')) {
        (Some(_), None) if text.contains('.') => Some(Decimal::Point),
        (None, Some(_)) if text.contains(',') => Some(Decimal::Comma),
        _ => None,
    }
}

/// Replaces typographic signs, spaces and quotes, and full-width forms, by those of ASCII.
pub(crate) fn ascii(text: &str) -> Cow<'_, str> {
    if text.is_ascii() {
        return text.into();
    }
    let simple = |letter: char| match letter {
        '−' | '–' => '-',
        '‘' | '’' | '‚' => '\'',
        '“' | '”' | '„' => '"',
        '！'..='～' => char::from_u32(u32::from(letter) - 0xfee0).unwrap_or(letter),
        _ if letter.is_whitespace() => ' ',
        _ => letter,
    };
    text.chars().map(simple).collect()
}

/// Reads a number with this decimal mark. Thousands may be set apart by the other mark, a space or
/// an apostrophe.
fn with_mark(text: &str, mark: char) -> Option<String> {
    let is_gap = |letter: char| letter != mark && matches!(letter, '.' | ',' | ' ' | '\'');
    let (whole, fraction) = text.split_once(mark).unwrap_or((text, ""));
    if let Some((first, rest)) = whole.trim_start_matches(['-', '+']).split_once(is_gap) {
        let is_group = |group: &str| group.len() == 3 && group.bytes().all(|b| b.is_ascii_digit());
        let begins_right = (1..=3).contains(&first.len()) && !first.starts_with('0');
        if !begins_right || !rest.split(is_gap).all(is_group) {
            return None;
        }
    }
    let mut number = String::with_capacity(text.len());
    number.extend(whole.split(is_gap));
    if whole.len() < text.len() {
        number.extend([".", fraction]);
    }
    number.parse::<f64>().is_ok().then_some(number)
}

/// The integer of `12`, `12.0` or `1.20e+01`. Not that of `1.2e+05`, which may be rounded.
pub(crate) fn whole(plain: &str) -> Option<i64> {
    let (whole, fraction) = plain.split_once('.').unwrap_or((plain, ""));
    let digit_count = fraction.bytes().take_while(u8::is_ascii_digit).count();
    let (digits, exponent) = fraction.split_at(digit_count);
    let are_zeros = |digits: &str| digits.bytes().all(|digit| digit == b'0');
    if exponent.is_empty() {
        return are_zeros(digits).then(|| whole.parse().ok())?;
    }
    let beyond = digits.get(exponent.strip_prefix(['e', 'E'])?.parse::<usize>().ok()?..)?;
    whole_float(plain.parse().ok()?).filter(|_| are_zeros(beyond))
}

/// Whether the text is like `12E3`, which names parts more often than amounts.
pub(crate) fn is_power(text: &str) -> bool {
    let (left, rest) = text.split_at(text.bytes().take_while(u8::is_ascii_digit).count());
    let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    !left.is_empty() && rest.strip_prefix('E').is_some_and(is_digits)
}

/// Whether the text is like `1.10`, which as a version is not `1.1`.
pub(crate) fn has_trailing_zero(text: &str) -> bool {
    match text.as_bytes() {
        [.., b'.', b'1'..=b'9', b'0'] => true,
        [.., b'.', first @ b'0'..=b'9', second @ b'0'..=b'9', b'0'] => [*first, *second] != *b"00",
        _ => false,
    }
}

/// The integer that a float stands for, if it cannot be the rounded form of another.
#[expect(clippy::cast_possible_truncation, reason = "whole and in range")]
pub(crate) fn whole_float(value: f64) -> Option<i64> {
    (value.fract() == 0.0 && value.abs() < EXACT_MAX as f64).then_some(value as i64)
}

/// Whether a 64-bit float would give other digits back.
pub(crate) fn loses_digits(plain: &str) -> bool {
    if plain.len() <= f64::DIGITS as usize {
        return false;
    }
    let digits = |text: &str| {
        let mantissa = text.split(['e', 'E']).next().unwrap_or_default();
        mantissa.replace(['-', '+', '.'], "").trim_matches('0').to_owned()
    };
    let (given, value) = (digits(plain), plain.parse::<f64>().unwrap_or_default());
    // No float has more than 767 digits.
    let places = given.len().clamp(1, 800) - 1;
    given != digits(&format!("{value:e}")) && given != digits(&format!("{value:.places$e}"))
}
