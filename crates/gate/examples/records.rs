//! Measures how many records a second pass the tally and the queue of traces: `cargo run --release
//! -p vicinal-gate --example records`. One thread ends them and takes them out again.

use std::error::Error;
use std::sync::Arc;
use vicinal_config::{AuditUse, Config};
use vicinal_engine::Journal;
use vicinal_gate::{Audit, Ended, Records, Rpc};
use vicinal_transport::Remote;
use vicinal_types::{Clock as _, SystemClock};

const BATCHES: usize = 4_000;
const BATCH_RECORDS: usize = 500;

#[expect(clippy::print_stdout, reason = "the figures of a run")]
fn main() -> Result<(), Box<dyn Error>> {
    let (mut config, clock) = (Config::default(), Arc::new(SystemClock));
    config.audit.enabled = AuditUse::Never;
    // Any text turns the queue on. Nothing is sent.
    (config.traces.endpoint, config.traces.share) = ("none".to_owned(), 1.0);
    config.traces.per_second = 100_000_000;
    let records = Records::new(&config, Audit::start(&config, clock.clone())?, clock.clone());
    let mut queue = records.views.traces.take_receiver().ok_or("the queue is taken")?;
    let remote = Arc::new(Remote {
        has_caller: true.into(),
        hold: Default::default(),
        address: "127.0.0.1:0".parse()?,
        skips_tls: false,
        certificate: None,
        last_password: Default::default(),
        node: None,
    });
    let (records, rpc) = (Arc::new(records), Rpc::of("/vicinal.v1.Search/Search"));
    let (headers, start, mut passed) = (http::HeaderMap::new(), clock.now(), 0);
    for _ in 0..BATCHES {
        for _ in 0..BATCH_RECORDS {
            drop(records.start(rpc, Arc::clone(&remote), &headers).conclude(tonic::Code::Ok));
        }
        passed += std::iter::from_fn(|| queue.try_recv().ok()).count();
    }
    println!(
        "{:.0} records a second, {} dropped; {} bytes each, and {} for each segment",
        passed as f64 / (clock.now() - start).as_secs_f64(),
        BATCHES * BATCH_RECORDS - passed,
        size_of::<Ended>() + size_of::<Journal>(),
        size_of::<vicinal_engine::SegmentNote>(),
    );
    Ok(())
}
