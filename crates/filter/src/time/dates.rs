//! Dates and times as people and spreadsheets write them, respelled as ISO 8601.

const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];

/// No date with its time and zone is longer.
const BYTES_MAX: usize = 64;

/// The meaning of a date like 01/02/2024.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DateOrder {
    /// 1 February.
    DayFirst,
    /// 2 January.
    MonthFirst,
}

/// Why a text is no timestamp.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TimestampError {
    /// It has no reading.
    #[error("{0}")]
    Wrong(&'static str),
    /// It has two.
    #[error("the date can be {day_first} or {month_first}; write it in that form")]
    Ambiguous {
        /// The date if it begins with the day.
        day_first: String,
        /// The date if it begins with the month.
        month_first: String,
    },
}

/// The same moment in ISO's spelling; none if the text has no known one.
pub(super) fn respelled(
    text: &str,
    order: Option<DateOrder>,
) -> Option<Result<String, TimestampError>> {
    let mut rest = Some(text.trim()).filter(|text| text.len() <= BYTES_MAX)?;
    let is_gap = |letter: char| "./-, ".contains(letter);
    let first = take(&mut rest, char::is_alphanumeric);
    let gap = take(&mut rest, is_gap);
    let second = take(&mut rest, char::is_alphanumeric);
    let second_gap = take(&mut rest, is_gap);
    let third = take(&mut rest, |letter| letter.is_ascii_digit());
    let small = |part: &str| part.parse::<usize>().ok().filter(|_| part.len() <= 2);
    let year =
        [first, third].into_iter().find(|part| part.len() == 4 && part.parse::<u16>().is_ok())?;
    let date = |month: usize, day: usize| format!("{year}-{month:02}-{day:02}");
    let time = time(rest)?;
    let date = match (month(first), month(second), gap.trim()) {
        (Some(month), _, _) => date(month, small(second)?),
        (_, Some(month), _) => date(month, small(first)?),
        _ if gap != second_gap => return None,
        (_, _, "-" | "/") if year == first => date(small(second)?, small(third)?),
        (_, _, ".") => date(small(second)?, small(first)?),
        (_, _, "-" | "/") => match (small(first)?, small(second)?, order) {
            (day, month, Some(DateOrder::DayFirst)) | (month, day, Some(DateOrder::MonthFirst)) => {
                date(month, day)
            }
            (day, month, None) | (month, day, None) if day > 12 || day == month => date(month, day),
            (a, b, None) => {
                return Some(Err(TimestampError::Ambiguous {
                    day_first: date(b, a),
                    month_first: date(a, b),
                }));
            }
        },
        _ => return None,
    };
    Some(Ok(date + &time))
}

fn take<'a>(rest: &mut &'a str, is_part: impl Fn(char) -> bool) -> &'a str {
    let (part, behind) = rest.split_at(rest.find(|letter| !is_part(letter)).unwrap_or(rest.len()));
    *rest = behind;
    part
}

/// The number of a month from its English name, or from three or more of its letters.
fn month(name: &str) -> Option<usize> {
    let is_meant = |month: &&str| {
        month.get(..name.len()).is_some_and(|start| start.eq_ignore_ascii_case(name))
    };
    MONTHS.iter().position(is_meant).filter(|_| name.len() >= 3).map(|at| at + 1)
}

/// Respells `9:05 PM`, and the zones `+02`, `+0200` and `UTC`.
fn time(text: &str) -> Option<String> {
    if text.is_empty() {
        return Some(String::new());
    }
    let (hour, mut rest) = text.strip_prefix(['T', 't', ' ', ','])?.trim_start().split_once(':')?;
    let hour: u8 = hour.parse().ok()?;
    let minutes = take(&mut rest, |letter| letter.is_ascii_digit() || ":.".contains(letter));
    let zone = rest.trim().to_ascii_uppercase();
    let (hour, zone) = match zone.split_at_checked(2) {
        Some(("AM", zone)) if (1..=12).contains(&hour) => (hour % 12, zone.trim()),
        Some(("PM", zone)) if (1..=12).contains(&hour) => (hour % 12 + 12, zone.trim()),
        Some(_) | None => (hour, &*zone),
    };
    let zone = match zone.split_at_checked(3) {
        Some(("UTC" | "GMT", "")) => String::new(),
        Some((hours, minutes)) if [0, 2].contains(&minutes.len()) => {
            format!("{hours}:{minutes:0<2}")
        }
        Some(_) | None => zone.to_owned(),
    };
    Some(format!("T{hour:02}:{minutes}{zone}"))
}
