//! Holds the allocations of a small search and a small insert against `benches/clients/budgets.json`.
//!
//! jemalloc counts them only without its thread caches. So the test starts itself again without those.

use crate::serving::{TestServer, batch, connect, insert, nearest};
use std::process::Command;
use tikv_jemalloc_ctl::{Access as _, AsName as _, epoch};
use vicinal_api::v1::rows_client::RowsClient;
use vicinal_api::v1::search_client::SearchClient;
use vicinal_multiplex::Multiplexed;

const OPTIONS: (&str, &str) = ("_RJEM_MALLOC_CONF", "tcache:false");
const REQUESTS: u32 = 10;
const ROUNDS: usize = 60;

/// jemalloc's number for all arenas together.
const ALL_ARENAS: u32 = 4_096;

#[test]
fn small_requests_allocate_no_more_than_their_budget() {
    if std::env::var(OPTIONS.0).as_deref() != Ok(OPTIONS.1) {
        let mut again = Command::new(std::env::current_exe().unwrap());
        let ran = again
            .args(["allocations::", "--nocapture"])
            .env(OPTIONS.0, OPTIONS.1)
            .output()
            .unwrap();
        let said = String::from_utf8_lossy(&ran.stdout) + String::from_utf8_lossy(&ran.stderr);
        assert!(ran.status.success() && said.contains("1 passed"), "{said}");
        return;
    }
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../benches/clients/budgets.json");
    let budgets: serde_json::Value =
        serde_json::from_str(&std::fs::read_to_string(path).unwrap()).unwrap();
    #[cfg(target_os = "linux")]
    stay_on_one_core();
    let counts = counts();
    for (request, count) in counts {
        let budget = budgets["allocations"][request].as_f64().unwrap();
        assert!(
            count <= 1.05 * budget && count > budget / 2.0,
            "{counts:?} do not fit benches/clients/budgets.json; a commit that changes it gives the reason"
        );
    }
}

/// The count of a plain search depends on timing if client and server run at the same moment: two idle
/// cores give up to six allocations more than one core. Later threads inherit the binding.
#[cfg(target_os = "linux")]
fn stay_on_one_core() {
    let mut cores = rustix::thread::CpuSet::new();
    cores.set(rustix::thread::sched_getcpu());
    rustix::thread::sched_setaffinity(None, &cores).expect("it runs there");
}

/// Counts in all threads of a server. The client has this thread, and an arena of its own.
fn counts() -> [(&'static str, f64); 3] {
    let serving = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()
        .expect("threads");
    // Else a busy machine would add the entries of slow requests.
    let server = serving.block_on(TestServer::start_with(|config| config.slow.threshold_ms = 0));
    serving.block_on(async {
        server.create("docs").await;
        server.insert(0..100).await;
    });
    let arena: u32 = b"arenas.create\0".name().read().expect("an arena");
    b"thread.arena\0".name().write(arena).expect("it exists");
    let client =
        tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    client.block_on(async {
        let channel = connect(server.running.grpc_addr());
        let searches = async |channel| {
            let mut search = SearchClient::new(channel);
            least(arena, async || drop(search.search(nearest(0.0, 10)).await.expect("hits"))).await
        };
        let (plain, shared) = (Multiplexed::never(channel.clone()), Multiplexed::new(channel));
        let (mut rows, mut ids) = (RowsClient::new(shared.clone()), 100..);
        let insert = async || {
            drop(rows.insert(insert(batch(ids.by_ref().take(2)))).await.expect("new rows"))
        };
        [
            ("a plain search", searches(plain).await),
            ("a search on the stream", searches(shared).await),
            ("an insert on the stream", least(arena, insert).await),
        ]
    })
}

/// The allocations of one request in a quiet round. Work that goes by the clock only adds to some rounds.
async fn least(client_arena: u32, mut request: impl AsyncFnMut()) -> f64 {
    let of_server = || {
        epoch::advance().expect("statistics");
        allocations(ALL_ARENAS) - allocations(client_arena)
    };
    let mut rounds = Vec::new();
    for _ in 0..ROUNDS {
        let before = of_server();
        for _ in 0..REQUESTS {
            request().await;
        }
        rounds.push(of_server() - before);
    }
    rounds.sort_unstable();
    rounds[ROUNDS / 10] as f64 / f64::from(REQUESTS)
}

fn allocations(arena: u32) -> u64 {
    let of_size = |size| -> u64 {
        format!("stats.arenas.{arena}.{size}.nmalloc\0").as_bytes().name().read().expect("a count")
    };
    of_size("small") + of_size("large")
}
