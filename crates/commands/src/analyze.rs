//! `vicinal analyze`.

use serde_json::json;
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal analyze -c words 'Running dogs'
  vicinal analyze -c docs --text-index code 'parseHttpRequest' --json";

/// The arguments of `vicinal analyze`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    target: Target,

    /// The text, in quotes.
    #[arg(allow_hyphen_values = true)]
    text: String,

    /// The text index. Default: the collection's `default_text`.
    #[arg(long, value_name = "NAME")]
    text_index: Option<String>,

    /// Print JSON, one line per word.
    #[arg(long)]
    json: bool,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    block_on(async {
        let collection = args.target.connect().await?;
        let said = collection.analyze(&args.text, args.text_index.as_deref()).await?;
        if said.words.is_empty() {
            output::note(format_args!("text index `{}` finds no word in this text", said.index));
            return Ok(());
        }
        if args.json {
            return said.words.iter().try_for_each(|of| {
                output::json(&json!({
                    "word": of.word, "position": of.position, "start": of.start, "end": of.end,
                }))
            });
        }
        let mut grid = Grid::new(&[
            ("position", Align::Right),
            ("word", Align::Left),
            ("from", Align::Left),
            ("bytes", Align::Right),
        ]);
        for word in said.words {
            let bytes = word.start as usize..word.end as usize;
            let from = args.text.get(bytes.clone()).unwrap_or_default().to_owned();
            grid.row([word.position.to_string(), word.word, from, format!("{bytes:?}")]);
        }
        grid.print()
    })
}
