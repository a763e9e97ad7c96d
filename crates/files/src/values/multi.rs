//! Lists of vectors, for columns with several a row.

use super::cell::Cell;
use super::vector;
use crate::error::shown;
use half::f16;
use vicinal_types::limits::{MULTI_BYTES_MAX, MULTI_VECTORS_MAX};
use vicinal_types::{ElementType, Metric, VectorType};

/// The shortest vector that a server takes in a list under cosine.
const LENGTH_MIN: f32 = 1e-15;

/// The note for vectors that are left out. Under `ip` they would outscore all that is negative.
pub(crate) const PADDING: &str = "vectors of zeros within a row are padding, and left out";

/// The start of a list of at least two vectors.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Glance {
    /// The numbers of its first vector.
    pub(crate) dim: usize,
    /// Whether they are written as floats, unlike the ids of tokens.
    pub(crate) has_floats: bool,
}

/// The checked vectors of one row, in their column's element type.
#[derive(Debug, Default)]
pub(crate) struct List {
    pub(crate) count: u32,
    pub(crate) bytes: Vec<u8>,
    /// The vectors of zeros that were left out.
    pub(crate) padding: usize,
    keeps_zeros: bool,
}

/// Reads a list of vectors as JSON, NumPy, PyTorch and PostgreSQL write it. `[]` has none.
///
/// # Errors
/// The reason, as a clause.
pub fn parse_multi(text: &str) -> Result<Vec<Vec<f32>>, String> {
    let mut list: Vec<Vec<f32>> = Vec::new();
    for (at, text) in Parts::of(text).enumerate() {
        let vector = vector::parse_vector(text?).map_err(|reason| of_vector(at, &reason))?;
        if let Some(first) = list.first().filter(|first| first.len() != vector.len()) {
            return Err(ragged(at, vector.len(), &format!("the first has {}", first.len())));
        }
        list.push(vector);
    }
    Ok(list)
}

/// Looks at the start of a value. None unless it begins with two vectors of one length.
pub(crate) fn glance(cell: &Cell<'_>) -> Option<Glance> {
    if let Cell::Lists(number, lists) = cell {
        let [first, second, ..] = lists[..] else { return None };
        let dim = first.len() / number.bytes();
        return (first.len() == second.len())
            .then(|| Glance { dim, has_floats: number.is_float() });
    }
    let mut parts = Parts::of(cell.as_str().filter(|text| vector::may_be_vector(text))?);
    let (first, second) = (parts.next()?.ok()?, parts.next()?.ok()?);
    let dim = vector::parse_vector(first).ok()?.len();
    let has_floats = first.contains(['.', 'e']);
    (vector::parse_vector(second).ok()?.len() == dim).then_some(Glance { dim, has_floats })
}

/// The list of a cell. It has none of the faults for which a server would refuse its whole batch.
pub(crate) fn of_cell(
    cell: &Cell<'_>,
    kind: VectorType,
    keeps_zeros: bool,
) -> Result<List, String> {
    let (mut list, mut floats) = (List { keeps_zeros, ..List::default() }, Vec::new());
    let mut add_packed = |number: super::packed::NumberType, bytes: &[u8]| {
        floats.clear();
        number.decode(bytes, &mut floats);
        list.push(&floats, kind)
    };
    if let Cell::Broken(reason) = cell {
        return Err(reason.clone());
    } else if let Cell::Lists(number, lists) = cell {
        lists.iter().try_for_each(|bytes| add_packed(*number, bytes))?;
    } else if let Cell::Numbers(number, bytes) = cell {
        // An array of rows × 1 × dimensions comes like one of rows × dimensions.
        add_packed(*number, bytes)?;
    } else {
        for (at, text) in Parts::of(&cell.to_text()).enumerate() {
            vector::parse(text?, &mut floats).map_err(|reason| of_vector(at, &reason))?;
            list.push(&floats, kind)?;
        }
    }
    Ok(list)
}

impl List {
    fn push(&mut self, floats: &[f32], kind: VectorType) -> Result<(), String> {
        let (at, element) = (self.count as usize + self.padding, kind.element());
        if !self.keeps_zeros && floats.len() == kind.dim() && floats.iter().all(|x| *x == 0.0) {
            self.padding += 1;
            return Ok(());
        }
        let count_max = MULTI_VECTORS_MAX.min(MULTI_BYTES_MAX / kind.row_bytes());
        if self.count as usize == count_max {
            return Err(format!(
                "it has more than the {count_max} vectors that a row takes; split it into several rows"
            ));
        }
        if floats.len() != kind.dim() {
            return Err(ragged(at, floats.len(), &format!("the column takes {}", kind.dim())));
        }
        // They are stored as they are given, also under cosine.
        let as_given = kind.under(Metric::InnerProduct).map_err(|error| error.to_string())?;
        vector::check(floats, as_given).map_err(|reason| of_vector(at, &reason))?;
        let stored =
            |x: &f32| if element == ElementType::F16 { f16::from_f32(*x).to_f32() } else { *x };
        if kind.metric() == Metric::Cosine && floats.iter().all(|x| stored(x).abs() < LENGTH_MIN) {
            return Err(of_vector(at, "it is too near to zero to have a cosine; leave it out"));
        }
        vector::encode(floats, element, &mut self.bytes);
        self.count += 1;
        Ok(())
    }
}

fn of_vector(at: usize, reason: &str) -> String {
    format!("vector {} of the list: {reason}", at + 1)
}

fn ragged(at: usize, found: usize, wanted: &str) -> String {
    let at = at + 1;
    format!("vector {at} of the list has {found} numbers, {wanted}; give all vectors one length")
}

/// The texts of the vectors in a list, each with its brackets. It ends after an error.
struct Parts<'a> {
    whole: &'a str,
    rest: &'a str,
    /// Whether the list's own bracket has been passed.
    is_open: bool,
    is_over: bool,
}

impl<'a> Parts<'a> {
    fn of(text: &'a str) -> Self {
        Self { whole: text, rest: text, is_open: false, is_over: false }
    }

    /// Moves behind the next bracket. Returns the text in front of it, and the bracket.
    fn bracket(&mut self) -> Option<(&'a str, u8)> {
        let at = self.rest.bytes().position(|byte| matches!(byte, b'[' | b']' | b'{' | b'}'))?;
        let found = (&self.rest[..at], self.rest.as_bytes()[at]);
        self.rest = &self.rest[at + 1..];
        Some(found)
    }

    fn part(&mut self) -> Result<Option<&'a str>, String> {
        let whole = self.whole;
        let wrong =
            || format!("{} is no list of vectors like [[0.1, 0.2], [0.3, 0.4]]", shown(whole));
        loop {
            let (gap, bracket) = self.bracket().ok_or_else(wrong)?;
            if gap.contains("...") {
                return vector::parse_vector("...").map(|_| None);
            } else if !is_gap(gap) {
                let flat = "; write a single vector in two pairs of brackets";
                let is_flat = self.is_open && vector::parse_vector(gap).is_ok();
                return Err(wrong() + if is_flat { flat } else { "" });
            } else if matches!(bracket, b']' | b'}') {
                return if self.is_open && is_gap(self.rest) { Ok(None) } else { Err(wrong()) };
            } else if std::mem::replace(&mut self.is_open, true) {
                let start = whole.len() - self.rest.len() - 1;
                return match self.bracket() {
                    Some((_, b']' | b'}')) => {
                        Ok(Some(&whole[start..whole.len() - self.rest.len()]))
                    }
                    Some(_) | None => Err(wrong()),
                };
            }
        }
    }
}

impl<'a> Iterator for Parts<'a> {
    type Item = Result<&'a str, String>;

    fn next(&mut self) -> Option<Self::Item> {
        let part = if self.is_over { None } else { self.part().transpose() };
        self.is_over = !matches!(part, Some(Ok(_)));
        part
    }
}

/// Whether a text has only what programs print around vectors.
fn is_gap(text: &str) -> bool {
    let words = text.split(|letter: char| letter.is_whitespace() || "(),\"".contains(letter));
    words.map(|word| word.trim_matches('\'')).all(|word| {
        ["", "array", "np.array", "tensor"].contains(&word)
            || ["dtype=", "device="].iter().any(|name| word.starts_with(name))
    })
}
