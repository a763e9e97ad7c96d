//! Quotas count stored data and writes in flight.

use super::*;
use vicinal_types::{Clock as _, ErrorKind, Quota, TestClock};

fn limited(quota: Quota) -> Arc<Meter> {
    Arc::new(Meter::new("collection `c`".to_owned(), quota, 1, TestClock::default().now()))
}

fn rows(rows: u64) -> Holding {
    Holding { rows, ..Holding::default() }
}

fn take(meter: &Arc<Meter>, has: Holding, coming: Coming) -> Result<Share> {
    let mut share = Share::new(coming);
    share.take(meter, || has).map(|()| share)
}

fn adding(adds: Holding) -> Coming {
    Coming { adds, ..Coming::default() }
}

fn refused(outcome: Result<Share>, expected: &str) -> Option<Duration> {
    let error = outcome.err().expect("refused");
    assert_eq!(error.kind(), ErrorKind::Exhausted);
    assert!(error.to_string().contains(expected), "{error} does not say {expected:?}");
    error.retry_hint()
}

#[test]
fn growth_is_refused_with_what_there_is_and_what_may_be() {
    let meter = limited(Quota { rows: Some(10), disk_bytes: Some(500), ..Quota::default() });
    let has = |rows, disk_bytes| Holding { rows, memory_bytes: 1 << 40, disk_bytes };
    take(&meter, has(8, 400), adding(has(2, 100))).expect("just as many");
    let expected = "has 8 rows and 3 would come, its quota is 10";
    assert_eq!(refused(take(&meter, rows(8), adding(rows(3))), expected), None);
    refused(take(&meter, has(0, 501), adding(rows(0))), "has 501 disk_bytes, its quota is 500");
}

#[test]
fn what_is_on_its_way_counts_until_it_is_over() {
    let meter = limited(Quota { rows: Some(10), ..Quota::default() });
    let first = take(&meter, rows(3), adding(rows(4))).expect("there is room");
    let expected = "has 3 rows, 4 are on their way and 4 would come, its quota is 10";
    let hint = refused(take(&meter, rows(3), adding(rows(4))), expected);
    assert_eq!(hint, Some(RETRY_AFTER), "the first may fail");
    let second = take(&meter, rows(3), adding(rows(3))).expect("a refused write has no share");
    drop(first);
    take(&meter, rows(3), adding(rows(4))).expect("the first has failed");
    drop(second);
    take(&meter, rows(3), adding(rows(7))).expect("nothing is on its way");
}

#[test]
fn a_write_adds_the_rows_that_it_would_have_replaced_and_that_are_gone() {
    let meter = limited(Quota { rows: Some(10), ..Quota::default() });
    let deletions = Deletions::default();
    let replaced = vec![Replaced::new(5, deletions.clone(), deletions.count())];
    let upsert = take(&meter, rows(10), Coming { replaced, ..Coming::default() });
    let upsert = upsert.expect("it replaces rows");
    (0..3).for_each(|_| deletions.count_one());
    refused(take(&meter, rows(7), adding(rows(1))), "has 7 rows, 3 are on their way and 1");
    (0..4).for_each(|_| deletions.count_one());
    refused(take(&meter, rows(3), adding(rows(3))), "has 3 rows, 5 are on their way and 3");
    take(&meter, rows(3), adding(rows(2))).expect("it brings back five at most");
    drop(upsert);
    take(&meter, rows(8), adding(rows(2))).expect("it is applied");
}
