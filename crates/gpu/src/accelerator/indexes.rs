//! Index work on devices: training, and searching lists.

use super::Devices;
use crate::device::Device;
use crate::kmeans;
use crate::lists::{Probing, search_lists};
use crate::resident::lists::{Lists, taken};
use crate::sources::{Family, Module};
use std::sync::Arc;
use vicinal_index::{
    AcceleratorError, Batch, Clustering, DeviceWorkError, IndexWork, Ivf, Vectors,
};
use vicinal_types::Cancel;

impl<D: Device> IndexWork for Devices<D> {
    /// Runs on the device with the most room. Searches continue between the halves of each round.
    fn train(&self, clustering: &Clustering, cancel: &Cancel) -> Result<Vec<f32>, DeviceWorkError> {
        let slot = self.slots_by_room().into_iter().next().ok_or(AcceleratorError::NotResident)?;
        let bytes = kmeans::taken(slot.device.facts(), clustering).bytes;
        slot.promise_free(bytes)?;
        let trained = kmeans::train(&slot.device, clustering, cancel);
        slot.pool.lock().promised_bytes -= bytes;
        trained.map_err(|error| match error {
            DeviceWorkError::Device(error) => slot.noted(error).into(),
            DeviceWorkError::Stopped(_) => error,
        })
    }

    fn load_lists(&self, rows: &Vectors, ivf: &Ivf) -> Result<(), AcceleratorError> {
        let (slot, resident) = self.find(rows)?;
        if resident.lists_of(ivf).is_some() {
            return Ok(());
        }
        let (kind, lists) = (resident.kind, ivf.lists());
        let taken = taken(slot.device.facts(), kind, &lists)?;
        let module = Module::typed(Family::Ivf, kind.element);
        slot.device.prepare(module).map_err(|error| slot.noted(error))?;
        // Drop the lists of any other index. Their memory is freed once no search uses them.
        let other = resident.lists.lock().take();
        drop(other);
        slot.promise_free(taken.bytes)?;
        let loaded = Lists::load(&slot.device, kind, &lists);
        let mut pool = slot.pool.lock();
        pool.promised_bytes -= taken.bytes;
        match loaded {
            Ok(lists) => {
                let other = resident.lists.lock().replace((Arc::new(lists), taken));
                drop(pool);
                drop(other);
                Ok(())
            }
            Err(error) => {
                drop(pool);
                Err(slot.noted(error))
            }
        }
    }

    /// Results are nearest first by the device's keys.
    fn search_lists(
        &self,
        rows: &Vectors,
        ivf: &Ivf,
        batch: &Batch<'_>,
        probes: usize,
    ) -> Result<Vec<Vec<u32>>, AcceleratorError> {
        let (slot, resident) = self.find(rows)?;
        let lists = resident.lists_of(ivf).ok_or(AcceleratorError::NotResident)?;
        let mut scratch = slot.scratch.lock();
        let probing = Probing { ivf, batch, probes };
        let found = search_lists(&slot.device, &resident, &lists, &probing, &mut scratch);
        found.map_err(|error| slot.noted(error))
    }
}
