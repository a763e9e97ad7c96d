//! Rules about far collections: caches that are too small, and a store that is slow, away or broken.

use super::evidence::{CollectionSigns, Evidence};
use super::finding::{Finding, Priority, named, percent, serve_with, share, size, time};
use super::searches::{Searched, searched};

/// Buckets answer within about 100 ms.
const SLOW_TRIP_NANOS: f64 = 200e6;
const USUAL_TRIP_NANOS: f64 = 60e6;

/// Fewer trips say too little.
const TRIPS_MIN: u64 = 10;

pub(super) fn findings(evidence: &Evidence) -> Vec<Finding> {
    let of_each = searched(evidence).map(|it| caches(evidence, &it));
    let packs = evidence.collections.iter().map(|of| unreadable(evidence, of));
    let of_store = [slow_store(evidence), away(evidence), barred(evidence), uploads(evidence)];
    of_each.chain(packs).chain(of_store).flatten().collect()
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
            "The {} cache can hold {} of the {} in object storage.",
            level.to_uppercase(),
            size(capacity),
            size(far)
        ),
        advice: format!(
            "Set `{setting}: {wanted}`, which is enough for all of it. A smaller increase helps less."
        ),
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

fn unreadable(evidence: &Evidence, of: &CollectionSigns) -> Option<Finding> {
    let own = Vec::from_iter(evidence.tiers.unreadable.iter().filter(|(id, _)| *id == of.id));
    let (subject, flags) = named(&of.database, &of.name);
    Some(Finding {
        rule: "unreadable_pack",
        priority: Priority::Now,
        subject,
        sign: format!("{} of its packs cannot be read, so reads that need one fail.", own.len()),
        figures: vec![("packs", own.len() as f64)],
        cause: own.first()?.1.clone(),
        advice: "Put the object back or restore it. Or delete or replace the rows that the command names."
            .to_owned(),
        command: format!("vicinal store verify {flags}"),
        gain: None,
    })
}

fn barred(evidence: &Evidence) -> Option<Finding> {
    Some(Finding {
        rule: "store_barred",
        priority: Priority::Now,
        subject: String::new(),
        sign: "Nothing is uploaded to the store or removed from it, so the disk fills.".to_owned(),
        figures: Vec::new(),
        cause: evidence.tiers.barrier.clone()?,
        advice:
            "Stop any copy of this cluster, and use a store with conditional writes. Then claim it."
                .to_owned(),
        command: "vicinal store claim".to_owned(),
        gain: None,
    })
}

fn uploads(evidence: &Evidence) -> Option<Finding> {
    Some(Finding {
        rule: "uploads_fail",
        priority: Priority::Now,
        subject: String::new(),
        sign: "The store takes no packs, so new segments stay on the disk.".to_owned(),
        figures: Vec::new(),
        cause: evidence
            .tiers
            .upload_failure
            .clone()
            .filter(|_| evidence.tiers.failure.is_none())?,
        advice: "Give the server's credentials the right to write, and the store room.".to_owned(),
        command: "vicinal stats".to_owned(),
        gain: None,
    })
}
