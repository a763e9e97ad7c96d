//! What all readers of the past share: moments, their refusals, and filters without indexes.

use crate::engine::Engine;
use crate::handle::CollectionHandle;
use std::time::Duration;
use vicinal_segment::{CompiledFilter, Source};
use vicinal_shard::Moment;
use vicinal_types::limits::CLOCK_AHEAD_MAX;
use vicinal_types::{Error, Reason, Result};

/// The values of so many rows always fit into one Arrow array.
const FILTERED_MAX: usize = 32;

impl Engine {
    /// Refuses what needs the past, if none is kept.
    pub(crate) fn check_history(&self) -> Result<()> {
        if self.options().history.keep.is_zero() {
            return Err(Error::invalid(
                "this node keeps no past, since history.keep_s is 0; restore a snapshot",
            )
            .because(Reason::HistoryOff));
        }
        Ok(())
    }

    /// Refuses to go by a clock that differs from those of the other nodes.
    pub(crate) fn check_clock(&self) -> Result<()> {
        let peers = &self.cluster().peers;
        peers.is_in_cluster().then(|| peers.clocks.check()).transpose().map(drop)
    }

    pub(crate) fn moment(&self, micros: u64) -> Result<Moment> {
        // "Twenty minutes ago" by a wrong clock would take back far too much.
        self.check_clock()?;
        let now_micros = self.options().clock.unix_micros();
        if Duration::from_micros(micros.saturating_sub(now_micros)) > CLOCK_AHEAD_MAX {
            let (asked, now) = (time_text(micros), time_text(now_micros));
            return Err(Error::invalid(format!(
                "{asked} has not come yet: the server's time is {now}; check the time zone"
            )));
        }
        self.check_history().map(|()| Moment { micros, now_micros })
    }
}

impl CollectionHandle {
    /// A moment to go back to. The copy on a standby has none before it was whole.
    pub(crate) fn moment(&self, micros: u64) -> Result<Moment> {
        let moment = self.engine.moment(micros)?;
        let whole_micros = self.live()?.entry.copied.whole_micros;
        if micros < whole_micros {
            return Err(Error::invalid(format!(
                "a sync has copied `{}` to this server, so its history goes back only to {}; for earlier rows, ask the other site or restore a snapshot",
                self.spec.name,
                time_text(whole_micros)
            ))
            .reaching_back_to(whole_micros));
        }
        Ok(moment)
    }
}

/// A time for a message.
pub(crate) fn time_text(micros: u64) -> String {
    let text = i64::try_from(micros).ok().and_then(vicinal_filter::print_timestamp);
    text.unwrap_or_else(|| format!("microsecond {micros}"))
}

pub(crate) fn out_of_reach(earliest_micros: u64) -> Error {
    Error::invalid(format!(
        "the history goes back only to {}; for earlier rows, restore a snapshot",
        time_text(earliest_micros)
    ))
    .reaching_back_to(earliest_micros)
}

/// Which of the rows are there, and pass.
pub(crate) fn passing(
    filter: Option<&CompiledFilter>,
    rows: &[Option<Source<'_>>],
) -> Result<Vec<bool>> {
    let mut passes = Vec::from_iter(rows.iter().map(Option::is_some));
    let Some(filter) = filter else { return Ok(passes) };
    for (rows, passes) in rows
        .chunks(FILTERED_MAX)
        .zip(passes.chunks_mut(FILTERED_MAX))
        .filter(|(_, of)| of.contains(&true))
    {
        let passing = filter.of_sources(&Vec::from_iter(rows.iter().flatten().copied()));
        let passing = passing
            .map_err(|error| Error::internal("a filter cannot be evaluated").caused_by(error))?;
        (0..)
            .zip(passes.iter_mut().filter(|is_there| **is_there))
            .for_each(|(at, it)| *it = passing.contains(at));
    }
    Ok(passes)
}
