//! The threads for searches, or those for rows, and the work that waits for them.

use crate::loading::Loaded;
use crate::network::run_bytes;
use crate::tokens::Tokens;
use parking_lot::{Condvar, Mutex};
use rten::ThreadPool;
use std::collections::VecDeque;
use std::io::Write as _;
use std::os::unix::net::UnixStream;
use std::sync::Arc;
use vicinal_models::wire::{Call, Made, Reply, Task, line};

/// A thread that only waits for its pool needs little.
const OWNER_STACK_BYTES: usize = 128 << 10;

/// Work of one priority. Calls are begun in their order.
pub(crate) struct Lane {
    model: Arc<Loaded>,
    /// Guards the sending end of the socket. Rank: a leaf.
    server: Arc<Mutex<UnixStream>>,
    /// Rank: a leaf.
    queue: Mutex<Queue>,
    changed: Condvar,
}

struct Queue {
    waiting: VecDeque<Work>,
    free_bytes: u64,
}

enum Work {
    Tokenize(Call),
    Run { job: Arc<Job>, places: Vec<usize>, bytes: u64 },
}

/// A call whose texts are tokens.
struct Job {
    id: u64,
    texts: Vec<Tokens>,
    /// Guards the vectors so far. None once the call is answered. Rank: a leaf.
    vectors: Mutex<Option<Vec<Vec<f32>>>>,
}

impl Lane {
    /// Starts threads that are so much nicer than the process. They end with it.
    pub(crate) fn start(
        model: &Arc<Loaded>,
        server: &Arc<Mutex<UnixStream>>,
        thread_count: usize,
        nice: i32,
    ) -> std::io::Result<Arc<Self>> {
        let lane = Arc::new(Self {
            model: Arc::clone(model),
            server: Arc::clone(server),
            queue: Mutex::new(Queue { waiting: VecDeque::new(), free_bytes: model.lane_bytes }),
            changed: Condvar::new(),
        });
        for _ in 0..thread_count {
            let lane = Arc::clone(&lane);
            // `rten` runs a graph only within a pool of its own.
            let pool = Arc::new(ThreadPool::with_num_threads(1));
            let owner = std::thread::Builder::new().name("model".to_owned());
            owner.stack_size(OWNER_STACK_BYTES).spawn(move || {
                pool.run(|| {
                    // Where that is forbidden, searches still have threads of their own.
                    let _is_forbidden = vicinal_os::be_nice(nice);
                    lane.work(&pool);
                });
            })?;
        }
        Ok(lane)
    }

    pub(crate) fn push(&self, call: Call) {
        self.queue.lock().waiting.push_back(Work::Tokenize(call));
        self.changed.notify_one();
    }

    /// Drops the work of a call that has not begun.
    pub(crate) fn cancel(&self, id: u64) {
        self.queue.lock().waiting.retain(|work| match work {
            Work::Tokenize(call) => call.id != id,
            Work::Run { job, .. } => job.id != id,
        });
        self.changed.notify_all();
    }

    fn work(&self, pool: &Arc<ThreadPool>) {
        loop {
            match self.next() {
                Work::Tokenize(call) => self.tokenize(&call),
                Work::Run { job, places, bytes } => {
                    self.run(&job, &places, pool);
                    let mut queue = self.queue.lock();
                    queue.free_bytes += bytes;
                    if !queue.waiting.is_empty() {
                        self.changed.notify_all();
                    }
                }
            }
        }
    }

    /// Waits for work, and for its memory.
    fn next(&self) -> Work {
        let mut queue = self.queue.lock();
        loop {
            let needed = queue.waiting.front().map(|work| match work {
                Work::Tokenize(_) => 0,
                Work::Run { bytes, .. } => *bytes,
            });
            if let Some(needed) = needed.filter(|needed| *needed <= queue.free_bytes) {
                queue.free_bytes -= needed;
                return queue.waiting.pop_front().expect("it has a front");
            }
            self.changed.wait(&mut queue);
        }
    }

    fn tokenize(&self, call: &Call) {
        let Loaded { reader, network, recipe, lane_bytes, .. } = &*self.model;
        let question = match &call.task {
            Task::Score(question) => Some(question.as_str()),
            Task::Embed | Task::Count => None,
        };
        let texts: Result<Vec<_>, _> =
            call.texts.iter().map(|text| reader.read(question, text)).collect();
        let texts = match texts {
            Ok(texts) => texts,
            Err(error) => return self.reply(call.id, Err(error.to_string())),
        };
        if matches!(call.task, Task::Count) {
            return self.reply(call.id, Ok(self.made(&texts, &[])));
        }
        let runs = network.runs(&texts);
        let vectors = Mutex::new(Some(vec![Vec::new(); texts.len()]));
        let job = Arc::new(Job { id: call.id, texts, vectors });
        // This thread takes the first itself.
        let has_more = runs.len() > 1;
        let mut queue = self.queue.lock();
        for places in runs.into_iter().rev() {
            let bytes = run_bytes(recipe, places.len(), job.texts[places[0]].ids.len());
            assert!(bytes <= *lane_bytes, "a lane has room for the largest run");
            queue.waiting.push_front(Work::Run { job: Arc::clone(&job), places, bytes });
        }
        if has_more {
            self.changed.notify_all();
        }
    }

    fn run(&self, job: &Job, places: &[usize], pool: &Arc<ThreadPool>) {
        let texts = Vec::from_iter(places.iter().map(|at| &job.texts[*at]));
        let outcome = self.model.network.run(&texts, pool);
        let mut state = job.vectors.lock();
        let Some(mut all) = state.take() else { return };
        let outcome = outcome.map(|vectors| {
            places.iter().zip(vectors).for_each(|(at, vector)| all[*at] = vector);
        });
        if outcome.is_ok() && all.iter().any(Vec::is_empty) {
            *state = Some(all);
            return;
        }
        drop(state);
        if outcome.is_err() {
            self.cancel(job.id);
        }
        self.reply(job.id, outcome.map(|()| self.made(&job.texts, &all)));
    }

    fn made(&self, texts: &[Tokens], vectors: &[Vec<f32>]) -> Made {
        Made::new(texts.iter().map(|text| self.model.reader.count(text)).collect(), vectors)
    }

    fn reply(&self, id: u64, outcome: Result<Made, String>) {
        let line = line(&Reply { id, outcome });
        // If the server is gone, the thread that reads ends the process.
        let _is_gone = self.server.lock().write_all(&line);
    }
}
