//! The replication protocol. A task reads the stream and answers it, whatever the sync waits for.

#![expect(clippy::big_endian_bytes, reason = "the protocol of Postgres")]

use super::changes::{Changes, Decoder};
use super::connection::{Postgres, SPELLING};
use super::dialing::{Frame, Link};
use super::encoding::UNCONVERTED;
use crate::error::{Error, Result};
use crate::pages::{RUNTIME, wait};
use bytes::BytesMut;
use postgres_protocol::escape::{escape_identifier, escape_literal};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::Notify;
use tokio::task::JoinHandle;

/// The longest time between two of our reports.
const REPORT: Duration = Duration::from_secs(1);

/// Postgres ends the stream of a sync that is frozen or cut off, and so lets the next one have the lock.
/// This connection is ours alone.
const CONDUCT: [&str; 5] = [
    "wal_sender_timeout = '20s'",
    "tcp_keepalives_idle = 10",
    "tcp_keepalives_interval = 5",
    "tcp_keepalives_count = 3",
    "statement_timeout = 0",
];

/// Whether Postgres would count our stream as a synchronous standby.
const IS_AWAITED: &str = r#"
    SELECT regexp_split_to_array(lower(current_setting('synchronous_standby_names')), '[\s,()"]+')
        && ARRAY['*', nullif(lower(current_setting('application_name')), '')]"#;

/// A replication connection that streams nothing yet.
pub struct Replication(Link);

/// One that does.
pub(super) struct Stream {
    shared: Arc<Shared>,
    task: JoinHandle<Result<()>>,
}

#[derive(Default)]
struct Shared {
    /// Guards only this value.
    exchange: Mutex<Exchange>,
    has_confirmed: Notify,
}

#[derive(Default)]
struct Exchange {
    changes: Changes,
    /// A place that Postgres has not been told yet, or 0.
    confirmed: u64,
    is_closing: bool,
}

impl Replication {
    /// Connects to the server of a session.
    ///
    /// # Errors
    /// If that refuses it.
    pub fn open(session: &Postgres) -> Result<Self> {
        let mut opened = Self(wait(session.dialed.target.replication(&[]))?);
        let settings = SPELLING
            .iter()
            .chain(&CONDUCT)
            .chain(&[UNCONVERTED])
            .map(|setting| format!("SET {setting};"));
        wait(opened.run(&String::from_iter(settings)))?;
        Ok(opened)
    }

    /// Whether the application's commits would wait for a stream, or count it as their standby.
    ///
    /// # Errors
    /// Those of the connection.
    pub fn would_be_awaited(session: &Postgres) -> Result<bool> {
        session.holds(IS_AWAITED, &[])
    }

    /// Takes the lock for a slot, unless another sync has it. It ends with the connection.
    ///
    /// # Errors
    /// Those of the connection.
    pub fn try_lock(&mut self, slot: &str) -> Result<bool> {
        let query = format!(
            "SELECT WHERE pg_try_advisory_lock(hashtextextended({}, 0))",
            escape_literal(slot)
        );
        Ok(wait(self.run(&query))? > 0)
    }

    pub(super) fn start(mut self, slot: &str, decoder: Decoder) -> Result<Stream> {
        let name = escape_identifier(slot);
        wait(self.run(&format!(
            "START_REPLICATION SLOT {name} LOGICAL 0/0 (proto_version '1', publication_names {})",
            escape_literal(&name)
        )))?;
        let shared = Arc::<Shared>::default();
        Ok(Stream { task: RUNTIME.spawn(listen(self.0, decoder, Arc::clone(&shared))), shared })
    }

    /// Runs a command until it has ended or streams. Returns the number of its rows.
    async fn run(&mut self, command: &str) -> Result<usize> {
        let mut message = BytesMut::new();
        postgres_protocol::message::frontend::query(command, &mut message).map_err(Error::new)?;
        self.0.send(&message).await?;
        let mut rows = 0;
        loop {
            match self.0.next().await?.tag {
                b'Z' | b'W' => return Ok(rows),
                tag => rows += usize::from(tag == b'D'),
            }
        }
    }
}

impl Stream {
    /// The changes since the last call.
    pub(super) fn take(&mut self) -> Result<Changes> {
        if self.task.is_finished() {
            wait(&mut self.task).map_err(Error::new)??;
        }
        Ok(std::mem::take(&mut self.shared.exchange().changes))
    }

    pub(super) fn confirm(&self, position: u64) {
        self.shared.exchange().confirmed = position;
        self.shared.has_confirmed.notify_one();
    }

    /// Ends it once Postgres has taken the last confirmation.
    pub(super) fn close(mut self) -> Result<()> {
        self.shared.exchange().is_closing = true;
        self.shared.has_confirmed.notify_one();
        wait(&mut self.task).map_err(Error::new)?
    }
}

impl Drop for Stream {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Shared {
    fn exchange(&self) -> MutexGuard<'_, Exchange> {
        self.exchange.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn listen(mut link: Link, mut decoder: Decoder, shared: Arc<Shared>) -> Result<()> {
    let mut ticks = tokio::time::interval(REPORT);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut received = 0;
    loop {
        let wants_reply = tokio::select! {
            _ = ticks.tick() => true,
            () = shared.has_confirmed.notified() => false,
            frame = link.next() => {
                let changes = &mut shared.exchange().changes;
                let is_asked = take_in(&frame?, &mut decoder, changes)?;
                received = changes.end.max(received);
                if !is_asked {
                    continue;
                }
                false
            }
        };
        let is_closing = shared.exchange().is_closing;
        let confirmed = std::mem::take(&mut shared.exchange().confirmed);
        // The last word confirms nothing. A shutdown then waits only until we have received all.
        let reports = [
            Report { received, confirmed, wants_reply: false },
            Report { received, confirmed: 0, wants_reply },
        ];
        link.send(&reports.map(Report::encode).concat()).await?;
        if is_closing {
            link.send(b"c\0\0\0\x04").await?;
            while link.next().await?.tag != b'Z' {}
            return link.send(b"X\0\0\0\x04").await;
        }
    }
}

/// Returns whether Postgres asks for a report.
fn take_in(frame: &Frame, decoder: &mut Decoder, changes: &mut Changes) -> Result<bool> {
    /// Two places and a time.
    const HEAD_BYTES: usize = 24;
    let unknown = || Error::new("Postgres has sent a message that no stream of changes has");
    match (frame.tag, &*frame.body) {
        (b'd', [b'w', data @ ..]) => {
            decoder.decode(data.get(HEAD_BYTES..).ok_or_else(unknown)?, changes).map(|()| false)
        }
        (b'd', [b'k', keepalive @ .., asks]) => {
            let sent = u64::from_be_bytes(*keepalive.first_chunk().ok_or_else(unknown)?);
            changes.end = changes.end.max(sent);
            Ok(*asks != 0)
        }
        (b'c' | b'C', _) => Err(Error::passing("Postgres has ended the stream of changes")),
        _ => Err(unknown()),
    }
}

struct Report {
    received: u64,
    confirmed: u64,
    wants_reply: bool,
}

impl Report {
    /// It names neither an applied place nor a time.
    fn encode(self) -> Vec<u8> {
        let numbers = [self.received, self.confirmed, 0, 0].map(u64::to_be_bytes);
        [b"d\0\0\0\x26r", numbers.as_flattened(), &[self.wants_reply.into()]].concat()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_keepalive_moves_the_end_and_a_short_message_is_refused() {
        let mut decoder = crate::postgres::changes::tests::decoder(&["int8"]);
        let mut changes = Changes::default();
        let mut take = |body: &'static [u8]| {
            take_in(&Frame { tag: b'd', body: body.into() }, &mut decoder, &mut changes).ok()
        };
        assert_eq!(take(b"k\0\0\0\0\0\0\x01\x02\0\0\0\0\0\0\0\0\x01"), Some(true));
        assert_eq!([take(b"k\0"), take(b"w\0"), take(b"")], [None; 3]);
        assert_eq!(changes.end, 258);
    }
}
