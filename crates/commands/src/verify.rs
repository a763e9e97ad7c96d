//! `vicinal verify` on a running server.

use serde_json::json;
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::Align::{Left, Right};
use vicinal_terminal::output::{self, Form, Grid};

/// Has every replica check itself, and fails if one has a problem.
pub fn run(target: &Target, form: Form) -> Result<(), Failure> {
    let replicas = block_on(async {
        Ok(output::spinning("verifying", target.connect().await?.verify()).await?)
    })?;
    let heads = ["shard", "node", "files", "size", "unreachable rows"].map(|head| (head, Right));
    let mut grid = Grid::new(&[&heads[..], &[("result", Left)]].concat());
    let mut problems = Vec::new();
    for of in &replicas {
        if form == Form::Json {
            output::json(&json!({
                "shard": of.shard, "node_id": of.node_id, "files": of.files, "bytes": of.bytes,
                "unreachable_rows": of.unreachable_rows, "problems": of.problems,
            }))?;
        }
        let [shard, node, files] = [of.shard, of.node_id, of.files].map(|it| it.to_string());
        problems.extend(of.problems.iter().map(|it| format!("shard {shard}, node {node}: {it}")));
        let result = if of.problems.is_empty() { "good" } else { "PROBLEM" }.to_owned();
        let (size, rows) = (output::bytes(of.bytes), output::count(of.unreachable_rows));
        grid.row([shard, node, files, size, rows, result]);
    }
    if form == Form::Text {
        grid.print()?;
        problems.iter().try_for_each(output::line)?;
    }
    match problems.len() {
        0 => Ok(()),
        1 => Err(Failure::new(format!("`{}` has a problem", target.collection))),
        count => Err(Failure::new(format!("`{}` has {count} problems", target.collection))),
    }
}
