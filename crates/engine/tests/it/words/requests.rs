//! Pages, highlights, explanations and refusals.

use crate::fixture::filter;
use vicinal_engine::{FuseMethod, Stage, StageKind, TreeExplain, TreeSearch, Write};
use vicinal_types::{ErrorKind, Ids, RowId};

use super::corpus::spelled;
use super::rig::{Rig, best, by_parts, found, hits, search, text, under};

fn fuse(inputs: Vec<Stage>) -> Stage {
    Stage::new(StageKind::Fuse(FuseMethod::Rrf(60.0)), inputs)
}

#[test]
fn pages_keep_their_scores_while_rows_are_deleted() {
    let rig = Rig::filled();
    let (three, mut asked, mut walked) = (rig.named("three"), best(text("w2 w40"), 17), Vec::new());
    let all = found(&three, &best(text("w2 w40"), 5_000));
    asked.common.cursor = Some(Vec::new());
    while asked.common.cursor.is_some() {
        let page = if walked.len() % 2 == 0 {
            search(&three, &asked).unwrap()
        } else {
            by_parts(&three, &asked, || ())
        };
        walked.extend(hits(&page));
        rig.write(&Write::Delete(page.found.results[0].rows.ids.clone()));
        asked.common.cursor.clone_from(&page.found.results[0].next);
        let other = search(&three, &TreeSearch { trees: vec![text("w2 w41")], ..asked.clone() });
        assert_eq!(other.is_err(), asked.common.cursor.is_some());
    }
    assert!(all.len() > 100);
    assert_eq!(walked, all);
}

#[test]
fn a_hit_that_goes_between_two_rounds_is_replaced_or_left_out() {
    let rig = Rig::filled();
    let (three, asked) =
        (rig.named("three"), TreeSearch { highlight: true, ..best(text("w2 w40"), 5) });
    for (last_delete, count) in [(3, 5), (99, 4)] {
        let mut round = 0;
        let answer = by_parts(&three, &asked, || {
            round += 1;
            if round % 3 == 0 && round <= last_delete {
                rig.write(&Write::Delete(Ids::Int(vec![found(&three, &asked)[0].0])));
            }
        });
        let there = found(&three, &best(text("w2 w40"), 50));
        assert_eq!(hits(&answer).len(), count);
        assert!(hits(&answer).iter().all(|hit| there.iter().any(|of| of.0 == hit.0)));
    }
}

#[test]
fn hits_show_their_words_and_the_scores_of_their_stages() {
    let rig = Rig::filled();
    let asked =
        TreeSearch { highlight: true, ..best(fuse(vec![text("w12"), text("w12 w30")]), 20) };
    let answer = search(&rig.named("far"), &asked).unwrap();
    let first = found(&rig.named("far"), &best(text("w12"), 100));
    assert_eq!(Vec::from_iter(answer.stages[0].iter().map(|of| &of.name)), ["text", "text_2"]);
    for (at, (id, _)) in hits(&answer).into_iter().enumerate() {
        let own = (1..).zip(&first).find(|(_, hit)| hit.0 == id).map(|(rank, hit)| (rank, hit.1));
        assert_eq!(answer.stages[0][0].hits[at], own);
        let (doc, mut shown) = (&rig.docs[&id], Vec::new());
        for of in answer.highlights[0].iter().filter(|of| of.hit as usize == at) {
            let text = spelled(if of.column == "body" {
                doc.body.as_ref().unwrap()
            } else {
                &doc.titles[of.item as usize]
            });
            shown.extend(of.bytes.iter().map(|bytes| text[bytes.clone()].to_owned()));
        }
        let words = doc.texts().flat_map(|(text, _)| text).filter(|word| [12, 30].contains(word));
        assert_eq!(shown, Vec::from_iter(words.map(|word| format!("W{word}"))));
    }
}

#[test]
fn an_explanation_says_what_became_of_a_row() {
    let rig = Rig::filled();
    let three = under(rig.named("three"), "tenant != 2");
    let leaf = Stage { depth: 5, filter: Some(filter("tenant != 1")), ..text("w3 w8") };
    let why = |id| {
        let asked = TreeSearch {
            explain: Some(TreeExplain::Why(RowId::Int(id))),
            ..best(fuse(vec![leaf.clone()]), 3)
        };
        let [whole, merged] =
            [search(&three, &asked).unwrap(), by_parts(&three, &asked, || ())].map(|of| of.plans);
        assert!(
            whole
                .iter()
                .zip(&merged)
                .all(|(a, b)| a.verdict == b.verdict && a.segments.len() == b.segments.len())
        );
        whole
    };
    let (all, id_of) = (found(&three, &best(leaf.clone(), 9)), |tenant, has| {
        *rig.docs
            .iter()
            .find(|(_, doc)| doc.tenant == tenant && (doc.has(3) || doc.has(8)) == has)
            .unwrap()
            .0
    });
    let plans = why(all[1].0);
    assert_eq!(plans[0].verdict.as_ref().unwrap().rank, Ok(2));
    assert!(
        (plans[0].words.iter().map(|of| of.summand.1).sum::<f64>() - f64::from(all[1].1)).abs()
            < 1e-5
    );
    assert_eq!(
        plans[0].words[0].rows,
        rig.docs.values().filter(|doc| doc.tenant != 2 && doc.has(3)).count() as u64
    );
    assert!(
        why(id_of(2, true))[0].words.iter().all(|of| of.summand.0 == 0),
        "a hidden row tells nothing"
    );
    for (id, stage, reason) in [
        (all[4].0, 1, "raise k"),
        (all[8].0, 0, "raise depth"),
        (all[8].0, 1, "no input"),
        (id_of(1, true), 0, "the filter"),
        (id_of(0, false), 0, "the words"),
        (id_of(2, true), 0, "no such row"),
        (-1, 0, "no such row"),
    ] {
        let told = why(id).remove(stage).verdict.unwrap().rank.unwrap_err();
        assert!(told.contains(reason), "{told}");
    }
}

#[test]
fn limits_are_named_and_no_text_is_an_error() {
    let rig = Rig::filled();
    let (one, named) = (rig.named("one"), Stage { name: "a".into(), ..text("w1") });
    for (top, reason) in [
        (text(&"a ".repeat(40_000)), "65536"),
        (text(&spelled(&Vec::from_iter(0..1_025))), "1024"),
        (fuse(vec![text("w1"); 16]), "16 stages"),
        ((0..4).fold(text("w1"), |input, _| fuse(vec![input])), "4 levels"),
        (Stage { depth: 16_385, ..text("w1") }, "16384"),
        (Stage { weight: f32::NAN, ..text("w1") }, "finite"),
        (fuse(Vec::new()), "no inputs"),
        (fuse(vec![named.clone(), named]), "two stages"),
        (
            Stage { filter: Some(filter("has_words(tenant, 'a')")), ..text("w1") },
            "no text index `tenant`",
        ),
        (Stage { filter: Some(filter("has_phrase(text, 'a', -1)")), ..text("w1") }, "slop"),
        (Stage { filter: Some(filter("length(sparse) > 1")), ..text("w1") }, "sparse vectors"),
    ] {
        let error = search(&one, &best(top, 3)).unwrap_err();
        assert!(error.kind() == ErrorKind::Invalid && error.message().contains(reason), "{error}");
    }
    for words in ["", " \"-(* \0", "🐕"] {
        assert_eq!(found(&one, &TreeSearch { highlight: true, ..best(text(words), 3) }), []);
    }
}

#[test]
fn writes_do_not_depend_on_words() {
    let (rig, words) = (Rig::filled(), "has_words(text, 'w1')");
    let error =
        rig.named("one").write_blocking(Write::DeleteWhere(filter(words)), None).unwrap_err();
    assert!(error.message().contains("cannot test words"), "{error}");
    let error = under(rig.named("one"), words)
        .write_blocking(Write::Delete(Ids::Int(vec![1])), None)
        .unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Denied);
}
