//! Searches whose way through the graph is chosen by the caller.

use super::{Graph, GraphScratch};
use crate::pools::Memory;
use crate::search::{Attempt, Guide, Target};
use crate::{Search, Vectors};
use vicinal_types::{Cancel, Stopped};

impl Graph {
    /// Searches by one way, and by no other if that fails.
    pub(crate) fn attempt(
        &self,
        vectors: &Vectors,
        target: Target<'_>,
        search: &Search<'_>,
        guide: Guide<'_>,
        scratch: &mut Memory<'_, GraphScratch>,
        cancel: &Cancel,
    ) -> Result<Attempt, Stopped> {
        assert_eq!(vectors.len(), self.rows, "an index is searched with its own vectors");
        assert!(!search.competes, "an attempt may be repeated, and rivals would count it twice");
        let passing = search.passing(self.rows);
        let search = &Search {
            k: search.k.min(passing),
            allowed: search.allowed.filter(|_| passing < self.rows as usize),
            allowed_count: Some(passing),
            ..*search
        };
        match guide {
            _ if search.k == 0 => Ok(Attempt::default()),
            Guide::Own => self.search(vectors, target, search, scratch, cancel).map(Attempt::from),
            Guide::Gather(_) if self.shared_bits().is_none() => Ok(Attempt::default()),
            Guide::Walk(_) | Guide::Gather(_) => {
                self.walked(vectors, target, search, guide, scratch, cancel)
            }
            Guide::Codes => {
                let scratch = &mut scratch.part(|own| &mut own.coded);
                self.look(vectors, target.query, search, scratch, cancel).map(Attempt::from)
            }
            Guide::Lists => {
                let Some(lists) = &self.lists else { return Ok(Attempt::default()) };
                let search = Search { effort: search.effort.min(lists.list_count()), ..*search };
                let scratch = &mut scratch.part(|own| &mut own.lists);
                let found = lists.search_strewn(vectors, target.query, &search, scratch, cancel)?;
                Ok(found.map(Attempt::from).unwrap_or_default())
            }
        }
    }
}
