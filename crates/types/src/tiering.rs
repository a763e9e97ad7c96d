//! Where the sealed vectors of a collection live, and how they are packed and cached.

use crate::Error;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

/// The place of a collection's sealed vectors.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "&'static str")]
#[non_exhaustive]
pub enum Tier {
    /// On the disk of each replica.
    #[default]
    Near,
    /// In the store. Ids and the columns that filters read stay on the disks.
    Far,
}

/// The declared tier of a collection. It may change at any time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Tiering {
    /// Where sealed vectors go.
    pub tier: Tier,
    /// A shard of a far collection stays near until its vectors have this size.
    pub far_above_bytes: u64,
}

/// Which pieces leave a full L1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Eviction {
    /// Those that are read least often, by TinyLFU. A scan cannot push out the others.
    Frequency,
    /// Those that were read longest ago.
    Lru,
}

/// A strategy of warm-up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WarmUp {
    /// The most read lists after a start, and the codes of a collection's new segments.
    Frequency,
    /// A collection before an hour in which it was read a day or a week ago.
    Time,
    /// A collection that is often read soon after another.
    Correlation,
}

/// How pieces other than vectors and codes are packed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Compression {
    /// By size: not below 1 KiB, with lz4 below 100 KiB, else with zstd.
    Auto,
    /// Not at all.
    None,
    /// With lz4.
    Lz4,
    /// With zstd at level 1.
    Zstd,
}

impl Tiering {
    /// Whether nothing is declared.
    pub fn is_plain(&self) -> bool {
        *self == Self::default()
    }

    /// Whether sealed vectors go to the store.
    pub fn is_far(&self) -> bool {
        self.tier == Tier::Far
    }
}

impl From<Tier> for &'static str {
    fn from(tier: Tier) -> Self {
        match tier {
            Tier::Near => "near",
            Tier::Far => "far",
        }
    }
}

impl FromStr for Tier {
    type Err = Error;

    fn from_str(name: &str) -> Result<Self, Error> {
        let is_named = |tier: &Self| name.trim().eq_ignore_ascii_case((*tier).into());
        let unknown = || Error::invalid(format!("tier `{name}` is neither `near` nor `far`"));
        [Self::Near, Self::Far].into_iter().find(is_named).ok_or_else(unknown)
    }
}

impl TryFrom<String> for Tier {
    type Error = Error;

    fn try_from(name: String) -> Result<Self, Error> {
        name.parse()
    }
}

impl fmt::Display for Tier {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str((*self).into())
    }
}
