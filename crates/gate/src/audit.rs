//! The queue and the thread in front of the audit log.

use parking_lot::Mutex;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};
use vicinal_access::{AuditEntry, AuditLog, AuditOptions};
use vicinal_config::{AuditConfig, AuditUse, Config};
use vicinal_storage::FileDisk;
use vicinal_types::{Clock, limits};

/// Lines that no request waits for are synced within about this time.
const SYNC_INTERVAL: Duration = Duration::from_secs(1);

/// The sending side of the audit log.
pub struct Audit {
    pub(crate) config: AuditConfig,
    clock: Arc<dyn Clock>,
    sender: mpsc::Sender<Message>,
    room: Arc<Semaphore>,
    dropped: Arc<Dropped>,
    /// Guards the current second and its count of refusals. Rank: a leaf.
    refusals: Mutex<(u64, u32)>,
}

enum Message {
    Queued(AuditEntry, OwnedSemaphorePermit),
    /// These are never refused. Their requests wait, so `limits.max_requests` bounds them.
    Awaited(AuditEntry, oneshot::Sender<()>),
    Close(oneshot::Sender<()>),
}

/// The count of lost lines that the log does not mention yet.
#[derive(Default)]
struct Dropped(AtomicU64);

/// The thread's state. The log is opened at the first line, and again after a failure.
struct Scribe {
    options: AuditOptions,
    clock: Arc<dyn Clock>,
    log: Option<AuditLog>,
    dropped: Arc<Dropped>,
    unsynced_lines: u64,
    is_failing: bool,
}

impl Audit {
    /// Opens the audit log and starts its thread.
    pub fn start(config: &Config, clock: Arc<dyn Clock>) -> io::Result<Self> {
        let AuditConfig { mut directory, file_bytes, max_files, .. } = config.audit.clone();
        let is_named = !directory.as_os_str().is_empty();
        if !is_named {
            directory = config.storage.directory.join(AuditConfig::FOLDER);
        }
        let options =
            AuditOptions { disk: Arc::new(FileDisk), directory, file_bytes, files_max: max_files };
        // A folder of its own is tried at once, and locked against a second server.
        let lock = (is_named && config.audit.enabled != AuditUse::Never).then(|| {
            options.disk.create_dir_all(&options.directory)?;
            options.disk.lock(&options.directory).map_err(io::Error::other)
        });
        let lock = lock.transpose()?;
        let ((sender, receiver), dropped) = (mpsc::channel(), Arc::<Dropped>::default());
        dropped.add(0);
        let scribe = Scribe {
            options,
            clock: Arc::clone(&clock),
            log: None,
            dropped: Arc::clone(&dropped),
            unsynced_lines: 0,
            is_failing: false,
        };
        std::thread::Builder::new().name("audit".to_owned()).spawn(move || {
            let closer = scribe.run(&receiver);
            drop((lock, closer));
        })?;
        let room = Arc::new(Semaphore::new(limits::AUDIT_LINES_WAITING_MAX));
        Ok(Self {
            config: config.audit.clone(),
            clock,
            sender,
            room,
            dropped,
            refusals: Mutex::default(),
        })
    }

    /// Queues a line, or counts it as dropped if the queue is full.
    pub fn queue(&self, entry: AuditEntry) {
        match Arc::clone(&self.room).try_acquire_owned() {
            Ok(place) => self.send(Message::Queued(self.dated(entry), place)),
            Err(_) => self.dropped.add(1),
        }
    }

    /// Queues the line of a refused request, unless this second had too many.
    pub fn queue_refusal(&self, entry: AuditEntry) {
        let second = self.clock.unix_micros() / 1_000_000;
        let mut refusals = self.refusals.lock();
        let count = if refusals.0 == second { refusals.1.saturating_add(1) } else { 1 };
        *refusals = (second, count);
        drop(refusals);
        if count <= limits::AUDIT_REFUSALS_PER_S_MAX {
            self.queue(entry)
        } else {
            self.dropped.add(1)
        }
    }

    /// Hands a line over at once. The future ends when the line is on disk or counted as dropped.
    /// A full disk must not stop an admin from dropping a collection or a key.
    pub fn write(&self, entry: AuditEntry) -> impl Future<Output = ()> + use<> {
        let (done, written) = oneshot::channel();
        if self.config.enabled != AuditUse::Never {
            self.send(Message::Awaited(self.dated(entry), done));
        }
        ended(written)
    }

    /// Writes the waiting lines and ends the thread.
    pub async fn close(&self) {
        let (done, closed) = oneshot::channel();
        self.send(Message::Close(done));
        ended(closed).await;
    }

    fn dated(&self, entry: AuditEntry) -> AuditEntry {
        AuditEntry { time_us: self.clock.unix_micros(), ..entry }
    }

    fn send(&self, message: Message) {
        if self.sender.send(message).is_err() {
            self.dropped.add(1);
        }
    }
}

/// The thread signals by dropping the sender.
async fn ended(receiver: oneshot::Receiver<()>) {
    let _dropped = receiver.await;
}

impl Dropped {
    fn add(&self, lines: u64) {
        self.0.fetch_add(lines, Ordering::Relaxed);
        metrics::counter!("vicinal_audit_dropped_total").increment(lines);
    }
}

impl Scribe {
    /// Writes until the log is closed, and returns the signal for that.
    fn run(mut self, receiver: &mpsc::Receiver<Message>) -> Option<oneshot::Sender<()>> {
        let mut synced: Instant = self.clock.now();
        loop {
            let first = receiver.recv_timeout(SYNC_INTERVAL);
            let is_abandoned = matches!(first, Err(RecvTimeoutError::Disconnected));
            let (mut waiting, mut closer) = (Vec::new(), None);
            let batch = first.into_iter().chain(receiver.try_iter());
            for message in batch.take(limits::AUDIT_LINES_WAITING_MAX) {
                match message {
                    Message::Queued(entry, _place) => self.append(&entry),
                    Message::Awaited(entry, done) => {
                        self.is_failing = false;
                        self.append(&entry);
                        waiting.push(done);
                    }
                    Message::Close(done) => closer = Some(done),
                }
            }
            let is_over = is_abandoned || closer.is_some();
            if is_over || !waiting.is_empty() || self.clock.now() >= synced + SYNC_INTERVAL {
                self.sync();
                synced = self.clock.now();
            }
            if is_over {
                return closer;
            }
        }
    }

    /// After a failure, lines are only counted until the next sync tries the disk again.
    fn append(&mut self, entry: &AuditEntry) {
        if self.is_failing || !self.attempt(|log| log.append(entry)) {
            return self.dropped.add(1);
        }
        self.unsynced_lines += 1;
    }

    fn sync(&mut self) {
        let dropped = self.dropped.0.load(Ordering::Relaxed);
        let note = AuditEntry {
            time_us: self.clock.unix_micros(),
            action: "Audit.Dropped",
            outcome: "RESOURCE_EXHAUSTED",
            detail: Some(format!("{dropped} lines were not written")),
            ..AuditEntry::default()
        };
        if dropped > 0 && self.attempt(|log| log.append(&note)) {
            self.dropped.0.fetch_sub(dropped, Ordering::Relaxed);
            self.unsynced_lines += 1;
        }
        if self.unsynced_lines > 0 && self.attempt(AuditLog::sync) {
            self.unsynced_lines = 0;
        }
    }

    /// Works on the log and says whether that succeeded.
    fn attempt(&mut self, work: impl FnOnce(&mut AuditLog) -> io::Result<()>) -> bool {
        let open = || AuditLog::open(self.options.clone(), self.clock.unix_micros());
        match self.log.take().map_or_else(open, Ok).and_then(|mut log| work(&mut log).map(|()| log))
        {
            Ok(log) => self.log = Some(log),
            Err(error) if !self.is_failing => {
                let directory = self.options.directory.display();
                tracing::error!(%error, "the audit log in {directory} cannot be written");
            }
            Err(_) => {}
        }
        self.is_failing = self.log.is_none();
        !self.is_failing
    }
}
