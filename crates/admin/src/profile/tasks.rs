//! What a node works on, as tables or JSON.

use serde_json::{Value, json};
use vicinal_client::proto::{Jobs, Queue, Tasks, Thread};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::Align::{self, Left, Right};
use vicinal_terminal::output::{self, Form, Grid};

pub(super) fn print(node: u64, tasks: &Tasks, form: Form) -> Result<(), Failure> {
    if form == Form::Json {
        return output::json(&tasks_json(node, tasks));
    }
    output::line(format!("node {node}"))?;
    let requests = tasks.requests.iter().map(|of| {
        let names = [of.database.as_str(), &of.collection];
        let collection = if of.collection.is_empty() { String::new() } else { names.join("/") };
        let age = format!("{:.1} ms", of.age_us as f64 / 1e3);
        [of.request_id.clone(), of.rpc.clone(), collection, of.after_phase.clone(), age]
    });
    let columns =
        [("request", Left), ("RPC", Left), ("collection", Left), ("after", Left), ("age", Right)];
    table(columns, requests.collect(), "No request is in flight.")?;
    let job = |of: &Jobs| [of.kind.clone(), output::count(of.running), output::count(of.waiting)];
    let columns = [("jobs", Left), ("running", Right), ("waiting", Right)];
    table(columns, tasks.jobs.iter().map(job).collect(), "No job runs or waits.")?;
    let queue = |of: &Queue| [of.name.clone(), output::count(of.waiting)];
    let columns = [("queue", Left), ("waiting", Right)];
    table(columns, tasks.queues.iter().map(queue).collect(), "No queue is listed.")?;
    let thread = |of: &Thread| {
        [of.name.clone(), state(&of.state).to_owned(), format!("{:.2} s", of.cpu_us as f64 / 1e6)]
    };
    let columns = [("thread", Left), ("state", Left), ("CPU time", Right)];
    table(columns, tasks.threads.iter().map(thread).collect(), "No thread is listed.")
}

fn table<const N: usize>(
    columns: [(&str, Align); N],
    rows: Vec<[String; N]>,
    if_empty: &str,
) -> Result<(), Failure> {
    output::line("")?;
    if rows.is_empty() {
        return output::line(if_empty);
    }
    let mut grid = Grid::new(&columns);
    rows.into_iter().for_each(|row| grid.row(row));
    grid.print()
}

fn state(letter: &str) -> &str {
    match letter {
        "R" => "runs",
        "S" => "sleeps",
        "D" => "waits for a disk",
        other => other,
    }
}

fn tasks_json(node: u64, tasks: &Tasks) -> Value {
    let requests = tasks.requests.iter().map(|of| {
        json!({
            "request_id": of.request_id, "rpc": of.rpc, "database": of.database,
            "collection": of.collection, "after_phase": of.after_phase, "age_us": of.age_us,
        })
    });
    let job = |of: &Jobs| json!({"kind": of.kind, "running": of.running, "waiting": of.waiting});
    let queue = |of: &Queue| json!({"name": of.name, "waiting": of.waiting});
    let thread = |of: &Thread| json!({"name": of.name, "state": of.state, "cpu_us": of.cpu_us});
    json!({
        "node_id": node,
        "requests": requests.collect::<Value>(),
        "jobs": tasks.jobs.iter().map(job).collect::<Value>(),
        "queues": tasks.queues.iter().map(queue).collect::<Value>(),
        "threads": tasks.threads.iter().map(thread).collect::<Value>(),
    })
}
