//! The GPUs of a machine, or why searches use none.

use super::super::serve;
use serde_json::{Value, json};
use std::path::Path;
use vicinal_client::{ClientBuilder, proto};
use vicinal_commands::stats;
use vicinal_server::{FoundGpu, find_gpus};
use vicinal_terminal::connection::block_on;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

/// The GPUs to report.
pub(super) enum Gpus {
    /// A server started here would use these.
    Found(Vec<FoundGpu>),
    /// A server uses these.
    InUse(Vec<proto::Gpu>),
    /// No GPUs, with the reason.
    None(String),
}

impl Gpus {
    /// The GPUs that a server would use with this configuration and data directory.
    pub(super) fn here(config: Option<&Path>, data_dir: &Path) -> Result<Self, Failure> {
        let mut config = serve::settings(config)?;
        data_dir.clone_into(&mut config.storage.directory);
        Ok(find_gpus(&config).map_or_else(|none| Self::None(none.to_string()), Self::Found))
    }

    /// The GPUs that a running server uses.
    pub(super) fn of_server(address: &str, client: ClientBuilder) -> Result<Self, Failure> {
        let stats = block_on(async { Ok(client.connect(address).await?.stats().await?) })?;
        if stats.gpus.is_empty() {
            let reason =
                format!("the server at {address} uses none; its log says why at the start");
            return Ok(Self::None(reason));
        }
        Ok(Self::InUse(stats.gpus))
    }

    pub(super) fn json(&self) -> Value {
        let found = |gpu: &FoundGpu| {
            json!({
                "name": gpu.name, "memory_bytes": gpu.memory_bytes,
                "budget_bytes": gpu.budget_bytes, "number": gpu.number, "address": gpu.address,
            })
        };
        let (gpus, reason): (Vec<_>, _) = match self {
            Self::Found(gpus) => (gpus.iter().map(found).collect(), None),
            Self::InUse(gpus) => (gpus.iter().map(stats::gpu_json).collect(), None),
            Self::None(reason) => (Vec::new(), Some(reason)),
        };
        json!({"gpus": gpus, "no_gpu": reason})
    }

    pub(super) fn print(&self) -> Result<(), Failure> {
        match self {
            Self::Found(gpus) => print_found(gpus),
            Self::InUse(gpus) => stats::print_gpus(gpus),
            Self::None(reason) => output::line(format_args!("no GPU: {reason}")),
        }
    }
}

fn print_found(gpus: &[FoundGpu]) -> Result<(), Failure> {
    let mut grid = Grid::new(&[
        ("GPU", Align::Left),
        ("memory", Align::Right),
        ("for rows", Align::Right),
        ("number", Align::Right),
        ("PCI address", Align::Left),
    ]);
    for FoundGpu { number, address, name, memory_bytes, budget_bytes } in gpus {
        let [memory, budget] = [*memory_bytes, *budget_bytes].map(output::bytes);
        grid.row([name.clone(), memory, budget, number.to_string(), address.clone()]);
    }
    grid.print()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gpus_are_there_or_there_is_a_reason() {
        let (name, address) = ("a GPU".to_owned(), "0000:3B:00.0".to_owned());
        let gpu = FoundGpu { number: 1, address, name, memory_bytes: 100, budget_bytes: 80 };
        let expected = json!({
            "name": "a GPU", "memory_bytes": 100, "budget_bytes": 80, "number": 1,
            "address": "0000:3B:00.0",
        });
        let expected = json!({"gpus": [expected], "no_gpu": null});
        assert_eq!(Gpus::Found(vec![gpu]).json(), expected);
        let gpu = proto::Gpu { name: "a GPU".to_owned(), used_bytes: 7, ..Default::default() };
        assert_eq!(Gpus::InUse(vec![gpu]).json()["gpus"][0]["used_bytes"], 7);
        let none = Gpus::None("there is no driver".to_owned()).json();
        assert_eq!(none, json!({"gpus": [], "no_gpu": "there is no driver"}));
    }
}
