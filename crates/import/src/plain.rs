//! An import without flags, as `vicinal demo` makes it.

pub use crate::import::Loaded;

use crate::import::{self, BadRows, CHUNK, OnBadRow, Options, TierArgs};
use std::pin::Pin;
use vicinal_client::{Client, Rows, Tier};
use vicinal_files::{Choices, Layout, Reader, Repeats, Source};
use vicinal_terminal::connection::block_on;
use vicinal_terminal::failure::Failure;

/// Surveys files, and decides where their columns go in a new collection.
pub fn lay_out(source: &mut Source) -> Result<(Layout, Repeats), Failure> {
    source.survey()?;
    block_on(import::lay_out(source, None, &Options::default()))
}

/// Reads all rows into memory. A bad row is a failure. `None` if there are no rows.
pub fn read_all(source: Source, layout: Layout, repeats: Repeats) -> Result<Option<Rows>, Failure> {
    let mut all: Option<Rows> = None;
    let mut bad = BadRows::new(&OnBadRow::Stop, &source)?;
    let mut reader = Reader::new(source, layout, repeats);
    while let Some(chunk) = reader.next_chunk(CHUNK)? {
        bad.add(chunk.bad)?;
        for batch in chunk.batches {
            match &mut all {
                Some(all) => all.append(batch.rows)?,
                None => all = Some(batch.rows),
            }
        }
    }
    Ok(all)
}

/// Loads files into a collection, and waits until they are indexed.
///
/// The future is boxed, because the body of an `async fn` is compiled again in each crate that
/// calls it.
pub fn load_indexed<'a>(
    client: &'a Client,
    name: &'a str,
    source: Source,
    (choices, tier): (Choices, Tier),
) -> Pin<Box<dyn Future<Output = Result<Loaded, Failure>> + 'a>> {
    let tiering = TierArgs { tier: Some(tier), ..TierArgs::default() };
    let options = Options { choices, tiering, wait_indexed: true, ..Options::default() };
    Box::pin(async move { import::load(client, name, source, &options).await })
}
