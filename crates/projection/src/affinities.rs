//! How strongly each row is drawn to its neighbours.

use crate::neighbours::Neighbour;
use crate::space::narrow;
use rayon::prelude::*;

/// The neighbours that a row is linked to.
pub(crate) const NEIGHBOURS: usize = 45;

/// A row's links are as uneven as if this share of them had all the weight. That is t-SNE's
/// perplexity, here 15.
const EFFECTIVE_SHARE: f64 = 1.0 / 3.0;

/// Halvings in the search for a row's sharpness, and the range of its logarithm.
const HALVINGS: usize = 20;
const LOG_SHARPNESS: (f64, f64) = (-10.0, 150.0);

/// Lighter links move nothing.
const WEIGHT_MIN: f64 = 1e-6;

/// A pull towards another row.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Link {
    pub(crate) row: u32,
    pub(crate) weight: f32,
}

/// The links of each row. Both ends have a link, and a row's weights add up to 1 on average.
pub(crate) struct Affinities {
    pub(crate) links: Vec<Vec<Link>>,
}

impl Affinities {
    pub(crate) fn new(neighbours: &[Vec<Neighbour>]) -> Self {
        let weights: Vec<_> = neighbours.par_iter().map(|near| weights(near)).collect();
        let mut links = vec![Vec::new(); neighbours.len()];
        for (own, (near, weights)) in neighbours.iter().zip(weights).enumerate() {
            for (other, weight) in near.iter().zip(weights).filter(|(_, of)| *of >= WEIGHT_MIN) {
                let to = |row| Link {
                    row: u32::try_from(row).expect("a sample has far fewer rows"),
                    weight: narrow(weight / 2.0),
                };
                links[own].push(to(other.row));
                links[other.row].push(to(own));
            }
        }
        links.par_iter_mut().for_each(|links| {
            links.sort_by_key(|link| link.row);
            links.dedup_by(|second, first| {
                let is_mutual = first.row == second.row;
                first.weight += if is_mutual { second.weight } else { 0.0 };
                is_mutual
            });
        });
        Self { links }
    }
}

/// Weights that fall with the key and add up to 1. Only the differences of keys count, so negated
/// inner products serve as well as distances.
fn weights(near: &[Neighbour]) -> Vec<f64> {
    let (Some(first), Some(last)) = (near.first(), near.last()) else { return Vec::new() };
    let beyond = |of: &Neighbour| f64::from(of.key) - f64::from(first.key);
    let span = beyond(last).max(f64::MIN_POSITIVE);
    let wanted_entropy = (near.len() as f64 * EFFECTIVE_SHARE).max(2.0).ln();
    let ((mut low, mut high), mut weights) = (LOG_SHARPNESS, Vec::new());
    for _ in 0..HALVINGS {
        let middle = f64::midpoint(low, high);
        let sharpness = middle.exp();
        let exponents = near.iter().map(|of| beyond(of) / span * sharpness);
        weights.clear();
        weights.extend(exponents.clone().map(|exponent| (-exponent).exp()));
        let sum: f64 = weights.iter().sum();
        weights.iter_mut().for_each(|weight| *weight /= sum);
        let mean: f64 = exponents.zip(&weights).map(|(exponent, weight)| exponent * weight).sum();
        *(if sum.ln() + mean > wanted_entropy { &mut low } else { &mut high }) = middle;
    }
    weights
}
