//! A program written against the client of version 0.35.0. It uses what came after 0.11.0.

pub mod operating;
mod searching;
mod writing;

use crate::whole;
use std::time::Duration;
use vicinal_client::*;

const _: [Replication; 3] = [Replication::Quorum, Replication::Sync, Replication::Async];
whole!(TenantKey: Int Str);
const _: [Tier; 2] = [Tier::Near, Tier::Far];

type Outcome<T = ()> = std::result::Result<T, Box<dyn std::error::Error>>;

/// Searches by words and trees, and works with tenants, versions, the feed and the past.
///
/// # Errors
/// If a call fails.
pub async fn program(address: &str) -> Outcome {
    let client = Client::builder()
        .connections(2)
        .keep_alive(Some(Duration::from_secs(30)))
        .multiplex(true)
        .compress()
        .on_retry(|_: &Error, _: Duration| ())
        .wait_for_models(|_: &Error, wait: Duration| wait)
        .connect(address)
        .await?
        .with_write_timeout(Duration::from_secs(60))
        .with_traceparent("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")?;
    searching::run(&client).await?;
    writing::run(&client).await?;
    assert!(client.left_out().is_empty());

    let count = |text: &str| Ok::<_, Error>(estimated_tokens(text));
    let chunks: Vec<Chunk> = Chunker::new(64).cut("note", "One sentence.", count)?;
    assert_eq!((chunks[0].text.as_str(), chunks[0].start), ("One sentence.", 0));
    assert_eq!(column_name("price"), "price");
    Ok(())
}
