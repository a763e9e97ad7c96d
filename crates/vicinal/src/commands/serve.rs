//! `vicinal serve`.

use rustix::process::{Resource, getrlimit};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use vicinal_config::{Config, Loaded};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal serve                                   defaults; data under ./data
  vicinal serve -c configs/vicinal.yaml
  vicinal serve -c vicinal.yaml --check           check it; show each setting and its origin
  VICINAL_SERVER__ADDRESS=127.0.0.1:9000 vicinal serve
  vicinal serve --cluster-address 10.0.0.1:7880   the first node of a cluster
  vicinal serve --join 10.0.0.1:7880 --token-file token --cluster-address 10.0.0.2:7880";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The configuration file; every setting has a default.
    #[arg(long, short = 'c', value_name = "FILE")]
    config: Option<PathBuf>,

    /// Check the configuration without starting the server. Prints the errors, or all effective
    /// settings as a configuration file.
    #[arg(long)]
    check: bool,

    /// Open the peer port, so that other nodes can reach this one [setting: cluster.address].
    #[arg(long, value_name = "IP:PORT")]
    cluster_address: Option<String>,

    /// Join the cluster of these nodes, given by their gRPC or peer addresses [setting:
    /// cluster.join].
    #[arg(long, value_name = "A,B")]
    join: Vec<String>,

    /// The file with a token of `vicinal cluster invite` [setting: cluster.token_file].
    #[arg(long, value_name = "FILE")]
    token_file: Option<String>,

    /// The file with the secret that all nodes share [setting: cluster.secret_file].
    #[arg(long, value_name = "FILE")]
    secret_file: Option<String>,
}

pub(crate) fn run(args: &Args) -> Result<(), Failure> {
    if cfg!(feature = "jemalloc") && getrlimit(Resource::Data).current.is_some() {
        unmap_freed_memory();
    }
    let flags = [
        ("--cluster-address", "address", args.cluster_address.clone()),
        ("--join", "join", (!args.join.is_empty()).then(|| args.join.join(","))),
        ("--token-file", "token_file", args.token_file.clone()),
        ("--secret-file", "secret_file", args.secret_file.clone()),
    ];
    let given = flags.into_iter().filter_map(|(flag, key, value)| Some((flag, key, value?)));
    let loaded = load(args.config.as_deref(), &given.collect::<Vec<_>>())?;
    if args.check {
        vicinal_server::check(&loaded.config).map_err(|error| Failure::new(error.to_string()))?;
        return output::line(loaded.yaml().trim_end());
    }
    vicinal_server::run(loaded.config, Some(super::demo::sample))
        .map_err(|error| Failure::new(error.to_string()))
}

/// Starts this program anew with an allocator that unmaps what it frees, unless the user has decided that.
///
/// jemalloc keeps the addresses of freed memory, which spares calls. But `ulimit -d` counts them, and a
/// few large requests would use it up. jemalloc reads its options only at the start of a process.
fn unmap_freed_memory() {
    const OPTIONS: &str = "_RJEM_MALLOC_CONF";
    let options = match std::env::var(OPTIONS).unwrap_or_default() {
        given if given.contains("retain:") => return,
        given if given.is_empty() => "retain:false".to_owned(),
        given => format!("retain:false,{given}"),
    };
    let start = |program| {
        Command::new(program).args(std::env::args_os().skip(1)).env(OPTIONS, options).exec()
    };
    let (Ok(error) | Err(error)) = std::env::current_exe().map(start);
    output::note(format_args!(
        "warning: freed memory counts against `ulimit -d`, because the program could not start itself: {error}; set {OPTIONS}=retain:false"
    ));
}

/// The settings that a server started here with this file would use.
pub(super) fn settings(file: Option<&Path>) -> Result<Config, Failure> {
    load(file, &[]).map(|loaded| loaded.config)
}

pub(super) fn load(file: Option<&Path>, flags: &[(&str, &str, String)]) -> Result<Loaded, Failure> {
    // A variable that is not UTF-8 cannot be one of ours.
    let env = std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    Loaded::read_with_flags(file, env, flags).map_err(|error| Failure::new(error.to_string()))
}
