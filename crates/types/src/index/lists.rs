//! The parameters of IVF indexes, and of FLAT over codes.

use super::IndexKind;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The parameters of an IVF index: rows sorted into lists around centroids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IvfParams {
    /// Lists that the rows are sorted into, at most
    /// [`LISTS_MAX`](crate::limits::LISTS_MAX); 0 for two or four times the square root
    /// of the rows. Never more than there are rows.
    pub lists: u32,
    /// The codes used for the first comparison within a list.
    pub codes: IvfCodes,
    /// Decides which rows centroids and codewords are learnt from.
    pub seed: u64,
}

/// The contents of an IVF index's lists. The best candidates are rescored with full vectors.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum IvfCodes {
    /// The rows themselves (IVF_FLAT).
    #[default]
    None,
    /// 8 bits per dimension (IVF_SQ8).
    Sq8,
    /// Product codes (IVF_PQ).
    Pq {
        /// Bits of a code: 4 or 8.
        bits: u32,
        /// Codes per row, at most the dimension. 0 means half the dimension with 4 bits, and a
        /// quarter with 8.
        subvectors: u32,
    },
    /// Codes of a randomly rotated row (IVF_RABITQ).
    Rabitq {
        /// Bits per dimension, 1 to 8.
        bits: u32,
    },
    /// Product codes of 4 bits that weigh errors along the row more (SCANN).
    Scann {
        /// Codes per row, at most the dimension. 0 means half the dimension.
        subvectors: u32,
    },
}

/// The codes that FLAT looks through before it compares rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FlatCodes {
    /// 8 bits per dimension. The answer is exact.
    Sq8,
    /// 1 bit per dimension (RaBitQ). The answer is exact except for one row in hundreds of
    /// thousands.
    Rabitq,
}

impl IvfCodes {
    /// The kind of index that has these codes.
    pub fn kind(self) -> IndexKind {
        match self {
            Self::None => IndexKind::IvfFlat,
            Self::Sq8 => IndexKind::IvfSq8,
            Self::Pq { .. } => IndexKind::IvfPq,
            Self::Rabitq { .. } => IndexKind::IvfRabitq,
            Self::Scann { .. } => IndexKind::Scann,
        }
    }
}

impl FlatCodes {
    /// Their name in YAML, flags and messages.
    pub fn name(self) -> &'static str {
        match self {
            Self::Sq8 => "sq8",
            Self::Rabitq => "rabitq",
        }
    }
}

impl fmt::Display for FlatCodes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl fmt::Display for IvfParams {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} lists={}", self.codes.kind(), self.lists)?;
        match self.codes {
            IvfCodes::None | IvfCodes::Sq8 => Ok(()),
            IvfCodes::Pq { bits, subvectors } => {
                write!(f, " pq_subvectors={subvectors} pq_bits={bits}")
            }
            IvfCodes::Rabitq { bits } => write!(f, " bits={bits}"),
            IvfCodes::Scann { subvectors } => write!(f, " pq_subvectors={subvectors}"),
        }
    }
}
