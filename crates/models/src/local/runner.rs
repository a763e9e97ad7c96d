//! Sends calls to the child process, and starts another when it ends.

use super::process::Process;
use crate::wire::{Call, Made, Order, Ready, Recipe, Reply, Task, line};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::io::AsyncWriteExt as _;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

/// Messages that wait for the socket. They pile up only while the child stands still.
const ORDERS_MAX: usize = 64;

/// The pause before a new start. It doubles while starts fail, or their children end soon.
const FIRST_PAUSE: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_secs(10);

/// The running model. Dropping this ends its process.
pub(crate) struct Runner {
    ready: Ready,
    tokens_max: usize,
    state: watch::Receiver<State>,
    next_id: AtomicU64,
    _keeping: JoinSet<()>,
}

/// Why a call has no result. Each text continues "model `name` …".
pub(crate) enum Unmade {
    Refused(String),
    Down(String),
}

#[derive(Clone)]
enum State {
    /// Calls wait.
    Starting,
    Up(Arc<Link>),
    /// The last start has failed, for this reason.
    Failed(String),
}

/// The way to one child.
struct Link {
    process_id: u32,
    orders: mpsc::Sender<Vec<u8>>,
    /// Guards the calls that wait for a reply. Rank: a leaf.
    waiting: Mutex<HashMap<u64, oneshot::Sender<Result<Made, String>>>>,
}

/// Cancels its call if it is dropped before the reply.
struct Waiter {
    link: Arc<Link>,
    id: u64,
}

/// Keeps one child running.
struct Keeper {
    name: String,
    recipe: Recipe,
    ready: Ready,
    state: watch::Sender<State>,
}

impl Runner {
    pub(super) async fn start(name: &str, recipe: Recipe) -> Result<Self, String> {
        let (process, ready) = Process::start(name, &recipe).await?;
        let (sender, state) = watch::channel(State::Starting);
        let tokens_max = recipe.tokens_max;
        let keeper = Keeper { name: name.to_owned(), recipe, ready: ready.clone(), state: sender };
        let mut keeping = JoinSet::new();
        keeping.spawn(keeper.keep(process));
        Ok(Self { ready, tokens_max, state, next_id: AtomicU64::new(0), _keeping: keeping })
    }

    pub(crate) fn ready(&self) -> &Ready {
        &self.ready
    }

    pub(crate) fn tokens_max(&self) -> usize {
        self.tokens_max
    }

    /// Why the last start has failed, if no child runs.
    pub(crate) fn failure(&self) -> Option<String> {
        match &*self.state.borrow() {
            State::Failed(reason) => Some(reason.clone()),
            State::Starting | State::Up(_) => None,
        }
    }

    /// The memory of the child, without the pages of files.
    pub(crate) fn bytes(&self) -> u64 {
        let State::Up(link) = self.state.borrow().clone() else { return 0 };
        // One that has just ended holds nothing.
        vicinal_os::resident_of(link.process_id).map_or(0, |memory| memory.anonymous_bytes)
    }

    /// Waits for a running child, and for its reply. The caller limits the time.
    pub(crate) async fn call(
        &self,
        task: Task,
        texts: Vec<String>,
        is_urgent: bool,
    ) -> Result<Made, Unmade> {
        let ended = || Unmade::Down("has lost its process, and another is started".to_owned());
        let mut state = self.state.clone();
        let state = state.wait_for(|state| !matches!(state, State::Starting)).await;
        let link = match state.map(|state| state.clone()) {
            Ok(State::Up(link)) => link,
            Ok(State::Failed(reason)) => return Err(Unmade::Down(reason)),
            Ok(State::Starting) | Err(_) => return Err(ended()),
        };
        let id = self.next_id.fetch_add(1, Ordering::Relaxed);
        let (sender, reply) = oneshot::channel();
        link.waiting.lock().insert(id, sender);
        let waiter = Waiter { link, id };
        let order = line(&Order::Call(Call { id, is_urgent, task, texts }));
        waiter.link.orders.send(order).await.map_err(|_| ended())?;
        let outcome = reply.await.map_err(|_| ended())?;
        outcome.map_err(|reason| Unmade::Refused(format!("fails at this text: {reason}")))
    }
}

impl Drop for Waiter {
    fn drop(&mut self) {
        if self.link.waiting.lock().remove(&self.id).is_some() {
            // Without this message, the child does some work in vain.
            let _is_full = self.link.orders.try_send(line(&Order::Cancel(self.id)));
        }
    }
}

impl Keeper {
    async fn keep(self, mut process: Process) {
        let name = &self.name;
        let mut pause = FIRST_PAUSE;
        loop {
            let began = Instant::now();
            self.serve(&mut process).await;
            tracing::error!("the process of model `{name}` {}", process.end(&self.recipe));
            metrics::counter!("vicinal_model_restarts_total", "model" => name.clone()).increment(1);
            if began.elapsed() > PAUSE_MAX {
                pause = FIRST_PAUSE;
            }
            process = loop {
                sleep(pause).await;
                pause = (pause * 2).min(PAUSE_MAX);
                let reason = match Process::start(name, &self.recipe).await {
                    Ok((process, ready)) if ready == self.ready => break process,
                    Ok(_) => "its files have changed since the server started".to_owned(),
                    Err(reason) => reason,
                };
                tracing::error!("model `{name}` does not start again: {reason}");
                // The reason may have paths, which clients must not learn.
                let said = "does not start again; the server's log says why";
                self.state.send_replace(State::Failed(said.to_owned()));
            };
            tracing::info!("model `{name}` runs again");
        }
    }

    /// Carries messages until the child ends. The calls that wait then fail.
    async fn serve(&self, process: &mut Process) {
        let (sender, mut orders) = mpsc::channel(ORDERS_MAX);
        let process_id = process.id();
        let link = Arc::new(Link { process_id, orders: sender, waiting: Mutex::default() });
        self.state.send_replace(State::Up(Arc::clone(&link)));
        let sending = async {
            while let Some(order) = orders.recv().await
                && process.orders.write_all(&order).await.is_ok()
            {}
        };
        let receiving = async {
            while let Ok(Some(line)) = process.replies.next_line().await
                && let Ok(Reply { id, outcome }) = serde_json::from_str(&line)
            {
                let _has_left = link.waiting.lock().remove(&id).map(|caller| caller.send(outcome));
            }
        };
        tokio::select! {
            () = sending => {}
            () = receiving => {}
        }
        self.state.send_replace(State::Starting);
        // After this no call can be sent, so none is missed below.
        drop(orders);
        link.waiting.lock().clear();
    }
}
