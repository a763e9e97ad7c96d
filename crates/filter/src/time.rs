//! Timestamps and intervals: microseconds, their spelling, and the calendar.
//!
//! The calendar is the proleptic Gregorian one, in UTC, without leap seconds.

mod dates;

pub use dates::{DateOrder, TimestampError};

use chrono::{DateTime, Datelike as _, NaiveDate, SecondsFormat};

/// Microseconds of a second.
const SECOND: i64 = 1_000_000;
const MINUTE: i64 = 60 * SECOND;
const HOUR: i64 = 60 * MINUTE;
const DAY: i64 = 24 * HOUR;
const WEEK: i64 = 7 * DAY;

/// The days of 400 years, after which the calendar repeats.
const CYCLE_DAYS: i64 = 146_097;

/// Units of an interval by their plural, longest first; none of them depends on
/// the calendar.
const UNITS: [(&str, i64); 7] = [
    ("weeks", WEEK),
    ("days", DAY),
    ("hours", HOUR),
    ("minutes", MINUTE),
    ("seconds", SECOND),
    ("milliseconds", SECOND / 1_000),
    ("microseconds", 1),
];

/// Other spellings of units.
const SHORT: [(&str, &str); 10] = [
    ("w", "weeks"),
    ("d", "days"),
    ("h", "hours"),
    ("m", "minutes"),
    ("min", "minutes"),
    ("mins", "minutes"),
    ("s", "seconds"),
    ("secs", "seconds"),
    ("ms", "milliseconds"),
    ("us", "microseconds"),
];

/// The unit that `date_trunc` truncates to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeUnit {
    /// A second.
    Second,
    /// A minute.
    Minute,
    /// An hour.
    Hour,
    /// A day.
    Day,
    /// A week, from Monday on.
    Week,
    /// A month.
    Month,
    /// Three months.
    Quarter,
    /// A year.
    Year,
}

impl TimeUnit {
    /// All units by name.
    pub const ALL: [(&str, Self); 8] = [
        ("second", Self::Second),
        ("minute", Self::Minute),
        ("hour", Self::Hour),
        ("day", Self::Day),
        ("week", Self::Week),
        ("month", Self::Month),
        ("quarter", Self::Quarter),
        ("year", Self::Year),
    ];

    /// Truncates `micros` to the start of its unit. Weeks begin on Monday. `None` if the result
    /// overflows 64 bits.
    pub fn truncate(self, micros: i64) -> Option<i64> {
        let day = micros.div_euclid(DAY);
        match self {
            Self::Second => floor(micros, SECOND),
            Self::Minute => floor(micros, MINUTE),
            Self::Hour => floor(micros, HOUR),
            Self::Day => floor(micros, DAY),
            // 1970-01-01 was a Thursday, three days after a Monday.
            Self::Week => (day - (day + 3).rem_euclid(7)).checked_mul(DAY),
            Self::Month => start_of_months(day, 1),
            Self::Quarter => start_of_months(day, 3),
            Self::Year => start_of_months(day, 12),
        }
    }
}

fn floor(micros: i64, unit: i64) -> Option<i64> {
    micros.checked_sub(micros.rem_euclid(unit))
}

/// The start of the period that holds a day, where a year is cut into periods of `months`.
fn start_of_months(day: i64, months: u32) -> Option<i64> {
    // Timestamps reach further than chrono's dates, so the day is looked up in the first cycle.
    let date = NaiveDate::from_epoch_days(day.rem_euclid(CYCLE_DAYS).try_into().ok()?)?;
    let first = NaiveDate::from_ymd_opt(date.year(), date.month0() / months * months + 1, 1)?;
    (day - i64::from(date.ordinal() - first.ordinal())).checked_mul(DAY)
}

/// A timestamp as RFC 3339 in UTC; none outside the years 0 to 9999.
pub fn print_timestamp(micros: i64) -> Option<String> {
    let time = DateTime::from_timestamp_micros(micros)?;
    let digits = if micros % SECOND == 0 { SecondsFormat::Secs } else { SecondsFormat::Micros };
    (0..=9999).contains(&time.year()).then(|| time.to_rfc3339_opts(digits, true))
}

/// Reads a timestamp: in ISO's spelling, or like `31.01.2026`, `2026/01/31` and `31 Jan 2026 9:05`.
///
/// # Errors
/// The fault, or both readings of a date like `01/02/2026`.
pub fn parse_timestamp(text: &str) -> Result<i64, TimestampError> {
    parse_timestamp_in(text, None)
}

/// The same, where the order of day and month may be known.
///
/// # Errors
/// As [`parse_timestamp`].
pub fn parse_timestamp_in(text: &str, order: Option<DateOrder>) -> Result<i64, TimestampError> {
    parse_iso(text).or_else(|fault| {
        let iso = dates::respelled(text, order).ok_or(TimestampError::Wrong(fault))??;
        parse_iso(&iso).map_err(TimestampError::Wrong)
    })
}

/// Parses a timestamp. The date `2026-01-31` may be followed by `T12:00` or `T12:00:00`, with up to
/// six fractional digits. The zone is `Z` (the default) or an offset such as `+02:00`. A space may
/// replace the `T`.
///
/// chrono knows the calendar, but its parsers take other spellings, such as leap seconds and nine
/// fractional digits. So the fields are read here.
fn parse_iso(text: &str) -> Result<i64, &'static str> {
    const SHAPE: &str = "a timestamp is written 2026-01-31, 2026-01-31T12:00:00Z or \
                         2026-01-31T12:00:00.5+02:00";
    let mut reader = Reader { rest: text.trim() };
    let read = |reader: &mut Reader<'_>| -> Option<[u32; 6]> {
        let year = reader.digits(4)?;
        let month = reader.mark('-')?.digits(2)?;
        let day = reader.mark('-')?.digits(2)?;
        if reader.rest.is_empty() {
            return Some([year, month, day, 0, 0, 0]);
        }
        let separator = reader.rest.chars().next()?;
        if !matches!(separator, 'T' | 't' | ' ') {
            return None;
        }
        let hour = reader.mark(separator)?.digits(2)?;
        let minute = reader.mark(':')?.digits(2)?;
        let second = if reader.rest.starts_with(':') { reader.mark(':')?.digits(2)? } else { 0 };
        Some([year, month, day, hour, minute, second])
    };
    let [year, month, day, hour, minute, second] = read(&mut reader).ok_or(SHAPE)?;
    let fraction = reader.fraction().ok_or("a second has at most six digits behind its point")?;
    let offset = reader.offset().ok_or(SHAPE)?;
    let time = NaiveDate::from_ymd_opt(year.cast_signed(), month, day)
        .ok_or("there is no such day in the calendar")?
        .and_hms_micro_opt(hour, minute, second, fraction)
        .ok_or("a time of day is 00:00:00 to 23:59:59")?;
    Ok(time.and_utc().timestamp_micros() - offset)
}

/// The part of a timestamp that is still to be read.
struct Reader<'a> {
    rest: &'a str,
}

impl Reader<'_> {
    fn digits(&mut self, len: usize) -> Option<u32> {
        let digits = self.rest.get(..len)?;
        if !digits.bytes().all(|b| b.is_ascii_digit()) {
            return None;
        }
        self.rest = &self.rest[len..];
        digits.parse().ok()
    }

    fn mark(&mut self, mark: char) -> Option<&mut Self> {
        self.rest = self.rest.strip_prefix(mark)?;
        Some(self)
    }

    /// Reads the fraction after a decimal point, if any, as microseconds.
    fn fraction(&mut self) -> Option<u32> {
        let Some(rest) = self.rest.strip_prefix('.') else { return Some(0) };
        let len = rest.bytes().take_while(u8::is_ascii_digit).count();
        if !(1..=6).contains(&len) {
            return None;
        }
        self.rest = &rest[len..];
        format!("{:0<6}", &rest[..len]).parse().ok()
    }

    /// Microseconds that the zone is ahead of UTC; nothing may follow.
    fn offset(&mut self) -> Option<i64> {
        let sign = match self.rest {
            "" | "Z" | "z" => return Some(0),
            rest if rest.starts_with('+') => 1,
            rest if rest.starts_with('-') => -1,
            _ => return None,
        };
        self.rest = &self.rest[1..];
        let hours = self.digits(2)?;
        let minutes = self.mark(':')?.digits(2)?;
        let is_offset = self.rest.is_empty() && hours < 24 && minutes < 60;
        is_offset.then_some(sign * i64::from(hours * 60 + minutes) * MINUTE)
    }
}

/// An interval as a whole number of its largest exact unit, up to days.
pub(crate) fn print_interval(micros: i64) -> String {
    let unit = UNITS[1..].iter().find(|(_, unit)| micros % unit == 0 && micros != 0);
    let (name, unit) = unit.copied().unwrap_or(("seconds", SECOND));
    format!("{} {name}", micros / unit)
}

/// An interval from one or more of `7 days`, `-1 hour 30 minutes`, `500ms`.
///
/// # Errors
/// A message that explains why the text is invalid.
pub(crate) fn parse_interval(text: &str) -> Result<i64, &'static str> {
    let mut rest = text.trim();
    let mut sum = 0_i64;
    loop {
        let negative = rest.starts_with('-');
        let digits_at = usize::from(negative || rest.starts_with('+'));
        let len = rest[digits_at..].bytes().take_while(u8::is_ascii_digit).count();
        let Ok(count) = rest[..digits_at + len].parse::<i64>() else {
            return Err("an interval is written '7 days' or '1 hour 30 minutes'");
        };
        rest = rest[digits_at + len..].trim_start();
        let name_len = rest.find(|c: char| !c.is_ascii_alphabetic()).unwrap_or(rest.len());
        let unit = unit(&rest[..name_len].to_ascii_lowercase())?;
        let part = count.checked_mul(unit).and_then(|part| sum.checked_add(part));
        sum = part.ok_or("the interval is longer than 292,000 years")?;
        rest = rest[name_len..].trim_start();
        if rest.is_empty() {
            return Ok(sum);
        }
    }
}

fn unit(name: &str) -> Result<i64, &'static str> {
    let short = SHORT.iter().find(|(short, _)| *short == name);
    let name = short.map_or(name, |(_, plural)| plural);
    let is_unit = |plural: &str| plural == name || plural.strip_suffix('s') == Some(name);
    match UNITS.iter().find(|(plural, _)| is_unit(plural)) {
        Some((_, unit)) => Ok(*unit),
        None if name.starts_with("month") || name.starts_with("year") => {
            Err("months and years have no fixed length; give days")
        }
        None => Err("the units are weeks, days, hours, minutes, seconds, milliseconds and \
                     microseconds"),
    }
}

#[cfg(test)]
mod tests;
