//! Exact comparisons between integers and floats.
//!
//! Nothing here rounds an integer to a float to compare it: 2⁵³ + 1 is not 2⁵³.

use std::cmp::Ordering;

/// The basic comparisons. The others are derived by swapping or negating.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Comparison {
    Equal,
    Less,
    LessOrEqual,
}

impl Comparison {
    /// Whether the comparison holds for this ordering.
    pub(crate) fn holds(self, ordering: Ordering) -> bool {
        match self {
            Self::Equal => ordering.is_eq(),
            Self::Less => ordering.is_lt(),
            Self::LessOrEqual => ordering.is_le(),
        }
    }
}

/// On which side of a comparison the constant stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Side {
    Left,
    Right,
}

/// 2⁶³, the first float above every integer.
const ABOVE_INTS: f64 = 9_223_372_036_854_775_808.0;

/// Compares an integer with a finite float.
pub fn compare(int: i64, float: f64) -> Ordering {
    if float >= ABOVE_INTS {
        return Ordering::Less;
    }
    if float < -ABOVE_INTS {
        return Ordering::Greater;
    }
    let floor = float.floor();
    let has_rest = if floor < float { Ordering::Less } else { Ordering::Equal };
    int.cmp(&to_int(floor)).then(has_rest)
}

/// The float as a 64-bit integer, if that is exact.
pub(crate) fn exact_int(float: f64) -> Option<i64> {
    let is_int = float.trunc() == float && (-ABOVE_INTS..ABOVE_INTS).contains(&float);
    is_int.then(|| to_int(float))
}

/// The integer as a float, if that is exact.
pub(crate) fn exact_float(int: i64) -> Option<f64> {
    let float = nearest_float(int);
    compare(int, float).is_eq().then_some(float)
}

/// The greatest float that is not above the integer, and what the integer has more.
pub(crate) fn float_and_rest(int: i64) -> (f64, u16) {
    let near = nearest_float(int);
    let below = if compare(int, near).is_lt() { near.next_down() } else { near };
    (below, u16::try_from(int - to_int(below)).expect("floats below 2⁶³ are at most 1,024 apart"))
}

#[expect(clippy::cast_possible_truncation, reason = "saturates; callers ask within the range")]
fn to_int(float: f64) -> i64 {
    float as i64
}

/// Converts an integer for float arithmetic.
pub(crate) fn nearest_float(int: i64) -> f64 {
    int as f64
}

/// Rounds a constant as a 32-bit float column would. A constant beyond that range is unchanged.
#[expect(clippy::cast_possible_truncation, reason = "rounding is what a 32-bit column does")]
pub(crate) fn stored_f32(float: f64) -> f64 {
    let stored = float as f32;
    if stored.is_finite() { f64::from(stored) } else { float }
}

/// The inclusive range of integers that satisfy the comparison with an integer constant.
pub(crate) fn ints_to_int(comparison: Comparison, side: Side, constant: i64) -> (i64, i64) {
    let none = (i64::MAX, i64::MIN);
    match (comparison, side) {
        (Comparison::Equal, _) => (constant, constant),
        (Comparison::Less, Side::Right) => match constant.checked_sub(1) {
            Some(max) => (i64::MIN, max),
            None => none,
        },
        (Comparison::Less, Side::Left) => match constant.checked_add(1) {
            Some(min) => (min, i64::MAX),
            None => none,
        },
        (Comparison::LessOrEqual, Side::Right) => (i64::MIN, constant),
        (Comparison::LessOrEqual, Side::Left) => (constant, i64::MAX),
    }
}

/// The range of integers that satisfy the comparison with a finite float.
pub(crate) fn ints_to_float(comparison: Comparison, side: Side, constant: f64) -> (i64, i64) {
    let none = (i64::MAX, i64::MIN);
    if let Some(int) = exact_int(constant) {
        return ints_to_int(comparison, side, int);
    }
    let is_above = constant >= ABOVE_INTS;
    let is_below = constant < -ABOVE_INTS;
    match (comparison, side) {
        (Comparison::Equal, _) => none,
        (_, Side::Right) if is_above => (i64::MIN, i64::MAX),
        (_, Side::Right) if is_below => none,
        (_, Side::Right) => (i64::MIN, to_int(constant.floor())),
        (_, Side::Left) if is_above => none,
        (_, Side::Left) if is_below => (i64::MIN, i64::MAX),
        (_, Side::Left) => (to_int(constant.ceil()), i64::MAX),
    }
}

/// The range of floats that satisfy the comparison with a finite float.
pub(crate) fn floats_to_float(comparison: Comparison, side: Side, constant: f64) -> (f64, f64) {
    match (comparison, side) {
        (Comparison::Equal, _) => (constant, constant),
        (Comparison::Less, Side::Right) => (f64::NEG_INFINITY, constant.next_down()),
        (Comparison::Less, Side::Left) => (constant.next_up(), f64::INFINITY),
        (Comparison::LessOrEqual, Side::Right) => (f64::NEG_INFINITY, constant),
        (Comparison::LessOrEqual, Side::Left) => (constant, f64::INFINITY),
    }
}

/// The range of floats that satisfy the comparison with an integer.
pub(crate) fn floats_to_int(comparison: Comparison, side: Side, constant: i64) -> (f64, f64) {
    if let Some(float) = exact_float(constant) {
        return floats_to_float(comparison, side, float);
    }
    let (below, _) = float_and_rest(constant);
    match (comparison, side) {
        (Comparison::Equal, _) => (f64::INFINITY, f64::NEG_INFINITY),
        (_, Side::Right) => (f64::NEG_INFINITY, below),
        (_, Side::Left) => (below.next_up(), f64::INFINITY),
    }
}

/// The 32-bit floats within a range of 64-bit ones.
#[expect(clippy::cast_possible_truncation, reason = "what rounding moved out is moved back")]
pub(crate) fn f32_range(min: f64, max: f64) -> (f32, f32) {
    let (mut low, mut high) = (min as f32, max as f32);
    if f64::from(low) < min {
        low = low.next_up();
    }
    if f64::from(high) > max {
        high = high.next_down();
    }
    (low, high)
}

#[cfg(test)]
mod tests;
