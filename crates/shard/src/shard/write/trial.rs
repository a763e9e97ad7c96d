//! Tries the filter of a write on a view, before the write enters the log.
//!
//! Apply has no deadline: it holds up later writes, and every replica and every replay repeats it.
//! The text of a filter does not tell its time, because that depends on the values.

use super::apply::Write;
use super::state::LiveRow;
use crate::command::format::{Envelope, Part};
use crate::command::{Guard, UpdatedRows};
use crate::shard::Shard;
use std::sync::Arc;
use std::time::Duration;
use vicinal_segment::{CompiledFilter, NameRef, RowNames, SegmentView, Sought, View};
use vicinal_types::{Cancel, Error, ErrorKind, Result};

/// The time that the filter of any write may take.
const TIME_MIN: Duration = Duration::from_secs(5);

/// It may take this much more for each row of the shard. An ordinary pattern needs a tenth of it.
const ROW_TIME: Duration = Duration::from_micros(5);

/// Rows whose values are gathered at once, as in apply.
const TOGETHER_MAX: usize = 32;

impl Shard {
    /// Evaluates a write's filter as apply would now.
    pub(super) fn try_filters(
        &self,
        envelope: &Envelope,
        parts: &[Part],
        caller: &Cancel,
    ) -> Result<()> {
        caller.check()?;
        let Ok(write) = self.decode_write(envelope, parts, 0) else { return Ok(()) };
        let rows = u32::try_from(self.live_count()).unwrap_or(u32::MAX);
        let (clock, time) = (&self.base.clock, TIME_MIN + ROW_TIME * rows);
        let cancel = Cancel::new(Arc::clone(clock), Some(clock.now() + time)).within(caller);
        let tried = match &write {
            Write::Rows { chunk, guard, .. } => {
                let on_all = |filter: &CompiledFilter| try_on_all(filter, &self.view(), &cancel);
                self.try_condition((0..chunk.len()).map(|row| chunk.rows.name(row)), guard, &cancel)
                    .and_then(|()| guard.replaced.as_deref().map_or(Ok(()), on_all))
            }
            Write::Delete { ids, guard } => {
                self.try_condition(RowNames::new(ids, guard.key.as_ref()).iter(), guard, &cancel)
            }
            Write::DeleteWhere(filter) => try_on_all(filter, &self.view(), &cancel),
            Write::Update(update) => match &update.rows {
                UpdatedRows::Ids { ids, guard } => self.try_condition(
                    RowNames::new(ids, guard.key.as_ref()).iter(),
                    guard,
                    &cancel,
                ),
                UpdatedRows::Where { filter, .. } => try_on_all(filter, &self.view(), &cancel),
            },
            Write::Fence(_) | Write::Layout(_) | Write::Split(_) => Ok(()),
        };
        tried.map_err(|error| match error.kind() == ErrorKind::Deadline && caller.check().is_ok() {
            true => Error::invalid(format!(
                "the filter of this write takes more than {} s in shard {}, and nothing was changed; simplify it, or scroll with it and write by id",
                time.as_secs(),
                self.group
            )),
            false => error,
        })
    }

    fn try_condition<'a>(
        &self,
        names: impl Iterator<Item = NameRef<'a>>,
        guard: &Guard,
        cancel: &Cancel,
    ) -> Result<()> {
        let Some(condition) = &guard.condition else { return Ok(()) };
        let state = self.base.state.read();
        let place = |row| match row {
            LiveRow::Sealed(at, row) => (at, row),
            LiveRow::Memory(at, row) => (state.sealed.len() + at, row),
        };
        let places =
            Vec::from_iter(names.filter_map(|name| state.find(&Sought::from(name))).map(place));
        let view = state.view();
        drop(state);
        try_on_places(condition, &view, &places, cancel)
    }
}

fn try_on_all(filter: &CompiledFilter, view: &View, cancel: &Cancel) -> Result<()> {
    let Some(keys) = filter.keys() else { return filter.count(view, cancel).map(drop) };
    let mut places = Vec::new();
    for (at, segment) in view.segments.iter().enumerate() {
        let rows = match segment {
            SegmentView::Sealed(sealed) => {
                let all = keys.iter().flat_map(|key| sealed.file.run_of(key.into()));
                all.filter(|row| sealed.is_live(*row)).collect()
            }
            SegmentView::Memory(memory) => memory.rows_of(&Vec::from_iter(keys)),
        };
        places.extend(rows.into_iter().map(|row| (at, row)));
    }
    try_on_places(filter, view, &places, cancel)
}

fn try_on_places(
    filter: &CompiledFilter,
    view: &View,
    places: &[(usize, u32)],
    cancel: &Cancel,
) -> Result<()> {
    places.chunks(TOGETHER_MAX).try_for_each(|places| {
        cancel.check()?;
        filter.passing_places(view, places, cancel).map(drop)
    })
}
