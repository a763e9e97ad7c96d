//! Which values become others on their way into a collection.

use super::columns::{Column, Wire};
use vicinal_files::{Cell, parse_value};
use vicinal_types::{ScalarType, ScalarValue};

/// From these on, a float of 32 and of 64 bits also stands for the integer beside it.
const FLOAT32_WHOLE_MAX: f32 = 16_777_216.0;
const FLOAT64_WHOLE_MAX: f64 = 9_007_199_254_740_992.0;

impl Column {
    /// Whether a column of that type would round some of its values, or make them null.
    pub fn may_change_as(&self, ours: ScalarType) -> bool {
        self.is_read()
            && match self.wire {
                Wire::Float32 | Wire::Float64 => true,
                Wire::Digits | Wire::Numeral | Wire::Text => ours != ScalarType::String,
                Wire::Int | Wire::Json => self.may_round_as(ours),
                Wire::Bool | Wire::Timestamp | Wire::Numbers(_) => false,
            }
    }

    /// Makes bad values of those.
    pub fn demand_exactness(&mut self, ours: ScalarType) {
        self.exact_as = Some(ours).filter(|ours| self.may_change_as(*ours));
    }

    /// The type as which its values must stay the same, if some might not.
    pub fn exact_as(&self) -> Option<ScalarType> {
        self.exact_as
    }

    /// The cell, unless it must stay the same and would not.
    pub(super) fn exact<'a>(&self, cell: Cell<'a>) -> Cell<'a> {
        match self.exact_as {
            Some(ours) if self.changes(&cell, ours) => Cell::Broken(format!(
                "as {ours} the value would be rounded or null, and a row rule or the shard key reads it; a column of strings keeps it"
            )),
            Some(_) | None => cell,
        }
    }

    fn may_round_as(&self, ours: ScalarType) -> bool {
        let (ours, base) = (item_type(ours), self.base.trim_end_matches("[]"));
        ours == ScalarType::Float32 && base != "float4"
            || ours == ScalarType::Float64 && base != "float4" && base != "float8"
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "the others arrive as they are")]
    fn changes(&self, cell: &Cell<'_>, ours: ScalarType) -> bool {
        let rounds = |digits: &str| self.may_round_as(ours) && is_rounded(digits, item_type(ours));
        match cell {
            Cell::Null => true,
            Cell::Float32(number) => number.is_nan(),
            Cell::Float64(number) => number.is_nan() || rounds(&number.to_string()),
            Cell::Int(number) => rounds(&number.to_string()),
            Cell::Digits(text) | Cell::Text(text) if ours.item().is_none() => {
                let is_null = match parse_value(text, ours) {
                    Ok(Some(ScalarValue::Float(number))) => number.is_nan(),
                    Ok(value) => value.is_none(),
                    Err(_) => true,
                };
                is_null || text == "NaN" || rounds(text)
            }
            Cell::Digits(list) | Cell::Text(list) | Cell::Json(list) => {
                list.split(['[', ']', '{', '}', ',', '"']).any(rounds)
            }
            _ => false,
        }
    }
}

fn item_type(scalar: ScalarType) -> ScalarType {
    scalar.item().map_or(scalar, |item| item.scalar())
}

/// Whether a float would print other digits, or would also stand for another integer.
fn is_rounded(digits: &str, float: ScalarType) -> bool {
    let digits = digits.trim();
    let Ok(wide) = digits.parse::<f64>() else { return false };
    let printed = if float == ScalarType::Float32 {
        digits
            .parse::<f32>()
            .ok()
            .filter(|narrow| narrow.abs() < FLOAT32_WHOLE_MAX)
            .map(|narrow| narrow.to_string())
    } else {
        (wide.abs() < FLOAT64_WHOLE_MAX).then(|| wide.to_string())
    };
    let shortest = if digits.contains('.') {
        digits.trim_end_matches('0').trim_end_matches('.')
    } else {
        digits
    };
    printed.as_deref() != Some(shortest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_exact_if_its_float_stands_for_no_other_93() {
        let check = |digits, expected: [bool; 2]| {
            let floats = [ScalarType::Float32, ScalarType::Float64];
            assert_eq!(floats.map(|float| is_rounded(digits, float)), expected, "{digits}");
        };
        check("0.10", [false, false]);
        check("-100.00", [false, false]);
        check("16777217", [true, false]);
        check("0.10000000000000000001", [true, true]);
        check("1234567890123456768", [true, true]);
        check("1000000000000000000", [true, true]);
    }
}
