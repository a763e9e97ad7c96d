//! Putting a row into an extension.
//!
//! 1. The base is searched for the row, as a merge would. The nearest vertices are kept for that merge.
//! 2. From their lists, the live fresh rows are searched.
//! 3. The row links to the nearest of those, and they link back. The nearest vertices of the base list it.
//!
//! No row is read but to recognise a copy. The links are not spread over directions, because most walks
//! enter right beside their goal. Those of early rows are long, and lead through a topic that the base lacks.

use super::Extension;
use super::lists::{Entry, FOR_GOOD, Keys, Lists, WHILE_ALIVE};
use crate::Work;
use crate::graph::inlined::Graph;
use crate::graph::inlined::candidates::EXPANDED_PER_NEAREST;
use crate::graph::inlined::packed::Remainder;
use crate::graph::inlined::walk::{GraphScratch, Reach};
use crate::neighbors::Ranked;
use std::sync::atomic::Ordering;
use vicinal_types::{Bitmap, Cancel};

/// The vertices of the base that list a row.
pub(super) const LISTED_BY: usize = 16;

/// The links of a new vertex. The other half of its list is left to later ones.
const LINKS: usize = 16;

/// The beam of the walk that looks for them.
const BEAM: usize = 16;

/// The inserting thread's state, and its scratch memory.
#[derive(Debug, Default)]
pub(super) struct Inserter {
    keys: Keys,
    walk: GraphScratch,
    remainder: Remainder,
    codes: Vec<u8>,
    /// The vertices of the base that were found, nearest first.
    in_base: Vec<Ranked>,
}

/// The effort of the walk over the base.
pub(super) fn effort(base: &Graph) -> usize {
    (base.params.ef_construction / EXPANDED_PER_NEAREST) as usize
}

impl Extension {
    /// Does the work of [`insert_next`](Self::insert_next).
    pub(crate) fn insert_with<'v>(
        &self,
        base: &Graph,
        row: impl Fn(u32) -> &'v [u8],
        live: Option<&Bitmap>,
    ) -> Work {
        let inserter = &mut *self.inserter.lock();
        let new = self.inserted.load(Ordering::Relaxed);
        let capacity = self.capacity();
        assert!(new < capacity, "row {new} is beyond the {capacity} there is room for");
        let lives = |row: u32| live.is_none_or(|live| live.contains(row));
        let is_alive = |vertex: u32| self.chains.any(vertex, lives);
        let work = self.find(base, row(new), &is_alive, inserter);
        self.code(base, row(new), inserter);
        let is_equal = |vertex: &u32| {
            let codes = &self.codes.all()[*vertex as usize * inserter.codes.len()..];
            codes.starts_with(&inserter.codes) && row(*vertex) == row(new)
        };
        match inserter.walk.found.iter().map(|found| found.id()).find(is_equal) {
            Some(vertex) => self.chains.add(vertex, new),
            None => self.link(new, &is_alive, inserter),
        }
        // Each row also has a word for its next copy.
        let row_bytes = self.codes.row_bytes() + size_of::<u32>() * (self.near_count + 1);
        let of_lists = Lists::bytes(&inserter.keys, self.base_vertices + new);
        self.bytes.store(of_lists + (new as usize + 1) * row_bytes, Ordering::Relaxed);
        self.inserted.store(new + 1, Ordering::Release);
        work
    }

    /// Takes the next row without linking it. It becomes a copy of an earlier vertex with the same vector, or
    /// else no walk finds it.
    ///
    /// # Panics
    /// If there is no room for another row, or it is the first.
    pub fn pass_next(&self, copy_of: Option<u32>) {
        let _inserting = self.inserter.lock();
        let new = self.inserted.load(Ordering::Relaxed);
        assert!(new > 0 && copy_of.is_none_or(|of| self.is_vertex(of)), "it follows a vertex");
        self.codes.skip();
        copy_of.inspect(|vertex| self.chains.add(*vertex, new));
        self.inserted.store(new + 1, Ordering::Release);
    }

    /// Searches for a row in the base, and among the live rows before it.
    fn find(
        &self,
        base: &Graph,
        row: &[u8],
        is_alive: &dyn Fn(u32) -> bool,
        Inserter { walk, in_base, .. }: &mut Inserter,
    ) -> Work {
        let never = Cancel::never();
        let mut work = Work::default();
        let reach = Reach::new(effort(base).max(LISTED_BY), 0, &never);
        let ended = base.walk(&self.no_rows, row, reach, None, walk, &mut work);
        ended.expect("nobody cancels an insertion");
        walk.found.sort_unstable();
        walk.found.clone_into(in_base);
        let reach = Reach::new(BEAM, LINKS, &never).judged(&|_| None);
        let ended = self.walk_on(base, self.inserted(), is_alive, reach, walk, &mut work);
        ended.expect("nobody cancels an insertion");
        walk.found.sort_unstable();
        work
    }

    fn code(&self, base: &Graph, row: &[u8], Inserter { remainder, codes, .. }: &mut Inserter) {
        codes.resize(self.codes.row_bytes(), 0);
        let (first, second) = codes.split_at_mut(self.shape.code_bytes);
        self.shared(base).packer.begin(row, remainder);
        remainder.pack(self.shape.bits[0], first);
        remainder.pack(self.shape.bits[1], second);
        self.codes.push(codes);
    }

    fn link(&self, new: u32, is_alive: &dyn Fn(u32) -> bool, inserter: &mut Inserter) {
        let Inserter { keys, walk, in_base, .. } = inserter;
        let list_of = |vertex: u32| self.base_vertices + vertex;
        // Keys at the bottom of the range would pass for the marks of entries that stay.
        let back = |to: &Ranked| Entry { vertex: new, key: to.key().max(WHILE_ALIVE / 2.0) };
        for (place, found) in self.near_places(new).iter().zip(&*in_base) {
            place.store(found.id() + 1, Ordering::Relaxed);
        }
        self.lists.open(keys, list_of(new));
        let near = &walk.found[..walk.found.len().min(LINKS)];
        for to in near {
            self.lists.add(
                keys,
                list_of(new),
                Entry { vertex: to.id(), key: WHILE_ALIVE },
                is_alive,
            );
        }
        // The latest vertex has no link to a later one yet, so it has a place.
        let latest = (0..new).rev().filter(|row| self.is_vertex(*row));
        let mut parents = near.iter().map(|to| to.id()).chain(latest);
        let kept = Entry { vertex: new, key: FOR_GOOD };
        let parent = parents.find(|of| self.lists.add(keys, list_of(*of), kept, is_alive));
        assert_eq!(parent.is_none(), new == 0, "only the first row has no parent");
        for to in near.iter().filter(|to| Some(to.id()) != parent) {
            self.lists.add(keys, list_of(to.id()), back(to), is_alive);
        }
        for to in in_base.iter().take(LISTED_BY) {
            self.lists.add(keys, to.id(), back(to), is_alive);
        }
    }
}
