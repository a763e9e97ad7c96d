//! The layers of a graph: flat arrays of links.

use crate::words::Words;
use vicinal_distance::prefetch;

/// Terminates a list of links that is shorter than the layer's degree.
pub(crate) const NONE: u32 = u32::MAX;

/// Layers above the ground: with `m` = 2, the sixteenth holds one row in 65,536,
/// few enough to walk through.
pub(crate) const LAYERS_MAX: usize = 16;

/// Where a layer above the ground lies among the words of all of them.
///
/// Its vertices are numbered from 0 in ascending order of their rows: such a
/// number is a *slot*.
#[derive(Clone, Copy, Debug)]
pub(crate) struct UpperLayer {
    pub(crate) count: usize,
    pub(crate) start: usize,
}

/// The layers above the ground, and where every search begins.
#[derive(Clone, Debug)]
pub(crate) struct Tower {
    /// Links of a vertex.
    pub(crate) m: u32,
    /// A slot of the top layer; a vertex of the ground if there is none.
    pub(crate) entry: u32,
    pub(crate) words: Words,
    /// Layer 1 first.
    pub(crate) layers: Vec<UpperLayer>,
}

/// Where a walk can go from a vertex.
///
/// Links lead to vertices of the same layer. A vertex's row never changes, but its links may change
/// while they are read.
pub(crate) trait Links {
    /// The vertices that `vertex` links to. A walk calls this once per expanded vertex.
    fn neighbors(&self, vertex: u32) -> impl Iterator<Item = u32>;

    /// The row of a vertex, by which it is compared.
    fn row(&self, vertex: u32) -> u32;

    /// Prefetches the links of a vertex.
    fn prefetch(&self, vertex: u32);

    /// Whether some links may be only on disk.
    fn is_on_disk(&self) -> bool {
        false
    }

    /// Starts reading a vertex's links if they are on disk.
    fn read(&self, _vertex: u32) {}
}

/// One layer as a search sees it, over words of links that may still change.
pub(crate) struct Layer<'a, W, L> {
    links: &'a [W],
    degree: usize,
    /// The row of every slot; on the ground a vertex is its row.
    rows: Option<&'a [u32]>,
    load: L,
}

impl UpperLayer {
    /// Words of a layer: row, slot below and `m` links a vertex.
    pub(crate) fn words(count: usize, m: u32) -> usize {
        count * (2 + m as usize)
    }

    /// The row of every slot, ascending.
    pub(crate) fn vertices<'a>(&self, words: &'a Words) -> &'a [u32] {
        &words.get()[self.start..self.start + self.count]
    }

    /// For every slot, its slot in the layer below. On the first layer, that is its row.
    pub(crate) fn below<'a>(&self, words: &'a Words) -> &'a [u32] {
        let start = self.start + self.count;
        &words.get()[start..start + self.count]
    }

    /// The links: `m` per slot, each a slot of this layer.
    pub(crate) fn links<'a>(&self, words: &'a Words, m: u32) -> &'a [u32] {
        let start = self.start + 2 * self.count;
        &words.get()[start..start + self.count * m as usize]
    }
}

impl Tower {
    /// The entry's vertex on the ground.
    pub(crate) fn ground_entry(&self) -> u32 {
        let layers = self.layers.iter().rev();
        layers.fold(self.entry, |slot, layer| layer.below(&self.words)[slot as usize])
    }
}

impl<'a, W, L: Fn(&W) -> u32> Layer<'a, W, L> {
    pub(crate) fn new(links: &'a [W], degree: usize, rows: Option<&'a [u32]>, load: L) -> Self {
        Self { links, degree, rows, load }
    }

    #[inline]
    fn record(&self, vertex: u32) -> &'a [W] {
        let start = vertex as usize * self.degree;
        &self.links[start..start + self.degree]
    }
}

impl<W, L: Fn(&W) -> u32> Links for Layer<'_, W, L> {
    #[inline]
    fn neighbors(&self, vertex: u32) -> impl Iterator<Item = u32> {
        self.record(vertex).iter().map(&self.load).take_while(|&link| link != NONE)
    }

    #[inline]
    fn row(&self, vertex: u32) -> u32 {
        self.rows.map_or(vertex, |rows| rows[vertex as usize])
    }

    #[inline]
    fn prefetch(&self, vertex: u32) {
        prefetch(self.record(vertex));
    }
}
