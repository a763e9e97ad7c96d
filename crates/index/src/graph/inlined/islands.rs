//! Islands: clusters whose links all stay inside.
//!
//! In a tight cluster with more rows than a vertex has candidates, all links stay inside. Hardly
//! any walk finds the way in, so each such island gets a landmark.

use super::links::Links;

/// A vertex shares an island with this many of its nearest neighbours.
const NEAREST: usize = 8;

/// In smaller clusters most links lead out, and their reverse links lead in.
const VERTICES_MIN: u32 = 16;

/// A vertex of every island that has none of `landmarks`.
pub(super) fn without(landmarks: &[u32], links: &Links) -> Vec<u32> {
    let mut parents: Vec<u32> = (0..).take(links.len()).collect();
    let mut near = Vec::new();
    for place in (0..).take(links.len()) {
        links.of(place).clone_into(&mut near);
        near.sort_unstable();
        for link in near.iter().take(NEAREST) {
            let (own, other) = (root(&mut parents, place), root(&mut parents, link.id()));
            parents[own.max(other) as usize] = own.min(other);
        }
    }
    let islands: Vec<u32> =
        (0..).take(links.len()).map(|place| root(&mut parents, place)).collect();
    let mut sizes = vec![0; links.len()];
    islands.iter().for_each(|&island| sizes[island as usize] += 1);
    landmarks.iter().for_each(|&vertex| sizes[islands[vertex as usize] as usize] = 0);
    let is_first =
        |&(_, island): &(u32, u32)| std::mem::take(&mut sizes[island as usize]) >= VERTICES_MIN;
    (0..).zip(islands).filter(is_first).map(|(vertex, _)| vertex).collect()
}

/// The representative place of an island, found with path compression.
fn root(parents: &mut [u32], mut place: u32) -> u32 {
    while parents[place as usize] != place {
        parents[place as usize] = parents[parents[place as usize] as usize];
        place = parents[place as usize];
    }
    place
}
