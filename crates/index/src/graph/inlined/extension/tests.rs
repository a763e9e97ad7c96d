//! Tests the invariants of the lists.

use super::*;
use crate::random::mix;
use crate::{Index, IndexParams, Progress};
use proptest::prelude::*;
use vicinal_types::{Bitmap, ElementType, GraphCodes, GraphParams, Metric, VectorType};

fn rows(dim: u32, count: u32, values: u64, seed: u64) -> Vectors {
    let kind = VectorType::new(dim, ElementType::F32, Metric::L2).expect("a right type");
    let number = |at: u32| mix(seed.wrapping_add(u64::from(at)));
    let value = |at: u32| (number(at) % values) as f32 + 1e4 * (number(!at) % 3) as f32;
    let bytes: Vec<u8> = (0..count * dim).flat_map(|at| value(at).to_le_bytes()).collect();
    Vectors::new(kind, bytes.into()).expect("whole rows")
}

fn compact(rows: &Vectors) -> Index {
    let params = GraphParams { codes: GraphCodes::Compact, ..GraphParams::inlined(16, 32, 1) };
    let pool = rayon::ThreadPoolBuilder::new().num_threads(1).build().expect("a pool");
    Index::build(&IndexParams::Graph(params), rows, &pool, &Progress::default(), &Cancel::never())
        .expect("right parameters")
}

/// The vertices and copies that can be reached from row 0.
fn reached(extension: &Extension) -> usize {
    let mut seen = Bitmap::new(extension.capacity() as usize);
    let mut open = vec![0];
    let mut count = 0;
    seen.insert(0);
    while let Some(vertex) = open.pop() {
        count += extension.with_copies(vertex).count();
        let mut links = Vec::new();
        extension.links(vertex, |to| links.push(to));
        assert!(
            links.iter().enumerate().all(|(at, to)| *to != vertex && !links[..at].contains(to))
        );
        open.extend(links.into_iter().filter(|to| seen.insert(*to)));
    }
    count
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(48) })]

    #[test]
    fn every_row_can_be_reached_whatever_is_equal_or_deleted(
        values in 2_u64..2_000,
        dim in 1_u32..6,
        base_rows in 1_u32..300,
        count in 1_u32..900,
        deleted_in_eight in 0_u64..=8,
        seed in any::<u64>(),
    ) {
        let base = compact(&rows(dim, base_rows, values, !seed));
        prop_assume!(base.is_extensible());
        let fresh = rows(dim, count, values, seed);
        let extension = Extension::new(&base, &fresh, count).expect("there is memory");
        let mut live = Bitmap::full(count as usize);
        for new in 0..count {
            extension.insert_next(&base, |row| fresh.row(row), Some(&live));
            let drawn = mix(seed ^ u64::from(new));
            if drawn % 8 < deleted_in_eight {
                live.remove(new.saturating_sub(u32::try_from(drawn >> 60).expect("four bits")));
            }
            if new % 97 == 0 || new + 1 == count {
                prop_assert_eq!(reached(&extension), new as usize + 1);
            }
        }
    }
}
