//! The last ten minutes of a node, as the doctor reads them.

use std::collections::{BTreeMap, VecDeque};
use vicinal_engine::advice::{Moment, Workload};
use vicinal_gate::Tally;
use vicinal_observe::Scrape;
use vicinal_types::ShardId;

/// The seconds that are kept.
const SECONDS_MAX: usize = 600;

/// The collections and the clients of a second that are kept.
const BUSIEST: usize = 8;

/// Lags are looked at this often, and compared over a minute.
pub(super) const LAG_LOOK_S: u64 = 10;
const LAG_LOOKS: usize = 7;

#[derive(Default)]
pub(super) struct History {
    seconds: VecDeque<Second>,
    /// The entries that this node's replicas were behind at the last looks.
    lags: VecDeque<BTreeMap<ShardId, u64>>,
    queries: u64,
    rows_written: u64,
}

struct Second {
    moment: Moment,
    workload: Workload,
    /// The sum of the expected recalls, and their number.
    recall: (f64, u64),
}

impl History {
    pub(super) fn push(&mut self, moment: Moment, tally: Tally) {
        let Tally { mut workload, rpcs, queries, rows_written, .. } = tally;
        self.queries += queries;
        self.rows_written += rows_written;
        workload.keep_busiest(BUSIEST);
        let recall = (
            rpcs.iter().map(|rpc| rpc.recall_sum).sum(),
            rpcs.iter().map(|rpc| rpc.recall_count).sum(),
        );
        self.seconds.drain(..(self.seconds.len() + 1).saturating_sub(SECONDS_MAX));
        self.seconds.push_back(Second { moment, workload, recall });
    }

    pub(super) fn push_lags(&mut self, lags: BTreeMap<ShardId, u64>) {
        self.lags.drain(..(self.lags.len() + 1).saturating_sub(LAG_LOOKS));
        self.lags.push_back(lags);
    }

    pub(super) fn moments(&self) -> Vec<Moment> {
        self.seconds.iter().map(|second| second.moment).collect()
    }

    /// The requests of the last seconds.
    pub(super) fn workload(&self, span_s: usize) -> Workload {
        let mut sum = Workload::default();
        self.seconds.iter().rev().take(span_s).for_each(|second| sum.add(&second.workload));
        sum
    }

    /// The replicas whose lag has grown at every look of a minute, with the first and the last.
    pub(super) fn lagging(&self) -> Vec<(ShardId, u64, u64)> {
        let of_shard = |shard: &ShardId| {
            let lags: Vec<_> =
                self.lags.iter().filter_map(|look| look.get(shard).copied()).collect();
            let grows =
                lags.len() == LAG_LOOKS && lags.is_sorted_by(|before, after| before < after);
            grows.then(|| (*shard, lags[0], lags[LAG_LOOKS - 1]))
        };
        self.lags.back().into_iter().flat_map(BTreeMap::keys).filter_map(of_shard).collect()
    }

    pub(super) fn scrape(&self, scrape: &mut Scrape) {
        scrape.count("vicinal_queries_total", &[], self.queries);
        scrape.count("vicinal_rows_written_total", &[], self.rows_written);
        let mut ratio = |name, parts: fn(&Second) -> (f64, u64)| {
            let minute = self.seconds.iter().rev().take(60).map(parts);
            let (sum, count) =
                minute.fold((0.0, 0), |(a, b), (more_a, more_b)| (a + more_a, b + more_b));
            if count > 0 {
                scrape.add(name, &[], sum / count as f64);
            }
        };
        ratio("vicinal_recall_expected", |window| window.recall);
        ratio("vicinal_plan_error_ratio", |window| {
            (window.moment.real_nanos as f64, window.moment.predicted_nanos)
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::GroupId;

    #[test]
    fn a_replica_lags_if_it_falls_behind_at_every_look_of_a_minute() {
        let mut history = History::default();
        for look in 1..=8 {
            assert_eq!(history.lagging().is_empty(), look <= 7);
            history.push_lags([(GroupId(1), 100 * look), (GroupId(2), 100 * (look % 4))].into());
        }
        assert_eq!(history.lagging(), [(GroupId(1), 200, 800)]);
    }
}
