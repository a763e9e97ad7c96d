//! The file of a scenario.

use serde::{Deserialize, Deserializer, de};
use std::path::{Path, PathBuf};
use std::time::Duration;
use vicinal_config::{parse_yaml, yaml_text};
use vicinal_terminal::failure::Failure;
use vicinal_types::limits;

/// Requests a second of all users together. One thread cannot start more.
const RATE_MAX: f64 = 1e6;

/// A week.
const SECONDS_MAX: f64 = 604_800.0;

/// Who sends what, for how long, and what counts as a success.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a scenario with `users`, `rate`, `duration` and `mix`")]
pub(super) struct Scenario {
    pub(super) users: u32,
    /// Requests a second, for each user.
    pub(super) rate: f64,
    #[serde(deserialize_with = "duration")]
    pub(super) duration: Duration,
    #[serde(default = "all")]
    pub(super) success_percent: f64,
    /// A later answer is a failure.
    #[serde(default = "ten_seconds", deserialize_with = "duration")]
    pub(super) timeout: Duration,
    /// To all addresses together. By default each user has one.
    pub(super) connections: Option<u32>,
    /// The rows that the run has added stay in the collection.
    #[serde(default)]
    pub(super) keep_rows: bool,
    pub(super) mix: Vec<Operation>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Operation {
    Search(Search),
    Insert(Insert),
    Replace(Replace),
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Search {
    name: Option<String>,
    #[serde(default = "one")]
    weight: u32,
    pub(super) k: Option<u32>,
    pub(super) filter: Option<String>,
    pub(super) values: Option<PathBuf>,
    #[serde(default)]
    pub(super) columns: Vec<String>,
    pub(super) min_recall: Option<f32>,
    pub(super) effort: Option<u32>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Insert {
    name: Option<String>,
    #[serde(default = "one")]
    weight: u32,
    #[serde(default = "one")]
    pub(super) rows: u32,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Replace {
    name: Option<String>,
    #[serde(default = "one")]
    weight: u32,
    #[serde(default = "one")]
    pub(super) rows: u32,
    /// The size of the set of ids.
    pub(super) ids: u32,
    /// The first id, if the set is the collection's own. Otherwise the run adds its rows.
    pub(super) overwrite_from: Option<i64>,
}

impl Scenario {
    pub(super) fn read(path: &Path) -> Result<Self, Failure> {
        let file = std::fs::read(path).map_err(|error| Failure::file(path, error))?;
        let scenario = yaml_text(file).and_then(|text| parse(&text)).and_then(Self::checked);
        let mut scenario = scenario.map_err(|reason| Failure::file(path, reason))?;
        for operation in &mut scenario.mix {
            if let Operation::Search(Search { values: Some(values), .. }) = operation {
                *values = path.parent().unwrap_or(path).join(&values);
            }
        }
        Ok(scenario)
    }

    fn checked(self) -> Result<Self, String> {
        let Self { users, rate, success_percent, connections, .. } = self;
        if users == 0 || connections == Some(0) {
            return Err("`users` and `connections` are at least 1".to_owned());
        }
        if !(rate > 0.0 && rate * f64::from(users) <= RATE_MAX) {
            return Err(format!(
                "`rate` is {rate} for each of {users} users; it is above 0, and at most {RATE_MAX} for all together"
            ));
        }
        // 0.999 would let nearly every request fail.
        if !(success_percent == 0.0 || success_percent > 1.0 && success_percent <= 100.0) {
            return Err(format!(
                "`success_percent` is {success_percent}; write a percentage above 1 such as 99.9, or 0 for no demand"
            ));
        }
        if self.mix.iter().all(|operation| operation.weight() == 0) {
            return Err("`mix` needs a `search`, `insert` or `replace` with a weight".to_owned());
        }
        for (number, operation) in (1..).zip(&self.mix) {
            operation.check().map_err(|reason| format!("entry {number} of `mix`: {reason}"))?;
        }
        Ok(self)
    }
}

impl Operation {
    pub(super) fn name(&self) -> &str {
        match self {
            Self::Search(search) => search.name.as_deref().unwrap_or("search"),
            Self::Insert(insert) => insert.name.as_deref().unwrap_or("insert"),
            Self::Replace(replace) => replace.name.as_deref().unwrap_or("replace"),
        }
    }

    pub(super) fn weight(&self) -> u32 {
        let (Self::Search(Search { weight, .. })
        | Self::Insert(Insert { weight, .. })
        | Self::Replace(Replace { weight, .. })) = self;
        *weight
    }

    fn check(&self) -> Result<(), String> {
        let most = limits::WRITE_ROWS_MAX;
        Err(match self {
            Self::Search(Search { filter: None, values: Some(_), .. }) => {
                "`values` needs a `filter`".to_owned()
            }
            Self::Search(Search { min_recall: Some(_), effort: Some(_), .. }) => {
                "give `min_recall` or `effort`, not both".to_owned()
            }
            Self::Insert(Insert { rows, .. }) | Self::Replace(Replace { rows, .. })
                if !(1..=most).contains(&(*rows as usize)) =>
            {
                format!("`rows` is {rows}, and not between 1 and {most}")
            }
            Self::Replace(Replace { rows, ids, .. }) if ids < rows => {
                format!("`ids` is {ids}, which is less than the {rows} `rows` of one write")
            }
            Self::Replace(Replace { ids, overwrite_from: Some(first), .. })
                if first.checked_add((*ids).into()).is_none() =>
            {
                format!("{ids} ids from {first} on do not fit an int64")
            }
            Self::Search(_) | Self::Insert(_) | Self::Replace(_) => return Ok(()),
        })
    }
}

/// Adds a hint where the parser only says which shape it has expected.
fn parse(text: &str) -> Result<Scenario, String> {
    parse_yaml(text).map_err(|reason| {
        if reason.contains("end of file") {
            "it holds no whole scenario; `vicinal help bench load` shows one".to_owned()
        } else if reason.contains("mapping") || reason.contains("sequence") {
            format!("{reason}; `mix` is a list of entries like `- search: {{weight: 9, k: 10}}`")
        } else {
            reason
        }
    })
}

fn duration<'de, D: Deserializer<'de>>(from: D) -> Result<Duration, D::Error> {
    let text = String::deserialize(from)?;
    let number = text.trim_end_matches(|letter: char| letter.is_ascii_alphabetic());
    let unit = match &text[number.len()..] {
        "ms" => 0.001,
        "s" => 1.0,
        "m" | "min" => 60.0,
        "h" => 3_600.0,
        _ => 0.0,
    };
    let seconds = number.trim().parse().ok().map(|number: f64| number * unit);
    let seconds = seconds.filter(|seconds| (0.001..=SECONDS_MAX).contains(seconds));
    seconds.map(Duration::from_secs_f64).ok_or_else(|| {
        de::Error::custom(format!("`{text}` is no time from 1ms to 168h; write 30s, 10min or 1h"))
    })
}

fn one() -> u32 {
    1
}

fn all() -> f64 {
    100.0
}

fn ten_seconds() -> Duration {
    Duration::from_secs(10)
}
