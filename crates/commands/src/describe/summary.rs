//! A collection at a glance: its rows, size and state.

use std::collections::BTreeSet;
use vicinal_client::proto::{DescribeCollectionResponse, SegmentState, ShardDescription};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::{indexing, output};

pub(super) fn print(described: &DescribeCollectionResponse) -> Result<(), Failure> {
    let DescribeCollectionResponse { spec, rows, shards, log_bytes, .. } = described;
    output::labelled("collection ", spec.as_ref().map_or("", |spec| &spec.name))?;
    let spread =
        if shards.len() > 1 { format!(" in {} shards", shards.len()) } else { String::new() };
    output::labelled("rows       ", output::count(*rows) + &spread)?;
    let sum = |bytes: fn(&ShardDescription) -> u64| shards.iter().map(bytes).sum::<u64>();
    let sizes = [
        (sum(|of| of.file_bytes), "files"),
        (*log_bytes, "the log"),
        (sum(|of| of.memory_bytes), "memory"),
    ];
    let sizes = sizes.into_iter().filter(|(bytes, _)| *bytes > 0);
    let sizes =
        Vec::from_iter(sizes.map(|(bytes, place)| format!("{} in {place}", output::bytes(bytes))));
    // A row rule hides them all.
    if !sizes.is_empty() {
        output::labelled("size       ", sizes.join(", "))?;
    }
    output::labelled("state      ", state(described))?;
    for of in shards.iter().filter(|of| !of.problem.is_empty()) {
        output::labelled("problem    ", format_args!("shard {}: {}", of.shard, of.problem))?;
    }
    Ok(())
}

fn state(described: &DescribeCollectionResponse) -> String {
    let (done, total) = indexing::progress(&described.segments);
    if described.shards.iter().any(|of| !of.problem.is_empty()) {
        "rows are missing".to_owned()
    } else if described.fully_indexed {
        "fully indexed".to_owned()
    } else if done < total {
        format!("being indexed, {} % done", 100 * done / total)
    } else {
        "being indexed".to_owned()
    }
}

/// The declared index of a column. For `auto`, the kinds that sealed segments have got.
pub(super) fn index(
    described: &DescribeCollectionResponse,
    column: &str,
    declared: String,
) -> String {
    if !declared.to_lowercase().starts_with("auto") {
        return declared;
    }
    let sealed = described.segments.iter().filter(|of| of.state() == SegmentState::Sealed);
    let indexes = sealed.flat_map(|of| &of.indexes).filter(|of| of.column == column);
    let kinds = BTreeSet::from_iter(indexes.filter_map(|of| of.index.split_whitespace().next()));
    let colon = if kinds.is_empty() { "" } else { ": " };
    format!("auto{colon}{}", Vec::from_iter(kinds).join(", "))
}
