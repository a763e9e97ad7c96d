//! Batches that a proxy or the server refuses for their size.

use crate::error::{Error, Result};
use crate::rows::Rows;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// Sends the batches of a load, in halves where they are [too large](Error::is_too_large).
///
/// It remembers such a size, and halves later batches before it sends them. Clones share that.
#[derive(Clone, Debug)]
pub struct Halving {
    bytes_max: Arc<AtomicUsize>,
}

/// The answer to some rows of a batch.
#[derive(Clone, Debug)]
pub struct Answered<T> {
    /// Their places in the batch.
    pub rows: Range<usize>,
    /// The server's answer, whose places count from the first of them.
    pub answer: T,
}

impl Default for Halving {
    fn default() -> Self {
        Self { bytes_max: Arc::new(AtomicUsize::new(usize::MAX)) }
    }
}

impl Halving {
    /// Sends a batch by `send`, and returns the answers in the order of the rows.
    ///
    /// # Errors
    /// The first other failure, or the refusal of a single row. The rows before it are written.
    pub async fn send<T, F: Future<Output = Result<T>>>(
        &self,
        batch: Rows,
        send: impl Fn(Rows) -> F,
    ) -> Result<Vec<Answered<T>>> {
        batch.check()?;
        let mut answers = Vec::new();
        // The next part is the last.
        let mut waiting = vec![(0, batch)];
        while let Some((first, rows)) = waiting.pop() {
            let bytes = rows.bytes();
            if rows.len() < 2 || bytes <= self.bytes_max.load(Relaxed) {
                match send(rows.clone()).await {
                    Ok(answer) => {
                        answers.push(Answered { rows: first..first + rows.len(), answer });
                        continue;
                    }
                    Err(error) if !error.is_too_large() || rows.is_empty() => return Err(error),
                    Err(error) if rows.len() == 1 => return Err(of_one_row(&error, &rows)),
                    // The batches of a load differ a little in their size.
                    Err(_) => self.bytes_max.fetch_min(bytes - bytes / 4, Relaxed),
                };
            }
            let places = Vec::from_iter((0..).take(rows.len()));
            let (front, back) = places.split_at(places.len() / 2);
            waiting.extend([(first + front.len(), rows.take(back)), (first, rows.take(front))]);
        }
        Ok(answers)
    }
}

fn of_one_row(error: &Error, row: &Rows) -> Error {
    let message = format!("the row with id {} alone is too large: {error}", row.ids().get(0));
    Error::Refused { code: error.code(), message }
}
