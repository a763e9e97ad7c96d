//! Spellings that never change, for texts whose hashes are stored or sent.
//!
//! They look like the output of `Debug`, because stored hashes were made of that. But `Debug` may
//! change with every compiler, and with every version of Unicode.

mod escaped;

use std::fmt::{Display, LowerExp};

/// Puts a text in double quotes, and escapes what cannot be seen by itself.
pub fn quoted(text: &str) -> String {
    let is_escaped = |code: u32| escaped::BOUNDS.partition_point(|bound| *bound <= code) % 2 == 1;
    let mut spelled = String::from('"');
    for letter in text.chars() {
        let code = u32::from(letter);
        match letter {
            '"' | '\\' => spelled.extend(['\\', letter]),
            '\0' => spelled.push_str("\\0"),
            '\t' => spelled.push_str("\\t"),
            '\n' => spelled.push_str("\\n"),
            '\r' => spelled.push_str("\\r"),
            ' '..='~' => spelled.push(letter),
            _ if is_escaped(code) => spelled.push_str(&format!("\\u{{{code:x}}}")),
            _ => spelled.push(letter),
        }
    }
    spelled.push('"');
    spelled
}

/// Spells a float with the fewest digits that tell it from all others, and never like an integer.
pub fn float(value: impl Display + LowerExp) -> String {
    let scientific = format!("{value:e}");
    let exponent = scientific.split_once('e').and_then(|(_, digits)| digits.parse::<i32>().ok());
    if !matches!(exponent, Some(-4..16)) {
        return scientific;
    }
    let decimal = value.to_string();
    if decimal.contains('.') { decimal } else { decimal + ".0" }
}

/// Puts spelled items in square brackets.
pub fn list(items: impl IntoIterator<Item = String>) -> String {
    format!("[{}]", Vec::from_iter(items).join(", "))
}

/// Puts spelled items in braces.
pub fn set(items: impl IntoIterator<Item = String>) -> String {
    format!("{{{}}}", Vec::from_iter(items).join(", "))
}

/// Spells an item that may be missing.
pub fn optional(item: Option<String>) -> String {
    item.map_or_else(|| "None".to_owned(), |item| format!("Some({item})"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_keep_their_spelling() {
        assert_eq!(quoted("a 'b' \"c\" \\ \0\t\n\r\x7f"), r#""a 'b' \"c\" \\ \0\t\n\r\u{7f}""#);
        assert_eq!(quoted("é向e\u{301}\u{a0}\u{10ffff}"), r#""é向e\u{301}\u{a0}\u{10ffff}""#);
        assert!(escaped::BOUNDS.is_sorted());
    }

    #[test]
    fn floats_keep_their_spelling() {
        let wide = [0.0, -0.0, 1.5, 1e-4, 9e-5, 1e15, 1e16, f64::NEG_INFINITY].map(float);
        assert_eq!(list(wide), "[0.0, -0.0, 1.5, 0.0001, 9e-5, 1000000000000000.0, 1e16, -inf]");
        assert_eq!(set([1.2_f32, 1e-4, 1e16].map(float)), "{1.2, 0.0001, 1e16}");
    }
}
