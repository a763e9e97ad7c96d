//! The same graph over the same vectors in another order.
//!
//! Records name vertices and never rows, so they stay as they are. Only the tables between the two change.

use super::Graph;
use super::body::{Body, Inlined};
use super::code_scan::ScanCodes;
use super::stored::{self, Own};
use super::walk::GraphId;
use crate::duplicates::Duplicates;
use crate::hot::Hot;
use crate::row_map::Permutation;
use crate::words::Words;
use crate::{IndexError, OnDisk, Vectors};
use bytes::Bytes;

impl Graph {
    /// The graph with the new numbers of its rows. It needs their `vectors` if the keys of its walks are final.
    pub(crate) fn renumbered(
        &self,
        permutation: &Permutation<'_>,
        vectors: Option<&Vectors>,
    ) -> Result<Self, IndexError> {
        let new = |row: u32| permutation.new_rows[row as usize];
        let mut order = Vec::with_capacity(self.order.get().len());
        let mut copies = Vec::new();
        let mut handed_on = Vec::new();
        for (vertex, row) in self.order.get().iter().enumerate() {
            let sharing = || self.duplicates.with_copies(*row).map(new);
            let lowest = sharing().min().expect("the vertex has a row");
            order.push(lowest);
            copies.extend(sharing().filter(|copy| *copy != lowest).map(|copy| (lowest, copy)));
            handed_on.extend((lowest != new(*row)).then_some(vertex));
        }
        let duplicates = Duplicates::of_pairs(copies, self.rows);
        let codes = match &self.codes {
            ScanCodes::Bits(codes) => ScanCodes::Bits(codes.gathered(&permutation.former_rows)),
            ScanCodes::Shared(_) => ScanCodes::shared(&order, &duplicates, self.rows),
        };
        let records = match vectors {
            Some(vectors) => self.records_with_own(&handed_on, &order, vectors)?,
            None => self.records.clone(),
        };
        Ok(Self {
            id: GraphId::unused(),
            records,
            on_disk: OnDisk::default(),
            order: Words::filled(order.len(), |out| out.copy_from_slice(&order)),
            duplicates,
            codes,
            lists: self.lists.as_ref().map(|lists| lists.renumbered(permutation)),
            body: self.body.clone(),
            origin: self.origin.clone(),
            ..*self
        })
    }

    /// The records, in which some vertices hold the vectors of their new rows. A vertex belongs to the lowest of
    /// its rows, and that may now be a twin whose vector differs a little.
    fn records_with_own(
        &self,
        vertices: &[usize],
        order: &[u32],
        vectors: &Vectors,
    ) -> Result<Bytes, IndexError> {
        let Body::Inlined(Inlined { own: Own::Plain(comparer), layout, .. }) = &self.body else {
            return Ok(self.records.clone());
        };
        let mut own = vec![0; layout.vector.len()];
        let mut changed: Option<Hot> = None;
        for vertex in vertices {
            let row = vectors.row(order[*vertex]);
            stored::convert(vectors.vector_type(), row, comparer.vector_type(), &mut own);
            let start = vertex * layout.bytes;
            let place = start + layout.vector.start..start + layout.vector.end;
            if self.records[place.clone()] == own[..] {
                continue;
            }
            let records = match &mut changed {
                Some(records) => records,
                none => {
                    let records = none.insert(Hot::zeroed(self.records.len())?);
                    records.bytes_mut().copy_from_slice(&self.records);
                    records
                }
            };
            records.bytes_mut()[place].copy_from_slice(&own);
        }
        Ok(changed.map_or_else(|| self.records.clone(), Hot::freeze))
    }
}
