//! Joins pieces that lie close together into requests, and requests into rounds.

use super::Piece;
use crate::pack::Pack;
use std::ops::Range;
use vicinal_storage::ObjectRange;

/// Pieces less than this apart share a request. A store sends so much in the time of a few
/// hundredths of a request.
const GAP_BYTES: u64 = 256 << 10;

/// A request takes no further piece at this size. Several requests arrive faster than one.
const REQUEST_BYTES: u64 = 2 << 20;

/// The bytes that a thread has on their way at once.
const ROUND_BYTES: u64 = 32 << 20;

/// One range of a pack, with the wanted pieces in it.
pub(super) struct Request<'a> {
    pub(super) pack: &'a Pack,
    bytes: Range<u64>,
    /// The positions of the pieces among those asked for.
    pieces: Vec<usize>,
}

impl<'a> Request<'a> {
    pub(super) fn bytes(&self) -> u64 {
        self.bytes.end - self.bytes.start
    }

    /// The number of its pieces.
    pub(super) fn len(&self) -> u64 {
        self.pieces.len() as u64
    }

    /// The position of its first piece.
    pub(super) fn first(&self) -> usize {
        self.pieces[0]
    }

    pub(super) fn range(&self) -> ObjectRange<'a> {
        ObjectRange { name: &self.pack.object, bytes: self.bytes.clone() }
    }

    /// The position and the stored bytes of each piece in an answer.
    pub(super) fn cut<'b>(
        &'b self,
        pieces: &'b [Piece<'_>],
        body: &'b [u8],
    ) -> impl Iterator<Item = (usize, &'b [u8])> {
        let within = |offset: u64| usize::try_from(offset - self.bytes.start).unwrap_or(usize::MAX);
        self.pieces.iter().map(move |&at| {
            let range = self.pack.range(pieces[at].number);
            (at, body.get(within(range.start)..within(range.end)).unwrap_or_default())
        })
    }
}

/// The requests for some of the pieces, which are given in the order of their keys.
pub(super) fn requests<'a>(pieces: &[Piece<'a>], wanted: &[usize]) -> Vec<Request<'a>> {
    let mut requests: Vec<Request<'a>> = Vec::new();
    for &at in wanted {
        let Piece { pack, number } = pieces[at];
        let bytes = pack.range(number);
        let joins = |last: &&mut Request<'a>| {
            let is_close = (last.bytes.end..last.bytes.end + GAP_BYTES).contains(&bytes.start);
            std::ptr::eq(last.pack, pack) && is_close && last.bytes() < REQUEST_BYTES
        };
        if let Some(last) = requests.last_mut().filter(joins) {
            last.bytes.end = bytes.end;
            last.pieces.push(at);
        } else {
            requests.push(Request { pack, bytes, pieces: vec![at] });
        }
    }
    requests
}

/// Cuts items into runs of about [`ROUND_BYTES`].
pub(super) fn in_rounds<T>(items: &[T], bytes: impl Fn(&T) -> u64) -> impl Iterator<Item = &[T]> {
    let mut sum = 0;
    items.chunk_by(move |last, _| {
        sum += bytes(last);
        let goes_on = sum < ROUND_BYTES;
        sum = if goes_on { sum } else { 0 };
        goes_on
    })
}
