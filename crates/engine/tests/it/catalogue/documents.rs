//! Documents of a later version. Optional fields are kept, and missing required features are named
//! in the error.

use crate::blocking::Blocking as _;
use crate::fixture::{
    NAME, contents, delete, flush, flush_collection, insert, open, options, range, rows, spec,
};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use vicinal_engine::{Engine, Write, verify};
use vicinal_storage::{Disk, ManifestStore, SimDisk, read_file, replace_file};
use vicinal_types::{
    CollectionSpec, Column, ColumnId, ErrorKind, IndexKind, IndexSpec, Metric, ScalarType, Schema,
    Ttl,
};

fn dir(group: u32) -> PathBuf {
    Path::new("data/groups").join(group.to_string())
}

/// The document of a group: 0 is the catalogue, the others are shards.
pub(crate) fn document(disk: &SimDisk, group: u32) -> Value {
    let (_, document) = ManifestStore::open(Arc::new(disk.clone()), &dir(group)).expect("there");
    serde_json::from_slice(&document.expect("it was written")).expect("JSON")
}

pub(crate) fn replace(disk: &SimDisk, group: u32, document: &Value) {
    let (mut store, _) = ManifestStore::open(Arc::new(disk.clone()), &dir(group)).expect("there");
    store.commit(document.to_string().as_bytes()).expect("a disk that works");
}

/// A collection with a graph and a time to live, of rows in a segment.
fn engine_with_segment() -> (SimDisk, Engine) {
    let disk = SimDisk::new(1);
    let engine = open(&disk).expect("an empty disk");
    let mut spec = spec(Metric::L2);
    let until = Column::scalar(ColumnId(4), "until", ScalarType::Timestamp, true);
    let columns = spec.schema.columns().iter().cloned().chain([until]);
    spec.schema = Schema::new(spec.schema.id_type(), columns.collect()).expect("right");
    spec.ttl = Some(Ttl { column: "until".into() });
    let graph = IndexSpec { kind: IndexKind::Hnsw, ..IndexSpec::default() };
    spec.indexes.insert("v".into(), graph);
    engine.create_collection("", spec, None).expect("a right declaration");
    insert(&engine, &range(0..50), 0).expect("rows");
    flush(&engine);
    (disk, engine)
}

#[test]
fn fields_of_a_later_version_are_kept_when_a_document_is_written_again() {
    const PLACES: [(u32, &str); 10] = [
        (0, ""),
        (0, "/collections/1"),
        (0, "/collections/1/spec"),
        (0, "/collections/1/spec/segments"),
        (0, "/collections/1/spec/schema/columns/2"),
        (0, "/collections/1/spec/indexes/v"),
        (0, "/collections/1/spec/ttl"),
        (1, ""),
        (1, "/segments/0"),
        (1, "/segments/0/indexes/0"),
    ];
    let (disk, engine) = engine_with_segment();
    engine.close();
    drop(engine);
    let later = |place: &str| json!({ "of": place, "numbers": [1, 2.5, null] });
    for group in [0, 1] {
        let mut document = document(&disk, group);
        for (_, place) in PLACES.iter().filter(|(of, _)| *of == group) {
            let fields = document.pointer_mut(place).and_then(Value::as_object_mut);
            fields.expect(place).insert("later".into(), later(place));
        }
        replace(&disk, group, &document);
    }
    let engine = open(&disk).expect("fields that may be ignored");
    assert_eq!(contents(&engine).len(), 50);
    engine.set_alias("", "other", NAME, None).expect("the catalogue is written");
    engine.drop_column("", NAME, "word", None).expect("and again");
    delete(&engine, &range(0..5)).expect("a delete");
    flush(&engine);
    engine.close();
    for (group, place) in PLACES {
        // One column before this one was dropped.
        let place_now = place.replace("columns/2", "columns/1");
        let found =
            document(&disk, group).pointer(&place_now).map(|fields| fields["later"].clone());
        assert_eq!(found, Some(later(place)), "group {group}, {place:?}");
    }
    assert_eq!(document(&disk, 0)["aliases"]["default"]["other"], NAME);
    assert_eq!(document(&disk, 1)["segments"][0]["tombstones"]["count"], 5);
}

/// A document as a later version might write it, with other types for existing fields.
pub(crate) fn newer(document: &Value) -> Value {
    let mut newer = document.clone();
    newer["version"] = 2.into();
    newer["needs"] = json!([{ "feature": "sparse vectors", "since": "0.3.0" }]);
    newer["collections"] = "elsewhere".into();
    newer["segments"] = "elsewhere".into();
    newer
}

const SENTENCE: &str = "needs sparse vectors, which Vicinal has since version 0.3.0; this is";

#[test]
fn a_later_catalogue_is_refused_with_the_version_that_reads_it_and_stays() {
    let (disk, engine) = engine_with_segment();
    engine.close();
    drop(engine);
    let ours = document(&disk, 0);
    replace(&disk, 0, &newer(&ours));
    let names = disk.list(&dir(1)).expect("a directory");
    let error = open(&disk).map(|_| ()).expect_err("a later version");
    assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
    assert!(error.to_string().contains(SENTENCE), "{error}");
    assert_eq!(document(&disk, 0), newer(&ours));
    assert_eq!(disk.list(&dir(1)).expect("a directory"), names);
    replace(&disk, 0, &ours);
    let engine = open(&disk).expect("ours");
    assert_eq!(contents(&engine).len(), 50);
    engine.close();
}

#[test]
fn a_later_shard_is_refused_alone_and_stays() {
    let (disk, engine) = engine_with_segment();
    let other = CollectionSpec { name: "other".into(), ..spec(Metric::L2) };
    engine.create_collection("", other, None).expect("a right declaration");
    insert(&engine, &range(50..60), 0).expect("rows that only the log has");
    engine.close();
    drop(engine);
    let ours = document(&disk, 1);
    replace(&disk, 1, &newer(&ours));
    let engine = Engine::open(options(Arc::new(disk.clone()))).expect("the others are fine");
    let error = engine.count("", NAME).expect_err("a later version");
    assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
    assert!(error.to_string().contains(SENTENCE), "{error}");
    engine.write_blocking("", "other", Write::Insert(rows(&[1], 0)), None).expect("a row");
    flush_collection(&engine, "other");
    engine.close();
    drop(engine);
    assert_eq!(document(&disk, 1), newer(&ours));
    replace(&disk, 1, &ours);
    let engine = open(&disk).expect("ours");
    assert_eq!(contents(&engine).len(), 60);
    engine.close();
}

#[cfg(not(feature = "faiss"))]
#[test]
fn what_a_build_with_another_engine_declared_gets_the_native_index() {
    let (disk, engine) = engine_with_segment();
    engine.close();
    drop(engine);
    let mut catalogue = document(&disk, 0);
    let index = catalogue.pointer_mut("/collections/1/spec/indexes/v").expect("an index");
    index["engine"] = json!("faiss");
    replace(&disk, 0, &catalogue);
    let engine = open(&disk).expect("a directory of another build");
    insert(&engine, &range(50..100), 0).expect("rows");
    flush(&engine);
    let described = engine.describe("", NAME).expect("there");
    assert!(described.fully_indexed, "{described:?}");
    let reason = &described.segments[0].indexes[0].reason;
    assert!(reason.contains("engine faiss is not in this build"), "{reason}");
    let declared = described.collection.spec.clone();
    assert_eq!(declared.indexes["v"].engine, vicinal_types::IndexEngine::Faiss);
    let mode = vicinal_engine::ApplyMode::default();
    let applied = engine.apply_collection("", declared.clone(), mode, None).expect("its own");
    assert_eq!((applied.changes.len(), applied.segments_to_reindex), (0, 0));
    let other = CollectionSpec { name: "other".into(), ..declared };
    let refused = engine.create_collection("", other, None).expect_err("there is no such engine");
    assert_eq!(refused.kind(), ErrorKind::Invalid);
    engine.close();
}

#[test]
fn a_directory_names_the_latest_release_that_wrote_to_it() {
    let (disk, engine) = engine_with_segment();
    engine.close();
    drop(engine);
    let path = Path::new("data/VERSION");
    let own = &*format!("{}\n", vicinal_types::release());
    for (before, after) in [("0.0.0\n", own), ("no version", own), ("0.100.0\n", "0.100.0\n")] {
        replace_file(&disk, path, before.as_bytes()).expect("a disk that works");
        open(&disk).expect("all files can be read").close();
        assert_eq!(read_file(&disk, path).expect("it is there"), after.as_bytes());
    }
    replace(&disk, 0, &json!({ "version": 2 }));
    let error = open(&disk).map(|_| ()).expect_err("a later version");
    assert!(error.to_string().starts_with("version 0.100.0 has written to data"), "{error}");
    let disk: Arc<dyn Disk> = Arc::new(disk);
    let found = verify(&disk, Path::new("data")).expect("a directory");
    assert_eq!((found.is_sound(), found.later_release.as_deref()), (false, Some("0.100.0")));
}
