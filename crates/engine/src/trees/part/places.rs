//! Tests a filter on given rows. Their values are copied for that, and a batch may name a long row many times.

use vicinal_segment::{CompiledFilter, View, Wanted, source};
use vicinal_types::{Bitmap, Result};

use super::PartSearch;
use crate::trees::format::Place;

/// About so many bytes are copied at a time.
const RUN_BYTES: usize = 1 << 20;

impl PartSearch {
    /// Which of some rows pass, by their positions in `places`.
    pub(super) fn passing_places(
        &self,
        filter: &CompiledFilter,
        view: &View,
        places: &[Place],
    ) -> Result<Bitmap> {
        // Words are tested for whole segments, without a copy.
        if filter.tests_words() {
            return filter.passing_places(view, places, &self.cancel);
        }
        let schema = &self.live.info.spec.schema;
        let read = schema.scalars().filter(|(column, ..)| filter.reads().any(|id| id == column.id));
        let names = Vec::from_iter(read.map(|(column, ..)| column.name.clone()));
        let wanted = Wanted::new(schema, &names)?;
        let mut passing = Bitmap::new(places.len());
        let mut first = 0;
        let mut bytes = 0;
        for (at, (segment, row)) in places.iter().enumerate() {
            bytes += wanted.size(source(view, *segment, *row)).most();
            if bytes >= RUN_BYTES || at + 1 == places.len() {
                self.forest.memory.check_time()?;
                let run = filter.passing_places(view, &places[first..=at], &self.cancel)?;
                passing.insert_from(u32::try_from(first).expect("a round has fewer rows"), &run);
                first = at + 1;
                bytes = 0;
            }
        }
        Ok(passing)
    }
}
