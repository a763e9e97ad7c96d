//! `vicinal serve`.

use rustix::process::{Resource, getrlimit};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use vicinal_config::{Config, Flag, Loaded};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal serve                                   defaults; data under ./data
  vicinal serve --model mini=Xenova/all-MiniLM-L6-v2   also search by meaning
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

    /// Run an embedding model or a reranker under this name. SOURCE is a folder, or a name on the
    /// Hugging Face hub, which is downloaded once. It can be repeated [setting: models.NAME.source].
    #[arg(long, value_name = "NAME=SOURCE", value_parser = parse_model)]
    model: Vec<NamedModel>,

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

#[derive(Clone, Debug)]
struct NamedModel {
    name: String,
    source: String,
}

fn parse_model(text: &str) -> Result<NamedModel, String> {
    let (name, source) = text
        .split_once('=')
        .map(|(name, source)| (name.trim(), source.trim()))
        .filter(|(name, source)| !name.is_empty() && !source.is_empty())
        .ok_or("give a name of your choice and a source, as in mini=Xenova/all-MiniLM-L6-v2")?;
    if name.contains("__") || name.ends_with('_') {
        return Err("a name here has no two underscores in a row, and none at its end".to_owned());
    }
    Ok(NamedModel { name: name.to_owned(), source: source.to_owned() })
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
    let mut given = Vec::from_iter(flags.into_iter().filter_map(|(name, key, value)| {
        Some(Flag { name, section: "cluster", key: key.to_owned(), value: value? })
    }));
    for NamedModel { name, source } in &args.model {
        let key = format!("{name}__source");
        if given.iter().any(|flag| flag.key == key) {
            return Err(Failure::new(format!(
                "--model names `{name}` twice; give each its own name"
            )));
        }
        given.push(Flag { name: "--model", section: "models", key, value: source.clone() });
    }
    let loaded = load(args.config.as_deref(), &given)?;
    if !cfg!(feature = "inference") && loaded.config.models.values().any(|it| it.is_local()) {
        return Err(Failure::new(
            "this program was built without the feature `inference`, and runs no model; take that of `make build`",
        ));
    }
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

pub(super) fn load(file: Option<&Path>, flags: &[Flag]) -> Result<Loaded, Failure> {
    // A variable that is not UTF-8 cannot be one of ours.
    let env = std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    Loaded::read_with_flags(file, env, flags).map_err(|error| Failure::new(error.to_string()))
}
