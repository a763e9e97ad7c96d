//! The steps of a script, and how the engine does them.

use super::change::{Change, EXTRA};
use super::driver::Driver;
use super::past::{erasure, undrop};
use super::snapshots::Snapshots;
use crate::blocking::Blocking as _;
use std::time::Duration;
use vicinal_engine::{ApplyMode, Engine, Write};
use vicinal_storage::{SimDisk, StoreFaults, Survivors};
use vicinal_types::{
    CollectionSpec, Column, ColumnIndex, IndexKind, IndexSpec, RequestId, Result, ScalarType,
    ScalarValue, Schema, Tier,
};

#[derive(Clone, Debug)]
pub(crate) enum Step {
    Create(&'static str),
    Drop(&'static str),
    /// Collection, column, default.
    AddColumn(&'static str, &'static str, i64),
    DropColumn(&'static str, &'static str),
    /// Alias, collection.
    SetAlias(&'static str, &'static str),
    DropAlias(&'static str),
    Write {
        to: &'static str,
        change: Change,
        /// A write repeated with the same number is applied only once.
        request: Option<u8>,
    },
    /// Seals, builds indexes, and waits for both.
    Flush(&'static str),
    /// Merges segments until none is worth its work.
    Compact(&'static str),
    /// Another kind of index for all segments, and one of a scalar column.
    Reindex(&'static str, IndexKind),
    /// Declares another tier, and does not wait for the segments.
    Retier(&'static str, Tier),
    /// Lets so many seconds pass, in which the store has these faults.
    Pass(u64, StoreFaults),
    /// Takes a snapshot and holds it. The fields are the collection and the snapshot's name.
    Pin(&'static str, &'static str),
    /// Copies the files of a snapshot that is held, and lets it go.
    Keep(&'static str),
    /// Restores a kept snapshot. The last field is the new collection's name.
    Restore(&'static str, &'static str),
    /// Collection, the name of its clone.
    Clone(&'static str, &'static str),
    Undrop(&'static str),
    Erase(&'static str),
    Restart(Stop),
}

/// How the node ended before a restart.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Stop {
    Clean,
    /// The process is killed, but the machine keeps running.
    Kill,
    Power(Survivors),
    /// The power fails while a write without effect goes to the log.
    MidWrite,
}

impl Step {
    /// Whether later steps depend on this one. If such a step fails, the script ends.
    pub(crate) fn is_needed(&self) -> bool {
        !matches!(
            self,
            Self::Flush(_)
                | Self::Compact(_)
                | Self::Erase(_)
                | Self::Reindex(..)
                | Self::Retier(..)
                | Self::Pass(..)
                | Self::Restart(_)
        )
    }

    /// Does any step except a restart.
    pub(crate) fn run(
        &self,
        driver: &Driver,
        engine: &Engine,
        snapshots: &mut Snapshots,
    ) -> Result<()> {
        let cancel = driver.begin_call();
        let flush = |name| engine.flush("", name, true, &cancel).map(|_| ());
        match self {
            Self::Create(name) => {
                let spec = CollectionSpec { name: (*name).to_owned(), ..driver.spec.clone() };
                engine.create_collection("", spec, None).map(|_| ())
            }
            Self::Drop(name) => {
                engine.drop_collection("", name, None).map(|kept| snapshots.not_kept = kept.lacking)
            }
            Self::AddColumn(name, column, default) => {
                let mut column = Column::scalar(EXTRA, *column, ScalarType::Int64, false);
                column.default = Some(ScalarValue::Int(*default));
                engine.add_column("", name, column, None).map(|_| ())
            }
            Self::DropColumn(name, column) => engine.drop_column("", name, column, None).map(drop),
            Self::SetAlias(alias, name) => engine.set_alias("", alias, name, None).map(|_| ()),
            Self::DropAlias(alias) => engine.drop_alias("", alias, None),
            Self::Write { to, change, request } => {
                let request = request.map(|number| RequestId([number; 16]));
                engine.write_blocking("", to, change.write(engine, to)?, request).map(|_| ())
            }
            Self::Flush(name) => flush(name),
            Self::Compact(name) => engine.compact("", name, &cancel).map(|_| ()),
            Self::Reindex(name, kind) => reindex(engine, name, *kind).and_then(|()| flush(name)),
            Self::Retier(name, tier) => {
                let mut spec = engine.collection("", name)?.spec.clone();
                spec.tiering.tier = *tier;
                engine.apply_collection("", spec, ApplyMode::default(), None).map(|_| ())
            }
            Self::Pass(seconds, faults) => {
                driver.pass(engine, Duration::from_secs(*seconds), *faults);
                Ok(())
            }
            Self::Pin(of, name) => snapshots.pin(engine, of, name, &cancel),
            Self::Keep(name) => snapshots.keep(name),
            Self::Restore(name, to) => snapshots.restore(engine, name, to),
            Self::Clone(of, to) => engine.collection("", of)?.clone_as(to, None, &cancel).map(drop),
            // A drop goes ahead on a failing disk. Its answer then has the reason why this fails.
            Self::Undrop(name) => undrop(engine, name, name, &cancel).map(drop).map_err(|error| {
                let Some(reason) = &snapshots.not_kept else { return error };
                let text = format!("{error}; the drop has said: {reason}");
                error.reworded(text)
            }),
            Self::Erase(name) => engine.erase(&erasure(name), &cancel).map(drop),
            Self::Restart(_) => panic!("a restart replaces the engine"),
        }
    }
}

/// Declares another vector index, and a sorted one on `number`.
fn reindex(engine: &Engine, name: &str, kind: IndexKind) -> Result<()> {
    let mut spec = engine.collection("", name)?.spec.clone();
    spec.indexes.insert("v".into(), IndexSpec { kind, ..IndexSpec::default() });
    let sorted = spec.schema.columns().iter().cloned().map(|mut column| {
        if column.name == "number" {
            column.index = ColumnIndex::Sorted;
        }
        column
    });
    spec.schema = Schema::new(spec.schema.id_type(), sorted.collect())?;
    engine.apply_collection("", spec, ApplyMode::default(), None).map(drop)
}

impl Stop {
    /// Ends the node, and leaves the disk ready for the next start.
    pub(crate) fn end(self, disk: &SimDisk, engine: Option<Engine>) {
        match self {
            Self::Clean => {}
            Self::Kill | Self::Power(_) => disk.power_off(),
            Self::MidWrite => {
                disk.crash_at(1);
                let engine = engine.as_ref().expect("scripts go on with an engine");
                let delete = Write::Delete(vicinal_types::Ids::Int(vec![-1]));
                let outcome = engine.write_blocking("", "points", delete, None);
                assert!(outcome.is_err(), "the power went before its sync");
            }
        }
        if let Some(engine) = engine {
            engine.close();
        }
        match self {
            Self::Clean => {}
            Self::Kill => disk.kill(),
            Self::Power(survivors) => disk.crash_leaving(survivors),
            Self::MidWrite => disk.crash(),
        }
    }
}
