//! Codes made by one thread, of rows that are scanned until they have an index.

use crate::data::{clustered, exact, l2, store};
use vicinal_index::{FlatCoded, Scratch, Search};
use vicinal_types::{Bitmap, Cancel, FlatCodes};

#[test]
fn codes_lead_to_the_nearest_of_the_rows_allowed() {
    const ROWS: usize = 10_000;
    let mut base = clustered(ROWS + 50, 96, 30, 3);
    let queries = store(l2(96), &base.split_off(ROWS * 96));
    let vectors = store(l2(96), &base);
    let never = Cancel::never();
    let codes = FlatCoded::alone(FlatCodes::Rabitq, &vectors, &never).expect("floats have codes");
    let mut half = Bitmap::new(ROWS);
    (0..ROWS).step_by(2).for_each(|row| _ = half.insert(u32::try_from(row).expect("few rows")));
    let mut scratch = Scratch::default();
    for allowed in [None, Some(&half)] {
        let (mut found, mut nearer, mut compared) = (0, 0, 0);
        for query in (0..queries.len()).map(|query| queries.row(query)) {
            let truth = exact(&vectors, query, 10, allowed);
            let search = Search { allowed, ..Search::new(10, 10) };
            let near = codes.search(&vectors, query, &search, &mut scratch, &never);
            let near = near.expect("nobody cancels");
            found += near.neighbors.iter().filter(|near| truth.contains(near)).count();
            compared += near.work.distances;
            // A bound from known near rows saves comparisons.
            let within = truth[4].key;
            let few = Search { within, ..search };
            let few = codes.search(&vectors, query, &few, &mut scratch, &never);
            let few = few.expect("nobody cancels");
            assert!(few.work.distances <= near.work.distances);
            nearer += few.neighbors.iter().filter(|near| near.key <= within).count();
        }
        assert!(found >= 495, "{found} of 500 neighbours");
        assert!(nearer >= 247, "{nearer} of 250 neighbours");
        assert!(compared < 50 * ROWS as u64 / 4, "{compared} rows compared");
    }
}

#[test]
fn codes_that_leave_many_rows_do_not_pay_where_these_are_on_disk() {
    let pays = |clusters| {
        let vectors = store(l2(512), &clustered(10_000, 512, clusters, 3));
        let codes = FlatCoded::alone(FlatCodes::Rabitq, &vectors, &Cancel::never()).expect("codes");
        let in_memory = codes.pays(&vectors);
        vectors.on_disk().set_part(0.5);
        (in_memory, codes.pays(&vectors))
    };
    assert_eq!(pays(1), (true, false), "noise, where all rows are about equally far");
    assert_eq!(pays(200), (true, true));
}
