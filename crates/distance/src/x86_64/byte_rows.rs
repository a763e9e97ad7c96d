//! The loops of a query over rows of bytes, four rows at a time.

/// Makes the loops over rows, and a kernel without tiles. `$fours` gives the sums of four rows, each still spread
/// over the lanes, and `$term` what it leaves out. The caller's `totals` adds those lanes, and its `pair` takes one row.
macro_rules! kernel_of_fours {
    ($features:literal, $l2:literal, $signed:literal, $fours:ident, $term:expr) => {{
        use $crate::kernels::ROWS_AHEAD;
        use $crate::prefetch::prefetch;

        /// `row` gives the row for each result, and `ask` gets those that come a little later. The last four
        /// may overlap with those before.
        #[inline]
        #[target_feature(enable = $features)]
        fn each<'a>(query: &[u8], row: impl Fn(usize) -> &'a [u8], ask: impl Fn(usize), out: &mut [f32]) {
            let Some(last) = out.len().checked_sub(4) else {
                for (at, key) in out.iter_mut().enumerate() {
                    *key = pair::<$l2, $signed>(query, row(at));
                }
                return;
            };
            let term = _mm_set1_epi32($term(query));
            for next in (0..out.len()).step_by(4) {
                (next..next + 4).for_each(|at| ask(at + ROWS_AHEAD));
                let at = next.min(last);
                let rows = [row(at), row(at + 1), row(at + 2), row(at + 3)];
                let sums = _mm_add_epi32(totals($fours::<$l2, $signed, 4>(query, rows)), term);
                // SAFETY: the slice holds four floats; this store needs no alignment.
                unsafe { _mm_storeu_ps(out[at..][..4].as_mut_ptr(), _mm_cvtepi32_ps(sums)) };
            }
        }

        #[target_feature(enable = $features)]
        fn rows(query: &[u8], rows: &[u8], out: &mut [f32]) {
            each(query, |at| &rows[at * query.len()..][..query.len()], |_| (), out);
        }

        #[target_feature(enable = $features)]
        fn scattered(query: &[u8], rows: &[u8], listed: &[u32], out: &mut [f32]) {
            let row = |row: &u32| &rows[*row as usize * query.len()..][..query.len()];
            let ask = |at: usize| listed.get(at).into_iter().for_each(|at| prefetch(row(at)));
            (0..ROWS_AHEAD).for_each(ask);
            each(query, |at| row(&listed[at]), ask, out);
        }
        Kernel { pair: pair::<$l2, $signed>, rows, scattered, tiles: None }
    }};
}
pub(super) use kernel_of_fours;
