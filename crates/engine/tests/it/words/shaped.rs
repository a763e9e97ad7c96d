//! The oracle's formulas, diversity and recommendations.

use std::collections::{BTreeMap, BTreeSet};

use vicinal_distance::kernels;
use vicinal_engine::{Example, Recommend, RecommendMethod, RowFilter, Stage, StageKind};
use vicinal_types::{RowId, VectorInput};

use super::corpus::{Doc, Docs};

pub(super) type Scores = Vec<(i64, f32)>;

/// The one name that a stage of a random tree may have.
pub(super) const NAMED: &str = "named";

/// What a formula reads of a row.
pub(super) struct Values<'a> {
    id: i64,
    doc: &'a Doc,
    score: Option<f64>,
    named: Option<f64>,
}

type Meaning = fn(&Values<'_>) -> Option<f64>;

/// Formulas, each with its meaning.
pub(super) const FORMULAS: [(&str, Meaning); 6] =
    [
        ("-score", |of| Some(-of.score?)),
        ("score * 0.5 + tenant", |of| Some(of.score? * 0.5 + of.doc.tenant as f64)),
        ("coalesce(score, 3.0) / (group - 1)", |of| {
            Some(of.score.unwrap_or(3.0) / (of.doc.group.filter(|group| *group != 1)? - 1) as f64)
        }),
        ("id % 7 - length(titles)", |of| Some((of.id % 7) as f64 - of.doc.titles.len() as f64)),
        ("if(group is null, score, named)", |of| {
            if of.doc.group.is_none() { of.score } else { of.named }
        }),
        ("coalesce(named, -1.0) + coalesce(score, 0.0)", |of| {
            Some(of.named.unwrap_or(-1.0) + of.score.unwrap_or(0.0))
        }),
    ];

/// What the stages of a tree know of each other.
#[derive(Default)]
pub(super) struct Tree {
    pub(super) examples: BTreeSet<i64>,
    /// The rows that the stage [`NAMED`] has handed up.
    pub(super) named: Scores,
    /// Whether a stage has handed up all that a default depth allows.
    pub(super) may_grow: bool,
    /// The results of the formulas, by the address of the stage and the row.
    results: BTreeMap<(usize, i64), f64>,
}

/// A dense or a sparse vector, by its indexes.
type Vector = BTreeMap<u32, f32>;

impl Tree {
    pub(super) fn new(top: &Stage) -> Self {
        let (mut stages, mut tree) = (vec![top], Self::default());
        while let Some(stage) = stages.pop() {
            stages.extend(&stage.inputs);
            let StageKind::Recommend(asked) = &stage.kind else { continue };
            for example in asked.positive.iter().chain(&asked.negative) {
                if let Example::Row(RowId::Int(id)) = example {
                    tree.examples.insert(*id);
                }
            }
        }
        tree
    }

    pub(super) fn result(&self, stage: &Stage, id: i64) -> Option<f64> {
        self.results.get(&(std::ptr::from_ref(stage).addr(), id)).copied()
    }

    /// The rows whose score is not null.
    pub(super) fn numbers(&self, stage: &Stage, rows: &Scores) -> Scores {
        rows.iter()
            .copied()
            .filter(|row| self.result(stage, row.0).is_none_or(f64::is_finite))
            .collect()
    }

    #[expect(clippy::cast_possible_truncation, reason = "scores are f32")]
    pub(super) fn computed(
        &mut self,
        stage: &Stage,
        formula: &RowFilter,
        first: &Scores,
        docs: &Docs,
    ) -> Scores {
        let known = FORMULAS.iter().find(|(text, _)| *text == formula.expression.text());
        let [first, named] = [first, &self.named].map(|rows| {
            BTreeMap::from_iter(rows.iter().map(|(id, score)| (*id, f64::from(*score))))
        });
        let score = |(&id, doc)| {
            let values =
                Values { id, doc, score: first.get(&id).copied(), named: named.get(&id).copied() };
            let result =
                known.expect("a known formula").1(&values).unwrap_or(f64::NEG_INFINITY) + 0.0;
            self.results.insert((std::ptr::from_ref(stage).addr(), id), result);
            (id, (result as f32).max(f32::MIN) + 0.0)
        };
        docs.iter().map(score).collect()
    }
}

/// `merits` are those of the input, best first. The kernel gives the last bit of a cosine.
#[expect(clippy::cast_possible_truncation, reason = "scores are f32")]
pub(super) fn diverse(diversity: f32, merits: &[(i64, f64)], docs: &Docs) -> Scores {
    let numbers = || merits.iter().map(|(_, merit)| *merit).filter(|merit| merit.is_finite());
    let (most, least) = (numbers().next().unwrap_or(0.0), numbers().next_back().unwrap_or(0.0));
    let unit = |id: i64| {
        let [x, y] = docs[&id].vector.map(f64::from);
        [x, y].map(|own| (own / (x * x + y * y).sqrt().max(f64::MIN_POSITIVE)) as f32)
    };
    let mut rest = Vec::from_iter(merits.iter().map(|(id, merit)| {
        let relevance = if most > least { (merit - least) / (most - least) } else { 1.0 };
        (*id, unit(*id), if merit.is_finite() { relevance } else { 0.0 }, -1_f32)
    }));
    let (diversity, mut picks, mut next) =
        (f64::from(diversity), Vec::new(), merits.first().map(|_| (0, 1.0)));
    while let Some((at, score)) = next {
        let (id, picked, ..) = rest.remove(at);
        picks.push((id, score));
        let values = rest.iter_mut().map(|(id, own, relevance, cosine)| {
            *cosine = cosine.max(kernels().dot_f32(&picked, own).min(1.0));
            let value = (1.0 - diversity) * *relevance - diversity * f64::from(*cosine);
            ((value as f32).min(1_f32.next_down()) + 0.0, -*id)
        });
        let best = values.enumerate().max_by(|a, b| a.1.partial_cmp(&b.1).expect("numbers"));
        next = best.map(|(at, (value, _))| (at, value));
    }
    picks
}

/// The scores of all rows. `is_seen` says which can be examples.
pub(super) fn recommended(
    asked: &Recommend,
    docs: &Docs,
    is_seen: impl Fn(&Doc) -> bool,
) -> Scores {
    let is_dense = asked.column == "v";
    let of_doc = |doc: &Doc| -> Option<Vector> {
        if is_dense {
            return Some((0..).zip(doc.vector).collect());
        }
        Some(doc.sparse.as_ref()?.pairs().iter().copied().collect())
    };
    let vector = |example: &Example| match example {
        Example::Row(RowId::Int(id)) => of_doc(docs.get(id).filter(|doc| is_seen(doc))?),
        Example::Dense(VectorInput::Floats(floats)) => Some((0..).zip(floats.clone()).collect()),
        Example::Sparse(vector) => Some(vector.pairs().iter().copied().collect()),
        Example::Row(_) | Example::Dense(_) => panic!("integer ids and floats"),
    };
    let [positive, negative] =
        [&asked.positive, &asked.negative].map(|all| Vec::from_iter(all.iter().filter_map(vector)));
    let (positive, negative) = match asked.method {
        RecommendMethod::Best => (positive, negative),
        _ if positive.is_empty() => return Vec::new(),
        RecommendMethod::Average | RecommendMethod::Sum => {
            let mut query = mixed(asked.method, &positive, &negative);
            query.retain(|_, value| is_dense || *value != 0.0);
            (vec![query], Vec::new())
        }
    };
    let best = |queries: &[Vector], own: &Vector| {
        let merit = |query: &Vector| {
            let both = own.iter().filter_map(|(index, own)| Some((own, query.get(index)?)));
            both.map(|(a, b)| if is_dense { -(a - b).powi(2) } else { a * b }).reduce(|a, b| a + b)
        };
        queries.iter().filter_map(merit).reduce(f32::max)
    };
    let score = |(id, doc): (&i64, &Doc)| {
        let own = of_doc(doc)?;
        let merit = best(&positive, &own)?;
        let is_liked = best(&negative, &own).is_none_or(|other| other <= merit);
        is_liked.then_some((*id, if is_dense { merit.abs() } else { merit }))
    };
    docs.iter().filter_map(score).collect()
}

fn mixed(method: RecommendMethod, positive: &[Vector], negative: &[Vector]) -> Vector {
    let (positives, negatives) = (positive.len() as f32, negative.len() as f32);
    let weights = if method == RecommendMethod::Sum {
        [1.0, -1.0].map(|sign| sign / (positives - negatives).max(1.0))
    } else {
        [if negative.is_empty() { 1.0 } else { 2.0 } / positives, -1.0 / negatives]
    };
    let mut query = Vector::new();
    for (side, weight) in [positive, negative].into_iter().zip(weights) {
        for (index, value) in side.iter().flatten() {
            *query.entry(*index).or_default() += weight * value;
        }
    }
    query
}
