//! A handicap for hubs, which keeps them from trapping a walk.
//!
//! A hub lies near the centre, so it is near to every query, whatever its direction. Hundreds of
//! them fill the list of candidates. The walk then never crosses the farther vertices that lead to
//! the rows in the query's own direction.
//!
//! So a candidate loses a part of the lead that it has by lying nearer to the centre than the query.
//! The loss shrinks with the candidate's distance, so rows close to the query keep their order.
//! Only the way is chosen like that. Results have their true keys, and the hubs among them are
//! gleaned when the walk has ended. The greatest hubs are landmarks, so every walk meets them.
//!
//! Without hubs, all this only costs time. A build therefore [tries](super::rehearsal) both ways.

use super::packed::{Views, terms};
use super::query::Query;
use super::shared::Shared;
use crate::neighbors::Ranked;
use crate::words::Words;

/// The part of their lead that hubs lose. With all of it, a walk among short rows would go by their
/// products alone.
const HANDICAP: f32 = 0.5;

/// A loss grows with the distance up to this multiple of the distance at right angles, squared.
const FARNESS_MAX: f32 = 2.0;

/// The hubs that become landmarks.
const LANDMARKS: usize = 128;

/// Gives the hubs of a graph their handicap, and makes the greatest of them landmarks.
pub(super) fn handicap(shared: &mut Shared) {
    let codes = shared.codes.chunks_exact(shared.shape.code_bytes).zip(0..);
    let mut hubs: Vec<_> = codes.map(|(code, vertex)| Ranked::new(terms(code).0, vertex)).collect();
    if hubs.len() > LANDMARKS {
        hubs.select_nth_unstable(LANDMARKS);
    }
    let mut landmarks = shared.landmarks.get().to_vec();
    landmarks.extend(hubs.iter().take(LANDMARKS).map(|hub| hub.id()));
    landmarks.sort_unstable();
    landmarks.dedup();
    shared.landmarks = Words::aligned(landmarks.len(), landmarks.into_iter());
    shared.handicap = HANDICAP;
}

/// The key by which a walk ranks the vertex with this first code and this true key. It is never less.
#[inline]
pub(super) fn handicapped(
    handicap: f32,
    (query, views): (&Query, &Views),
    code: &[u8],
    key: f32,
) -> f32 {
    let (at_right_angles, lead) = views.standing(code);
    let farness = query.squared_distance(key) / query.squared_distance(at_right_angles);
    // The maximum of NaN and a number is the number.
    key.max(key + handicap * lead * farness.min(FARNESS_MAX))
}
