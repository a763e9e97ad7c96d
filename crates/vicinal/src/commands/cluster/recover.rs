//! `vicinal cluster recover`.

use serde_json::json;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use vicinal_server::{GroupRecovery, Recovery, Survey, check_unheard};
use vicinal_storage::{Disk, FileDisk, read_file, replace_file};
use vicinal_terminal::connection::block_on;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};
use vicinal_types::{GroupId, NodeId};

pub(super) const EXAMPLES: &str = "\
Examples:
  vicinal cluster recover --data-dir data                  shows what would be lost
  vicinal cluster recover --data-dir data --accept-loss    this node goes on alone

With survivors on several machines, write a survey on each and copy them all to each:
  vicinal cluster recover --data-dir data --write-survey node-2.json
  vicinal cluster recover --data-dir data --survey node-2.json --survey node-5.json --accept-loss

Use this only if a majority of the nodes will never come back. Stop all survivors first. Every node
that you do not name is given up, and can only join again with an empty data directory.";

#[derive(Debug, clap::Args)]
pub(crate) struct RecoverArgs {
    /// The data directory of a stopped survivor. Repeat it for others on this machine.
    #[arg(long, value_name = "DIR", required = true)]
    data_dir: Vec<PathBuf>,

    /// Only write the node's survey to this file. It holds the cluster's secrets.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["survey", "accept_loss", "json"])]
    write_survey: Option<PathBuf>,

    /// The survey of a survivor. Name those of all survivors, with this machine's own.
    #[arg(long, value_name = "FILE")]
    survey: Vec<PathBuf>,

    /// Give up all other nodes and change the data directories. Without it, nothing is changed.
    #[arg(long)]
    accept_loss: bool,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

pub(super) fn run(args: &RecoverArgs) -> Result<(), Failure> {
    let disk: Arc<dyn Disk> = Arc::new(FileDisk);
    let own = args.data_dir.iter().map(|directory| Survey::of(&disk, directory));
    let own = own.collect::<Result<Vec<_>, _>>()?;
    if let Some(path) = &args.write_survey {
        return write_survey(path, &own);
    }
    let given = args.survey.iter().map(|path| read_survey(path)).collect::<Result<Vec<_>, _>>()?;
    let is_given = |node: &NodeId| given.is_empty() || given.iter().any(|of| of.node() == *node);
    if let Some(node) = own.iter().map(Survey::node).find(|node| !is_given(node)) {
        return Err(Failure::new(format!(
            "the survey of node {node} is missing; name the same surveys on every machine, with its own"
        )));
    }
    let recovery = Recovery::plan(if given.is_empty() { own } else { given })?;
    if !args.json {
        print_plan(&recovery)?;
    }
    if args.accept_loss {
        block_on(async { Ok(check_unheard(&recovery).await?) })?;
        args.data_dir.iter().try_for_each(|directory| recovery.apply(&disk, directory))?;
    }
    if args.json {
        return print_json(&recovery, args);
    }
    output::line(match (args.accept_loss, recovery.survivors.len() > args.data_dir.len()) {
        (false, _) => "nothing was changed; add --accept-loss to go on like this",
        (true, true) => "recovered; do the same on the other survivors, then start them all",
        (true, false) => "recovered; start the survivors",
    })
}

fn write_survey(path: &Path, surveys: &[Survey]) -> Result<(), Failure> {
    let [survey] = surveys else {
        return Err(Failure::new("a survey is of one node; name one --data-dir"));
    };
    let bytes = serde_json::to_vec(survey).expect("a survey is always JSON");
    replace_file(&FileDisk, path, &bytes).map_err(|error| {
        Failure::new(format!("{} cannot be written: {}", path.display(), error.into_source()))
    })?;
    output::line(format_args!("the survey of node {} is in {}", survey.node(), path.display()))
}

fn read_survey(path: &Path) -> Result<Survey, Failure> {
    let name = path.display();
    let bytes = read_file(&FileDisk, path)
        .map_err(|error| Failure::new(format!("{name} cannot be read: {error}")))?;
    serde_json::from_slice(&bytes).map_err(|error| {
        Failure::new(format!("{name} is no survey ({error}); write one with --write-survey"))
    })
}

fn print_plan(recovery: &Recovery) -> Result<(), Failure> {
    let mut grid = Grid::new(&[
        ("group", Align::Right),
        ("of", Align::Left),
        ("node", Align::Right),
        ("term", Align::Right),
        ("index", Align::Right),
        ("voters", Align::Left),
        ("learners", Align::Left),
        ("may be lost", Align::Left),
    ]);
    for group in &recovery.groups {
        let places = group.replicas.iter().map(|of| {
            let [node, term, index] = [of.node.0, of.term, of.index].map(|it| it.to_string());
            [node, term, index, listed(&of.voters), listed(&of.learners)]
        });
        let none = group.replicas.is_empty().then(|| ["-"; 5].map(str::to_owned));
        // Only a group's first line names it.
        let mut head = Some([group.group.to_string(), owner(group), group.loss()]);
        for place in places.chain(none) {
            let [number, owner, loss] = head.take().unwrap_or_default();
            grid.row([number, owner].into_iter().chain(place).chain([loss]));
        }
    }
    grid.print()?;
    output::line("")?;
    output::line(format_args!("nodes that go on: {}", listed(&recovery.survivors)))?;
    output::line(format_args!("nodes given up:   {}", listed(&recovery.lost_nodes)))
}

fn print_json(recovery: &Recovery, args: &RecoverArgs) -> Result<(), Failure> {
    let group = |of: &GroupRecovery| {
        let replicas = of.replicas.iter().map(|of| {
            json!({
                "node_id": of.node, "term": of.term, "index": of.index,
                "voters": of.voters, "learners": of.learners,
            })
        });
        let (database, collection) = of.collection.clone().unzip();
        json!({
            "group": of.group, "database": database, "collection": collection,
            "replicas": replicas.collect::<Vec<_>>(), "fate": of.fate, "may_be_lost": of.loss(),
        })
    };
    output::json(&json!({
        "survivors": recovery.survivors, "lost_nodes": recovery.lost_nodes,
        "groups": recovery.groups.iter().map(group).collect::<Vec<_>>(),
        "is_applied": args.accept_loss,
    }))
}

fn owner(group: &GroupRecovery) -> String {
    match &group.collection {
        Some((database, name)) => format!("{database}/{name}"),
        None if group.group == GroupId::CATALOGUE => "the catalogue".to_owned(),
        None => "?".to_owned(),
    }
}

fn listed(nodes: &[NodeId]) -> String {
    if nodes.is_empty() {
        return "-".to_owned();
    }
    nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ")
}
