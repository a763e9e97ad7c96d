//! The metrics of a node with a store: its levels, codecs, warm-up and uploads.

use vicinal_engine::{FarWork, TierFigures};
use vicinal_observe::Scrape;

pub(super) fn figures(scrape: &mut Scrape, tiers: &TierFigures) {
    let FarWork { trips, requests, l1, l2, store } = tiers.reads;
    for (name, value) in [
        ("vicinal_store_trips_total", trips),
        ("vicinal_store_requests_total", requests),
        ("vicinal_store_uploaded_bytes_total", tiers.uploaded_bytes),
        ("vicinal_store_removed_objects_total", tiers.removed_objects),
        ("vicinal_store_away", tiers.failure.is_some().into()),
        ("vicinal_store_unreadable_packs", tiers.unreadable.len() as u64),
        ("vicinal_store_barred", tiers.barrier.is_some().into()),
        ("vicinal_store_uploads_failing", tiers.upload_failure.is_some().into()),
        ("vicinal_tier_dropped_writes_total", tiers.l2.dropped_writes),
        ("vicinal_tier_damaged_pieces_total", tiers.damaged_pieces),
        ("vicinal_warmed_bytes_total", tiers.warmed_bytes),
        ("vicinal_warmed_read_bytes_total", tiers.warmed_read_bytes),
    ] {
        scrape.count(name, &[], value);
    }
    for (level, work) in [("l1", l1), ("l2", l2), ("store", store)] {
        scrape.count("vicinal_tier_hits_total", &[("level", &level)], work.hits);
        scrape.count("vicinal_tier_misses_total", &[("level", &level)], work.misses);
        scrape.count("vicinal_tier_read_bytes_total", &[("level", &level)], work.bytes);
        scrape.add("vicinal_tier_seconds_total", &[("level", &level)], work.time.as_secs_f64());
    }
    for (level, bytes, capacity) in [
        ("l1", tiers.l1_bytes, tiers.l1_capacity_bytes),
        ("l2", tiers.l2.disk_bytes, tiers.l2.capacity_bytes),
    ] {
        scrape.count("vicinal_tier_bytes", &[("level", &level)], bytes);
        scrape.count("vicinal_tier_capacity_bytes", &[("level", &level)], capacity);
    }
    for (codec, work) in [("lz4", tiers.lz4), ("zstd", tiers.zstd)] {
        scrape.count("vicinal_codec_in_bytes_total", &[("codec", &codec)], work.in_bytes);
        scrape.count("vicinal_codec_out_bytes_total", &[("codec", &codec)], work.out_bytes);
        scrape.add("vicinal_codec_seconds_total", &[("codec", &codec)], work.time.as_secs_f64());
    }
}
