//! Snapshots of a far collection, whose store is simulated.

use super::*;
use bytes::Bytes;
use std::time::Duration;
use vicinal_storage::{FileDisk, SimObjects, read_file, replace_file};

/// A desk whose collection has one far segment.
struct FarDesk {
    desk: Desk,
    objects: Arc<SimObjects>,
}

impl FarDesk {
    fn new(seed: u64) -> Self {
        Self::sweeping(seed, TierOptions::default().sweep)
    }

    fn sweeping(seed: u64, sweep: Duration) -> Self {
        let objects = Arc::new(SimObjects::new(seed));
        let tiering = TierOptions {
            objects: Some(objects.clone()),
            sweep,
            keep: Duration::ZERO,
            warm_up: Vec::new(),
            pack_after: Duration::ZERO,
            ..TierOptions::default()
        };
        let far = Self { desk: Desk::with(tiering), objects };
        let points = far.desk.engine.collection("", "points").expect("a collection");
        points.flush(true, &Cancel::never()).expect("it is packed");
        assert_eq!(far.packs().len(), 1);
        far
    }

    /// The names and the bytes of the packs in the store.
    fn packs(&self) -> Vec<(String, Bytes)> {
        let objects = self.objects.edit(|objects| objects.clone());
        objects.into_iter().filter(|(name, _)| name.ends_with(".pack")).collect()
    }
}

fn pack_in(manifest: &Manifest) -> &ManifestFile {
    manifest.files().find(|file| file.name.ends_with(".pack")).expect("a pack")
}

fn flipped(bytes: &[u8]) -> Vec<u8> {
    [&[!bytes[0]], &bytes[1..]].concat()
}

/// Lets a desk read the snapshots of another.
fn share(from: &Desk, to: &mut Desk) {
    to.snapshots.config.store.clone_from(&from.snapshots.config.store);
}

#[tokio::test]
async fn a_pack_is_copied_once_and_restored_under_a_new_name_in_any_store() {
    let far = FarDesk::new(1);
    let (name, bytes) = far.packs().remove(0);
    let manifest = far.desk.create().await.manifest;
    let (id, path) = (manifest.id.to_string(), far.desk.path(&pack_in(&manifest).sha256.key()));
    assert_eq!(read_file(&FileDisk, &path).expect("the copy"), bytes);
    assert!(String::from_utf8_lossy(&manifest.encode()).contains(r#"{"needs":[{"feature":"far"#));
    let requests = far.objects.requests();
    let second = far.desk.create().await;
    assert_eq!((second.written_files, far.objects.requests()), (0, requests));

    assert_eq!(far.desk.restore(&id, "beside").await.expect("restored")[0].rows, 10);
    let copies: Vec<_> = far.packs().into_iter().filter(|(other, _)| *other != name).collect();
    assert!(matches!(&copies[..], [(_, copy)] if *copy == bytes));
    let mut other = FarDesk::new(2);
    share(&far.desk, &mut other.desk);
    other.desk.restore(&id, "copy").await.expect("restored");
    let verified = other.desk.engine.verify_store(None, &Cancel::never()).expect("a store");
    assert_eq!((verified.packs, verified.damaged), (2, vec![]), "the manifest names the copy");

    far.desk.snapshots.delete("", &id).await.expect("deleted");
    assert!(path.exists(), "the second snapshot has it too");
    far.desk.snapshots.delete("", &second.manifest.id.to_string()).await.expect("deleted");
    assert_eq!((path.exists(), far.packs().len()), (false, 2));
}

#[tokio::test]
async fn a_restore_needs_a_store_and_says_so() {
    let (far, mut near) = (FarDesk::new(1), Desk::new());
    let id = far.desk.create().await.manifest.id.to_string();
    share(&far.desk, &mut near);
    refused(near.restore(&id, "copy").await, ErrorKind::Invalid, "set tiering.store");
    assert_eq!(near.engine.list_collections("").expect("a list").len(), 1);
}

#[tokio::test]
async fn a_damaged_pack_is_not_copied() {
    let far = FarDesk::new(1);
    let (name, bytes) = far.packs().remove(0);
    far.objects.edit(|objects| objects.insert(name.clone(), flipped(&bytes).into()));
    refused(far.desk.snapshots.create(all(), job()).await, ErrorKind::Corrupt, &name);
    far.objects.edit(|objects| objects.insert(name, bytes));
    let id = far.desk.create().await.manifest.id.to_string();
    let verified = far.desk.snapshots.verify("", &id, job()).await.expect("an answer");
    assert!(verified.damaged.is_empty());
}

#[tokio::test]
async fn a_damaged_copy_is_not_restored_and_the_next_snapshot_repairs_it() {
    let far = FarDesk::new(1);
    let manifest = far.desk.create().await.manifest;
    let (id, pack) = (manifest.id.to_string(), pack_in(&manifest));
    let damaged = flipped(&far.packs()[0].1);
    replace_file(&FileDisk, &far.desk.path(&pack.sha256.key()), &damaged).expect("written");
    refused(far.desk.restore(&id, "copy").await, ErrorKind::Corrupt, &pack.name);
    assert_eq!(far.packs().len(), 1, "no object appears");
    let verified = far.desk.snapshots.verify("", &id, job()).await.expect("an answer");
    assert_eq!(verified.damaged.iter().map(|of| &of.name).collect::<Vec<_>>(), [&pack.name]);
    assert_eq!(far.desk.create().await.written_bytes, pack.bytes);
    far.desk.restore(&id, "copy").await.expect("it is whole again");
}

#[tokio::test]
async fn a_pin_keeps_the_packs_of_a_dropped_collection_from_sweeps() {
    let far = FarDesk::sweeping(1, Duration::from_millis(20));
    let (engine, original) = (&far.desk.engine, far.packs());
    let points = engine.collection("", "points").expect("a collection");
    let pinned = points.pin(&Cancel::never()).expect("a pin");
    let id = far.desk.create().await.manifest.id.to_string();
    far.desk.restore(&id, "unpinned").await.expect("restored");
    drop(points);
    for name in ["points", "unpinned"] {
        engine.drop_collection("", name, None).expect("dropped");
    }
    let becomes = |expected: &[(String, Bytes)]| {
        (0..3_000).any(|_| {
            std::thread::park_timeout(Duration::from_millis(10));
            far.packs() == expected
        })
    };
    assert!(becomes(&original), "only the pack that was dropped later is removed");
    drop(pinned);
    assert!(becomes(&[]));
}
