//! `vicinal doctor`, as far as it asks a server.

use crate::watching::{Flags, print_silent, silent_json, time};
use serde_json::{Value, json};
use vicinal_client::proto::{ClusterNode, Finding, FindingsRequest, FindingsResponse, Gain};
use vicinal_terminal::connection::block_on;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::seconds;
use vicinal_terminal::output;
use vicinal_types::node_name;

/// The letters of a line of text.
const WIDTH: usize = 80;

/// The arguments of `vicinal doctor` for a server that runs.
#[derive(Debug, clap::Args)]
#[group(id = "asking")]
pub struct Args {
    #[command(flatten)]
    flags: Flags,

    /// How far back to look at requests, at most 10min.
    #[arg(long, value_name = "TIME", default_value = "1min", value_parser = seconds)]
    span: u32,
}

impl Args {
    /// Asks the server.
    pub fn ask(&self) -> Result<FindingsResponse, Failure> {
        let mut request = FindingsRequest::default();
        (request.node_id, request.span_s) = (self.flags.node.unwrap_or(0), self.span);
        block_on(async { Ok(self.flags.connection.connect().await?.findings(request).await?) })
    }

    /// Prints the findings. It fails if one has priority 1, or a node was silent.
    pub fn report(&self, answer: &FindingsResponse) -> Result<(), Failure> {
        let FindingsResponse { findings, silent, node_ids, .. } = answer;
        if self.flags.json {
            let findings: Value = findings.iter().map(finding_json).collect();
            output::json(
                &json!({ "findings": findings, "node_ids": node_ids, "silent": silent_json(silent) }),
            )?;
        } else {
            let is_cluster = node_ids.len() + silent.len() > 1;
            findings.iter().try_for_each(|finding| print(finding, is_cluster))?;
            if is_cluster && !findings.is_empty() {
                self.print_names()?;
            }
            if findings.is_empty() && silent.is_empty() {
                output::line("Nothing is wrong.")?;
            }
            print_silent(silent);
        }
        match findings.iter().filter(|finding| finding.priority == 1).count() {
            0 if silent.is_empty() => Ok(()),
            0 => Err(Failure::new("a node did not answer")),
            1 => Err(Failure::new("one finding has priority 1")),
            urgent => Err(Failure::new(format!("{urgent} findings have priority 1"))),
        }
    }

    /// Says which machines the numbers in the findings mean.
    fn print_names(&self) -> Result<(), Failure> {
        let connection = &self.flags.connection;
        let status = block_on(async { Ok(connection.connect().await?.cluster_status().await?) });
        let name =
            |node: &ClusterNode| format!("{} is {}", node.node_id, node_name(&node.peer_address));
        let names = match status {
            Ok(status) => Vec::from_iter(status.nodes.iter().map(name)).join(", "),
            Err(failure) => format!("their names are unknown: {failure}"),
        };
        output::line(format_args!("Nodes: {names}"))
    }
}

fn print(finding: &Finding, names_node: bool) -> Result<(), Failure> {
    let Finding { rule, priority, node_id, subject, sign, cause, advice, command, gain, .. } =
        finding;
    let subject = if subject.is_empty() { String::new() } else { format!(": {subject}") };
    let node =
        if names_node && *node_id > 0 { format!(", on node {node_id}") } else { String::new() };
    output::line(format_args!("Priority {priority}  {rule}{subject}{node}"))?;
    paragraph("seen", sign)?;
    paragraph("cause", cause)?;
    paragraph("advice", advice)?;
    output::line(format_args!("  {:<7} {command}", "run"))?;
    gain.iter().try_for_each(|gain| paragraph("gain", &gain_text(gain)))?;
    output::line("")
}

fn paragraph(name: &str, text: &str) -> Result<(), Failure> {
    let mut line = format!("  {name:<7}");
    for word in text.split(' ') {
        if line.chars().count() + word.chars().count() >= WIDTH && !line.trim().is_empty() {
            output::line(std::mem::replace(&mut line, " ".repeat(9)))?;
        }
        line.extend([" ", word]);
    }
    output::line(line)
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "bytes are whole")]
fn gain_text(Gain { of, unit, before, after, .. }: &Gain) -> String {
    let shown =
        |value: f64| if unit == "bytes" { output::bytes(value as u64) } else { time(value) };
    format!("{of}: from {} to about {}", shown(*before), shown(*after))
}

fn finding_json(of: &Finding) -> Value {
    let gain =
        |it: &Gain| json!({ "of": it.of, "unit": it.unit, "before": it.before, "after": it.after });
    json!({
        "rule": of.rule, "priority": of.priority, "node_id": of.node_id, "subject": of.subject,
        "sign": of.sign, "figures": of.figures, "cause": of.cause, "advice": of.advice,
        "command": of.command, "gain": of.gain.as_ref().map(gain),
    })
}
