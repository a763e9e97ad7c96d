//! Vectors: from cells and typed text to floats, and from floats to a column's elements.

use super::bytes::from_base64;
use super::cell::Cell;
use super::number::ascii;
use super::packed::NumberType;
use super::scalar::float32;
use crate::error::shown;
use half::f16;
use vicinal_types::{ElementType, Metric, VectorType};

/// The longest vector that a server takes under l2 and ip.
const LENGTH_MAX: f64 = 9.2e18;

/// Reads a vector as people type it and programs print it.
///
/// Commas, spaces, semicolons or vertical bars separate the numbers. A comma is a decimal comma only
/// where one of the others separates them.
///
/// # Errors
/// The part that is no number, and how a vector is written.
pub fn parse_vector(text: &str) -> Result<Vec<f32>, String> {
    let mut vector = Vec::new();
    parse(text, &mut vector)?;
    if vector.is_empty() {
        return Err("it has no numbers; write a vector like [0.1, 0.2]".to_owned());
    }
    Ok(vector)
}

/// Whether a text is worth parsing as a vector. This is much faster than trying.
pub(crate) fn may_be_vector(text: &str) -> bool {
    let text = text.trim_ascii();
    let is_part = |byte: u8| byte.is_ascii_digit() || b"+-.eE,;| \t\r\n".contains(&byte);
    ["[", "{", "(", "array(", "tensor("].iter().any(|start| text.starts_with(start))
        || text.bytes().all(is_part) && text.contains([',', ';', '|', ' '])
}

/// Replaces the contents of `out` by the numbers of a text.
pub(crate) fn parse(text: &str, out: &mut Vec<f32>) -> Result<(), String> {
    out.clear();
    if is_by_position(text) {
        return parse_by_position(text, out);
    }
    let inner = text.strip_prefix('[').and_then(|text| text.strip_suffix(']')).unwrap_or(text);
    let mut start = 0;
    for end in memchr::memchr_iter(b',', inner.as_bytes()).chain([inner.len()]) {
        let Ok(number) = inner[start..end].trim_ascii().parse() else {
            out.clear();
            return parse_any(unwrapped(&ascii(text)), out);
        };
        out.push(number);
        start = end + 1;
    }
    Ok(())
}

/// Whether a text begins like `{"0": 0.5, "1": -1}`, as JavaScript writes a typed array.
pub(crate) fn is_by_position(text: &str) -> bool {
    let after = |text: &'_ str, start: &str| {
        let rest = text.strip_prefix(start)?;
        Some(text.len() - rest.trim_ascii_start().len())
    };
    let value =
        ["{", "\"0\"", ":"].iter().try_fold(text, |text, it| Some(&text[after(text, it)?..]));
    value.is_some_and(|value| value.starts_with(|first: char| matches!(first, '-' | '0'..='9')))
}

fn parse_by_position(text: &str, out: &mut Vec<f32>) -> Result<(), String> {
    let inner = text[1..].trim_ascii_end().trim_end_matches('}');
    let mut numbers = vec![None; inner.split(',').count()];
    for member in inner.split(',') {
        let (key, number) = member.split_once(':').unwrap_or_default();
        let place = key.trim_ascii().trim_matches('"').parse::<usize>().ok();
        let Some(place @ None) = place.and_then(|at| numbers.get_mut(at)) else {
            return Err("the keys of the vector are not 0, 1, 2 and so on".to_owned());
        };
        *place = Some(element(number.trim_ascii())?);
    }
    out.extend(numbers.into_iter().flatten());
    Ok(())
}

/// Strips quotes, brackets and the likes of `array(…, dtype=float32)`.
fn unwrapped(text: &str) -> &str {
    let mut text = text.trim().trim_end_matches(',').trim_end_matches("::vector");
    if let (Some(open), Some(close)) = (text.find('['), text.rfind(']'))
        && open < close
        && ["array(", "tensor("].iter().any(|call| text[..open].ends_with(call))
    {
        text = &text[open..=close];
    }
    let pairs = [('\'', '\''), ('"', '"'), ('{', '}'), ('(', ')'), ('[', ']'), ('[', ']')];
    for (open, close) in pairs {
        let inner = text.strip_prefix(open).and_then(|text| text.strip_suffix(close));
        text = inner.unwrap_or(text).trim();
    }
    text.strip_suffix([',', ';']).unwrap_or(text)
}

fn parse_any(text: &str, out: &mut Vec<f32>) -> Result<(), String> {
    let is_one_number = |word: &str| {
        word.matches(',').count() <= 1 && !word.starts_with(',') && !word.ends_with(',')
    };
    let is_spaced = !text.contains('.')
        && text.contains(char::is_whitespace)
        && text.split_ascii_whitespace().all(is_one_number);
    let rare = ['|', ';'].into_iter().find(|separator| text.contains(*separator));
    let separator = rare.unwrap_or(if is_spaced { ';' } else { ',' });
    for part in text.split(separator).filter(|_| !text.is_empty()) {
        if part.trim_ascii().is_empty() {
            return Err(format!("number {} of the vector is missing", out.len() + 1));
        }
        for word in part.split_ascii_whitespace() {
            out.push(word.parse().or_else(|_| element(word))?);
        }
    }
    Ok(())
}

/// A number with a decimal comma, in quotes, or as `np.float32(0.1)`.
fn element(word: &str) -> Result<f32, String> {
    if ["...", "…"].contains(&word) {
        return Err("the vector was shortened to `...` when it was printed; write all of it, in NumPy with .tolist()".to_owned());
    }
    let call = word.strip_prefix("np.").and_then(|call| call.strip_suffix(')')?.split_once('('));
    let number = call.map_or(word, |(_, number)| number).trim_matches(['"', '\'']);
    let parsed = number.replace(',', ".").parse();
    parsed.map_err(|_| format!("{} is not a number; write a vector like [0.1, 0.2]", shown(word)))
}

/// Replaces the contents of `out` by the numbers of a cell. `packed` is the type in bytes and base64.
pub(crate) fn floats(
    cell: &Cell<'_>,
    packed: NumberType,
    is_base64: bool,
    out: &mut Vec<f32>,
) -> Result<(), String> {
    let unpack = |bytes: &[u8], out: &mut Vec<f32>| {
        out.clear();
        packed.decode(bytes, out);
        let is_whole = bytes.len().is_multiple_of(packed.bytes()).then_some(());
        is_whole.ok_or_else(|| format!("{} bytes are not a vector of {packed}", bytes.len()))
    };
    out.clear();
    if let Cell::Numbers(number, bytes) = cell {
        number.decode(bytes, out);
    } else if let Cell::Broken(reason) = cell {
        return Err(reason.clone());
    } else if cell.is_missing() {
        return Err("the vector is missing".to_owned());
    } else if let Cell::List(items) = cell {
        *out = items.iter().map(float32).collect::<Result<_, _>>()?;
    } else if let Some(bytes) = cell.as_str().filter(|_| is_base64).and_then(from_base64) {
        unpack(&bytes, out)?;
    } else if let Cell::Bytes(bytes) = cell {
        if !cell.as_str().is_some_and(|text| may_be_vector(text) && parse(text, out).is_ok()) {
            unpack(bytes, out)?;
        }
    } else {
        parse(&cell.to_text(), out)?;
    }
    Ok(())
}

/// The numbers that a file has for one vector. Binary vectors come as bytes.
pub(crate) fn numbers_of(kind: VectorType) -> usize {
    if kind.element() == ElementType::Binary { kind.row_bytes() } else { kind.dim() }
}

/// Finds the faults for which a server would refuse the vector, and its whole batch with it.
pub(crate) fn check(vector: &[f32], kind: VectorType) -> Result<(), String> {
    let (found, wanted, element) = (vector.len(), numbers_of(kind), kind.element());
    if found != wanted {
        return Err(format!("the vector has {found} numbers, the column takes {wanted}"));
    }
    // Without the sign, the bits of floats have their order, and NaN comes last.
    let largest = f32::from_bits(vector.iter().fold(0, |max, x| max.max(x.abs().to_bits())));
    let is_cosine = kind.metric() == Metric::Cosine;
    if !largest.is_finite() {
        return Err("the vector holds NaN or an infinity".to_owned());
    }
    if is_cosine && largest == 0.0 {
        return Err("the vector is zero, so it has no cosine with any other".to_owned());
    }
    let length = || vector.iter().map(|x| f64::from(*x).powi(2)).sum::<f64>().sqrt();
    let length_max = if is_cosine { f32::MAX.into() } else { LENGTH_MAX };
    if f64::from(largest) * found as f64 > length_max && length() > length_max {
        return Err(format!("the vector is longer than {length_max:e}"));
    }
    #[expect(clippy::cast_possible_truncation, reason = "the cast shows whether a number fits")]
    let unfit = match element {
        ElementType::I8 => vector.iter().find(|x| f32::from(**x as i8) != **x),
        ElementType::U8 | ElementType::Binary => {
            vector.iter().find(|x| f32::from(**x as u8) != **x)
        }
        ElementType::F16 if !is_cosine && f16::from_f32(largest).is_infinite() => Some(&largest),
        ElementType::F32 | ElementType::F16 | ElementType::Bf16 => None,
    };
    unfit.map_or(Ok(()), |x| {
        Err(format!("{x} does not fit into {element}; store the vectors as f32"))
    })
}

/// Appends a checked vector in the given element type.
#[expect(clippy::cast_possible_truncation, reason = "`check` has seen that the numbers fit")]
pub(crate) fn encode(vector: &[f32], element: ElementType, out: &mut Vec<u8>) {
    let numbers = vector.iter().copied();
    match element {
        ElementType::F32 => out.extend(numbers.flat_map(f32::to_le_bytes)),
        ElementType::F16 => out.extend(numbers.flat_map(|x| f16::from_f32_const(x).to_le_bytes())),
        ElementType::Bf16 => {
            out.extend(numbers.flat_map(|x| half::bf16::from_f32(x).to_le_bytes()))
        }
        ElementType::I8 => out.extend(numbers.map(|x| (x as i8).cast_unsigned())),
        ElementType::U8 | ElementType::Binary => out.extend(numbers.map(|x| x as u8)),
    }
}
