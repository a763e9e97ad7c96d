//! The record of one run.

use std::collections::BTreeMap;
use std::fmt::{self, Write as _};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// A hash of everything that happened in a run, and counts of its kinds of events.
#[derive(Debug)]
pub struct Trace {
    pub(crate) counts: BTreeMap<&'static str, u64>,
    digest: u64,
    line: String,
    is_printed: bool,
}

impl Default for Trace {
    fn default() -> Self {
        let is_printed = std::env::var_os("VICINAL_SIM_TRACE").is_some_and(|it| !it.is_empty());
        Self { counts: BTreeMap::new(), digest: 0, line: String::new(), is_printed }
    }
}

impl Trace {
    /// Counts an event. A sweep fails if one that it expects is never counted.
    pub fn count(&mut self, event: &'static str) {
        *self.counts.entry(event).or_default() += 1;
        self.absorb(event.as_bytes());
    }

    /// Adds a line to the hash, and prints it if that was asked for.
    pub fn note(&mut self, line: fmt::Arguments<'_>) {
        self.line.clear();
        self.line.write_fmt(line).expect("a string takes any text");
        self.digest = xxh3_64_with_seed(self.line.as_bytes(), self.digest);
        if self.is_printed {
            println!("{}", self.line);
        }
    }

    /// Adds bytes to the hash. This is cheaper than a note, for events that are frequent.
    pub fn absorb(&mut self, bytes: &[u8]) {
        self.digest = xxh3_64_with_seed(bytes, self.digest);
    }

    /// Whether notes are printed. A run may then make more of them.
    pub fn is_printed(&self) -> bool {
        self.is_printed
    }

    /// The hash so far.
    pub fn digest(&self) -> u64 {
        self.digest
    }
}
