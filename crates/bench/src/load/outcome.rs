//! The clients' results and their totals.

use super::{Latencies, Percentiles};
use crate::hits;
use std::collections::BTreeMap;
use std::time::Duration;
use vicinal_client::{Code, Found, Hits, Ids, Nearer};
use vicinal_files::Matrix;
use vicinal_planner::Recalls;
use vicinal_terminal::failure::Failure;

/// The results of one client.
pub(crate) struct Outcome {
    latencies: Latencies,
    answered: u64,
    from_cache: u64,
    answered_by: BTreeMap<u64, u64>,
    /// By gRPC code.
    errors: BTreeMap<i32, u64>,
    /// The first answer to each query.
    answers: BTreeMap<usize, Answer>,
}

/// An answer kept to compute recall after timing ends.
struct Answer {
    hits: Hits,
    nearer: Nearer,
}

/// The results of all clients.
pub(crate) struct Tally {
    latencies: Latencies,
    answered: u64,
    from_cache: u64,
    answered_by: BTreeMap<u64, u64>,
    errors: BTreeMap<i32, u64>,
    answers: Vec<Option<Answer>>,
}

impl Outcome {
    pub(crate) fn new() -> Self {
        Self {
            latencies: Latencies::default(),
            answered: 0,
            from_cache: 0,
            answered_by: BTreeMap::new(),
            errors: BTreeMap::new(),
            answers: BTreeMap::new(),
        }
    }

    /// Counts an answer. `judged` is the query whose recall it shows, if any.
    pub(crate) fn answered(
        &mut self,
        judged: Option<usize>,
        latency: Duration,
        found: Found<Hits>,
    ) {
        self.latencies.record(latency);
        self.answered += 1;
        self.from_cache += u64::from(found.report.from_cache);
        for node in &found.report.nodes {
            *self.answered_by.entry(*node).or_default() += 1;
        }
        let Found { hits, nearer, .. } = found;
        if let Some(query) = judged {
            self.answers.entry(query).or_insert(Answer { hits, nearer });
        }
    }

    pub(crate) fn failed(&mut self, code: Code) {
        *self.errors.entry(code.into()).or_default() += 1;
    }
}

impl Tally {
    pub(crate) fn new(queries: usize) -> Self {
        Self {
            latencies: Latencies::default(),
            answered: 0,
            from_cache: 0,
            answered_by: BTreeMap::new(),
            errors: BTreeMap::new(),
            answers: std::iter::repeat_with(|| None).take(queries).collect(),
        }
    }

    pub(crate) fn add(&mut self, outcome: Outcome) -> Result<(), Failure> {
        self.latencies.add(&outcome.latencies)?;
        self.answered += outcome.answered;
        self.from_cache += outcome.from_cache;
        for (node, count) in outcome.answered_by {
            *self.answered_by.entry(node).or_default() += count;
        }
        for (code, count) in outcome.errors {
            *self.errors.entry(code).or_default() += count;
        }
        for (query, answer) in outcome.answers {
            self.answers[query].get_or_insert(answer);
        }
        Ok(())
    }

    pub(crate) fn answered(&self) -> u64 {
        self.answered
    }

    /// By node. A server without peers does not name itself.
    pub(crate) fn answered_by(&self) -> &BTreeMap<u64, u64> {
        &self.answered_by
    }

    pub(crate) fn asked(&self) -> u64 {
        self.answered + self.errors.values().sum::<u64>()
    }

    pub(crate) fn cached(&self) -> u64 {
        self.from_cache
    }

    pub(crate) fn errors(&self) -> &BTreeMap<i32, u64> {
        &self.errors
    }

    pub(crate) fn percentiles(&self) -> Percentiles {
        self.latencies.percentiles()
    }

    /// The recalls of the queries that were answered.
    pub(crate) fn recalls(&self, truth: &Matrix<i32>, k: usize) -> Recalls {
        self.recalls_by(|query, hits, nearer| {
            let Ids::Int(ids) = hits.rows.ids() else {
                return Some(0.0);
            };
            let truth = &truth.row(query)[..k];
            let truth = &truth[..truth.iter().take_while(|id| **id >= 0).count()];
            (!truth.is_empty()).then(|| hits::by_ids(ids, &hits.scores, truth, nearer))
        })
    }

    /// The recalls that `judge` gives the first answer to each query, ignoring `None`.
    pub(crate) fn recalls_by(
        &self,
        judge: impl Fn(usize, &Hits, Nearer) -> Option<f64>,
    ) -> Recalls {
        let answers = self.answers.iter().enumerate();
        let found = answers.filter_map(|(query, answer)| {
            let answer = answer.as_ref()?;
            judge(query, &answer.hits, answer.nearer)
        });
        found.collect()
    }
}
