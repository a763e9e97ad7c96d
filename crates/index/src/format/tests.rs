//! Pins the values that code derives from a stored header in version 1.
//!
//! If one of these tests fails, stored indexes would be misread. The affected forms then need a new
//! version, and the code must support both.

use super::Form;
use crate::codes::rotation::Rotation;
use crate::{Index, IndexError, Progress, Section, Vectors};
use bytes::Bytes;
use vicinal_types::{
    Cancel, ElementType, FlatCodes, GraphParams, HnswCodes, HnswParams, IndexParams, IvfCodes,
    IvfParams, Metric, VectorType,
};

const ROWS: u32 = 100;
const DIM: u32 = 40;

#[test]
fn rotations_are_what_they_were() {
    const EXPECTED: [(usize, u64, [f32; 6]); 3] = [
        (64, 0, [3.753_906, 1.191_406, -1.324_219, 2.746_094, -0.863_281, 0.449_219]),
        (128, 5, [-6.434_57, 0.823_242, -4.665_038, -3.147_461, 2.112_304, 0.522_461]),
        (192, 0x7071, [-7.186_118, 2.385_078, 1.667_341, -0.826_129, 2.966_272, 3.709_221]),
    ];
    let rotated = |dim: usize, seed| {
        let mut values: Vec<f32> = (0..7_u8).map(f32::from).cycle().take(dim).collect();
        Rotation::new(dim, seed).rotate(&mut values);
        [0, 1, 2, dim / 2, dim - 2, dim - 1].map(|at| values[at])
    };
    let found = EXPECTED.map(|(dim, seed, _)| (dim, seed, rotated(dim, seed)));
    // Instruction sets round differently.
    let is_near = |a: &[f32; 6], b: &[f32; 6]| a.iter().zip(b).all(|(a, b)| (a - b).abs() < 1e-4);
    let are_near = found.iter().zip(&EXPECTED).all(|(a, b)| is_near(&a.2, &b.2));
    assert!(are_near, "{found:?}");
}

/// Rows that differ in every dimension.
fn vectors() -> Vectors {
    let value = |at: u32| (crate::random::mix(at.into()) >> 40) as f32;
    let bytes: Vec<u8> = (0..ROWS * DIM).flat_map(|at| value(at).to_le_bytes()).collect();
    let kind = VectorType::new(DIM, ElementType::F32, Metric::L2).expect("a right type");
    Vectors::new(kind, Bytes::from(bytes)).expect("whole rows")
}

/// Records, codes and codebooks have the sizes that the header leads to.
#[test]
fn sections_are_as_long_as_they_were() {
    const EXPECTED: &str = "\
1:32 10:83200 11:400 12:160 13:896 4:0 40:3200 41:160 14:8
1:108 2:8000 3:144 4:0 40:2000
1:108 2:8000 3:144 4:0 40:3200 41:160
1:108 44:28672 45:400 3:144 4:0 40:4000
1:24 30:160 31:3072
1:56 20:8 21:160 22:0 23:6656
1:56 20:8 21:160 22:4096 23:3328
1:56 20:8 21:160 22:65536 23:3328
1:56 20:8 21:160 22:0 23:4096
1:56 20:8 21:160 22:4096 23:3328
";
    let (vectors, seed, m, ef_construction) = (vectors(), 1, 10, 20);
    let hnsw = |codes| HnswParams { m, ef_construction, seed, codes };
    let ivf = |codes| IndexParams::Ivf(IvfParams { lists: 1, codes, seed });
    let params = [
        IndexParams::Graph(GraphParams::inlined(m, ef_construction, seed)),
        IndexParams::Hnsw(hnsw(HnswCodes::Sq4)),
        IndexParams::Hnsw(hnsw(HnswCodes::Rabitq1)),
        IndexParams::Paged(hnsw(HnswCodes::Sq8)),
        IndexParams::FlatCodes(FlatCodes::Rabitq),
        ivf(IvfCodes::Sq8),
        ivf(IvfCodes::Pq { bits: 4, subvectors: 0 }),
        ivf(IvfCodes::Pq { bits: 8, subvectors: 0 }),
        ivf(IvfCodes::Rabitq { bits: 2 }),
        ivf(IvfCodes::Scann { subvectors: 0 }),
    ];
    let pool = rayon::ThreadPoolBuilder::new().num_threads(1).build().expect("a pool");
    let lengths = |params: &IndexParams| {
        let (progress, never) = (Progress::default(), Cancel::never());
        let index = Index::build(params, &vectors, &pool, &progress, &never);
        let sections = index.expect("right parameters").sections();
        let length = |(section, _, bytes): &Section| format!("{section}:{}", bytes.len());
        format!("{}\n", sections.iter().map(length).collect::<Vec<_>>().join(" "))
    };
    let found: String = params.iter().map(lengths).collect();
    assert_eq!(found, EXPECTED, "\n{found}");
}

#[test]
fn a_form_of_another_version_is_refused_by_name() {
    for number in 1..=8_u32 {
        let form = Form::of(&number.to_le_bytes()).expect("one of ours");
        assert_eq!(form.number(), number);
        let error = form.check(super::section::HEADER, 9).expect_err("a later version");
        assert!(matches!(error, IndexError::Version { found: 9, .. }), "{error}");
    }
}
