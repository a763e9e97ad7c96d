//! Reads YAML written by people. Accepts the encodings that editors and shells produce, and enum
//! values in any letter case. Errors give the line and use YAML terms.

use serde::de::DeserializeOwned;
use serde_saphyr::budget::BudgetBreach;
use serde_saphyr::{Error, UserMessageFormatter};

/// Decodes a file as UTF-8, or as UTF-16 with a byte order mark, which some Windows shells write.
///
/// # Errors
/// A message with the line that cannot be decoded, and its likely encoding.
pub fn yaml_text(file: Vec<u8>) -> Result<String, String> {
    let is_little = match file.get(..2) {
        Some([0xff, 0xfe]) => true,
        Some([0xfe, 0xff]) => false,
        _ => return utf8(file),
    };
    let (pairs, rest) = file[2..].as_chunks::<2>();
    let unit = |[a, b]: &[u8; 2]| u16::from_le_bytes(if is_little { [*a, *b] } else { [*b, *a] });
    let text: Result<String, _> = char::decode_utf16(pairs.iter().map(unit)).collect();
    text.ok().filter(|_| rest.is_empty()).ok_or_else(|| {
        "begins as text in UTF-16 does, and does not go on like that; save it as UTF-8".to_owned()
    })
}

fn utf8(file: Vec<u8>) -> Result<String, String> {
    let line = |before: &[u8]| before.iter().filter(|byte| **byte == b'\n').count() + 1;
    if let Some(zero) = file.iter().position(|byte| *byte == 0) {
        let line = line(&file[..zero]);
        return Err(format!(
            "line {line} has a zero byte, as text in UTF-16 without its mark does; save the file as UTF-8"
        ));
    }
    String::from_utf8(file).map_err(|error| {
        let right = error.utf8_error().valid_up_to();
        let (line, byte) = (line(&error.as_bytes()[..right]), error.as_bytes()[right]);
        format!(
            "line {line} is not UTF-8: byte {byte:#04x} may be a letter in Windows-1252 or Latin-1; save the file as UTF-8"
        )
    })
}

/// Reads YAML. Enum values may have any letter case.
///
/// # Errors
/// A one-line message with the position and the problem.
pub fn parse_yaml<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    let mut text = text.to_owned();
    loop {
        let error = match serde_saphyr::from_str(&text) {
            Ok(value) => return Ok(value),
            Err(error) => error,
        };
        // Each iteration corrects one name, so the loop ends.
        match named_otherwise(&text, error.without_snippet()) {
            Some((start, name)) => text.replace_range(start..start + name.len(), name),
            None => return Err(reason(&text, error.without_snippet())),
        }
    }
}

/// The position and correct spelling of a name that was refused only for its letter case.
fn named_otherwise(text: &str, error: &Error) -> Option<(usize, &'static str)> {
    let Error::SerdeUnknownVariant { variant, expected, location } = error else { return None };
    let name = expected.iter().find(|name| name.eq_ignore_ascii_case(variant))?;
    let start = usize::try_from(location.span().byte_offset()?).ok()?;
    let quote = text.get(start..)?.starts_with(['"', '\'']);
    let start = start + usize::from(quote);
    text.get(start..)?.starts_with(variant.as_str()).then_some((start, name))
}

fn reason(text: &str, error: &Error) -> String {
    let message = error.render_with_formatter(&UserMessageFormatter);
    let mut message = message.trim().replace('\n', "; ");
    if let Some(at) = error.location() {
        let place = format!("line {}, column {}", at.line(), at.column());
        let line = usize::try_from(at.line()).ok().and_then(|line| text.lines().nth(line - 1));
        let is_value = matches!(error, Error::NullIntoString { .. } | Error::InvalidScalar { .. });
        if is_value && line.is_some_and(has_no_value) {
            message = format!("{place}: the key has no value; give it one, or leave it out");
        } else if let Error::InvalidScalar { ty, .. } = error {
            message = format!("{place}: {} is expected", wanted(ty));
        } else if let Error::Budget { breach: BudgetBreach::Depth { depth }, .. } = error {
            message = format!("{place}: it is nested deeper than {} levels", depth - 1);
        } else if !message.contains("line ") {
            message = format!("{place}: {message}");
        }
    }
    if let Some(advice) = way_out(text, error) {
        message = format!("{message}; {advice}");
    }
    if let Some(line) = odd_space(text) {
        message.push_str(&format!(
            "; line {line} has a no-break space, which YAML does not take for a space: type it anew"
        ));
    }
    message
}

/// Advice for the faults whose message names only the symptom.
fn way_out(text: &str, error: &Error) -> Option<&'static str> {
    let lines = || text.trim_start_matches('\u{feff}').split(['\n', '\r']);
    let is_empty = |line: &str| line.trim().is_empty() || line.trim().starts_with('#');
    if lines().all(is_empty) {
        Some("the file is empty or has only comments: begin with an example from configs/")
    } else if lines().any(|line| line.starts_with("```")) {
        Some("remove the lines with ```, which belong to Markdown")
    } else if matches!(error, Error::SerdeMissingField { .. }) {
        Some("add this key")
    } else {
        let has_tab =
            |line: &str| !is_empty(line) && line.trim_start_matches(' ').starts_with('\t');
        lines().any(has_tab).then_some("indent with spaces instead of tabs")
    }
}

/// Describes a Rust type in plain words.
fn wanted(ty: &str) -> &str {
    match ty.as_bytes().first() {
        Some(b'u') => "a whole number from 0 on",
        Some(b'i') => "a whole number",
        Some(b'f') => "a number",
        _ if ty.starts_with("bool") => "true or false",
        _ => ty,
    }
}

/// Whether a line has nothing but a comment after its colon.
fn has_no_value(line: &str) -> bool {
    let said = line.split(" #").next().unwrap_or_default();
    said.trim_end().ends_with(':')
}

/// The first line with non-ASCII whitespace outside comments.
fn odd_space(text: &str) -> Option<usize> {
    let is_odd = |letter: char| letter.is_whitespace() && !letter.is_ascii();
    let has_odd = |line: &str| line.split('#').next().is_some_and(|said| said.contains(is_odd));
    text.lines().position(has_odd).map(|line| line + 1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::{IndexKind, IndexSpec, Metric};

    #[test]
    fn text_is_read_in_the_encodings_that_shells_write() {
        let text = "# größer 🦀\r\nkind: FLAT\r\n";
        let utf16 = |order: fn(u16) -> u16| {
            let units = [0xfeff].into_iter().chain(text.encode_utf16());
            units.flat_map(|unit| order(unit).to_le_bytes()).collect::<Vec<u8>>()
        };
        for file in [text.into(), utf16(|unit| unit), utf16(u16::swap_bytes)] {
            let read = yaml_text(file).expect("an encoding with a mark");
            assert_eq!(read, text);
            let spec: IndexSpec = parse_yaml(&read).expect("YAML");
            assert_eq!(spec.kind, IndexKind::Flat);
        }
    }

    #[test]
    fn other_encodings_are_named_with_their_line() {
        let check = |file: &[u8], expected: &[&str]| {
            let reason = yaml_text(file.to_vec()).expect_err("no text");
            for part in expected {
                assert!(reason.contains(part), "{reason:?} does not say {part:?}");
            }
        };
        check(
            b"m: 8\n# gr\xf6\xdfer\n",
            &["line 2", "0xf6", "Windows-1252", "save the file as UTF-8"],
        );
        check(b"m\0:\0 \x008\0\n\0", &["line 1", "UTF-16", "save the file as UTF-8"]);
        check(b"\xff\xfem\0:", &["UTF-16", "save it as UTF-8"]);
    }

    #[test]
    fn names_have_any_letter_case() {
        let spec: IndexSpec =
            parse_yaml("kind: hnsw\nengine: 'Native'\nobjective: THROUGHPUT\n").expect("names");
        assert_eq!(spec, parse_yaml("kind: HNSW\nobjective: throughput\n").expect("names"));
        assert_eq!(parse_yaml::<Metric>("Cosine"), Ok(Metric::Cosine));
        let reason = parse_yaml::<IndexSpec>("m: 8\nkind: hnsv\n").expect_err("no kind");
        assert!(reason.contains("line 2") && reason.contains("`hnsv`"), "{reason}");
    }

    #[test]
    fn numbers_and_booleans_may_be_quoted() {
        let read = |text| parse_yaml::<crate::Config>(text).expect("settings");
        let quoted =
            read("search: { threads: \"3\", numa: 'false' }\nindex: { min_recall: '0.5' }");
        assert_eq!(quoted, read("search: { threads: 3, numa: false }\nindex: { min_recall: 0.5 }"));
    }

    #[test]
    fn what_cannot_be_seen_is_named() {
        let check = |text: &str, expected: &[&str]| {
            let reason = parse_yaml::<crate::Config>(text).expect_err("wrong");
            for part in expected {
                assert!(reason.contains(part), "{reason:?} does not say {part:?}");
            }
            assert!(!reason.contains("Option") && !reason.contains('\n'), "{reason:?}");
        };
        check("log:\n  level:\u{a0}debug\n", &["line 2 has a no-break space"]);
        check("log:\n\u{a0} level: debug\n", &["line 2 has a no-break space"]);
        check("log:\n\tlevel: debug\n", &["line 2", "indent with spaces"]);
        check("```yaml\nlog:\n  level: debug\n```\n", &["remove the lines with ```"]);
        check("log:\n  level:\n", &["line 2", "has no value"]);
        check("search:\n  threads: # all\n", &["line 2", "has no value"]);
        check("search:\n  threads: many\n", &["line 2", "a whole number from 0 on is expected"]);
        check("search:\n  numa: 3\n", &["line 2", "true or false is expected"]);
        check("index:\n  min_recall: much\n", &["line 2", "a number is expected"]);
    }
}
