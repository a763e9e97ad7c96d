//! Text indexes of an earlier analysis are built anew on all replicas.

use super::copies::declared;
use super::rig::{Cluster, until};
use crate::blocking::Blocking as _;
use crate::fixture::{NAME, flush, rows};
use crate::words::rig::{best, hits, search, text};
use arrow_array::StringArray;
use std::sync::Arc;
use vicinal_engine::Write;
use vicinal_types::{ColumnId, IdType, Schema, TextIndex};

#[test]
fn all_replicas_get_the_latest_analysis_also_one_that_was_away() {
    let mut cluster = Cluster::of(1);
    cluster.any().hold_level(15).expect("nothing needs more");
    (0..2).for_each(|_| _ = cluster.add());
    cluster.wait_whole();
    let (mut spec, index) = (declared(3, 0), TextIndex::new(ColumnId(4), "text", &["word"]));
    let columns = spec.schema.columns().to_vec();
    spec.schema = Schema::with_texts(IdType::Int64, columns, vec![index]).expect("a schema");
    cluster.any().create_collection("", spec, None).expect("a collection");
    let insert = |id| {
        let mut row = rows(&[id], 0);
        row.scalars[0].1 = Arc::new(StringArray::from(vec!["Core™"]));
        cluster.any().write_blocking("", NAME, Write::Insert(row), None).expect("a write");
    };
    insert(1);
    flush(&cluster.any());
    insert(2);
    let count = |node, word: &str| {
        let collection = cluster.node(node).collection("", NAME).ok()?;
        Some(hits(&search(&collection, &best(text(word), 5)).ok()?).len())
    };
    // The first analysis takes the sign for two letters of the word.
    for node in 1..=3 {
        until("it has both rows", || count(node, "coretm") == Some(2));
        assert_eq!(count(node, "core"), Some(0));
    }
    cluster.stop(3);
    until("the level is raised", || cluster.any().raise_level().is_ok());
    for node in 1..=2 {
        until("its index is renewed", || {
            assert_eq!(count(node, "Core™"), Some(2), "it answers meanwhile");
            count(node, "core") == Some(2)
        });
    }
    cluster.start(3);
    until("the third has caught up", || count(3, "core") == Some(2));
}
