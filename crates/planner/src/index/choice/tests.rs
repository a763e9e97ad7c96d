//! Choices as tables, for vectors like those of well-known sets.

use super::*;
use crate::{Hardness, QueryMix, estimate_build_bytes};
use vicinal_types::{
    Among, FlatCodes, HnswCodes, Metric, Neighborhood, RecallCurve, RecallTarget, Spread,
    VectorProfile,
};

/// A vector type with the neighbourhood figures of its profile.
struct Set {
    name: &'static str,
    vector: VectorType,
    near: [f32; 3],
}

fn sets() -> [Set; 3] {
    let set = |name, dim, metric, near| {
        let vector = VectorType::new(dim, ElementType::F32, metric).expect("a right type");
        Set { name, vector, near }
    };
    [
        set("descriptors of images", 128, Metric::L2, [13.9, 1.95, 0.61]),
        set("embeddings of sentences", 384, Metric::Cosine, [23.0, 1.41, 0.56]),
        set("embeddings of words", 50, Metric::Cosine, [17.2, 1.65, 0.54]),
    ]
}

impl Set {
    fn profile(&self) -> VectorProfile {
        let [intrinsic_dim, contrast, clustering] = self.near;
        VectorProfile {
            rows: 0,
            sampled: 4_096,
            duplicates: 0.0,
            zeros: 0.0,
            norms: Spread::default(),
            deviations: Spread::default(),
            correlation: 0.1,
            effective_dims: 30.0,
            neighborhood: Some(Neighborhood { intrinsic_dim, contrast, clustering }),
            codes: None,
            has_far_clusters: false,
        }
    }
}

/// Chooses the index for `rows` rows of a set.
fn choose(set: &Set, rows: u64, spec: &IndexSpec) -> IndexChoice {
    let profile = set.profile();
    let facts = SegmentFacts { profile: Some(&profile), ..SegmentFacts::new(rows, set.vector) };
    weigh_indexes(&facts, spec)
}

fn is_inlined(params: IndexParams) -> bool {
    matches!(params, IndexParams::Graph(_))
}

#[test]
fn what_names_nothing_gets_the_graph_that_is_searched_fastest() {
    for set in sets() {
        for rows in [10_000, 100_000, 1_000_000] {
            for min_recall in [0.9, 0.95, 0.99] {
                let min_recall = RecallTarget::new(min_recall).expect("a recall");
                let choice = choose(&set, rows, &IndexSpec { min_recall, ..IndexSpec::default() });
                let (name, found) = (set.name, &choice.forecasts[..3]);
                assert!(is_inlined(choice.params), "{rows} {name} at {min_recall}: {found:#?}");
            }
        }
    }
}

#[test]
fn few_rows_are_scanned_and_the_reason_names_the_numbers() {
    let vector = VectorType::new(64, ElementType::Binary, Metric::Hamming).expect("a right type");
    let spec = IndexSpec::default();
    let choice = choose_index(4_095, vector, &spec);
    assert_eq!(choice.params, IndexParams::Flat);
    assert!(choice.reason.contains("4095 binary vectors are below flat_below_rows = 4096"));
    let all = choose_index(5_000, vector, &spec).forecasts;
    assert_eq!(all.len(), 2, "bits have no codes and no lists: {all:?}");
    let spec = IndexSpec { kind: IndexKind::IvfPq, ..spec };
    let choice = choose_index(100, sets()[0].vector, &spec);
    assert_eq!(choice.reason, "IVF_PQ is declared, but 100 rows are too few to make lists");
}

#[test]
fn every_kind_is_weighed_and_stands_in_order() {
    let all = choose(&sets()[0], 100_000, &IndexSpec::default()).forecasts;
    let kinds = ["FLAT", "IVF_FLAT", "IVF_SQ8", "IVF_PQ", "IVF_RABITQ", "SCANN", "HNSW"];
    let codes = ["codes=inlined", "codes=sq8", "codes=sq4", "codes=rabitq"];
    let names: Vec<_> = all.iter().map(|of| of.params.to_string()).collect();
    for part in kinds.into_iter().chain(codes) {
        assert!(names.iter().any(|name| name.contains(part)), "{part}: {names:?}");
    }
    let flat = all.iter().find(|of| of.params == IndexParams::Flat).expect("weighed");
    assert_eq!((flat.recall, flat.build_millis, flat.memory_bytes), (1.0, 0, 100_000 * 512));
    assert!(all.iter().all(|of| of.latency_nanos > 0 && of.searches_per_s > 0), "{all:?}");
}

#[test]
fn all_neighbours_are_found_by_comparing_with_all() {
    let min_recall = RecallTarget::new(1.0).expect("a recall");
    let choice = choose(&sets()[1], 100_000, &IndexSpec { min_recall, ..IndexSpec::default() });
    let exact = [IndexParams::Flat, IndexParams::FlatCodes(FlatCodes::Sq8)];
    assert!(exact.contains(&choice.params), "{choice:?}");
    assert!(choice.forecasts.iter().filter(|of| of.recall < 1.0).count() > 5);
}

#[test]
fn memory_is_saved_as_much_as_is_asked_for() {
    let (set, rows) = (&sets()[0], 1_000_000);
    let first = |objective, memory_budget| {
        let spec = IndexSpec { objective, memory_budget, ..IndexSpec::default() };
        let profile = set.profile();
        let memory = (memory_budget > 0).then_some(memory_budget);
        let facts = SegmentFacts::new(rows, set.vector);
        weigh_indexes(&SegmentFacts { profile: Some(&profile), memory, ..facts }, &spec)
    };
    let fastest = first(IndexObjective::Latency, 0).forecasts[0];
    let least = first(IndexObjective::Memory, 0).forecasts[0];
    assert!(least.memory_bytes * 3 < fastest.memory_bytes, "{least:?}");
    assert!(least.latency_nanos < fastest.latency_nanos * 4, "{least:?}");
    let mut before = fastest;
    for megabytes in [700, 300, 180, 60] {
        let choice = first(IndexObjective::Latency, megabytes << 20);
        let chosen = choice.forecasts[0];
        assert!(chosen.memory_bytes <= megabytes << 20, "{megabytes}: {chosen:?}");
        assert!(chosen.memory_bytes <= before.memory_bytes, "{megabytes}: {chosen:?}");
        before = chosen;
    }
    // An index that cannot be built is not chosen.
    let facts = SegmentFacts::new(rows, set.vector);
    let build_bytes = estimate_build_bytes(rows, set.vector, &fastest.params);
    let facts = SegmentFacts { build_memory: Some(build_bytes - 1), ..facts };
    let small = weigh_indexes(&facts, &IndexSpec::default()).params;
    assert!(estimate_build_bytes(rows, set.vector, &small) < build_bytes, "{small}");
    let none = first(IndexObjective::Latency, 1 << 20);
    let smallest = none.forecasts.iter().map(|of| of.memory_bytes).min();
    assert_eq!(Some(none.forecasts[0].memory_bytes), smallest);
    assert!(
        none.reason.starts_with("nothing fits into the memory that is left"),
        "{}",
        none.reason
    );
}

#[test]
fn rows_that_are_soon_replaced_are_not_worth_a_dear_build() {
    let set = &sets()[0];
    let profile = set.profile();
    let facts = SegmentFacts { profile: Some(&profile), ..SegmentFacts::new(100_000, set.vector) };
    let spec = IndexSpec { objective: IndexObjective::Throughput, ..IndexSpec::default() };
    assert!(is_inlined(weigh_indexes(&facts, &spec).params));
    let searches = 1 << 16;
    let mut queries = QueryMix { searches, neighbors: searches * 10, ..QueryMix::default() };
    (queries.written, queries.replaced) = (2 * searches, 2 * searches);
    let churned = weigh_indexes(&SegmentFacts { queries, ..facts }, &spec);
    let steady = weigh_indexes(&facts, &spec);
    let (cheap, dear) = (churned.forecasts[0].build_millis, steady.forecasts[0].build_millis);
    assert!(cheap * 2 < dear, "{:?}", churned.forecasts);
    queries.replaced = 0;
    assert!(is_inlined(weigh_indexes(&SegmentFacts { queries, ..facts }, &spec).params));
}

#[test]
fn searches_seen_raise_what_indexes_are_weighed_for() {
    let set = &sets()[1];
    let facts = SegmentFacts::new(100_000, set.vector);
    let searches = 10_000;
    let queries = QueryMix {
        searches,
        neighbors: searches * 100,
        for_recall: searches,
        recall_millionths: searches * 990_000,
        ..QueryMix::default()
    };
    let of = |facts: &SegmentFacts<'_>| weigh_indexes(facts, &IndexSpec::default()).forecasts[0];
    let (usual, asked) = (of(&facts), of(&SegmentFacts { queries, ..facts }));
    assert!(asked.recall >= 0.99 && usual.recall < 0.99, "{asked:?}");
    assert!(asked.effort > 5 * usual.effort, "{asked:?} after {usual:?}");
}

#[test]
fn an_index_that_is_there_stays_unless_another_is_much_better() {
    let set = &sets()[0];
    let spec = IndexSpec::default();
    let facts = SegmentFacts::new(100_000, set.vector);
    let all = weigh_indexes(&facts, &spec).forecasts;
    let close = all.iter().rev().find(|of| {
        of.latency_nanos as f64 <= all[0].latency_nanos as f64 * 1.2
            && !matches!(of.params, IndexParams::Ivf(_))
    });
    let close = close.expect("the best is close to itself").params;
    let built = |built| weigh_indexes(&SegmentFacts { built: Some(built), ..facts }, &spec).params;
    assert_eq!(built(close), close);
    assert_eq!(built(IndexParams::Flat), all[0].params);
}

#[test]
fn named_codes_layouts_and_engines_are_kept_to() {
    let choose = |spec| choose_index(100_000, sets()[0].vector, &spec).params;
    let spec = IndexSpec::default();
    let codes = |codes| choose(IndexSpec { codes, ..spec });
    let has =
        |params, wanted| matches!(params, IndexParams::Hnsw(params) if params.codes == wanted);
    assert!(has(codes(IndexCodes::Sq8), HnswCodes::Sq8));
    assert!(has(codes(IndexCodes::Sq4), HnswCodes::Sq4));
    assert!(is_inlined(codes(IndexCodes::Inlined)));
    let layout = IndexLayout::Paged;
    assert!(matches!(choose(IndexSpec { layout, ..spec }), IndexParams::Paged(_)));
    let engine = IndexEngine::HnswRs;
    assert!(matches!(choose(IndexSpec { engine, ..spec }), IndexParams::HnswRs(_)));
}

#[test]
fn a_graph_that_falls_short_is_replaced_once() {
    let facts = SegmentFacts::new(100_000, sets()[0].vector);
    let instead = |spec: IndexSpec| {
        let after =
            |built| choose_instead(&SegmentFacts { built: Some(built), ..facts }, &spec, 0.5);
        let second = after(weigh_indexes(&facts, &spec).params)?;
        assert!(second.reason.contains("reached recall 0.500"), "{}", second.reason);
        assert_eq!(after(second.params), None);
        Some(second.params)
    };
    let named = IndexSpec { kind: IndexKind::Hnsw, ..IndexSpec::default() };
    let plain = IndexSpec { codes: IndexCodes::None, ..named };
    assert!(matches!(instead(IndexSpec::default()), Some(IndexParams::Ivf(_))));
    assert_eq!(instead(named), Some(weigh_indexes(&facts, &plain).params));
    assert_eq!(instead(plain), Some(weigh_indexes(&facts, &named).params));
    assert_eq!(instead(IndexSpec { engine: IndexEngine::HnswRs, ..named }), None);
    let short = |points: &[(u32, f32)]| shortfall(points, &named);
    assert_eq!(
        [short(&[]), short(&[(9, 0.96)]), short(&[(1, 0.3), (9, 0.1)])],
        [None, None, Some(0.3)]
    );
}

#[test]
fn unusual_vectors_are_measured_and_the_choice_goes_by_that() {
    let [usual, ..] = sets();
    let (spec, profile) = (IndexSpec::default(), usual.profile());
    let facts =
        SegmentFacts { profile: Some(&profile), ..SegmentFacts::new(100_000, usual.vector) };
    assert_eq!(Hardness::to_measure(&facts, &spec), None);
    let profile = Set { near: [14.0, 30.0, 0.9], ..usual }.profile();
    let facts = SegmentFacts { profile: Some(&profile), ..facts };
    assert!(Hardness::to_measure(&facts, &spec).is_some());
    let chosen = |recalls: [f32; 4]| {
        let curves = recalls.map(|recall| {
            let (points, visits) = (vec![(10, recall)], Vec::new());
            Some(RecallCurve { k: 10, among: Among::All, queries: 99, live: 0, points, visits })
        });
        let hardness = Some(Hardness::of(&facts, &curves));
        weigh_indexes(&SegmentFacts { hardness, ..facts }, &spec).params
    };
    assert!(is_inlined(chosen([1.0, 0.5, 0.5, 0.5])));
    assert!(matches!(chosen([0.5, 1.0, 0.5, 0.5]), IndexParams::Hnsw(_)));
    assert!(matches!(chosen([0.5, 0.5, 0.5, 1.0]), IndexParams::Ivf(_)));
}

#[test]
fn auto_steps_down_as_memory_gets_short_and_says_what_that_costs() {
    let steps = |dim, objective| {
        let vector = VectorType::new(dim, ElementType::F32, Metric::L2).expect("a type");
        [None, Some(1 << 30), Some(1 << 28)].map(|memory| {
            let facts = SegmentFacts { memory, ..SegmentFacts::new(1_000_000, vector) };
            let choice = weigh_indexes(&facts, &IndexSpec { objective, ..IndexSpec::default() });
            (choice.params.is_compact(), choice.reason.contains("times as long as HNSW"))
        })
    };
    for objective in [IndexObjective::Latency, IndexObjective::Throughput] {
        assert_eq!(steps(300, objective), [(false, false), (true, true), (false, true)]);
        assert_eq!(steps(768, objective), [(true, false), (true, false), (false, true)]);
    }
    assert_eq!(steps(300, IndexObjective::Memory)[0], (true, false));
}

#[test]
fn a_compact_graph_that_falls_short_gets_inlined_codes() {
    let (facts, spec) = (SegmentFacts::new(100_000, sets()[1].vector), IndexSpec::default());
    let next = |built: &_| {
        Some(choose_instead(&SegmentFacts { built: Some(*built), ..facts }, &spec, 0.5)?.params)
    };
    let tried: Vec<_> = std::iter::successors(Some(compact(&spec)), next).take(9).collect();
    assert!(matches!(tried[..], [_, IndexParams::Graph(_), IndexParams::Ivf(_)]), "{tried:?}");
}

#[test]
fn few_tiny_rows_get_a_small_index() {
    for (dim, element) in [(4, ElementType::F32), (16, ElementType::U8), (8, ElementType::F16)] {
        let vector = VectorType::new(dim, element, Metric::L2).expect("a type");
        let chosen = choose_index(5_000, vector, &IndexSpec::default()).forecasts[0];
        assert!(chosen.memory_bytes < 800_000, "{chosen:?}");
    }
}

#[test]
fn memory_is_saved_also_where_it_is_slow() {
    let mut machine = crate::MachineProfile::TYPICAL;
    machine.memory.scattered = crate::Line { base_nanos: 40.0, unit_nanos: 0.08 };
    let facts =
        SegmentFacts { machine: &machine, ..SegmentFacts::new(1_000_000, sets()[0].vector) };
    let spec = IndexSpec { objective: IndexObjective::Memory, ..IndexSpec::default() };
    let all = weigh_indexes(&facts, &spec).forecasts;
    assert!(all[0].memory_bytes < 300_000_000, "{all:?}");
    assert!(all.iter().any(|of| 4 * of.latency_nanos < all[0].latency_nanos), "{all:?}");
}

#[test]
fn short_vectors_in_far_clusters_get_the_compact_graph() {
    let [set, ..] = sets();
    let is_compact = |has_far_clusters, codes| {
        let profile = VectorProfile { has_far_clusters, ..set.profile() };
        let facts =
            SegmentFacts { profile: Some(&profile), ..SegmentFacts::new(50_000, set.vector) };
        weigh_indexes(&facts, &IndexSpec { codes, ..IndexSpec::default() }).params.is_compact()
    };
    assert!(is_compact(true, IndexCodes::Auto));
    assert!(!is_compact(false, IndexCodes::Auto) && !is_compact(true, IndexCodes::Inlined));
}

#[test]
fn the_links_of_a_graph_do_not_count_against_it_for_places() {
    let vector = VectorType::new(2, ElementType::F32, Metric::L2).expect("a right type");
    let (segment, objective) = (&SegmentFacts::new(68_000, vector), IndexObjective::Latency);
    let price = |codes| {
        let params = declared(68_000, vector, &IndexSpec { codes, ..IndexSpec::default() }).0;
        let scale = Scale { segment, objective, target: 0.95, cheapest: 0.0 };
        scale.size_price(&segment.forecast(params, 0.95))
    };
    assert_eq!([IndexCodes::None, IndexCodes::Inlined].map(|of| price(of) > 0.0), [false, true]);
}
