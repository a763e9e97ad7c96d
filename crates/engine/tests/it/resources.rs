//! Memory, disk, quotas and the speed of the machine.

mod budgets;
mod cold_data;
mod full_disk;
mod idle;
mod profile;
mod quotas;
