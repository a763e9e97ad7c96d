//! Measures the peak read and multiply throughput of a device.

use crate::arguments::{MultiplyArgs, ReadArgs};
use crate::device::{Buffer, Device};
use crate::launch::{BLOCK_THREADS, ceiling_multiply, ceiling_read};
use crate::resident::Resident;
use std::sync::Arc;
use vicinal_index::AcceleratorError;
use zerocopy::IntoBytes;

/// Products of two tiles that a warp makes in a round.
const PRODUCTS: u64 = 8;

/// Multiplications and additions of one tile product per row element: 16 rows by 8 columns.
const TILE_FLOPS: u64 = 2 * 16 * 8;

/// Reads all rows `times` times and returns the number of bytes read.
pub(crate) fn read<D: Device>(
    device: &Arc<D>,
    resident: &Resident<D>,
    times: u32,
) -> Result<u64, AcceleratorError> {
    let launch = ceiling_read(device.facts(), resident.kind.element);
    let out = Buffer::new(device, (launch.grid.0 * BLOCK_THREADS) as usize * 4)?;
    let bytes = u64::from(resident.vectors.len()) * resident.kind.pitch() as u64;
    let args = ReadArgs { quads: resident.rows.address(), out: out.address(), count: bytes / 16 };
    for _ in 0..times {
        // SAFETY: the rows have the stated size, in whole quads, and the output has a word per
        // thread. Both stay allocated until the download below.
        unsafe { device.launch(&launch, args.as_bytes())? };
    }
    out.download(0, &mut [0; 4])?;
    Ok(bytes * u64::from(times))
}

/// Runs `rounds` rounds of tensor core products in the rows' element type. Returns the number of
/// multiplications and additions.
pub(crate) fn multiply<D: Device>(
    device: &Arc<D>,
    resident: &Resident<D>,
    rounds: u32,
) -> Result<u64, AcceleratorError> {
    let launch = ceiling_multiply(device.facts(), resident.kind.element);
    let out = Buffer::new(device, (launch.grid.0 * BLOCK_THREADS) as usize * 4)?;
    // Use the first word of the rows, because zeros would make the device unrealistically fast.
    let args =
        MultiplyArgs { operand: resident.rows.address(), out: out.address(), rounds, padding: 0 };
    // SAFETY: there is a row, and a word for each thread; both stay until the download.
    unsafe { device.launch(&launch, args.as_bytes())? };
    out.download(0, &mut [0; 4])?;
    let warps = u64::from(launch.grid.0) * u64::from(BLOCK_THREADS / 32);
    let elements = 32 / resident.kind.element_bytes() as u64;
    Ok(warps * u64::from(rounds) * PRODUCTS * TILE_FLOPS * elements)
}
