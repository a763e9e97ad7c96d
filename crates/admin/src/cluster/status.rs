//! `vicinal cluster status`.

use super::collections;
use super::flags::Args;
use super::waiting::Patience;
use serde_json::{Value, json};
use vicinal_client::proto::{
    BrokenLink, ClusterNode, FeatureLevel, MoveStatus, NodeState, ReplicaRole, ReplicaStatus,
    ShardStatus, Shortage, StatusResponse,
};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};
use vicinal_types::node_name;

pub(super) const EXAMPLES: &str = "\
Examples:
  vicinal cluster status
  vicinal cluster status --json
  vicinal cluster status --wait whole --nodes 3 --timeout 5min

A cluster is whole when every shard has a leader and all of its replicas, and nothing moves.";

#[derive(Debug, clap::Args)]
pub struct StatusArgs {
    /// First wait until the cluster is in this state.
    #[arg(long, value_name = "STATE")]
    wait: Option<Goal>,

    /// With --wait: also wait until at least this many nodes are up.
    #[arg(long, value_name = "N", requires = "wait")]
    nodes: Option<usize>,

    #[command(flatten)]
    patience: Patience,

    /// Also show how many indexes each node has built and fetched.
    #[arg(long)]
    builds: bool,

    #[command(flatten)]
    common: Args,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Goal {
    Whole,
}

pub(super) async fn run(args: &StatusArgs) -> Result<(), Failure> {
    let client = args.common.connection.connect().await?;
    let status = match args.wait {
        Some(Goal::Whole) => {
            let obstacle = |status: &_| lack(status, args.nodes.unwrap_or(0));
            args.patience.until(|| client.cluster_status(), obstacle).await?
        }
        None => client.cluster_status().await?,
    };
    let scaled = collections::ask(&client, &status).await;
    if args.common.json {
        let mut object = json_of(&status);
        object["scaling"] = collections::json_of(&scaled);
        return output::json(&object);
    }
    if status.nodes.iter().all(|node| node.peer_address.is_empty()) {
        print_lone_node(&status)?;
        shortages(&status).try_for_each(output::line)?;
    } else {
        print_tables(&status)?;
    }
    store_troubles(&status).try_for_each(output::line)?;
    collections::print(&scaled)?;
    if args.builds {
        print_builds(&status.nodes)?;
    }
    output::line("")?;
    if let Some(id) = cluster_id(&status) {
        output::line(format_args!("cluster id {id}"))?;
    }
    output::line(level_line(&status))
}

/// Says what keeps the cluster from being whole with this many live nodes.
pub fn lack(status: &StatusResponse, node_count: usize) -> Option<String> {
    let live = status.nodes.iter().filter(|node| node.state() != NodeState::Away).count();
    if live < node_count {
        return Some(format!("{live} of {node_count} nodes are up"));
    }
    let reason = || findings(status).into_iter().next();
    (!status.is_whole).then(|| reason().unwrap_or_else(|| "replicas are missing or behind".into()))
}

/// Prints nodes, shards and moves, and what they come to.
pub fn print_tables(status: &StatusResponse) -> Result<(), Failure> {
    print_nodes(status)?;
    output::line("")?;
    print_shards(&status.shards)?;
    if !status.moves.is_empty() {
        output::line("")?;
        print_moves(&status.moves)?;
    }
    output::line(match (status.is_whole, status.shortages.is_empty()) {
        (true, true) => "\nthe cluster is whole",
        (true, false) => "\nthe cluster is whole, but has fewer copies than declared",
        (false, _) => "\nthe cluster is not whole",
    })?;
    findings(status).into_iter().chain(shortages(status)).try_for_each(output::line)?;
    if status.nodes.len() == 2 {
        output::line("two nodes have no fail-over: the second only holds a copy; add a third")?;
    }
    Ok(())
}

/// One line for each thing that is wrong or under way, the worst first.
fn findings(status: &StatusResponse) -> Vec<String> {
    let is_away =
        |id| status.nodes.iter().any(|node| node.node_id == id && node.state() == NodeState::Away);
    let mut found = Vec::new();
    for shard in &status.shards {
        let name = format!("shard {} ({})", shard.shard, owner(shard));
        let is_lost = shard.replicas.iter().all(|of| is_away(of.node_id));
        if is_lost && shard.shard != 0 {
            found.push(format!(
                "{name} has no majority and no replica that answers; if its nodes are lost, see `vicinal cluster give-up`"
            ));
        } else if !shard.has_majority {
            found.push(format!("{name} has no majority, and refuses writes and strong reads"));
        } else if shard.leader == 0 {
            found.push(format!("{name} has no leader"));
        }
    }
    found.extend(status.broken_links.iter().map(|link| link.text.clone()));
    for node in &status.nodes {
        if node.successor != 0 {
            let (old, new) = (node.node_id, node.successor);
            found.push(format!(
                "node {old} is away, and node {new} has its address; if it was emptied, run `vicinal cluster remove {old}`"
            ));
        } else if node.state() == NodeState::Away {
            found.push(format!("node {} is away", node.node_id));
        }
        if node.is_short_of_room {
            found.push(format!("node {} is short of disk space or memory", node.node_id));
        }
        if node.has_wrong_clock {
            found.push(format!("node {} has a wrong clock; synchronise it", node.node_id));
        }
    }
    for ShardStatus { shard, replicas, .. } in &status.shards {
        let troubled = replicas.iter().filter(|of| !of.problem.is_empty() && !is_away(of.node_id));
        found.extend(
            troubled.map(|of| format!("shard {shard} on node {}: {}", of.node_id, of.problem)),
        );
    }
    match status.moves.len() {
        0 => {}
        1 => found.push("1 move is under way".to_owned()),
        count => found.push(format!("{count} moves are under way")),
    }
    found
}

/// One line for each shard with fewer copies than declared.
fn shortages(status: &StatusResponse) -> impl Iterator<Item = String> {
    status.shortages.iter().map(|of| {
        let Shortage { shard, voters, voters_declared, readers, readers_declared, .. } = *of;
        let owner =
            status.shards.iter().find(|of| of.shard == shard).map(owner).unwrap_or_default();
        let mut line =
            format!("shard {shard} ({owner}) has {voters} of {voters_declared} voting replicas");
        if readers_declared > 0 {
            line += &format!(" and {readers} of {readers_declared} readers");
        }
        line
    })
}

fn store_troubles(status: &StatusResponse) -> impl Iterator<Item = String> {
    let troubles = [
        (format!("the store is away for node {}", status.node_id), &status.store_failure),
        ("the last sweep of the store was skipped".to_owned(), &status.skipped_sweep),
    ];
    let troubles = troubles.into_iter().filter(|(_, reason)| !reason.is_empty());
    troubles.map(|(trouble, reason)| format!("{trouble}: {reason}"))
}

/// How much of a move is copied, once that has begun.
pub(super) fn progress(step: &MoveStatus) -> Option<String> {
    let percent = step.bytes_copied.saturating_mul(100).checked_div(step.bytes_total)?;
    Some(format!("{percent} % of {}", output::bytes(step.bytes_total)))
}

/// In hexadecimal digits. None if the server's release does not tell it.
fn cluster_id(status: &StatusResponse) -> Option<String> {
    let digits: Vec<_> = status.cluster_id.iter().map(|byte| format!("{byte:02x}")).collect();
    (!digits.is_empty()).then(|| digits.concat())
}

fn print_lone_node(status: &StatusResponse) -> Result<(), Failure> {
    let mut grid = Grid::new(&[
        ("node", Align::Right),
        ("version", Align::Left),
        ("program's level", Align::Right),
        ("", Align::Left),
    ]);
    for node in &status.nodes {
        let (number, level) = (node.node_id.to_string(), node.program_level.to_string());
        grid.row([number, node.version.clone(), level, "this node".to_owned()]);
    }
    grid.print()
}

fn print_nodes(status: &StatusResponse) -> Result<(), Failure> {
    let mut grid = Grid::new(&[
        ("node", Align::Right),
        ("address", Align::Left),
        ("zone", Align::Left),
        ("state", Align::Left),
        ("replicas", Align::Right),
        ("leads", Align::Right),
        ("disk", Align::Right),
        ("version", Align::Left),
        ("name", Align::Left),
        ("", Align::Left),
    ]);
    for node in &status.nodes {
        let mut state = state_name(node).to_owned();
        if node.state() == NodeState::Away {
            state += &format!(" for {} s", node.silent_ms / 1_000);
        }
        grid.row([
            node.node_id.to_string(),
            node.client_address.clone(),
            node.zone.clone(),
            state,
            node.replicas.to_string(),
            node.leads.to_string(),
            output::bytes(node.disk_bytes),
            node.version.clone(),
            node_name(&node.peer_address).to_owned(),
            if node.node_id == status.node_id { "this node" } else { "" }.to_owned(),
        ]);
    }
    grid.print()
}

fn print_shards(shards: &[ShardStatus]) -> Result<(), Failure> {
    let mut grid = Grid::new(&[
        ("shard", Align::Right),
        ("of", Align::Left),
        ("rows", Align::Right),
        ("leader", Align::Right),
        ("on nodes", Align::Left),
    ]);
    for shard in shards {
        let mut replicas: Vec<_> = shard.replicas.iter().collect();
        replicas.sort_by_key(|replica| replica.node_id);
        grid.row([
            shard.shard.to_string(),
            owner(shard),
            match shard.shard {
                0 => String::new(),
                _ if shard.are_rows_unknown => "unknown".to_owned(),
                _ => output::count(shard.rows),
            },
            number_or_none(shard.leader),
            replicas.into_iter().map(replica_text).collect::<Vec<_>>().join(", "),
        ]);
    }
    grid.print()
}

/// The node's number, with the role unless it votes, and the lag if it has one.
fn replica_text(replica: &ReplicaStatus) -> String {
    let role = (replica.role() != ReplicaRole::Voter).then(|| role_name(replica).to_owned());
    let lag = (replica.lag > 0).then(|| format!("lag {}", output::count(replica.lag)));
    let notes: Vec<_> = role.into_iter().chain(lag).collect();
    if notes.is_empty() {
        return replica.node_id.to_string();
    }
    format!("{} ({})", replica.node_id, notes.join(", "))
}

fn print_moves(moves: &[MoveStatus]) -> Result<(), Failure> {
    let mut grid = Grid::new(&[
        ("shard", Align::Right),
        ("moves from", Align::Right),
        ("to", Align::Right),
        ("copied", Align::Right),
        ("why", Align::Left),
    ]);
    for of in moves {
        let (from, to) = (number_or_none(of.from_node), number_or_none(of.to_node));
        grid.row([
            of.shard.to_string(),
            from,
            to,
            progress(of).unwrap_or_default(),
            of.reason.clone(),
        ]);
    }
    grid.print()
}

fn print_builds(nodes: &[ClusterNode]) -> Result<(), Failure> {
    output::line("")?;
    let columns = ["node", "indexes built", "their CPU time", "indexes fetched"];
    let mut grid = Grid::new(&columns.map(|name| (name, Align::Right)));
    for node in nodes {
        grid.row([
            node.node_id.to_string(),
            output::count(node.index_builds),
            format!("{:.1} s", node.build_cpu_ms as f64 / 1e3),
            output::count(node.indexes_fetched),
        ]);
    }
    grid.print()
}

fn level_line(status: &StatusResponse) -> String {
    let FeatureLevel { in_force, is_held } = status.level.unwrap_or_default();
    let state = match status.nodes.iter().map(|node| node.program_level).min() {
        Some(common) if is_held && common > in_force => {
            format!("held; `vicinal cluster upgrade` raises it to {common}")
        }
        Some(_) | None if is_held => "held".to_owned(),
        Some(_) | None => "not held: it follows the program".to_owned(),
    };
    format!("feature level {in_force}, {state}")
}

pub(super) fn owner(shard: &ShardStatus) -> String {
    if shard.shard == 0 {
        return "the catalogue".to_owned();
    }
    format!("{}/{}", shard.database, shard.collection)
}

fn number_or_none(node: u64) -> String {
    if node == 0 { "none".to_owned() } else { node.to_string() }
}

fn state_name(node: &ClusterNode) -> &'static str {
    match node.state() {
        NodeState::Unspecified => "unknown",
        NodeState::Up => "up",
        NodeState::Away => "away",
        NodeState::Draining => "draining",
        NodeState::Drained => "drained",
    }
}

fn role_name(replica: &ReplicaStatus) -> &'static str {
    match replica.role() {
        ReplicaRole::Unspecified => "unknown",
        ReplicaRole::Voter => "voter",
        ReplicaRole::Reader => "reader",
        ReplicaRole::Joining => "joining",
        ReplicaRole::Leaving => "leaving",
    }
}

fn link_json(of: &BrokenLink) -> Value {
    json!({ "from": of.from_node, "to": of.to_node, "lane": of.lane, "text": of.text })
}

fn json_of(status: &StatusResponse) -> Value {
    let FeatureLevel { in_force, is_held } = status.level.unwrap_or_default();
    let or_null = |node: u64| (node != 0).then_some(node);
    let node = |of: &ClusterNode| {
        json!({
            "node_id": of.node_id, "version": of.version, "program_level": of.program_level,
            "client_address": of.client_address, "peer_address": of.peer_address, "zone": of.zone,
            "state": state_name(of), "silent_ms": of.silent_ms, "replicas": of.replicas,
            "leads": of.leads, "disk_bytes": of.disk_bytes, "is_short_of_room": of.is_short_of_room,
            "has_wrong_clock": of.has_wrong_clock, "name": node_name(&of.peer_address),
            "index_builds": of.index_builds, "build_cpu_ms": of.build_cpu_ms,
            "indexes_fetched": of.indexes_fetched, "successor": or_null(of.successor),
        })
    };
    let replica = |of: &ReplicaStatus| {
        json!({
            "replica": of.replica, "node_id": of.node_id, "role": role_name(of),
            "applied": of.applied, "lag": of.lag, "problem": of.problem,
        })
    };
    let shard = |of: &ShardStatus| {
        json!({
            "shard": of.shard, "database": of.database, "collection": of.collection,
            "first_slot": of.first_slot, "last_slot": of.last_slot, "leader": or_null(of.leader),
            "rows": of.rows, "are_rows_unknown": of.are_rows_unknown,
            "has_majority": of.has_majority,
            "replicas": of.replicas.iter().map(replica).collect::<Value>(),
        })
    };
    let moved = |of: &MoveStatus| {
        let (from, to) = (or_null(of.from_node), or_null(of.to_node));
        json!({
            "shard": of.shard, "from": from, "to": to, "reason": of.reason,
            "bytes_copied": of.bytes_copied, "bytes_total": of.bytes_total,
        })
    };
    let shortage = |of: &Shortage| {
        json!({
            "shard": of.shard, "voters": of.voters, "voters_declared": of.voters_declared,
            "readers": of.readers, "readers_declared": of.readers_declared,
        })
    };
    json!({
        "node_id": status.node_id, "level": in_force, "is_held": is_held,
        "is_whole": status.is_whole, "cluster_id": cluster_id(status),
        "skipped_sweep": status.skipped_sweep, "store_failure": status.store_failure,
        "broken_links": status.broken_links.iter().map(link_json).collect::<Value>(),
        "shortages": status.shortages.iter().map(shortage).collect::<Value>(),
        "nodes": status.nodes.iter().map(node).collect::<Value>(),
        "shards": status.shards.iter().map(shard).collect::<Value>(),
        "moves": status.moves.iter().map(moved).collect::<Value>(),
    })
}
