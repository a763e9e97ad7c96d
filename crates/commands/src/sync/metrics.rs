//! The port of `--http`.

use super::TICK;
use super::state::State;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use vicinal_import::follow::Flawed;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

/// Further connections wait, so that they cannot take the descriptors that the copying needs.
const CONNECTIONS_MAX: usize = 32;

/// Serves until it is dropped.
pub(super) async fn serve(address: Option<SocketAddr>, state: &Arc<State>) -> Result<(), Failure> {
    let Some(address) = address else { return std::future::pending().await };
    let failed = |error| Failure::new(format!("cannot serve --http {address}: {error}"));
    let (listener, mut open) = (TcpListener::bind(address).await.map_err(failed)?, JoinSet::new());
    output::note(format_args!("/metrics is at {}", listener.local_addr().map_err(failed)?));
    loop {
        if open.len() == CONNECTIONS_MAX {
            open.join_next().await;
        }
        let (stream, state) = (listener.accept().await.map_err(failed)?.0, Arc::clone(state));
        let answer = hyper::service::service_fn(move |request: Request<_>| {
            let head = Response::builder().header("content-type", "text/plain; version=0.0.4");
            std::future::ready(match request.uri().path() {
                "/metrics" => head.body(page(&state)),
                _ => head.status(404).body("there is only /metrics\n".to_owned()),
            })
        });
        let mut server = hyper::server::conn::http1::Builder::new();
        let connection = server.keep_alive(false).serve_connection(TokioIo::new(stream), answer);
        open.spawn(tokio::time::timeout(5 * TICK, connection));
    }
}

/// Names have no character that a label must escape.
fn page(state: &State) -> String {
    let line = |(name, lag)| format!("vicinal_sync_lag_seconds{{collection=\"{name}\"}} {lag}\n");
    let lags = String::from_iter(state.lags_s().into_iter().map(line));
    let flawed = flawed(state);
    format!(
        "# HELP vicinal_sync_lag_seconds The standby has every write that is older than this.\n\
         # TYPE vicinal_sync_lag_seconds gauge\n{lags}\
         # HELP vicinal_sync_failures The collections and catalogues that cannot be followed now.\n\
         # TYPE vicinal_sync_failures gauge\nvicinal_sync_failures {}\n{flawed}",
        state.known().failures.len()
    )
}

fn flawed(state: &State) -> String {
    let known = state.known();
    let Some((name, _)) = &known.table_in_step_us else { return String::new() };
    let Flawed { left_out, incomplete, refused } = known.flawed;
    format!(
        "# HELP vicinal_sync_bad_rows The rows of the table of which the collection lacks something.\n\
         # TYPE vicinal_sync_bad_rows gauge\n\
         vicinal_sync_bad_rows{{collection=\"{name}\",lacks=\"row\"}} {left_out}\n\
         vicinal_sync_bad_rows{{collection=\"{name}\",lacks=\"value\"}} {incomplete}\n\
         vicinal_sync_bad_rows{{collection=\"{name}\",lacks=\"embedding\"}} {refused}\n"
    )
}
