//! `vicinal machine`, and the output it shares with `vicinal calibrate`.

mod gpus;

use gpus::Gpus;
use serde::Serialize;
use std::path::PathBuf;
use vicinal_planner::{KernelTime, MachineProfile};
use vicinal_server::{Measured, machine_figures};
use vicinal_storage::FileDisk;
use vicinal_terminal::credentials::Credentials;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal machine --data-dir data
  vicinal machine --data-dir /var/lib/vicinal --json
  vicinal machine --data-dir data --address 127.0.0.1:7878    the data on its GPUs

The times are those of one idle core. They come from the file MACHINE in the data directory.
A server writes it soon after its first start, and again when the CPU, the number of cores or
the instruction set changes. `vicinal calibrate` measures again.

The GPUs are those that a server on this machine would use, given its `gpu` settings. With
--address, they are those of a running server, with the data that they hold.";

/// The dimensions that times are shown for.
const DIMS: [u32; 4] = [64, 256, 768, 1536];

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The data directory (`storage.directory`). Its server may be running or stopped.
    #[arg(long, value_name = "DIR")]
    data_dir: PathBuf,

    /// The server's configuration file.
    #[arg(long, short = 'c', value_name = "FILE", conflicts_with = "address")]
    config: Option<PathBuf>,

    /// The gRPC address of a running server, to show the data on its GPUs.
    #[arg(long, short = 'A', value_name = "HOST:PORT")]
    address: Option<String>,

    #[command(flatten)]
    credentials: Credentials,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// The measurements, followed by the GPUs.
#[derive(Serialize)]
struct WithGpus<'a> {
    #[serde(flatten)]
    measured: &'a Measured,
    #[serde(flatten)]
    gpus: serde_json::Value,
}

pub(crate) fn run(args: &Args) -> Result<(), Failure> {
    let measured = &machine_figures(&FileDisk, &args.data_dir)?;
    let gpus = match &args.address {
        Some(address) => Gpus::of_server(address, args.credentials.builder()?)?,
        None => Gpus::here(args.config.as_deref(), &args.data_dir)?,
    };
    if args.json {
        return output::json(&WithGpus { measured, gpus: gpus.json() });
    }
    show(measured, output::Form::Text)?;
    output::line("")?;
    gpus.print()
}

/// Prints measurements as tables, or as the JSON stored in the file.
pub(crate) fn show(measured: &Measured, form: output::Form) -> Result<(), Failure> {
    if form == output::Form::Json {
        return output::json(measured);
    }
    let (machine, percent) = (&measured.machine, measured.spread * 100.0);
    output::line(format_args!(
        "{}, {} cores, {} kernels, last cache {}",
        machine.cpu,
        machine.cores,
        machine.isa,
        output::bytes(machine.last_cache_bytes)
    ))?;
    let state = if measured.is_disturbed() { "BUSY" } else { "at rest" };
    let seconds = measured.took_millis as f64 / 1e3;
    output::line(format_args!(
        "measured in {seconds:.1} s; the machine was {state}: repetitions {percent:.1} % above the fastest"
    ))?;
    for note in &measured.notes {
        output::line(format_args!("note: {note}"))?;
    }
    output::line("")?;
    kernels(&measured.profile)?;
    output::line("")?;
    others(&measured.profile)
}

/// Prints one row per distance kernel.
fn kernels(profile: &MachineProfile) -> Result<(), Failure> {
    let headers = DIMS.map(|dim| format!("{dim} dims"));
    let mut columns = vec![("comparing, in cache", Align::Left)];
    columns.extend(headers.iter().map(|header| (header.as_str(), Align::Right)));
    columns.push(("line", Align::Left));
    let mut grid = Grid::new(&columns);
    for KernelTime { element, metric, time } in profile.kernels {
        let mut cells = vec![format!("{element} {metric}")];
        cells.extend(DIMS.map(|dim| shown(time.nanos(f64::from(dim)))));
        cells.push(format!("{:.2} + {:.4} a dimension", time.base_nanos, time.unit_nanos));
        grid.row(cells);
    }
    grid.print()
}

fn others(profile: &MachineProfile) -> Result<(), Failure> {
    let MachineProfile { memory, disk, hand_off_nanos, .. } = profile;
    let scattered = |bytes: f64| shown(memory.scattered.nanos(bytes));
    let measured = |nanos: Option<f64>| nanos.map_or_else(|| "not measured".to_owned(), shown);
    let rows = [
        ("memory in a row, 1 KiB", shown(memory.sequential_byte_nanos * 1024.0)),
        (
            "the same by all search threads of a node",
            measured(memory.together_byte_nanos.map(|nanos| nanos * 1024.0)),
        ),
        ("memory, one read after the other", shown(memory.dependent_nanos)),
        ("vector here and there, 64 bytes", scattered(64.0)),
        ("vector here and there, 3 KiB", scattered(3072.0)),
        ("page of a file, in memory", shown(disk.cached_page_nanos)),
        ("page of a file, from the disk", measured(disk.read_page_nanos)),
        ("the same, several at once", measured(disk.together_page_nanos)),
        ("the same, many in a row", measured(disk.next_page_nanos)),
        ("task to a search thread that sleeps", shown(*hand_off_nanos)),
    ];
    let mut grid = Grid::new(&[("other", Align::Left), ("time", Align::Right)]);
    rows.into_iter().for_each(|(what, time)| grid.row([what.to_owned(), time]));
    grid.print()
}

/// A time in the unit that fits it.
fn shown(nanos: f64) -> String {
    match nanos {
        ..1_000.0 => format!("{nanos:.1} ns"),
        ..1_000_000.0 => format!("{:.1} µs", nanos / 1e3),
        _ => format!("{:.1} ms", nanos / 1e6),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_have_the_unit_that_fits() {
        let times = [0.04, 999.0, 1_000.0, 48_602.0, 2_500_000.0].map(shown);
        assert_eq!(times, ["0.0 ns", "999.0 ns", "1.0 µs", "48.6 µs", "2.5 ms"]);
    }
}
