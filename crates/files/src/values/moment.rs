//! Moments as people write them: a date, or microseconds since 1970.

use vicinal_filter::{DateOrder, TimestampError, parse_timestamp_in, print_timestamp};

/// How a moment is written, for messages.
pub const WRITTEN: &str =
    "written 2026-01-31T12:00:00Z, or as microseconds since 1970, which have 15 to 18 digits";

/// March 1973. A number nearer to 1970 is one of seconds or milliseconds, or a date like
/// 20260131, far more often than a moment of these years.
const MICROS_MIN: u64 = 100_000_000_000_000;

/// The microseconds that a number stands for; none if another unit was meant. Zero is the
/// same in all of them, and nanoseconds would be years of five digits.
pub fn from_number(number: i64) -> Option<i64> {
    let is_near = number != 0 && number.unsigned_abs() < MICROS_MIN;
    (!is_near && print_timestamp(number).is_some()).then_some(number)
}

/// The microseconds of a date as filters have it, with or without a time.
pub fn from_text(text: &str) -> Option<i64> {
    parse(text, None).ok()
}

/// Reads a date, or `timestamp(MICROSECONDS)`. Digits below a microsecond are cut off, as they are
/// from Parquet.
pub(crate) fn parse(text: &str, order: Option<DateOrder>) -> Result<i64, TimestampError> {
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
