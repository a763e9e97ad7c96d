//! Writing an object of any size, with a few parts in memory.

use super::StoreObjects;
use super::link::PARTS_AT_ONCE;
use crate::place::part_bytes;
use bytes::Bytes;
use object_store::{MultipartUpload, PutPayload};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;
use vicinal_types::{Cancel, Result};

/// Putting an object together takes as long as sending this share of it.
const COMPLETE_SHARE: usize = 256;

/// How long a failed upload waits for its parts to be removed. That goes on afterwards.
const ABORT_WAIT: Duration = Duration::from_millis(500);

/// An upload that has begun. Only one request at a time needs the lock.
type Upload = Arc<Mutex<Box<dyn MultipartUpload>>>;

/// Cuts the caller's bytes into the store's parts.
struct Cutter<'a> {
    source: &'a mut dyn Iterator<Item = Result<Bytes>>,
    rest: Bytes,
    is_at_end: bool,
    part_bytes: usize,
}

pub(super) fn put(
    objects: &StoreObjects,
    (name, expected_bytes): (&str, u64),
    source: &mut dyn Iterator<Item = Result<Bytes>>,
    cancel: &Cancel,
) -> Result<()> {
    let part_bytes = part_bytes(expected_bytes.saturating_mul(2));
    let mut cutter = Cutter { source, rest: Bytes::new(), is_at_end: false, part_bytes };
    let first = cutter.next(cancel)?;
    if cutter.is_at_end {
        let put = objects.start(name, |link, name| async move { link.put(&name, first).await });
        return put.wait(cancel)?;
    }
    let begun = objects.start(name, |link, name| async move { link.begin(&name).await });
    let upload = Arc::new(Mutex::new(begun.wait(cancel)??));
    let sent = send(objects, (name, &upload), (first, cutter), cancel);
    if sent.is_err() {
        let abort = objects.start(name, |link, name| async move {
            let aborted = link.go_on(&name, 0, async { upload.lock().await.abort().await }).await;
            aborted.inspect_err(|error| tracing::warn!("parts of a failed upload stay: {error}"))
        });
        abort.leave_after(ABORT_WAIT);
    }
    sent
}

/// Sends all parts, and puts them together.
fn send(
    objects: &StoreObjects,
    (name, upload): (&str, &Upload),
    (mut part, mut cutter): (PutPayload, Cutter<'_>),
    cancel: &Cancel,
) -> Result<()> {
    let (mut sending, mut total) = (VecDeque::new(), 0);
    while part.content_length() > 0 {
        let bytes = part.content_length();
        let request = upload.try_lock().expect("parts do not hold the lock").put_part(part);
        let send = objects
            .start(name, |link, name| async move { link.go_on(&name, bytes, request).await });
        sending.push_back(send);
        total += bytes;
        part = cutter.next(cancel)?;
        if sending.len() == PARTS_AT_ONCE {
            sending.pop_front().expect("there are some").wait(cancel)??;
        }
    }
    sending.into_iter().try_for_each(|send| send.wait(cancel)?)?;
    let upload = Arc::clone(upload);
    let complete = objects.start(name, |link, name| async move {
        let request = async { upload.lock().await.complete().await };
        link.go_on(&name, total / COMPLETE_SHARE, request).await
    });
    complete.wait(cancel)?
}

impl Cutter<'_> {
    /// The next part. Only the last one is short, and those after it are empty.
    fn next(&mut self, cancel: &Cancel) -> Result<PutPayload> {
        let (mut missing, mut part) = (self.part_bytes, Vec::new());
        while missing > 0 && !self.is_at_end {
            if self.rest.is_empty() {
                cancel.check()?;
                let next = self.source.next().transpose()?;
                self.is_at_end = next.is_none();
                self.rest = next.unwrap_or_default();
            } else {
                let taken = self.rest.split_to(missing.min(self.rest.len()));
                missing -= taken.len();
                part.push(taken);
            }
        }
        Ok(part.into_iter().collect())
    }
}
