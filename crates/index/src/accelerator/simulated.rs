//! An accelerator that computes on the CPU and injects faults from a seed.

use super::{
    Accelerator, AcceleratorError, Batch, Candidates, DeviceState, DeviceWorkError, IndexWork,
    are_same_rows,
};
use crate::random::mix;
use crate::{Clustering, Ivf, Scratch, Search, TopK, Vectors, Work, scan};
use parking_lot::Mutex;
use vicinal_types::{Cancel, ElementType, VectorType};

/// The faults to inject, and how often.
#[derive(Clone, Copy, Debug, Default)]
pub struct Faults {
    /// The random seed.
    pub seed: u64,
    /// Failures per thousand searches and loads.
    pub failures: u64,
    /// Searches per thousand that lose the device and their answer.
    pub losses: u64,
    /// Queries per thousand that get a bound that proves nothing.
    pub unproven: u64,
    /// Extra candidate rows returned per query.
    pub margin: usize,
}

/// Rows in memory, searched by the CPU; with [`Faults::default`] it always works.
#[derive(Debug)]
pub struct SimulatedAccelerator {
    budget_bytes: u64,
    faults: Faults,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// Least recently used first.
    resident: Vec<Held>,
    draws: u64,
    is_lost: bool,
}

#[derive(Debug)]
struct Held {
    rows: Vectors,
    /// The centroids of the index whose lists are loaded.
    lists: Option<Vectors>,
}

const NAME: &str = "simulated";

/// Maximum number of neighbours per query.
const K_MAX: usize = 1_024;

fn bytes_of(rows: &Vectors) -> u64 {
    rows.bytes().len() as u64
}

impl State {
    /// Draws an event that happens `of_thousand` times in a thousand.
    fn happens(&mut self, seed: u64, of_thousand: u64) -> bool {
        self.draws += 1;
        mix(seed.wrapping_add(self.draws)) % 1_000 < of_thousand
    }

    fn used_bytes(&self) -> u64 {
        self.resident.iter().map(|held| bytes_of(&held.rows)).sum()
    }

    fn at(&self, rows: &Vectors) -> Option<usize> {
        self.resident.iter().position(|held| are_same_rows(&held.rows, rows))
    }
}

impl SimulatedAccelerator {
    /// A device with room for `budget_bytes` of rows.
    pub fn new(budget_bytes: u64, faults: Faults) -> Self {
        Self { budget_bytes, faults, state: Mutex::default() }
    }

    fn failed(&self, what: &str) -> AcceleratorError {
        AcceleratorError::Failed { device: NAME.to_owned(), reason: what.to_owned() }
    }

    fn check(&self, state: &mut State, what: &str) -> Result<(), AcceleratorError> {
        if state.is_lost {
            let (device, reason) = (NAME.to_owned(), "it was lost before".to_owned());
            return Err(AcceleratorError::Lost { device, reason });
        }
        if state.happens(self.faults.seed, self.faults.failures) {
            return Err(self.failed(what));
        }
        Ok(())
    }

    fn candidates(&self, rows: &Vectors, query: &[u8], batch: &Batch<'_>) -> Candidates {
        let mut top = TopK::new(batch.k + self.faults.margin + 1);
        let (mut work, never) = (Work::default(), Cancel::never());
        scan(rows, query, batch.allowed, 0, &mut top, &mut work, &never)
            .expect("nobody stops this scan");
        let mut found = top.into_sorted();
        let beyond = (found.len() > batch.k + self.faults.margin).then(|| found.pop()).flatten();
        let rows = found.iter().map(|neighbor| neighbor.row).collect();
        Candidates { rows, beyond: beyond.map(|neighbor| neighbor.key) }
    }
}

impl Accelerator for SimulatedAccelerator {
    fn devices(&self) -> Vec<DeviceState> {
        let state = self.state.lock();
        vec![DeviceState {
            name: NAME.to_owned(),
            memory_bytes: self.budget_bytes,
            budget_bytes: self.budget_bytes,
            used_bytes: state.used_bytes(),
            rounding_bytes: 0,
            resident: state.resident.len(),
            is_lost: state.is_lost,
        }]
    }

    fn takes(&self, vector: VectorType, k: usize) -> bool {
        vector.element() != ElementType::Binary && k <= K_MAX
    }

    fn home(&self, rows: &Vectors) -> Option<usize> {
        let state = self.state.lock();
        (!state.is_lost && state.at(rows).is_some()).then_some(0)
    }

    fn bytes(&self, rows: &Vectors) -> u64 {
        bytes_of(rows)
    }

    fn load(&self, rows: &Vectors) -> Result<(), AcceleratorError> {
        let mut state = self.state.lock();
        self.check(&mut state, "the copy fails")?;
        if state.at(rows).is_some() {
            return Ok(());
        }
        let (wanted_bytes, budget_bytes) = (bytes_of(rows), self.budget_bytes);
        if wanted_bytes > budget_bytes {
            return Err(AcceleratorError::OutOfMemory { wanted_bytes, budget_bytes });
        }
        while state.used_bytes() + wanted_bytes > budget_bytes {
            state.resident.remove(0);
        }
        state.resident.push(Held { rows: rows.clone(), lists: None });
        Ok(())
    }

    fn evict(&self, rows: &Vectors) {
        let mut state = self.state.lock();
        if let Some(at) = state.at(rows) {
            state.resident.remove(at);
        }
    }

    fn search(
        &self,
        rows: &Vectors,
        batch: &Batch<'_>,
    ) -> Result<Vec<Candidates>, AcceleratorError> {
        let mut state = self.state.lock();
        self.check(&mut state, "the kernel fails")?;
        let at = state.at(rows).ok_or(AcceleratorError::NotResident)?;
        let used = state.resident.remove(at);
        state.resident.push(used);
        if state.happens(self.faults.seed, self.faults.losses) {
            state.is_lost = true;
            state.resident.clear();
            let (device, reason) = (NAME.to_owned(), "it fell off the bus".to_owned());
            return Err(AcceleratorError::Lost { device, reason });
        }
        let queries = batch.queries.chunks_exact(rows.vector_type().row_bytes());
        let mut found: Vec<_> = queries.map(|query| self.candidates(rows, query, batch)).collect();
        for candidates in &mut found {
            if state.happens(self.faults.seed, self.faults.unproven) {
                candidates.beyond = Some(f32::NEG_INFINITY);
            }
        }
        Ok(found)
    }
}

impl IndexWork for SimulatedAccelerator {
    fn train(&self, clustering: &Clustering, cancel: &Cancel) -> Result<Vec<f32>, DeviceWorkError> {
        self.check(&mut self.state.lock(), "training fails")?;
        Ok(clustering.train(cancel)?)
    }

    fn load_lists(&self, rows: &Vectors, ivf: &Ivf) -> Result<(), AcceleratorError> {
        let mut state = self.state.lock();
        self.check(&mut state, "the copy fails")?;
        let at = state.at(rows).ok_or(AcceleratorError::NotResident)?;
        state.resident[at].lists = Some(ivf.centroids().clone());
        Ok(())
    }

    /// As the CPU searches the index.
    fn search_lists(
        &self,
        rows: &Vectors,
        ivf: &Ivf,
        batch: &Batch<'_>,
        probes: usize,
    ) -> Result<Vec<Vec<u32>>, AcceleratorError> {
        let mut state = self.state.lock();
        self.check(&mut state, "the kernel fails")?;
        let lists = state.at(rows).and_then(|at| state.resident[at].lists.as_ref());
        if !lists.is_some_and(|lists| are_same_rows(lists, ivf.centroids())) {
            return Err(AcceleratorError::NotResident);
        }
        let search = Search { allowed: batch.allowed, ..Search::new(batch.k, probes) };
        let (mut scratch, never) = (Scratch::default(), Cancel::never());
        let mut scratch = scratch.lend(|kinds| &mut kinds.ivf);
        let mut found = |query| {
            let found = ivf.search(rows, query, &search, &mut scratch, &never);
            let found = found.expect("nobody stops this search");
            found.neighbors.iter().map(|neighbor| neighbor.row).collect()
        };
        Ok(batch.queries.chunks_exact(rows.vector_type().row_bytes()).map(&mut found).collect())
    }
}
