//! Estimates a filter's evaluation time from its kinds of tests.
//!
//! Measured on one core with short values: `cargo run --release --example rate`. Long
//! strings and documents take longer.

use crate::operand::Operand;
use crate::plan::{Condition, Leaf, Plan, Set, Test};

/// Picoseconds per row for a test that an index answers, which only copies a bit.
const ANSWERED: u64 = 100;

impl Plan {
    /// Picoseconds that a row takes; `is_answered` says which tests an index answers.
    ///
    /// A chain costs the sum of its parts, because it is not known in advance how many rows reach
    /// the later ones.
    pub(crate) fn picos(&self, is_answered: &dyn Fn(&Leaf) -> bool) -> u64 {
        match self {
            Self::Constant(_) => 0,
            Self::And(plans) | Self::Or(plans) => {
                plans.iter().map(|plan| plan.picos(is_answered)).sum()
            }
            Self::Leaf { leaf, .. } if is_answered(leaf) => ANSWERED,
            Self::Leaf { leaf, .. } => leaf.test.picos(),
            Self::Condition { condition, .. } => condition.picos(),
        }
    }
}

impl Test {
    fn picos(&self) -> u64 {
        match self {
            Self::IsNull => 100,
            Self::IntRange { .. } | Self::FloatRange { .. } | Self::In(Set::Bools(_)) => 700,
            Self::In(Set::Ints(_) | Set::Floats(_)) => 2_500,
            Self::Like(like) if like.only_contains().is_some() => 7_500,
            Self::In(Set::Texts(_)) | Self::TextRange { .. } | Self::Prefix(_) => 12_500,
            Self::ContainsAny(_) | Self::ContainsAll(_) => 15_000,
            Self::Like(_) => 42_000,
            Self::Matches(_) => 50_000,
        }
    }
}

impl Condition {
    fn picos(&self) -> u64 {
        let mut picos = 3_000;
        self.operands(&mut |operand| picos += operand.picos());
        match self {
            Self::Text(_, test) => picos + test.picos(),
            Self::Compare(..)
            | Self::In(..)
            | Self::IsNull(_)
            | Self::ContainsAny(..)
            | Self::ContainsAll(..) => picos,
        }
    }
}

impl Operand {
    fn picos(&self) -> u64 {
        match self {
            Self::Constant(_) | Self::Unknown(_) => 0,
            Self::Column(..) => 3_000,
            Self::Arithmetic(_, _, operands) => {
                1_000 + operands.iter().map(Self::picos).sum::<u64>()
            }
            Self::Truncate(_, operand) => 1_000 + operand.picos(),
            Self::Length(operand) => 20_000 + operand.picos(),
            Self::Json(..) => 190_000,
        }
    }
}
