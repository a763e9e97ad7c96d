//! A directory as the store.

use crate::{content, refused};
use std::path::Path;
use std::time::UNIX_EPOCH;
use vicinal_storage::{Disk as _, FileDisk, Objects, check_objects};
use vicinal_store::{ObjectsOptions, PART_BYTES, StoreObjects};
use vicinal_types::{Cancel, Error, ErrorKind};

fn open(root: &Path, requests: usize) -> StoreObjects {
    let options = ObjectsOptions { requests, ..ObjectsOptions::new(&root.display().to_string()) };
    StoreObjects::open(&options).expect("a store")
}

#[test]
fn a_directory_keeps_the_contract_with_one_request_or_many() {
    for (requests, expected) in [(1, 1), (0, 8)] {
        let root = tempfile::Builder::new().prefix("a b%ü#").tempdir().expect("a directory");
        let objects = open(root.path(), requests);
        assert_eq!(objects.requests_max(), expected);
        check_objects(&objects, PART_BYTES * 2 + 5);
        assert_eq!(FileDisk.list(&root.path().join("ranges")).expect("a folder"), ["a"]);
    }
}

#[test]
fn only_the_marker_makes_the_root_and_only_below_a_directory_that_exists() {
    let (parent, never) = (tempfile::tempdir().expect("a directory"), Cancel::never());
    let (disk, missing) = (parent.path().join("disk"), "the directory is missing");
    let objects = open(&disk.join("store"), 0);
    let put = |len| objects.put("objects/a", 0, &mut [Ok(content(1, len))].into_iter(), &never);
    refused(objects.create("STORE", content(1, 1), &never), ErrorKind::Unavailable, missing);
    FileDisk.create_dir_all(&disk).expect("a directory");
    refused(put(1), ErrorKind::Unavailable, missing);
    refused(put(PART_BYTES + 1), ErrorKind::Unavailable, missing);
    refused(objects.create("owner/1", content(1, 1), &never), ErrorKind::Unavailable, missing);
    refused(objects.get("STORE", &never), ErrorKind::NotFound, "STORE");
    assert!(FileDisk.list(&disk).expect("a folder").is_empty());
    assert!(objects.create("STORE", content(1, 1), &never).expect("the root is made"));
    put(1).expect("the root is there");
}

#[test]
fn objects_of_whole_parts_arrive_and_a_failed_upload_leaves_no_file() {
    let (root, never) = (tempfile::tempdir().expect("a directory"), Cancel::never());
    let objects = open(root.path(), 0);
    let parts = || (0..5).map(|seed| content(seed, PART_BYTES));
    objects.put("a/whole", 0, &mut parts().map(Ok), &never).expect("a put");
    assert!(objects.get("a/whole", &never).expect("it") == parts().collect::<Vec<_>>().concat());
    let mut failing = parts().map(Ok).chain([Err(Error::corrupt("no more"))]);
    refused(objects.put("a/failed", 0, &mut failing, &never), ErrorKind::Corrupt, "no more");
    let is_clean = || FileDisk.list(&root.path().join("a")).expect("a folder") == ["whole"];
    let is_clean_soon = (0..500).any(|_| {
        std::thread::park_timeout(std::time::Duration::from_millis(10));
        is_clean()
    });
    assert!(is_clean_soon, "the upload is aborted");
}

#[test]
fn a_listing_removes_old_files_of_uploads_that_never_ended() {
    let root = tempfile::tempdir().expect("a directory");
    let folder = root.path().join("objects");
    FileDisk.create_dir_all(&folder).expect("a folder");
    for (name, is_old) in [("a.pack#1", true), ("b.pack#1", false), ("notes#1", true)] {
        let file = std::fs::File::create_new(folder.join(name)).expect("a file");
        if is_old {
            file.set_modified(UNIX_EPOCH).expect("a time");
        }
    }
    assert_eq!(open(root.path(), 0).list("objects", &Cancel::never()).expect("a list"), []);
    assert_eq!(FileDisk.list(&folder).expect("a folder"), ["b.pack#1", "notes#1"]);
}

#[test]
fn it_is_used_and_dropped_within_another_runtime() {
    let root = tempfile::tempdir().expect("a directory");
    let runtime = tokio::runtime::Runtime::new().expect("threads");
    runtime.block_on(async {
        let objects = open(root.path(), 0);
        let create = move || (objects.create("a", content(1, 1), &Cancel::never()), objects);
        let (created, _objects) = tokio::task::spawn_blocking(create).await.expect("no panic");
        assert!(created.expect("an answer"));
    });
}
