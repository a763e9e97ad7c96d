//! Cuts texts into calls, and caches their vectors.

mod calls;
mod identity;
mod protocol;
mod sharing;
mod way;

use crate::answer::Vector;
use crate::endpoint::Quoting;
use crate::local;
use calls::Lane;
use identity::Identity;
use moka::policy::EvictionPolicy;
use moka::sync::Cache;
use parking_lot::Mutex;
use protocol::Protocol;
use sharing::Queue;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::Instant;
use vicinal_config::ModelConfig;
use vicinal_types::limits::EMBEDDED_BYTES_MAX;
use vicinal_types::{Clock, Error, ErrorKind, Result};
pub(crate) use way::Way;

/// Searches have so many times the calls of rows, unless the settings say how many.
const QUERY_CALLS_FACTOR: usize = 8;

/// The vectors of rows that are not written yet are kept up to this size, and for this time.
const PAID_BYTES_MAX: u64 = 2 * EMBEDDED_BYTES_MAX as u64;
const PAID_TIME: Duration = Duration::from_secs(3_600);

/// A circle, and a text with its prefix.
type CacheKey = (String, String);

/// A model of the configuration.
pub struct Model {
    name: String,
    config: ModelConfig,
    way: Way,
    is_reranker: bool,
    /// Guards what the endpoint is known to speak. Rank: a leaf.
    protocol: Mutex<Protocol>,
    clock: Arc<dyn Clock>,
    /// Searches have their own calls and pauses, so that they never wait behind an import.
    rows: Lane,
    queries: Lane,
    /// The texts of searches that wait for a call.
    waiting: Queue,
    identity: Identity,
    /// Guards why the last call has failed, if it has. Rank: a leaf.
    last_failure: Mutex<Option<String>>,
    /// The vectors of searches.
    cache: Cache<CacheKey, Vector>,
    /// The vectors of rows until they are written, so that a repeated request pays for none twice.
    paid: Cache<CacheKey, Vector>,
}

/// Some texts for one column.
#[derive(Clone, Copy)]
pub struct Job<'a> {
    /// None of them is blank.
    pub texts: &'a [&'a str],
    /// Put before each.
    pub prefix: &'a str,
    /// The column's dimension.
    pub dim: usize,
    /// What is left of the request's time. No pause is begun that would outlast it.
    pub time_left: Duration,
    /// Only jobs of the same circle share vectors, so that no caller learns from the time what others
    /// have sent.
    pub circle: &'a str,
    /// The column's fingerprint; empty if it has none.
    pub fingerprint: &'a str,
}

/// The texts whose vectors a model keeps for a repetition of their request.
#[must_use]
pub struct Receipt(Arc<Model>, Vec<CacheKey>);

/// What follows a text that the model refuses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusals {
    /// Nothing more is embedded.
    Stop,
    /// The other texts are embedded.
    Skip,
}

/// The outcome of a job.
#[derive(Debug, Default)]
pub struct Embedded {
    /// One for each text. All are there if none was refused.
    pub vectors: Vec<Option<Vector>>,
    /// The places of the refused texts in ascending order, each with its reason.
    pub refused: Vec<(usize, String)>,
    /// The texts whose vectors came from the cache.
    pub cached: usize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Side {
    Rows,
    Queries,
}

/// What the calls of one job share.
#[derive(Clone)]
struct Terms {
    side: Side,
    /// The side whose fields the calls have.
    fields: Side,
    dim: Option<usize>,
    refusals: Refusals,
    quoting: Quoting,
    /// No attempt but the first begins after this time.
    last_start: Option<Instant>,
    /// For rows: their circle. Each call that is under way has a sender, by which its job waits for it.
    payer: Option<(Arc<str>, mpsc::Sender<()>)>,
    /// For a reranker: what the texts are scored for.
    question: Option<Arc<str>>,
}

/// A text as it is sent, with its number among the different ones of its job.
type Numbered = (usize, String);

/// The vector of a numbered text, or why it is refused.
type Outcome = (usize, Result<Vector, String>);

impl Model {
    pub(crate) fn new(name: &str, config: &ModelConfig, way: Way, clock: Arc<dyn Clock>) -> Self {
        let is_reranker =
            way.runner().map_or_else(|| config.is_reranker(), |runner| runner.ready().is_reranker);
        let weigh = |(circle, text): &(String, String), vector: &Vector| {
            // The cache's own records of an entry take about 256 bytes.
            let bytes = circle.len() + text.len() + size_of_val(&**vector) + 256;
            u32::try_from(bytes).unwrap_or(u32::MAX)
        };
        let query_calls = match config.max_query_calls {
            0 => QUERY_CALLS_FACTOR * config.max_calls,
            calls => calls,
        };
        let paid = Cache::builder().max_capacity(PAID_BYTES_MAX).weigher(weigh);
        Self {
            name: name.to_owned(),
            way,
            is_reranker,
            protocol: Mutex::new(Protocol::of(is_reranker)),
            clock,
            rows: Lane::new(config.max_calls),
            queries: Lane::new(query_calls),
            waiting: Queue::default(),
            identity: Identity::default(),
            last_failure: Mutex::default(),
            paid: paid.time_to_idle(PAID_TIME).eviction_policy(EvictionPolicy::lru()).build(),
            cache: Cache::builder().max_capacity(config.cache_bytes).weigher(weigh).build(),
            config: config.clone(),
        }
    }

    /// Its name in the configuration.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Its settings. They hold no key.
    pub fn config(&self) -> &ModelConfig {
        &self.config
    }

    /// Whether it scores texts for a question, and embeds none.
    pub fn is_reranker(&self) -> bool {
        self.is_reranker
    }

    /// The dimension of its vectors, if the server runs it. An endpoint would have to be asked.
    pub fn known_dim(&self) -> Option<usize> {
        self.way.runner().map(|runner| runner.ready().dim)
    }

    /// Whether a column that has recorded this own name got its vectors from this model.
    pub fn is_called(&self, own_name: &str) -> bool {
        local::is_same(&self.config.model, own_name)
    }

    /// Why its last call has failed, or why its child process does not start.
    pub(crate) fn failure(&self) -> Option<String> {
        let of_child = self.way.runner().and_then(local::Runner::failure);
        of_child.or_else(|| self.last_failure.lock().clone()).map(|what| self.said(&what))
    }

    /// The memory of its child process.
    pub(crate) fn process_bytes(&self) -> u64 {
        self.way.runner().map_or(0, local::Runner::bytes)
    }

    pub(crate) fn forget_vectors(&self) {
        for cache in [&self.cache, &self.paid] {
            cache.invalidate_all();
            cache.run_pending_tasks();
        }
    }

    pub(crate) fn cache_bytes(&self) -> u64 {
        self.paid.run_pending_tasks();
        self.cache.weighted_size() + self.paid.weighted_size()
    }

    /// Embeds the texts of rows. Settle the receipt once they are written.
    ///
    /// # Errors
    /// `Exhausted` if the model is busy or limits its rate, and otherwise `Unavailable`, also if it is
    /// another model than the column's. Each begins with "model `NAME`". It has a time to wait if the
    /// same job may succeed later.
    pub async fn rows(
        self: &Arc<Self>,
        job: Job<'_>,
        refusals: Refusals,
    ) -> Result<(Embedded, Receipt)> {
        let (calling, mut called) = mpsc::channel(1);
        let payer = Some((job.circle.into(), calling));
        let terms = Terms { refusals, payer, ..Terms::new(Side::Rows, job.time_left) };
        let embedded = self.embed(job, terms).await;
        if embedded.as_ref().is_err_and(|error| error.kind() == ErrorKind::Exhausted) {
            // The repetition must find what the other calls have got.
            called.recv().await;
        }
        let key = |text: &&str| (job.circle.to_owned(), [job.prefix, self.cut(text)].concat());
        Ok((embedded?, Receipt(Arc::clone(self), job.texts.iter().map(key).collect())))
    }

    /// Embeds the texts of searches.
    ///
    /// # Errors
    /// Those of [`rows`](Self::rows). One that is `Unavailable` has no time to wait.
    pub async fn queries(self: &Arc<Self>, job: Job<'_>) -> Result<Embedded> {
        self.embed(job, Terms::new(Side::Queries, job.time_left)).await.map_err(given_up)
    }

    /// Has a reranker score texts for a question.
    ///
    /// # Errors
    /// Those of [`queries`](Self::queries), and `Invalid` if it refuses a text.
    pub async fn scores(
        self: &Arc<Self>,
        question: &str,
        texts: &[&str],
        time_left: Duration,
    ) -> Result<Vec<f32>> {
        let question = Some([&self.config.query_prefix, question].concat().into());
        let terms = Terms { question, dim: Some(1), ..Terms::new(Side::Queries, time_left) };
        let (numbers, mut scores) = (Vec::from_iter(0..texts.len()), vec![0.0; texts.len()]);
        let sent = |number: usize| [&self.config.row_prefix, self.cut(texts[number])].concat();
        for (number, outcome) in
            self.call_for_all(&terms, &numbers, &sent).await.map_err(given_up)?
        {
            let bytes = texts[number].len();
            let refused = |reason| {
                format!("a text of {bytes} bytes was refused, and `cut_bytes` may help: {reason}")
            };
            scores[number] = outcome.map_err(|reason| Error::invalid(refused(reason)))?[0];
        }
        Ok(scores)
    }

    /// Asks the model how many dimensions its vectors have.
    ///
    /// # Errors
    /// Those of [`rows`](Self::rows).
    pub async fn dim(self: &Arc<Self>, time_left: Duration) -> Result<usize> {
        Ok(self.probe(&Terms::new(Side::Rows, time_left)).await?.len())
    }

    async fn embed(self: &Arc<Self>, job: Job<'_>, terms: Terms) -> Result<Embedded> {
        let terms = Terms { dim: Some(job.dim), ..terms };
        // Equal texts are sent once.
        let (mut numbers, mut texts) = (HashMap::new(), Vec::new());
        let mut number_of = |text| {
            *numbers.entry(text).or_insert_with(|| {
                texts.push(text);
                texts.len() - 1
            })
        };
        let places: Vec<usize> = job.texts.iter().map(|text| number_of(self.cut(text))).collect();
        let sent = |number: usize| [job.prefix, texts[number]].concat();
        let key = |number| (job.circle.to_owned(), sent(number));
        let cache = if terms.side == Side::Rows { &self.paid } else { &self.cache };
        let known = |number| cache.get(&key(number)).filter(|of| of.len() == job.dim);
        let mut vectors: Vec<_> = (0..texts.len()).map(known).collect();
        if terms.side == Side::Rows || vectors.contains(&None) {
            self.check_identity(&terms, job.fingerprint).await?;
            // Another model has emptied the caches.
            vectors = (0..texts.len()).map(known).collect();
        }
        let cached = places.iter().filter(|number| vectors[**number].is_some()).count();
        if cached > 0 && terms.side == Side::Queries {
            metrics::counter!("vicinal_model_cache_hits_total", "model" => self.name.clone())
                .increment(cached as u64);
        }
        let lacking = Vec::from_iter((0..texts.len()).filter(|number| vectors[*number].is_none()));
        let outcomes = match terms.side {
            Side::Rows => self.call_for_all(&terms, &lacking, &sent).await?,
            Side::Queries => self.share_calls(&terms, &lacking, &sent).await?,
        };
        if !lacking.is_empty() {
            self.check_identity(&terms, job.fingerprint).await?;
        }
        let mut reasons = HashMap::new();
        for (number, outcome) in outcomes {
            match outcome {
                Ok(vector) => {
                    if terms.side == Side::Queries && self.config.cache_bytes > 0 {
                        self.cache.insert(key(number), Arc::clone(&vector));
                    }
                    vectors[number] = Some(vector);
                }
                Err(reason) => drop(reasons.insert(number, reason)),
            }
        }
        let refused = |(at, number)| Some((at, reasons.get(number)?.clone()));
        Ok(Embedded {
            vectors: places.iter().map(|number| vectors[*number].clone()).collect(),
            refused: places.iter().enumerate().filter_map(refused).collect(),
            cached,
        })
    }

    fn cut<'a>(&self, text: &'a str) -> &'a str {
        match self.config.cut_bytes {
            max if max == 0 || text.len() <= max => text,
            max => {
                let text = text.trim_start();
                &text[..text.floor_char_boundary(max)]
            }
        }
    }

    /// Sends the texts of these numbers in batches, several at a time.
    async fn call_for_all(
        self: &Arc<Self>,
        terms: &Terms,
        numbers: &[usize],
        sent: &(dyn Fn(usize) -> String + Sync),
    ) -> Result<Vec<Outcome>> {
        let batch_bytes = self.protocol().batch_bytes;
        let (mut running, mut outcomes, mut next) = (JoinSet::new(), Vec::new(), 0);
        loop {
            while running.len() < self.config.max_calls && next < numbers.len() {
                let (mut batch, mut bytes) = (Vec::new(), 0);
                for &number in numbers[next..].iter().take(self.batch_texts(terms.side)) {
                    let text = sent(number);
                    bytes += text.len();
                    if bytes > batch_bytes && !batch.is_empty() {
                        break;
                    }
                    batch.push((number, text));
                }
                next += batch.len();
                let (model, terms) = (Arc::clone(self), terms.clone());
                running.spawn(async move {
                    let _turn = model.turn(terms.side).await?;
                    model.halving(&terms, &batch).await
                });
            }
            // Dropping the set ends the other batches. Calls that are under way go on.
            let some = match running.join_next().await {
                None => return Ok(outcomes),
                Some(Ok(some)) => some?,
                Some(Err(error)) if error.is_panic() => {
                    std::panic::resume_unwind(error.into_panic())
                }
                Some(Err(_)) => return Err(Error::unavailable("the server is shutting down")),
            };
            let has_refusal = some.iter().any(|(_, outcome)| outcome.is_err());
            outcomes.extend(some);
            if has_refusal && terms.refusals == Refusals::Stop {
                return Ok(outcomes);
            }
        }
    }
}

/// The error of a search, which a client should not repeat if the model is down.
fn given_up(error: Error) -> Error {
    if error.kind() == ErrorKind::Unavailable {
        Error::unavailable(error.message()).because(error.reason())
    } else {
        error
    }
}

impl Side {
    /// Its name in metrics.
    fn label(self) -> &'static str {
        if self == Self::Rows { "rows" } else { "queries" }
    }
}

impl Receipt {
    /// Says that the rows are written, so that their vectors need not be kept.
    pub fn settle(self) {
        self.1.iter().for_each(|key| self.0.paid.invalidate(key));
    }
}

impl Terms {
    fn new(side: Side, time_left: Duration) -> Self {
        // The last attempt needs time too.
        let last_start = Instant::now().checked_add(time_left / 4 * 3);
        let (refusals, quoting) = (Refusals::Stop, Quoting::Words);
        Self {
            side,
            fields: side,
            dim: None,
            refusals,
            quoting,
            last_start,
            payer: None,
            question: None,
        }
    }
}
