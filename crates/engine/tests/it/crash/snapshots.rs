//! Snapshots of a script: held in the engine, kept outside of its disk, brought back.

use crate::segments::snapshot::{Kept, keep, restore};
use std::collections::BTreeMap;
use vicinal_engine::{Engine, Pinned, RestoreAs};
use vicinal_types::{Cancel, Result};

/// The snapshots of a script by name.
#[derive(Default)]
pub(crate) struct Snapshots {
    /// What the last drop has not kept, and why.
    pub(crate) not_kept: Option<String>,
    held: BTreeMap<&'static str, Pinned>,
    kept: BTreeMap<&'static str, Kept>,
}

impl Snapshots {
    pub(crate) fn pin(
        &mut self,
        engine: &Engine,
        of: &str,
        name: &'static str,
        cancel: &Cancel,
    ) -> Result<()> {
        self.held.insert(name, engine.collection("", of).and_then(|of| of.pin(cancel))?);
        Ok(())
    }

    /// Copies a held snapshot. Its files must be unchanged, whatever happened to the collection.
    pub(crate) fn keep(&mut self, name: &'static str) -> Result<()> {
        let pinned = self.held.remove(name).expect("scripts keep what they hold");
        self.kept.insert(name, keep(pinned)?);
        Ok(())
    }

    pub(crate) fn restore(&self, engine: &Engine, name: &str, to: &str) -> Result<()> {
        let to = RestoreAs { database: None, collection: Some(to.to_owned()) };
        restore(engine, &self.kept[name], &to).map(|_| ())
    }
}
