//! Reads over shards that lie on several nodes.

#[cfg_attr(
    not(test),
    expect(dead_code, unused_imports, reason = "no handler asks other nodes yet")
)]
mod merge;
