//! The last step of a build: searching for some rows as if they were not there.
//!
//! That shows whether [hubs](super::hubs) should get a handicap, which [contrast] is usual, and
//! whether [lists](super::lists) are of use.

use super::Graph;
use super::body::Body;
use super::contrast::{self, Contrast, NEIGHBOR};
use super::hubs;
use super::walk::{GraphScratch, Reach};
use crate::neighbors::Ranked;
use crate::{Vectors, Work};
use rayon::prelude::*;
use vicinal_types::{Cancel, Stopped};

/// The effort of the walks that are compared, and of those that stand in for the truth.
const SHORT_EFFORT: usize = 16;
const LONG_EFFORT: usize = 48;

/// The rows by which a handicap is judged.
const JUDGING_ROWS: usize = 256;

/// Smaller graphs are walked in a few steps anyway.
const HANDICAP_VERTICES_MIN: usize = 2_048;

/// Twice the work about halves the misses, so their product says what a recall costs. A handicap
/// must lower it to this part.
const GAIN_MIN: f64 = 0.8;

/// Added to the part of the neighbours that are missed. Less than that is not worth any work.
const MISSED_ANYWAY: f64 = 0.01;

/// What the search for one row has shown.
struct Walked {
    row: u32,
    /// The nearest vertices found.
    nearest: Vec<Ranked>,
    estimates: u64,
    contrast: Option<f32>,
}

/// Returns the graph with the handicap that pays, if it has shared codes.
pub(super) fn with_handicap(
    plain: Graph,
    vectors: &Vectors,
    cancel: &Cancel,
) -> Result<Graph, Stopped> {
    let mut tried = plain.clone();
    match &mut tried.body {
        Body::Shared(shared) if plain.order.get().len() >= HANDICAP_VERTICES_MIN => {
            hubs::handicap(shared);
        }
        Body::Shared(_) | Body::Inlined(_) => return Ok(plain),
    }
    let walks = |graph, effort| walks(graph, vectors, (JUDGING_ROWS, effort), cancel);
    let long = walks(&plain, LONG_EFFORT)?.into_iter().zip(walks(&tried, LONG_EFFORT)?);
    let truths: Vec<_> = long.map(|(a, b)| nearest([a.nearest, b.nearest].concat())).collect();
    let price = |graph| walks(graph, SHORT_EFFORT).map(|walks| price(&walks, &truths));
    Ok(if price(&tried)? < GAIN_MIN * price(&plain)? { tried } else { plain })
}

/// The contrast that is usual among the vertices.
pub(super) fn usual_contrast(
    graph: &Graph,
    vectors: &Vectors,
    cancel: &Cancel,
) -> Result<Contrast, Stopped> {
    let walks = walks(graph, vectors, (contrast::SAMPLE_ROWS, LONG_EFFORT), cancel)?;
    let mut sample: Vec<f32> = walks.iter().filter_map(|walk| walk.contrast).collect();
    Ok(graph.contrast.among(&mut sample))
}

/// Some rows, each with its nearest others.
pub(super) fn neighborhoods(
    graph: &Graph,
    vectors: &Vectors,
    cancel: &Cancel,
) -> Result<Vec<(u32, Vec<u32>)>, Stopped> {
    let row = |near: &Ranked| graph.order.get()[near.id() as usize];
    let walks = walks(graph, vectors, (JUDGING_ROWS, LONG_EFFORT), cancel)?;
    Ok(walks.iter().map(|walk| (walk.row, walk.nearest.iter().map(row).collect())).collect())
}

/// Searches for up to `count` vertices, spread over all.
fn walks(
    graph: &Graph,
    vectors: &Vectors,
    (count, effort): (usize, usize),
    cancel: &Cancel,
) -> Result<Vec<Walked>, Stopped> {
    let order = graph.order.get();
    let sample = order.par_iter().zip(0..u32::MAX).step_by(order.len().div_ceil(count).max(1));
    let walk = |scratch: &mut GraphScratch, (&row, vertex): (&u32, u32)| {
        let reach = Reach { without: Some(vertex), ..Reach::new(effort, NEIGHBOR, cancel) };
        let mut work = Work::default();
        graph.walk(vectors, vectors.row(row), reach, None, scratch, &mut work)?;
        let contrast =
            scratch.last_of_answer().and_then(|last| graph.contrast.of(&scratch.query, last));
        Ok(Walked {
            row,
            nearest: nearest(scratch.found.clone()),
            estimates: work.estimates,
            contrast,
        })
    };
    sample.map_init(GraphScratch::default, walk).collect()
}

fn nearest(mut found: Vec<Ranked>) -> Vec<Ranked> {
    found.sort_unstable();
    found.dedup();
    found.truncate(NEIGHBOR);
    found
}

/// The work of some walks times the part of the true neighbours that they missed.
fn price(walks: &[Walked], truths: &[Vec<Ranked>]) -> f64 {
    let missed = walks
        .iter()
        .zip(truths)
        .map(|(walk, truth)| truth.iter().filter(|near| !walk.nearest.contains(near)).count());
    let missed = missed.sum::<usize>() as f64 / (NEIGHBOR * walks.len()) as f64;
    (missed + MISSED_ANYWAY) * walks.iter().map(|walk| walk.estimates).sum::<u64>() as f64
}
