//! Scores every row, by the formulas of the manual.

use std::collections::{BTreeMap, BTreeSet};
use std::f64::consts::PI;

use vicinal_engine::{
    CollectionHandle, FuseMethod, RowFilter, Search, Stage, StageKind, TreeSearch,
};
use vicinal_types::{VectorInput, limits};

use super::corpus::{Doc, Docs};
use super::patterns::{Meaning, meanings};
use super::rig::{best, found};
use super::shaped::{NAMED, Scores, Tree, diverse, recommended};

type Test = fn(&Doc) -> bool;

/// Filters, each with its meaning.
pub(super) const FILTERS: [(&str, Test); 7] = [
    ("tenant = 0", |doc| doc.tenant == 0),
    ("tenant > 60", |doc| doc.tenant > 60),
    ("tenant != 9", |doc| doc.tenant != 9),
    ("sparse is not null", |doc| doc.sparse.is_some()),
    ("has_words(text, 'w3 w1')", |doc| doc.has(1) && doc.has(3)),
    ("not has_any_word(text, 'w2 w70') or tenant = 1", |doc| {
        !(doc.has(2) || doc.has(70)) || doc.tenant == 1
    }),
    ("has_phrase(text, 'w0 w1')", |doc| {
        doc.texts().any(|(text, _)| text.windows(2).any(|two| two == [0, 1]))
    }),
];

pub(super) fn passes(filter: Option<&RowFilter>, doc: &Doc) -> bool {
    filter.is_none_or(|filter| {
        FILTERS.iter().any(|(text, test)| *text == filter.expression.text() && test(doc))
    })
}

pub(super) struct Oracle<'a> {
    pub(super) docs: &'a Docs,
    /// Gives the last bits of text scores, once they are checked. They decide ranks.
    pub(super) collection: &'a CollectionHandle,
}

impl Oracle<'_> {
    pub(super) fn answer(&self, TreeSearch { trees, common, .. }: &TreeSearch) -> Scores {
        let size = common.group_by.as_ref().map_or(1, |groups| groups.size);
        let depth = if trees[0].depth > 0 { trees[0].depth } else { 100.max(common.k * size) };
        let filters = [self.collection.row_rule(), common.filter.as_ref()];
        let mut factor = (common.group_by.is_some() && trees[0].depth == 0).then_some(1);
        loop {
            let mut tree = Tree::new(&trees[0]);
            let groups =
                self.grouped(self.ranked(&trees[0], &filters, depth, factor, &mut tree), common);
            if groups.len() == common.k || !tree.may_grow {
                return groups.concat();
            }
            factor = factor.map(|factor| 4 * factor);
        }
    }

    /// The groups of the answer. Without `group_by`, each row is one.
    pub(super) fn grouped(&self, all: Scores, common: &Search) -> Vec<Scores> {
        let size = common.group_by.as_ref().map_or(1, |groups| groups.size);
        let (mut groups, mut places) = (Vec::<Scores>::new(), BTreeMap::new());
        for hit in all {
            let key = if common.group_by.is_some() { self.docs[&hit.0].group } else { Some(hit.0) };
            let at = *places.entry(key).or_insert(groups.len());
            groups.resize(groups.len().max(at + 1), Vec::new());
            groups[at].push(hit);
        }
        groups.iter_mut().for_each(|rows| rows.truncate(size));
        groups.into_iter().skip(common.offset).take(common.k).collect()
    }

    /// All rows of a stage, best first. The `default` depth has a factor if it may grow.
    pub(super) fn ranked(
        &self,
        stage: &Stage,
        above: &[Option<&RowFilter>],
        default: usize,
        factor: Option<usize>,
        tree: &mut Tree,
    ) -> Scores {
        let scope =
            if let StageKind::Text { scope, .. } = &stage.kind { scope.as_ref() } else { None };
        let filters = [above, &[stage.filter.as_ref(), scope]].concat();
        let factor = factor.filter(|_| !matches!(stage.kind, StageKind::Diverse(..)));
        let grown = limits::K_MAX.min(default * factor.unwrap_or(1));
        let inputs = Vec::from_iter(stage.inputs.iter().map(|input| {
            let mut rows = self.ranked(input, &filters, default, factor, tree);
            let depth = if input.depth > 0 { input.depth } else { grown };
            tree.may_grow |= factor.is_some()
                && input.depth == 0
                && (depth..limits::K_MAX).contains(&rows.len());
            let rest = rows.split_off(depth.min(rows.len()));
            if input.name == NAMED {
                tree.named = tree.numbers(input, &rows);
            }
            (input, rows, rest)
        }));
        let handed: BTreeSet<_> = inputs.iter().flat_map(|of| &of.1).map(|(id, _)| *id).collect();
        let inputs = Vec::from_iter(inputs.into_iter().map(|(input, mut rows, rest)| {
            if matches!(stage.kind, StageKind::Fuse(_))
                && let Some(tied) = tied_score(input, &rows)
            {
                rows.extend(
                    rest.into_iter().filter(|(id, score)| *score == tied && handed.contains(id)),
                );
                if input.name == NAMED {
                    tree.named = tree.numbers(input, &rows);
                }
            }
            (input, rows)
        }));
        let mut all = self.scored(stage, &inputs, tree);
        all.retain(|(id, score)| {
            (inputs.is_empty() || handed.contains(id))
                && !tree.examples.contains(id)
                && stage.radius.is_none_or(|radius| merit(stage, *score) > merit(stage, radius))
                && filters.iter().all(|filter| passes(*filter, &self.docs[id]))
        });
        all.sort_by(|a, b| {
            exact(tree, stage, b.0, b.1)
                .total_cmp(&exact(tree, stage, a.0, a.1))
                .then(a.0.cmp(&b.0))
        });
        all
    }

    /// The scores of all rows that can have one, in any order.
    fn scored(&self, stage: &Stage, inputs: &[(&Stage, Scores)], tree: &mut Tree) -> Scores {
        let each = |score: &dyn Fn(&Doc) -> Option<f32>| {
            self.docs.iter().filter_map(|(id, doc)| Some((*id, score(doc)?))).collect()
        };
        match &stage.kind {
            StageKind::Dense(_, VectorInput::Floats(query), _) => {
                each(&|doc| Some((0..2).map(|at| (query[at] - doc.vector[at]).powi(2)).sum()))
            }
            StageKind::Dense(..) | StageKind::Rerank(_) => panic!("floats, and no model"),
            StageKind::Sparse(_, query, _) => each(&|doc| {
                let own = doc.sparse.as_ref()?.pairs();
                let product = |(index, value): &(u32, f32)| {
                    Some(value * own.iter().find(|of| of.0 == *index)?.1)
                };
                query.pairs().iter().filter_map(product).reduce(|a, b| a + b)
            }),
            StageKind::Multi(_, query, _) => each(&|doc| max_sim(query, doc.tokens.as_ref()?)),
            StageKind::Text { text, reading, words_min, scope, .. } => {
                let words = meanings(text, *reading);
                self.checked(&stage.kind, &self.bm25(&words, *words_min, scope.as_ref()))
            }
            StageKind::Fuse(method) => fused(*method, inputs, tree),
            StageKind::Formula(formula) => {
                tree.computed(stage, formula, &tree.numbers(inputs[0].0, &inputs[0].1), self.docs)
            }
            StageKind::Diverse(_, diversity) => {
                let (input, rows) = &inputs[0];
                let merits = rows.iter().map(|row| (row.0, exact(tree, input, row.0, row.1)));
                diverse(*diversity, &Vec::from_iter(merits), self.docs)
            }
            StageKind::Recommend(asked) => {
                recommended(asked, self.docs, |doc| passes(self.collection.row_rule(), doc))
            }
        }
    }

    fn bm25(
        &self,
        words: &[Meaning],
        words_min: usize,
        scope: Option<&RowFilter>,
    ) -> BTreeMap<i64, f64> {
        let length =
            |doc: &Doc| doc.texts().map(|(text, weight)| text.len() * weight).sum::<usize>() as f64;
        let is_counted = |doc: &Doc| {
            length(doc) > 0.0 && passes(scope, doc) && passes(self.collection.row_rule(), doc)
        };
        let docs = Vec::from_iter(self.docs.iter().filter(|(_, doc)| is_counted(doc)));
        let (count, mut scores) = (docs.len() as f64, BTreeMap::new());
        let mean = docs.iter().map(|(_, doc)| length(doc)).sum::<f64>() / count;
        let with =
            |word: &Meaning| Vec::from_iter(docs.iter().filter(|(_, doc)| word.count(doc) > 0));
        let weighed = words.iter().flat_map(|word| match &word.strict {
            Some((strict, quarters)) if !with(strict).is_empty() => {
                vec![(word, 1.0 - f64::from(*quarters) / 4.0), (strict, f64::from(*quarters) / 4.0)]
            }
            Some(_) | None => vec![(word, 1.0)],
        });
        for (word, weight) in weighed {
            let with = with(word);
            let idf = (1.0 + (count - with.len() as f64 + 0.5) / (with.len() as f64 + 0.5)).ln();
            for (id, doc) in with {
                let often = word.count(doc) as f64;
                *scores.entry(**id).or_insert(0.0) +=
                    weight * idf * often * 2.2 / (often + 1.2 * (0.25 + 0.75 * length(doc) / mean));
            }
        }
        let different = BTreeSet::from_iter(words);
        scores.retain(|id, _| {
            different.iter().filter(|word| word.count(&self.docs[id]) > 0).count()
                >= words_min.min(different.len())
        });
        scores
    }

    fn checked(&self, kind: &StageKind, expected: &BTreeMap<i64, f64>) -> Scores {
        let all =
            found(self.collection, &best(Stage::new(kind.clone(), Vec::new()), limits::K_MAX));
        assert_eq!(all.len(), expected.len(), "{kind:?}");
        for (id, score) in &all {
            assert!(
                (f64::from(*score) / expected[id] - 1.0).abs() < 1e-5,
                "the score of {id} for {kind:?}"
            );
        }
        all
    }
}

fn max_sim(query: &VectorInput, row: &[[f32; 2]]) -> Option<f32> {
    let VectorInput::Floats(query) = query else { panic!("floats") };
    let best =
        |asked: &[f32]| row.iter().map(|of| asked[0] * of[0] + asked[1] * of[1]).reduce(f32::max);
    Some(query.chunks(2).map(best).sum::<Option<f32>>()? + 0.0)
}

fn is_distance(stage: &Stage) -> bool {
    matches!(stage.kind, StageKind::Dense(..))
        || matches!(&stage.kind, StageKind::Recommend(asked) if asked.column == "v")
}

fn merit(stage: &Stage, score: f32) -> f64 {
    f64::from(if is_distance(stage) { -score } else { score })
}

/// A formula's result has 64 bits, and is minus infinity for null.
fn exact(tree: &Tree, stage: &Stage, id: i64, score: f32) -> f64 {
    tree.result(stage, id).unwrap_or_else(|| merit(stage, score))
}

/// The score at which a fusion takes further rows of a search. Only words show a tie beyond their depth.
fn tied_score(stage: &Stage, rows: &Scores) -> Option<f32> {
    let (last, before) = rows.split_last().filter(|_| stage.inputs.is_empty())?;
    (matches!(stage.kind, StageKind::Text { .. }) || before.last()?.1 == last.1).then_some(last.1)
}

#[expect(clippy::cast_possible_truncation, reason = "scores are f32")]
fn fused(method: FuseMethod, inputs: &[(&Stage, Scores)], tree: &Tree) -> Scores {
    let mut sums = BTreeMap::new();
    for (stage, rows) in inputs {
        rows.iter().for_each(|row| _ = sums.entry(row.0).or_insert(0.0));
        let all = Vec::from_iter(
            rows.iter().map(|row| exact(tree, stage, row.0, row.1)).filter(|of| of.is_finite()),
        );
        let count = all.len() as f64;
        let mean = all.iter().sum::<f64>() / count;
        let deviation =
            (all.iter().map(|of| (of - mean).powi(2)).sum::<f64>() / (count - 1.0)).sqrt();
        for (at, own) in all.iter().enumerate() {
            let (most, least) = (all[0], all[all.len() - 1]);
            let value = match (method, &stage.kind) {
                (FuseMethod::Rrf(k), _) => {
                    1.0 / (f64::from(k) + (all.partition_point(|other| other > own) + 1) as f64)
                }
                (FuseMethod::MinMax, _) if most > least => (own - least) / (most - least),
                (FuseMethod::MinMax, _) => 1.0,
                (FuseMethod::Dbsf, _) if most > least => 0.5 + (own - mean) / (6.0 * deviation),
                (FuseMethod::Dbsf, _) => 0.5,
                (FuseMethod::Arctan, _) if is_distance(stage) => 1.0 - 2.0 * (-own).atan() / PI,
                (FuseMethod::Arctan, StageKind::Text { .. }) => 2.0 * own.atan() / PI,
                (FuseMethod::Arctan, _) => 0.5 + own.atan() / PI,
            };
            *sums.entry(rows[at].0).or_insert(0.0) += f64::from(stage.weight) * value;
        }
    }
    sums.into_iter().map(|(id, sum)| (id, sum as f32)).collect()
}
