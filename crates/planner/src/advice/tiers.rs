//! Rules about far collections: caches that are too small, and a store that is slow or away.

use super::evidence::Evidence;
use super::finding::{Finding, Priority, percent, serve_with, share, size, time};
use super::searches::{Searched, searched};

/// Buckets answer within about 100 ms.
const SLOW_TRIP_NANOS: f64 = 200e6;
const USUAL_TRIP_NANOS: f64 = 60e6;

/// Fewer trips say too little.
const TRIPS_MIN: u64 = 10;

pub(super) fn findings(evidence: &Evidence) -> Vec<Finding> {
    let of_each = searched(evidence).map(|it| caches(evidence, &it));
    of_each.chain([slow_store(evidence), away(evidence)]).flatten().collect()
}

fn caches(evidence: &Evidence, searched: &Searched<'_>) -> Option<Finding> {
    let (Searched { of, subject, flags, .. }, tiers) = (searched, &evidence.tiers);
    let waited = (of.l2_nanos + of.store_nanos).min(of.nanos);
    let (part, far) =
        (searched.dominant(waited)?, evidence.collections.iter().map(|it| it.far_bytes).sum());
    let cold = Finding {
        rule: "cold_caches",
        priority: Priority::Felt,
        subject: subject.clone(),
        sign: format!(
            "Searches wait {} for L2 and the store, {} of their time.",
            time(searched.mean(waited)),
            percent(part)
        ),
        figures: vec![
            ("l2_us", searched.mean(of.l2_nanos) / 1e3),
            ("store_us", searched.mean(of.store_nanos) / 1e3),
            ("far_bytes", far as f64),
        ],
        cause: "The caches have room, and do not hold the collection yet.".to_owned(),
        advice: "Load it into the caches.".to_owned(),
        command: format!("vicinal warm {flags}"),
        gain: searched.saving(waited as f64),
    };
    let is_l1_full = tiers.l1_capacity_bytes < far && tiers.l1_bytes >= tiers.l1_capacity_bytes / 2;
    let (level, capacity, saved) = if of.store_nanos > of.l2_nanos && tiers.l2_capacity_bytes < far
    {
        ("l2", tiers.l2_capacity_bytes, of.store_nanos.min(waited))
    } else if is_l1_full && of.l2_nanos >= of.store_nanos {
        ("l1", tiers.l1_capacity_bytes, waited)
    } else {
        return Some(cold);
    };
    // A quarter more, for the caches' own overhead.
    let (setting, wanted) =
        (format!("tiering.{level}_bytes"), (far + far / 4).next_multiple_of(1 << 26));
    Some(Finding {
        rule: "small_cache",
        cause: format!(
            "{} holds {} of the {} that are far.",
            level.to_uppercase(),
            size(capacity),
            size(far)
        ),
        advice: format!("Set `{setting}: {wanted}`, which holds all of it. Less gains less."),
        command: serve_with(&setting, wanted),
        gain: searched.saving(saved as f64),
        ..cold
    })
}

fn slow_store(evidence: &Evidence) -> Option<Finding> {
    let trips = evidence.sum(|it| it.store_trips);
    let trip = share(evidence.sum(|it| it.store_nanos), trips);
    // From twice a bucket's default to the most that the setting takes.
    let requests = (2 * evidence.node.store_requests).clamp(256, 4_096);
    (trips >= TRIPS_MIN && trip > SLOW_TRIP_NANOS).then(|| Finding {
        rule: "slow_store",
        priority: Priority::Felt,
        subject: String::new(),
        sign: format!("A round trip to the store takes {}.", time(trip)),
        figures: vec![("trip_us", trip / 1e3), ("trips", trips as f64)],
        cause: "The store is far away or throttles, or requests wait for `tiering.requests`."
            .to_owned(),
        advice: "Use a store in the node's region, or allow more requests at once.".to_owned(),
        command: serve_with("tiering.requests", requests),
        gain: super::Gain::of_nanos("time of a trip to the store", trip, USUAL_TRIP_NANOS),
    })
}

fn away(evidence: &Evidence) -> Option<Finding> {
    Some(Finding {
        rule: "store_away",
        priority: Priority::Now,
        subject: String::new(),
        sign: "The store does not answer, so searches that miss the caches fail.".to_owned(),
        figures: Vec::new(),
        cause: evidence.tiers.failure.clone()?,
        advice: "Check its mount, the network and the credentials of `tiering.store`.".to_owned(),
        command: "vicinal store verify".to_owned(),
        gain: None,
    })
}
