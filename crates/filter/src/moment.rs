//! Parses timestamps written as a date or as microseconds since 1970.

use crate::time::{DateOrder, TimestampError, parse_timestamp_in, print_timestamp};

/// The accepted timestamp formats, for messages.
pub const WRITTEN: &str =
    "written 2026-01-31T12:00:00Z, or as microseconds since 1970, which have 15 to 18 digits";

/// March 1973. A number closer to 1970 is far more likely to be seconds, milliseconds or a date
/// like 20260131 than a real timestamp.
const MICROS_MIN: u64 = 100_000_000_000_000;

/// Reads a number as microseconds; `None` if it seems to be in another unit. Zero is the same in
/// every unit. Nanoseconds are recognized because they would give a five-digit year.
pub fn from_number(number: i64) -> Option<i64> {
    let is_near = number != 0 && number.unsigned_abs() < MICROS_MIN;
    (!is_near && print_timestamp(number).is_some()).then_some(number)
}

/// Parses a date in filter syntax, with or without a time, into microseconds.
pub fn from_text(text: &str) -> Option<i64> {
    parse(text, None).ok()
}

/// Reads a date, or `timestamp(MICROSECONDS)`. Digits below a microsecond are cut off, as they are
/// from Parquet.
///
/// # Errors
/// As [`parse_timestamp_in`].
pub fn parse(text: &str, order: Option<DateOrder>) -> Result<i64, TimestampError> {
    let error = match parse_timestamp_in(text, order) {
        Err(error) if text.len() < 64 => error,
        outcome => return outcome,
    };
    if let Some((time, fraction)) = text.rsplit_once('.')
        && let digits @ 7..=9 = fraction.bytes().take_while(u8::is_ascii_digit).count()
    {
        return parse_timestamp_in(
            &format!("{time}.{}{}", &fraction[..6], &fraction[digits..]),
            order,
        );
    }
    text.strip_prefix("timestamp(")
        .and_then(|rest| rest.strip_suffix(')')?.parse().ok())
        .ok_or(error)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_of_other_units_are_no_moments() {
        let moment = 1_893_456_000_000_000;
        assert_eq!(from_text("2030-01-01"), Some(moment));
        for right in [moment, -moment, 0, 100_000_000_000_000] {
            assert_eq!(from_number(right), Some(right));
        }
        let (seconds, millis, nanos) = (moment / 1_000_000, moment / 1_000, moment * 1_000);
        for wrong in [seconds, -seconds, millis, nanos, 20_260_131, 99_999_999_999_999] {
            assert_eq!(from_number(wrong), None, "{wrong}");
        }
    }
}
