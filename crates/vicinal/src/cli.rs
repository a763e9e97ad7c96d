//! The commands and their help.

use crate::commands::{audit, calibrate, cluster, demo, doctor, machine, serve, size, verify};
use clap::error::{ContextKind, ContextValue};
use clap::{CommandFactory as _, FromArgMatches as _};
use vicinal_admin::access::{keys, roles, users, whoami};
use vicinal_admin::{profile, slow, snapshot, store, top, warm};
use vicinal_commands::{
    aggregate, alias, analyze, apply, changes, clone, count, databases, delete, describe, drop,
    embed, erase, eval, explain, export, flush, get, health, history, list, rename, scroll, search,
    standby, stats, sync, tenants, undo, undrop, update,
};
use vicinal_import::{import, inspect};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

/// Vicinal: a vector similarity search database server.
#[derive(Debug, clap::Parser)]
#[command(name = "vicinal", version, max_term_width = 100, after_help = EXAMPLES)]
pub(crate) struct Cli {
    #[command(subcommand)]
    command: Command,
}

const EXAMPLES: &str = "\
Examples:
  vicinal demo                                        see it work, in half a minute
  vicinal serve -c configs/vicinal.yaml               start a server
  vicinal import -c words --metric cosine words.parquet
  vicinal search -c words --id 42 -k 5
  vicinal help import                                 all flags of a command";

const COMPLETIONS_EXAMPLES: &str = "\
Examples:
  vicinal completions bash        save it as ~/.local/share/bash-completion/completions/vicinal
  vicinal completions zsh         save it as _vicinal in a folder of $fpath
  vicinal completions fish        save it as ~/.config/fish/completions/vicinal.fish";

/// The headings of the help, each with its commands.
const GROUPS: [(&str, &[&str]); 9] = [
    ("Start", &["demo", "serve", "completions"]),
    (
        "Collections",
        &[
            "apply",
            "list",
            "describe",
            "tenants",
            "alias",
            "rename",
            "flush",
            "warm",
            "drop",
            "databases",
        ],
    ),
    ("Write", &["import", "inspect", "update", "embed", "delete"]),
    (
        "Read",
        &["search", "explain", "eval", "analyze", "get", "scroll", "count", "aggregate", "export"],
    ),
    ("History", &["history", "changes", "undo", "undrop", "clone", "erase"]),
    ("Watch", &["health", "stats", "top", "slow", "doctor", "profile"]),
    ("Operate", &["snapshot", "sync", "standby", "store", "cluster", "verify"]),
    ("Access", &["whoami", "users", "keys", "roles", "audit"]),
    ("Measure", &["size", "tune", "bench", "machine", "calibrate"]),
];

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Run the server.
    #[command(after_help = serve::EXAMPLES)]
    Serve(serve::Args),

    /// Start a server, load real data, search it, show recall and latency, clean up.
    #[command(after_help = demo::EXAMPLES)]
    Demo(demo::Args),

    /// Create or update a collection from a YAML file.
    #[command(after_help = apply::EXAMPLES)]
    Apply(apply::Args),

    /// Load files or another database: Parquet, CSV, Postgres, Qdrant and others.
    #[command(after_help = import::EXAMPLES)]
    Import(import::Args),

    /// Show the columns and bad rows that an import would find in files. It needs no server.
    #[command(after_help = inspect::EXAMPLES)]
    Inspect(inspect::Args),

    /// Write a collection to Parquet, CSV, JSON Lines or Excel, as it is at one moment.
    #[command(after_help = export::EXAMPLES)]
    Export(export::Args),

    /// Run a vector, full-text or hybrid search.
    #[command(after_help = search::EXAMPLES)]
    Search(search::Args),

    /// Show a search's query plan, its time and its expected recall.
    #[command(after_help = explain::EXAMPLES)]
    Explain(explain::Args),

    /// Compare the quality of full-text, vector and hybrid search on your own queries.
    #[command(after_help = eval::EXAMPLES)]
    Eval(eval::Args),

    /// Show the words that a text index makes of a text.
    #[command(after_help = analyze::EXAMPLES)]
    Analyze(analyze::Args),

    /// Read rows by id.
    #[command(after_help = get::EXAMPLES)]
    Get(get::Args),

    /// List the rows of a collection, optionally sorted by a column.
    #[command(after_help = scroll::EXAMPLES)]
    Scroll(scroll::Args),

    /// Count the rows of a collection.
    #[command(after_help = count::EXAMPLES)]
    Count(count::Args),

    /// Group rows by value, and compute counts and other aggregates.
    #[command(after_help = aggregate::EXAMPLES)]
    Aggregate(aggregate::Args),

    /// Set columns of rows by id or by a filter.
    #[command(after_help = update::EXAMPLES)]
    Update(update::Args),

    /// Fill a vector column from texts, with a model of the server.
    #[command(after_help = embed::EXAMPLES)]
    Embed(embed::Args),

    /// Delete rows by id or by a filter.
    #[command(after_help = delete::EXAMPLES)]
    Delete(delete::Args),

    /// Show a collection: its rows, size, state and columns.
    #[command(after_help = describe::EXAMPLES)]
    Describe(describe::Args),

    /// List the collections of a database.
    #[command(after_help = list::EXAMPLES)]
    List(list::Args),

    /// List the tenants of a collection with a shard key, or drop one.
    #[command(after_help = tenants::EXAMPLES)]
    Tenants(tenants::Args),

    /// Manage aliases, which are extra names that you can move to another collection.
    #[command(subcommand, alias = "aliases", after_help = alias::EXAMPLES)]
    Alias(alias::Command),

    /// Give a collection another name, or move it to another database.
    #[command(after_help = rename::EXAMPLES)]
    Rename(rename::Args),

    /// Create, list and drop databases.
    #[command(subcommand, after_help = databases::EXAMPLES)]
    Databases(databases::Command),

    /// Drop a collection with its rows and aliases, or one column.
    #[command(after_help = drop::EXAMPLES)]
    Drop(drop::Args),

    /// Show how far back you can undo, what was dropped, and large deletes and updates.
    #[command(after_help = history::EXAMPLES)]
    History(history::Args),

    /// Print the rows that were written and deleted, as JSON Lines.
    #[command(after_help = changes::EXAMPLES)]
    Changes(changes::Args),

    /// Replicate a Postgres table (change data capture) or another cluster.
    #[command(after_help = sync::EXAMPLES)]
    Sync(sync::Args),

    /// Show a standby, promote it, or switch the two sites over.
    #[command(subcommand, after_help = standby::EXAMPLES)]
    Standby(standby::Command),

    /// Take back a write, or all writes since a moment.
    #[command(after_help = undo::EXAMPLES)]
    Undo(undo::Args),

    /// Bring back a dropped collection or column.
    #[command(after_help = undrop::EXAMPLES)]
    Undrop(undrop::Args),

    /// Make a writable copy of a collection, as it is or as it was.
    #[command(after_help = clone::EXAMPLES)]
    Clone(clone::Args),

    /// Remove deleted rows and drops from all disks and the store, for good.
    #[command(after_help = erase::EXAMPLES)]
    Erase(erase::Args),

    /// Seal the growing segments, and optionally wait for their indexes.
    #[command(after_help = flush::EXAMPLES)]
    Flush(flush::Args),

    /// Load a collection from object storage (`tier: far`) into the caches of its nodes.
    #[command(after_help = warm::EXAMPLES)]
    Warm(warm::Args),

    /// Verify the data in object storage, or claim the bucket for this cluster.
    #[command(subcommand, after_help = store::EXAMPLES)]
    Store(store::Command),

    /// Show the server's resource use: memory by component, log, collections.
    #[command(after_help = stats::EXAMPLES)]
    Stats(stats::Args),

    /// Show rates, latencies and resources, live or of the last day.
    #[command(after_help = top::EXAMPLES)]
    Top(top::Args),

    /// Show the last slow requests, with their plans.
    #[command(after_help = slow::EXAMPLES)]
    Slow(slow::Args),

    /// Diagnose faults and slow requests, with advice and its predicted gain.
    #[command(after_help = doctor::EXAMPLES)]
    Doctor(doctor::Args),

    /// Show where a node spends its CPU time or memory, with a flame graph, or what it works on.
    #[command(after_help = profile::EXAMPLES)]
    Profile(profile::Args),

    /// Check whether a server is ready to serve.
    #[command(after_help = health::EXAMPLES)]
    Health(health::Args),

    /// Back up collections to a directory or a bucket, and restore them.
    #[command(after_help = snapshot::EXAMPLES)]
    Snapshot(snapshot::Args),

    /// Add, drain and remove nodes, show their state, and hold or raise the feature level.
    #[command(subcommand, after_help = cluster::EXAMPLES)]
    Cluster(cluster::Command),

    /// Add, change and list users.
    #[command(subcommand, after_help = users::EXAMPLES)]
    Users(users::Command),

    /// Make, limit, rotate and list the keys of programs.
    #[command(subcommand, after_help = keys::EXAMPLES)]
    Keys(keys::Command),

    /// Give rights to roles, on all rows or on some.
    #[command(subcommand, after_help = roles::EXAMPLES)]
    Roles(roles::Command),

    /// Show who you are to the server, and your rights.
    #[command(after_help = whoami::EXAMPLES)]
    Whoami(whoami::Args),

    /// Check the audit log.
    #[command(subcommand, after_help = audit::EXAMPLES)]
    Audit(audit::Command),

    /// Check the files of a collection on a running server, or a stopped server's directory.
    #[command(after_help = verify::EXAMPLES)]
    Verify(verify::Args),

    /// Show the machine speed measurements used to plan searches.
    #[command(after_help = machine::EXAMPLES)]
    Machine(machine::Args),

    /// Measure this machine's speed for a stopped server's data directory.
    #[command(after_help = calibrate::EXAMPLES)]
    Calibrate(calibrate::Args),

    /// Forecast the memory, disk and speed of a collection before loading it.
    #[command(after_help = size::EXAMPLES)]
    Size(size::Args),

    /// Find the best index parameters for a collection or a file of vectors.
    #[command(after_help = vicinal_tune::EXAMPLES)]
    Tune(vicinal_tune::Args),

    /// Measure an index in process, or a server under load.
    #[command(after_help = vicinal_bench::EXAMPLES)]
    Bench(vicinal_bench::Args),

    /// Print a script that lets a shell complete commands and flags.
    #[command(after_help = COMPLETIONS_EXAMPLES)]
    Completions {
        /// The shell.
        #[arg(ignore_case = true)]
        shell: clap_complete::Shell,
    },
}

/// The template of the help, with the commands in their groups. clap has one heading for all.
fn grouped_help(all: &clap::Command) -> String {
    let style = all.get_styles().get_header();
    let groups = GROUPS.map(|(heading, names)| {
        let commands = names.iter().filter_map(|name| {
            Some(clap::Command::new(*name).about(all.find_subcommand(name)?.get_about()?.clone()))
        });
        let group = clap::Command::new(heading).disable_help_subcommand(true).max_term_width(100);
        let list = group.subcommands(commands).help_template("\n{subcommands}").render_help();
        format!("{style}{heading}:{style:#}\n{}", list.ansi())
    });
    let groups = groups.join("\n");
    format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{groups}\n{style}Options:{style:#}\n{{options}}{{after-help}}"
    )
}

fn completions(shell: clap_complete::Shell) -> Result<(), Failure> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Cli::command(), "vicinal", &mut script);
    output::line(String::from_utf8_lossy(&script).trim_end())
}

impl Cli {
    /// Reads the arguments. Ends the process after a help or a wrong usage.
    pub(crate) fn from_arguments() -> Self {
        let command = Self::command();
        let template = grouped_help(&command);
        let matches = command
            .help_template(template)
            .try_get_matches()
            .unwrap_or_else(|error| without_urls(error).exit());
        Self::from_arg_matches(&matches).unwrap_or_else(|error| error.exit())
    }

    pub(crate) fn run(self) -> Result<(), Failure> {
        match self.command {
            Command::Serve(args) => serve::run(&args),
            Command::Demo(args) => demo::run(&args),
            Command::Apply(args) => apply::run(&args),
            Command::Import(args) => import::run(&args),
            Command::Inspect(args) => inspect::run(&args),
            Command::Export(args) => export::run(&args),
            Command::Search(args) => search::run(&args),
            Command::Explain(args) => explain::run(&args),
            Command::Eval(args) => eval::run(&args),
            Command::Analyze(args) => analyze::run(&args),
            Command::Get(args) => get::run(&args),
            Command::Scroll(args) => scroll::run(&args),
            Command::Count(args) => count::run(&args),
            Command::Aggregate(args) => aggregate::run(&args),
            Command::Update(args) => update::run(&args),
            Command::Embed(args) => embed::run(&args),
            Command::Delete(args) => delete::run(&args),
            Command::Describe(args) => describe::run(&args),
            Command::List(args) => list::run(&args),
            Command::Tenants(args) => tenants::run(&args),
            Command::Alias(command) => alias::run(&command),
            Command::Rename(args) => rename::run(&args),
            Command::Databases(command) => databases::run(&command),
            Command::Completions { shell } => completions(shell),
            Command::Drop(args) => drop::run(&args),
            Command::History(args) => history::run(&args),
            Command::Changes(args) => changes::run(&args),
            Command::Sync(args) => sync::run(&args),
            Command::Standby(command) => standby::run(&command),
            Command::Undo(args) => undo::run(&args),
            Command::Undrop(args) => undrop::run(&args),
            Command::Clone(args) => clone::run(&args),
            Command::Erase(args) => erase::run(&args),
            Command::Flush(args) => flush::run(&args),
            Command::Warm(args) => warm::run(&args),
            Command::Store(command) => store::run(&command),
            Command::Stats(args) => stats::run(&args),
            Command::Top(args) => top::run(&args),
            Command::Slow(args) => slow::run(&args),
            Command::Doctor(args) => doctor::run(&args),
            Command::Profile(args) => profile::run(&args),
            Command::Health(args) => health::run(&args),
            Command::Users(args) => users::run(&args),
            Command::Keys(args) => keys::run(&args),
            Command::Roles(args) => roles::run(&args),
            Command::Whoami(args) => whoami::run(&args),
            Command::Audit(args) => audit::run(&args),
            Command::Verify(args) => verify::run(&args),
            Command::Snapshot(args) => snapshot::run(&args),
            Command::Cluster(args) => cluster::run(&args),
            Command::Machine(args) => machine::run(&args),
            Command::Calibrate(args) => calibrate::run(&args),
            Command::Size(args) => size::run(&args),
            Command::Tune(args) => vicinal_tune::run(&args),
            Command::Bench(args) => vicinal_bench::run(&args, vicinal_server::held_bytes),
        }
    }
}

/// A URL in the wrong place may hold a password.
fn without_urls(mut error: clap::Error) -> clap::Error {
    for kind in [ContextKind::InvalidArg, ContextKind::InvalidValue, ContextKind::InvalidSubcommand]
    {
        let text = error.get(kind).map(ToString::to_string).unwrap_or_default();
        if let Some((scheme, _)) = text.split_once("://") {
            error.insert(kind, ContextValue::String(format!("{scheme}://…")));
        }
    }
    error
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Every command with its full name, leaves only.
    fn leaves(command: &clap::Command, path: &str) -> Vec<(String, clap::Command)> {
        let mut found = Vec::new();
        for sub in command.get_subcommands() {
            let path = format!("{path} {}", sub.get_name());
            if sub.has_subcommands() {
                found.extend(leaves(sub, &path));
            } else {
                found.push((path, sub.clone()));
            }
        }
        found
    }

    #[test]
    fn every_command_is_in_one_group_of_the_help() {
        let all = Cli::command();
        let mut names: Vec<_> = all.get_subcommands().map(clap::Command::get_name).collect();
        let mut grouped = GROUPS.map(|(_, names)| names).concat();
        names.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, names);
    }

    #[test]
    fn flags_do_not_contradict_each_other() {
        Cli::command().debug_assert();
    }

    #[test]
    fn every_command_shows_an_example_of_itself() {
        for (path, command) in leaves(&Cli::command(), "vicinal") {
            let examples = command.get_after_help().map(ToString::to_string).unwrap_or_default();
            assert!(examples.starts_with("Examples:\n"), "{path}: {examples:?}");
            assert!(examples.contains(&path), "{path}: {examples:?}");
        }
    }

    /// Splits a line like a shell: quoted text is one word. Two spaces begin a comment.
    fn words(line: &str) -> Vec<String> {
        let command = line.split("  ").next().unwrap_or_default();
        let mut words = vec![String::new()];
        let mut is_quoted = false;
        for letter in command.chars() {
            match letter {
                '\'' => is_quoted = !is_quoted,
                ' ' if !is_quoted => words.push(String::new()),
                _ => words.last_mut().expect("never empty").push(letter),
            }
        }
        words
    }

    #[test]
    fn every_example_parses() {
        for (path, command) in leaves(&Cli::command(), "vicinal") {
            let examples = command.get_after_help().map(ToString::to_string).unwrap_or_default();
            for line in examples.lines().map(str::trim).filter(|line| line.starts_with("vicinal")) {
                let parsed = Cli::command().try_get_matches_from(words(line));
                assert!(parsed.is_ok(), "{path}: `{line}`: {}", parsed.unwrap_err());
            }
        }
    }
}
