//! Keeps a spreadsheet from running the texts of a CSV file.
//!
//! Quotes do not protect a text: a reader that expects semicolons does not see them as quotes, and
//! cuts within them. The console has the same rule in `files/lines.js`.

use std::borrow::Cow;

/// Some reader begins a new cell after each of these.
const CUTS: [char; 10] =
    [',', ';', '\t', '\n', '\r', '\x0b', '\x0c', '\u{85}', '\u{2028}', '\u{2029}'];

/// A formula begins with one of these. The wide forms are those of East Asian scripts.
const FORMULA_STARTS: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];

/// The text with an apostrophe wherever a cell could begin with a formula.
pub(super) fn disarmed(text: &str) -> Cow<'_, str> {
    let mut safe = String::new();
    let mut copied = 0;
    let mut start = 0;
    for cell in text.split_inclusive(CUTS) {
        let is_formula = cell.trim_start_matches(may_be_dropped).starts_with(FORMULA_STARTS)
            || start == 0 && cell.trim_start_matches(' ').starts_with(['\t', '\r']);
        if is_formula && !(text[..start].ends_with(',') && is_negative_item(cell)) {
            safe.push_str(&text[copied..start]);
            safe.push('\'');
            copied = start;
        }
        start += cell.len();
    }
    if safe.is_empty() { Cow::Borrowed(text) } else { Cow::Owned(safe + &text[copied..]) }
}

/// Whether a reader may pass over this letter at the start of a cell.
fn may_be_dropped(letter: char) -> bool {
    letter.is_whitespace() || letter.is_control() || ['"', '\u{feff}'].contains(&letter)
}

/// Whether only a number of a list stands before the next comma. Who cuts at the comma in front of
/// it also cuts at that one, so vectors can stay as they are.
fn is_negative_item(cell: &str) -> bool {
    cell.trim_start_matches(' ').trim_end_matches([',', ']', '}']).strip_prefix('-').is_some_and(
        |number| {
            number.starts_with(|first: char| first.is_ascii_digit())
                && number.parse::<f64>().is_ok()
        },
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn issue_90_no_cut_begins_a_formula() {
        for expected in [
            "note;'=1+1;end",
            "'=1,'+1\t'-1\r'@a\n'＝1\u{2028}'=1",
            "' =1;' \"=1\";'\0=1;;'=1",
            "'\ta",
            "'-1,'-1+1,'-1;'-1,'-inf",
            "[[0.5,-1e-7],[-2, -3.5]]",
            "a=b; c-d, e@f",
            "",
        ] {
            assert_eq!(disarmed(&expected.replace('\'', "")), expected);
        }
    }
}
