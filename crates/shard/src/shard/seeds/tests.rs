//! The JSON of seeds, as released nodes send it. The manifest in them is a stored document.

use super::SeedData;
use crate::released_texts::check;

#[test]
fn seeds_keep_their_json() {
    const SEED: &str = r#"{"node":2,"shard":{"manifest":{"version":1},"past_files":[],
        "files":[{"name":"00000001.rows","number":1,"bytes":4096,"hash":9}]}}"#;
    check::<SeedData>(&[SEED]);
}
