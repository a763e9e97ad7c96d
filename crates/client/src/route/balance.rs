//! Choosing among the replicas that can answer a read.

use crate::proto;
use prost::Message as _;
use vicinal_balance::HashKey;

/// Waits that differ by less than this count as equal, so that idle nodes take turns.
const WAIT_STEP_US: u32 = 1_000;

/// A policy, with the number that it decides by.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Choice {
    /// The least loaded node. Equal ones take turns.
    Least {
        turn: usize,
    },
    RoundRobin {
        turn: usize,
    },
    Hash {
        key: HashKey,
    },
}

/// The figures of a node.
#[derive(Clone, Copy, Debug)]
pub(super) struct Load {
    pub(super) id: u64,
    /// Requests of this client.
    pub(super) under_way: u32,
    /// From its last answer, if that is recent.
    pub(super) wait_us: Option<u32>,
}

impl Choice {
    /// Returns the place of the chosen node, or none if there is no node.
    pub(super) fn among(self, loads: &[Load]) -> Option<usize> {
        let count = loads.len();
        match self {
            Self::RoundRobin { turn } => turn.checked_rem(count),
            Self::Hash { key } => (0..count).max_by_key(|&at| key.weight(loads[at].id)),
            Self::Least { turn } => {
                // A node without figures is not idle: it counts as the median one.
                let mut waits: Vec<_> = loads.iter().filter_map(|load| load.wait_us).collect();
                waits.sort_unstable();
                let median = waits.get(waits.len() / 2).copied().unwrap_or(0);
                let cost = |at: usize| {
                    let steps = loads[at].wait_us.unwrap_or(median) / WAIT_STEP_US;
                    (u64::from(loads[at].under_way) + 1) * (u64::from(steps) + 1)
                };
                let least = (0..count).map(cost).min()?;
                let equal: Vec<_> = (0..count).filter(|&at| cost(at) == least).collect();
                Some(equal[turn % equal.len()])
            }
        }
    }
}

/// The key of a read under the policy `hash`.
pub(super) fn hash_key(collection: &str, filter: Option<&proto::Filter>) -> HashKey {
    let mut form = Vec::new();
    filter.iter().flat_map(|filter| &filter.form).for_each(|of| of.encode(&mut form));
    let parameters = filter.iter().flat_map(|filter| &filter.parameters);
    let parameters =
        parameters.map(|(name, value)| (&**name, value.encode_length_delimited_to_vec()));
    HashKey::new(collection, &form, parameters.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn loads(figures: &[(u32, Option<u32>)]) -> Vec<Load> {
        let load = |(&(under_way, wait_us), id)| Load { id, under_way, wait_us };
        figures.iter().zip(1..).map(load).collect()
    }

    #[test]
    fn least_weighs_requests_by_waits_and_equal_nodes_take_turns() {
        let check = |figures: &[(u32, Option<u32>)], expected: [usize; 3]| {
            let chosen = [0, 1, 2].map(|turn| Choice::Least { turn }.among(&loads(figures)));
            assert_eq!(chosen, expected.map(Some), "{figures:?}");
        };
        check(&[(0, Some(10)), (0, Some(900)), (0, None)], [0, 1, 2]);
        check(&[(1, None), (0, None), (0, None)], [1, 2, 1]);
        check(&[(0, Some(9_000)), (3, Some(0))], [1, 1, 1]);
        check(&[(0, Some(9_000)), (0, None), (1, Some(0))], [2, 2, 2]);
        assert_eq!(Choice::Least { turn: 0 }.among(&[]), None);
    }
}
