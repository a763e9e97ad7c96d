//! The bytes of postings: merged, looked up and damaged.

use crate::corpus::{self, reopened, rows, some_rows};
use crate::sparse;
use rand::SeedableRng as _;
use rand::rngs::SmallRng;
use vicinal_postings::{
    BuildError, Kind, OpenError, Part, Postings, Sections, SparseVector, TextBuilder,
};
use vicinal_text::{Analyser, Query};
use vicinal_types::Cancel;

fn check_merges<R: Clone>(rows: &[R], build: fn(&[R]) -> Postings) {
    let (mut random, inputs) =
        (SmallRng::seed_from_u64(1), Vec::from_iter(rows.chunks(1_400).map(build)));
    for round in 0..12 {
        let kept = Vec::from_iter(some_rows(&mut random, rows.len()).iter().take(round * 999));
        let mut new_rows = vec![Part::GONE; rows.len()];
        kept.iter().zip(0..).for_each(|(old, new)| new_rows[*old as usize] = new);
        let parts = inputs.iter().zip(new_rows.chunks(1_400));
        let parts = Vec::from_iter(parts.map(|(postings, new_rows)| Part { postings, new_rows }));
        let merged = Postings::merge(inputs[0].kind(), &parts, &Cancel::never()).unwrap();
        let built = build(&Vec::from_iter(kept.iter().map(|old| rows[*old as usize].clone())));
        assert!(merged.sections() == built.sections(), "round {round}");
    }
}

#[test]
fn a_merge_gives_the_bytes_of_a_build_of_its_rows() {
    check_merges(&rows(&mut SmallRng::seed_from_u64(1), 4_201), |rows| corpus::build(rows));
    let vector =
        |at: u32| SparseVector::new(vec![(at % 3, at as f32 - 99.0), (!(at % 300), 0.1)]).unwrap();
    check_merges(&Vec::from_iter((0..3_000).map(vector)), |rows| sparse::build(rows));
    let unlike = Part { postings: &corpus::build([]), new_rows: &[] };
    assert_eq!(
        Postings::merge(&Kind::Sparse, &[unlike], &Cancel::never()).err(),
        Some(BuildError::Unlike)
    );
}

#[test]
fn each_word_of_a_large_dictionary_is_found() {
    let word = |at: usize| format!("{}{at}", ["a", "international", "z"][at % 3]);
    let mut builder = TextBuilder::new(Analyser::default());
    builder.push([(Vec::from_iter((1..9_000).step_by(2).map(word)).join(" ").as_str(), 1)]);
    let postings = builder.finish(&Cancel::never()).unwrap();
    (0..9_000).for_each(|at| assert_eq!(postings.word_rows(&word(at)), at % 2, "{at}"));
}

#[test]
fn words_with_a_long_common_start_and_lists_at_the_edges_of_blocks_are_found() {
    let word = |count: u64| format!("{}{count:03}", &"international"[..count as usize / 20]);
    let mut builder = TextBuilder::new(Analyser::default());
    for row in 0..260 {
        let words = Vec::from_iter((row + 1..=260).filter(|count| count % 10 != 0).map(word));
        builder.push([(words.join(" ").as_str(), 1)]);
    }
    let postings = reopened(&builder.finish(&Cancel::never()).unwrap());
    for count in 0..=260 {
        let query = Query::plain(Analyser::default(), &word(count)).unwrap();
        let expected = if count % 10 == 0 { 0 } else { count };
        assert_eq!(postings.statistics(&query, None).word_rows, [expected]);
        assert!(
            postings
                .rows_matching(&query, 1, &Cancel::never())
                .unwrap()
                .iter()
                .eq(0..expected as u32)
        );
    }
}

#[test]
fn a_short_section_or_another_version_is_refused() {
    let postings = corpus::build(&rows(&mut SmallRng::seed_from_u64(1), 500));
    let error = |change: fn(&mut Sections)| {
        let mut sections = postings.sections().clone();
        change(&mut sections);
        Postings::open(sections).unwrap_err()
    };
    assert_eq!(error(|it| it.head = vec![2].into()), OpenError::Version(2));
    assert_eq!(error(|it| it.head.truncate(9)), OpenError::Wrong("head"));
    assert_eq!(error(|it| it.lengths.truncate(998)), OpenError::Wrong("lengths"));
    assert_eq!(error(|it| it.positions.truncate(99)), OpenError::Wrong("dictionary"));
    assert_eq!(error(|it| it.lists = vec![9; it.lists.len()].into()), OpenError::Wrong("lists"));
}
