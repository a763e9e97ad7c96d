//! `vicinal top`.

mod json;
mod keyboard;
mod live;
mod tables;

use crate::watching::Flags;
use tables::View;
use vicinal_client::proto::WindowsRequest;
use vicinal_filter::parse_timestamp;
use vicinal_terminal::connection::block_on;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::seconds;
use vicinal_terminal::output;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal top                                     the last ten seconds, live; q ends it
  vicinal top --once --node 2
  vicinal top --span 2h --step 5min               what happened, a line for each step
  vicinal top --span 10min --until 2026-12-28T09:30:00Z
  vicinal top --json

It needs admin on *. A node keeps ten minutes by the second and a day by the minute.";

/// The arguments of `vicinal top`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    flags: Flags,

    /// The time to sum up, at most a day.
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = seconds)]
    span: u32,

    /// Print a line for each step of the span.
    #[arg(long, value_name = "TIME", value_parser = seconds)]
    step: Option<u32>,

    /// The end of the span, in UTC unless it names a zone [default: now].
    #[arg(long, value_name = "DATE", value_parser = unix_seconds)]
    until: Option<u64>,

    /// Print once instead of updating live. --step, --until, --json and piped output imply this.
    #[arg(long)]
    once: bool,

    /// Also show more percentiles, batches, the traffic of disk and network, and top's own calls.
    #[arg(long)]
    details: bool,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    let Args { flags, span, step, until, once, details } = args;
    let view = View { has_details: *details, calls_max: usize::MAX };
    let mut request = WindowsRequest::default();
    (request.span_s, request.step_s) = (*span, step.unwrap_or(0));
    (request.end_unix_s, request.node_id) = (until.unwrap_or(0), flags.node.unwrap_or(0));
    let is_live = output::is_terminal() && !once && step.is_none() && until.is_none();
    block_on(async {
        let client = flags.connection.connect().await?;
        let answer = client.windows(request).await?;
        if flags.json {
            output::json(&json::answer(&answer))
        } else if is_live {
            live::watch(&client, request, view).await
        } else {
            tables::print(answer, view)
        }
    })
}

fn unix_seconds(text: &str) -> Result<u64, String> {
    let micros = parse_timestamp(text).map_err(|error| error.to_string())?;
    u64::try_from(micros / 1_000_000)
        .ok()
        .filter(|it| *it > 0)
        .ok_or_else(|| "that is before 1970".to_owned())
}
