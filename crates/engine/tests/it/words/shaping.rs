//! Formulas and diversity, and random trees with them and with recommendations.

use crate::fixture::filter;
use rand::prelude::*;
use vicinal_engine::{
    Example, Recommend, RecommendMethod, RowFilter, Stage, StageKind, TreeExplain, TreeSearch,
    Verdict, Write,
};
use vicinal_types::{Cancel, Clock as _, Effort, ErrorKind, Ids, RowId, SystemClock, VectorInput};

use super::corpus::{self, Docs};
use super::oracle::passes;
use super::ranking::{check_search, some_filter, some_search};
use super::rig::{NAMES, Rig, best, by_parts, found, hits, search, text, under};
use super::shaped::{FORMULAS, NAMED};

pub(super) fn near(vector: [f32; 2]) -> Stage {
    let vector = VectorInput::Floats(vector.into());
    Stage::new(StageKind::Dense(String::new(), vector, Effort::Exact), Vec::new())
}

pub(super) fn formula(text: &str, inputs: Vec<Stage>) -> Stage {
    Stage::new(StageKind::Formula(filter(text)), inputs)
}

pub(super) fn diverse(diversity: f32, input: Stage) -> Stage {
    Stage::new(StageKind::Diverse(String::new(), diversity), vec![input])
}

/// What the top stage makes of a row, on one node and by parts alike.
pub(super) fn why(of: &vicinal_engine::CollectionHandle, asked: TreeSearch, id: i64) -> Verdict {
    let asked = TreeSearch { explain: Some(TreeExplain::Why(RowId::Int(id))), ..asked };
    let [whole, merged] = [search(of, &asked).expect("a plan"), by_parts(of, &asked, || ())]
        .map(|mut of| of.plans.pop().and_then(|top| top.verdict).expect("a verdict"));
    assert_eq!(whole, merged);
    whole
}

/// Turns the stages of a random tree into the kinds that this module is about.
struct Shaper<'a> {
    random: &'a mut SmallRng,
    docs: &'a Docs,
    rule: Option<&'a RowFilter>,
    has_name: bool,
}

impl Shaper<'_> {
    /// Returns whether the named stage is among its own.
    fn shape(&mut self, stage: &mut Stage) -> bool {
        let is_below = stage.inputs.iter_mut().fold(false, |any, input| self.shape(input) | any);
        let kind = match (self.random.random_range(0..4), stage.inputs.len()) {
            (0, _) => self.recommend(),
            (1 | 2, 1) => StageKind::Diverse(
                String::new(),
                [0.0, 0.3, 0.5, 1.0][self.random.random_range(0..4)],
            ),
            (1..=3, 1..) if self.random.random_bool(0.7) => {
                let fitting = FORMULAS.iter().filter(|(text, _)| is_below || !text.contains(NAMED));
                StageKind::Formula(filter(fitting.choose(self.random).expect("a formula").0))
            }
            _ => stage.kind.clone(),
        };
        stage.kind = kind;
        if !self.has_name && self.random.random_bool(0.5) {
            (self.has_name, stage.name) = (true, NAMED.into());
        }
        is_below || stage.name == NAMED
    }

    /// The numbers of examples make means that are not rounded.
    fn recommend(&mut self) -> StageKind {
        use RecommendMethod::{Average, Best, Sum};
        let cases = [
            (Average, 1, 0),
            (Average, 2, 1),
            (Average, 4, 2),
            (Sum, 3, 1),
            (Sum, 2, 1),
            (Best, 3, 0),
            (Best, 1, 1),
            (Best, 2, 5),
        ];
        let (method, positives, negatives) = *cases.choose(self.random).expect("a case");
        let (is_dense, skips_missing) = (self.random.random(), self.random.random_bool(0.3));
        let (usable, missing): (Vec<i64>, Vec<i64>) = self.docs.keys().partition(|id| {
            passes(self.rule, &self.docs[*id]) && (is_dense || self.docs[*id].sparse.is_some())
        });
        let [positive, negative] = [positives, negatives].map(|count| {
            let example = |_| match usable.choose(self.random) {
                Some(id) if self.random.random_bool(0.7) => Example::Row(RowId::Int(*id)),
                _ if is_dense => {
                    Example::Dense(VectorInput::Floats(corpus::dense(self.random).into()))
                }
                _ => Example::Sparse(corpus::sparse(self.random)),
            };
            let mut all = Vec::from_iter((0..count).map(example));
            let spare = missing.choose(self.random).into_iter().chain([&-5]);
            all.extend(spare.filter(|_| skips_missing).map(|id| Example::Row(RowId::Int(*id))));
            all
        });
        let (column, effort) = (if is_dense { "v" } else { "sparse" }.into(), Effort::Exact);
        let asked =
            Recommend { column, positive, negative, method, key: None, skips_missing, effort };
        StageKind::Recommend(Box::new(asked))
    }
}

fn check(rig: &mut Rig) {
    let (mut asked, rule) = (some_search(&mut rig.random), some_filter(&mut rig.random, 0.3));
    let (random, docs) = (&mut rig.random, &rig.docs);
    Shaper { random, docs, rule: rule.as_ref(), has_name: false }.shape(&mut asked.trees[0]);
    check_search(rig, &asked, rule.as_ref());
}

/// `TREE_SEEDS` asks for more seeds than one.
#[test]
fn random_shaped_trees_agree_with_the_oracle_on_every_layout() {
    let number = |name, usual: u64| std::env::var(name).map_or(usual, |of| of.parse().unwrap());
    for seed in (number("PROPTEST_RNG_SEED", 1)..=u64::MAX)
        .take(number("TREE_SEEDS", 1).try_into().unwrap())
    {
        let mut rig = Rig::new(seed, None);
        check(&mut rig);
        rig.upsert(600);
        for step in 0..5 {
            match step {
                0 => rig.flush(),
                1 => rig.upsert(200),
                2 => rig.delete(300),
                3 => {
                    assert!(NAMES.iter().all(|of| rig.named(of).compact(&Cancel::never()).is_ok()))
                }
                _ => (0..6).for_each(|_| rig.upsert(2)),
            }
            (0..24).for_each(|_| check(&mut rig));
        }
        rig.engine.close();
    }
}

#[test]
fn pages_of_diverse_rows_fit_together() {
    let rig = Rig::filled();
    for diversity in [0.0, 0.6, 1.0] {
        let top = diverse(diversity, Stage { depth: 40, ..near([9.0, 20.0]) });
        let page = |offset| {
            let mut asked = best(top.clone(), 7);
            asked.common.offset = offset;
            hits(&by_parts(&rig.named("three"), &asked, || ()))
        };
        let (all, plain) = (
            found(&rig.named("one"), &best(top.clone(), 100)),
            found(&rig.named("one"), &best(near([9.0, 20.0]), 40)),
        );
        assert_eq!(Vec::from_iter((0..49).step_by(7).flat_map(page)), all);
        assert_eq!((all.len(), all[0]), (40, (plain[0].0, 1.0)));
        assert_eq!(all.iter().zip(&plain).all(|(a, b)| a.0 == b.0), diversity == 0.0);
    }
}

#[test]
fn all_parts_compute_a_formula_with_the_time_of_the_first_node() {
    let (rig, begin) = (Rig::filled(), SystemClock.unix_micros());
    let aging = format!("decay(now(), timestamp({begin}), interval'10 seconds')");
    let asked = best(formula(&aging, vec![near([5.0, 5.0])]), 100);
    let scores = || hits(&by_parts(&rig.named("three"), &asked, || ()));
    let (first, later) = (scores(), scores());
    assert!(first.len() == 100 && first.iter().all(|hit| hit.1 == first[0].1), "{first:?}");
    assert!(later[0].1 < first[0].1);
}

#[test]
fn a_row_that_goes_before_it_is_shaped_is_left_out() {
    let rig = Rig::filled();
    let input = Stage { depth: 10, ..near([30.0, 30.0]) };
    for top in [formula("-score", vec![input.clone()]), diverse(0.5, input.clone())] {
        let (three, mut round) = (rig.named("three"), 0);
        let gone = found(&three, &best(input.clone(), 1))[0].0;
        let answer = by_parts(&three, &best(top, 10), || {
            round += 1;
            if round == 2 {
                rig.write(&Write::Delete(Ids::Int(vec![gone])));
            }
        });
        assert!(hits(&answer).len() == 9 && hits(&answer).iter().all(|hit| hit.0 != gone));
    }
}

#[test]
fn an_explanation_has_the_terms_of_a_score() {
    let rig = Rig::filled();
    let three = under(rig.named("three"), "tenant != 2");
    let words = Stage { name: "bm25".into(), ..text("w999999") };
    let top = formula("coalesce(bm25, 1.0) * tenant - score", vec![near([7.0, 7.0]), words]);
    let (id, score) = found(&three, &best(top.clone(), 3))[1];
    let (doc, told) = (&rig.docs[&id], why(&three, best(top.clone(), 3), id));
    let distance = f64::from(doc.vector.iter().map(|x| (x - 7.0).powi(2)).sum::<f32>());
    let terms = [("score", Some(distance)), ("bm25", None), ("tenant", Some(doc.tenant as f64))];
    let terms = terms.map(|(name, value)| (name.to_owned(), value)).into();
    assert_eq!(told, Verdict { score: Some(score), rank: Ok(2), terms });
    let far = found(&three, &best(near([59.0, 59.0]), 1))[0].0;
    let told = why(&three, best(top.clone(), 3), far);
    assert_eq!((told.score, told.rank), (None, Err("no input stage has returned it".into())));
    let hidden = *rig.docs.iter().find(|(_, doc)| doc.tenant == 2).unwrap().0;
    assert_eq!(why(&three, best(top.clone(), 3), hidden), why(&three, best(top, 3), -1));

    let top = diverse(0.25, near([7.0, 7.0]));
    let all = found(&three, &best(top.clone(), 9));
    for (at, rank) in [(2, Ok(3)), (3, Err("it is not among the best 3; raise k".to_owned()))] {
        let told = why(&three, best(top.clone(), 3), all[at].0);
        let [relevance, similarity] = [0, 1].map(|nth| told.terms[nth].1.unwrap());
        assert_eq!((told.score, told.rank), (Some(all[at].1), rank));
        assert!((0.75 * relevance - 0.25 * similarity - f64::from(all[at].1)).abs() < 1e-6);
    }
}

#[test]
fn wrong_formulas_and_diversities_are_refused() {
    let rig = Rig::new(2, None);
    let (leaf, named) = (|| near([0.0; 2]), |name: &str| Stage { name: name.into(), ..text("w1") });
    let by = |column: &str| Stage::new(StageKind::Diverse(column.into(), 0.5), vec![leaf()]);
    let beside = vec![named("other"), formula("other", vec![leaf()])];
    for (top, reason) in [
        (formula("score", Vec::new()), "no inputs"),
        (formula("score + nothing", vec![leaf()]), "nothing"),
        (formula("score", beside), "other"),
        (formula("score", vec![named("score")]), "rename"),
        (formula("length(body)", vec![leaf()]), "far"),
        (formula("tenant > 1", vec![leaf()]), "no value"),
        (diverse(1.5, leaf()), "0 to 1"),
        (diverse(f32::NAN, leaf()), "0 to 1"),
        (diverse(0.5, Stage { depth: 1_025, ..leaf() }), "at most 1024 rows"),
        (Stage { inputs: vec![leaf(); 2], ..by("") }, "exactly one input"),
        (by("sparse"), "one dense vector"),
        (by("tenant"), "no vector column"),
    ] {
        let error = search(&rig.named("one"), &best(top, 3)).unwrap_err();
        assert!(error.kind() == ErrorKind::Invalid && error.message().contains(reason), "{error}");
    }
}
