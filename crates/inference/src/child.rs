//! Reads the server's messages until it is gone.

use crate::lane::Lane;
use crate::loading::load;
use parking_lot::Mutex;
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::os::fd::AsFd as _;
use std::os::unix::net::UnixStream;
use std::sync::{Arc, OnceLock};
use vicinal_models::wire::{Order, Ready, Recipe, line};

/// The threads for rows get a core only when searches leave it.
const ROWS_NICE: i32 = 19;

struct Lanes {
    queries: Arc<Lane>,
    rows: Arc<Lane>,
}

/// Does the child's work. When it returns, the process must end.
///
/// # Errors
/// If no server has started it.
pub fn run_as_child() -> io::Result<()> {
    let socket = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    socket.peer_addr().map_err(|_| io::Error::other("only `vicinal serve` calls this"))?;
    let server = Arc::new(Mutex::new(socket.try_clone()?));
    let mut messages = BufReader::new(socket).lines().map_while(Result::ok);
    let Some(recipe) = messages.next() else { return Ok(()) };
    let recipe: Recipe = serde_json::from_str(&recipe)?;
    // A thread that has panicked would leave its call unanswered. The server starts another process.
    let print = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        print(panic);
        std::process::exit(101);
    }));
    // This thread goes on reading, and so notices a server that ends meanwhile.
    let lanes = Arc::new(OnceLock::new());
    let started = Arc::clone(&lanes);
    std::thread::Builder::new().name("load".to_owned()).spawn(move || {
        let answer = line(&start(recipe, &server, &started));
        let _is_gone = server.lock().write_all(&answer);
    })?;
    // The last line of a server that is killed may be torn.
    for order in messages.map_while(|message| serde_json::from_str(&message).ok()) {
        let Lanes { queries, rows } = lanes.get().expect("orders follow the model's readiness");
        match order {
            Order::Call(call) if call.is_urgent => queries.push(call),
            Order::Call(call) => rows.push(call),
            Order::Cancel(id) => [queries, rows].iter().for_each(|lane| lane.cancel(id)),
        }
    }
    Ok(())
}

fn start(
    recipe: Recipe,
    server: &Arc<Mutex<UnixStream>>,
    lanes: &OnceLock<Lanes>,
) -> Result<Ready, String> {
    let model = Arc::new(load(recipe)?);
    let lane = |thread_count, nice| {
        Lane::start(&model, server, thread_count, nice)
            .map_err(|error| format!("its threads do not start: {error}"))
    };
    let queries = lane(model.recipe.query_threads, 0)?;
    let rows = lane(model.recipe.row_threads, ROWS_NICE)?;
    lanes.get_or_init(|| Lanes { queries, rows });
    Ok(model.ready.clone())
}
