//! A finding, and the words for its figures.

/// Something that is wrong or slow, and what to do about it.
#[derive(Clone, Debug, PartialEq)]
pub struct Finding {
    /// The name of its rule.
    pub rule: &'static str,
    /// How urgent it is.
    pub priority: Priority,
    /// What it is about. Empty for the node or the cluster.
    pub subject: String,
    /// What was measured, in a sentence.
    pub sign: String,
    /// The same as numbers. A name ends in its unit.
    pub figures: Vec<(&'static str, f64)>,
    /// Why that happens.
    pub cause: String,
    /// What to do.
    pub advice: String,
    /// A command line that does it, or that begins it.
    pub command: String,
    /// None where the advice averts a failure and gains nothing that can be measured.
    pub gain: Option<Gain>,
}

/// How urgent a finding is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Priority {
    /// Requests fail, or soon will.
    Now = 1,
    /// Users feel it.
    Felt = 2,
    /// It is worth a look.
    Later = 3,
}

/// What an advice is predicted to bring.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Gain {
    /// What changes.
    pub of: &'static str,
    /// The unit of the two values.
    pub unit: Unit,
    /// The measured value.
    pub before: f64,
    /// The predicted one.
    pub after: f64,
}

/// The unit of a gain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// Microseconds.
    Micros,
    /// Bytes.
    Bytes,
}

impl Gain {
    pub(super) fn of_nanos(of: &'static str, before: f64, after: f64) -> Option<Self> {
        Some(Self { of, unit: Unit::Micros, before: before / 1e3, after: after / 1e3 })
    }

    pub(super) fn of_bytes(of: &'static str, before: u64, after: u64) -> Option<Self> {
        Some(Self { of, unit: Unit::Bytes, before: before as f64, after: after as f64 })
    }
}

impl Unit {
    /// Its name in the API.
    pub fn name(self) -> &'static str {
        match self {
            Self::Micros => "us",
            Self::Bytes => "bytes",
        }
    }
}

/// A part over a whole; 0 of nothing.
pub(super) fn share(part: u64, whole: u64) -> f64 {
    if whole == 0 { 0.0 } else { part as f64 / whole as f64 }
}

pub(super) fn percent(share: f64) -> String {
    format!("{:.0} %", share * 100.0)
}

pub(super) fn time(nanos: f64) -> String {
    match nanos {
        ..1e6 => format!("{:.0} µs", nanos / 1e3),
        ..1e9 => format!("{:.1} ms", nanos / 1e6),
        _ => format!("{:.1} s", nanos / 1e9),
    }
}

pub(super) fn size(bytes: u64) -> String {
    let mib = bytes as f64 / f64::from(1 << 20);
    if mib < 1024.0 { format!("{mib:.1} MiB") } else { format!("{:.1} GiB", mib / 1024.0) }
}

/// A collection as findings name it, and the flags that name it to a command.
pub(super) fn named(database: &str, name: &str) -> (String, String) {
    match database {
        "default" => (name.to_owned(), format!("-c {name}")),
        _ => (format!("{database}/{name}"), format!("--database {database} -c {name}")),
    }
}

/// The command that starts a server with one setting changed.
pub(super) fn serve_with(setting: &str, value: impl std::fmt::Display) -> String {
    format!("VICINAL_{}={value} vicinal serve", setting.replace('.', "__").to_uppercase())
}

/// A path as one word of a shell's command.
pub(super) fn shell_word(path: &str) -> String {
    let is_plain = path.chars().all(|letter| letter.is_alphanumeric() || "/._-".contains(letter));
    if is_plain { path.to_owned() } else { format!("'{}'", path.replace('\'', r"'\''")) }
}
