//! The positions that a client has seen, for reads with the consistency `SESSION`.

use crate::proto;
use std::collections::BTreeMap;
use vicinal_types::limits;

/// The latest position of each shard that was written or read.
///
/// It holds the shards of all collections. A name cannot say which of them a read needs, because it
/// may be an alias that has just moved.
#[derive(Debug, Default)]
pub(crate) struct Session {
    indexes: BTreeMap<u64, u64>,
    /// There were more shards than a request should carry, and some are not noted.
    is_incomplete: bool,
    /// The position of every write, while they are recorded.
    pub(crate) writes: Option<Vec<proto::Position>>,
}

impl Session {
    pub(crate) fn advance(&mut self, positions: &[proto::Position]) {
        for &proto::Position { shard, index } in positions {
            if let Some(known) = self.indexes.get_mut(&shard) {
                *known = index.max(*known);
            } else if self.indexes.len() < limits::SHARDS_MAX as usize {
                self.indexes.insert(shard, index);
            } else {
                self.is_incomplete = true;
            }
        }
    }

    /// None if some are not noted.
    pub(crate) fn positions(&self) -> Option<Vec<proto::Position>> {
        let position = |(&shard, &index)| proto::Position { shard, index };
        (!self.is_incomplete).then(|| self.indexes.iter().map(position).collect())
    }

    /// Adds the positions to a read. A read becomes strong if some are not noted.
    pub(crate) fn add_to(&self, options: &mut proto::ReadOptions) {
        match self.positions() {
            Some(positions) => options.session.extend(positions),
            None => options.set_consistency(proto::Consistency::Strong),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(shard: u64, index: u64) -> proto::Position {
        proto::Position { shard, index }
    }

    #[test]
    fn positions_never_go_back_and_too_many_make_reads_strong() {
        let mut session = Session::default();
        session.advance(&[at(2, 7), at(1, 4), at(2, 5), at(1, 6)]);
        assert_eq!(session.positions(), Some(vec![at(1, 6), at(2, 7)]));
        let many: Vec<_> = (0..=limits::SHARDS_MAX).map(|shard| at(shard.into(), 1)).collect();
        session.advance(&many);
        let mut options = proto::ReadOptions::default();
        options.set_consistency(proto::Consistency::Session);
        session.add_to(&mut options);
        assert_eq!(options.consistency(), proto::Consistency::Strong);
    }
}
