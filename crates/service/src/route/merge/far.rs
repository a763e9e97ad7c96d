//! The reading of far values by several parts, or in several rounds.

use vicinal_api::v1;

/// The work of two parts, which wait for the store at the same time.
pub(super) fn side_by_side(a: Option<v1::FarWork>, b: Option<v1::FarWork>) -> Option<v1::FarWork> {
    a.into_iter().chain(b).reduce(|a, b| v1::FarWork { trips: a.trips.max(b.trips), ..sum(a, b) })
}

/// The work of two rounds.
pub(super) fn in_turn(a: Option<v1::FarWork>, b: Option<v1::FarWork>) -> Option<v1::FarWork> {
    a.into_iter().chain(b).reduce(sum)
}

/// The forecasts of two parts.
pub(super) fn both_forecasts(a: v1::FarForecast, b: v1::FarForecast) -> v1::FarForecast {
    v1::FarForecast {
        trips: a.trips.max(b.trips),
        requests: a.requests + b.requests,
        bytes: a.bytes + b.bytes,
    }
}

fn sum(a: v1::FarWork, b: v1::FarWork) -> v1::FarWork {
    let level = |a: Option<v1::LevelWork>, b| {
        a.into_iter().chain(b).reduce(|a, b| v1::LevelWork {
            hits: a.hits + b.hits,
            misses: a.misses + b.misses,
            bytes: a.bytes + b.bytes,
            time_us: a.time_us + b.time_us,
        })
    };
    v1::FarWork {
        trips: a.trips + b.trips,
        requests: a.requests + b.requests,
        l1: level(a.l1, b.l1),
        l2: level(a.l2, b.l2),
        store: level(a.store, b.store),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn work(trips: u64, n: u64) -> Option<v1::FarWork> {
        let level =
            |m| Some(v1::LevelWork { hits: m, misses: 2 * m, bytes: 3 * m, time_us: 4 * m });
        let (l1, l2, store) = (level(n), level(10 * n), level(100 * n));
        Some(v1::FarWork { trips, requests: n, l1, l2, store })
    }

    #[test]
    fn parts_share_their_trips_and_rounds_do_not() {
        assert_eq!(side_by_side(work(2, 1), work(3, 4)), work(3, 5));
        assert_eq!(in_turn(work(2, 1), work(3, 4)), work(5, 5));
        assert_eq!(side_by_side(None, work(2, 1)), work(2, 1), "a part without far segments");
        assert_eq!(side_by_side(None, None), None);
    }
}
