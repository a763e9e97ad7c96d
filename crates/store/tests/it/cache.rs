//! L2 on a real file system.

use crate::content;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use vicinal_storage::{Disk as _, FileDisk, PieceCache, PieceKey, check_piece_cache, taken_bytes};
use vicinal_store::SsdCache;
use vicinal_types::Cancel;

const MIB: u64 = 1 << 20;

/// Four such pieces fill a block of 1 MiB.
const PIECE_BYTES: usize = 250_000;

fn open(directory: &Path, mib: u64) -> SsdCache {
    let cache = SsdCache::open(directory, mib * MIB).expect("threads");
    cache.settle(&Cancel::never());
    cache
}

fn key(offset: u64) -> PieceKey {
    PieceKey { pack: 7, offset }
}

/// Writes pieces at a pace that drops none.
fn keep(cache: &SsdCache, pieces: std::ops::Range<u64>) {
    for piece in pieces {
        cache.keep(key(piece), content(piece, PIECE_BYTES));
        if piece % 8 == 0 {
            cache.settle(&Cancel::never());
        }
    }
    cache.settle(&Cancel::never());
}

/// How many of the pieces are there. Asserts that these have their bytes.
fn found(cache: &SsdCache, pieces: std::ops::Range<u64>) -> usize {
    let keys: Vec<_> = pieces.clone().map(key).collect();
    let loaded = cache.load(&keys, &Cancel::never()).into_iter().zip(pieces);
    let loaded = loaded.filter_map(|(bytes, piece)| Some((bytes?, piece)));
    loaded.inspect(|(bytes, piece)| assert!(*bytes == content(*piece, PIECE_BYTES))).count()
}

fn blocks(cache: &SsdCache) -> Vec<PathBuf> {
    let names = FileDisk.list(cache.folder()).expect("a folder");
    names.iter().map(|name| cache.folder().join(name)).collect()
}

#[test]
fn it_keeps_the_contract() {
    let directory = tempfile::tempdir().expect("a directory");
    check_piece_cache(&SsdCache::open(&directory.path().join("a/b"), 32 * MIB).expect("threads"));
}

#[test]
fn pieces_outlast_a_close_and_a_process_that_never_closes() {
    let (directory, copy) = (tempfile::tempdir().expect("one"), tempfile::tempdir().expect("two"));
    let cache = open(directory.path(), 32);
    keep(&cache, 0..10);
    let folder = copy.path().join(cache.folder().file_name().expect("a name"));
    FileDisk.create_dir_all(&folder).expect("a folder");
    for block in blocks(&cache).iter().take(4) {
        std::fs::copy(block, folder.join(block.file_name().expect("a name"))).expect("a copy");
    }
    assert_eq!(found(&open(copy.path(), 32), 0..10), 10, "as after SIGKILL");
    drop(cache);
    assert_eq!(found(&open(directory.path(), 32), 0..10), 10);
}

#[test]
fn it_stays_within_its_size_and_keeps_what_is_read() {
    let directory = tempfile::tempdir().expect("a directory");
    let cache = open(directory.path(), 32);
    keep(&cache, 0..4);
    for round in 1..80 {
        keep(&cache, round * 4..round * 4 + 4);
        // foyer marks the old blocks only when it frees one, so the first have no warning.
        let hot = if round > 20 { found(&cache, 80..81) } else { 1 };
        assert_eq!(hot, 1, "in round {round}");
    }
    assert_eq!((found(&cache, 0..80), found(&cache, 260..320)), (0, 60));
    let taken = taken_bytes(cache.folder(), None).expect("a folder");
    assert!((24 * MIB..=33 * MIB).contains(&taken), "{taken}");
    assert_eq!(cache.figures().dropped_writes, 0);
}

#[test]
fn every_piece_of_a_burst_is_kept_or_counted() {
    let directory = tempfile::tempdir().expect("a directory");
    let cache = open(directory.path(), 32);
    let pieces: Vec<_> = (0..100).map(|piece| (key(piece), content(piece, PIECE_BYTES))).collect();
    pieces.into_iter().for_each(|(key, bytes)| cache.keep(key, bytes));
    cache.keep(key(100), content(100, 1 << 20));
    cache.settle(&Cancel::never());
    assert!(!cache.may_have(key(100)), "it is larger than a block");
    assert_eq!(found(&cache, 0..100) as u64 + cache.figures().dropped_writes, 100);
}

#[test]
fn a_smaller_size_leaves_no_other_blocks_and_still_writes() {
    let directory = tempfile::tempdir().expect("a directory");
    FileDisk.create_dir_all(&directory.path().join("of the user")).expect("a folder");
    drop(open(directory.path(), 256));
    keep(&open(directory.path(), 40), 0..140);
    let cache = open(directory.path(), 32);
    let names = FileDisk.list(directory.path()).expect("a folder");
    assert_eq!(names, ["LOCK", "foyer-0.22.6-1m", "of the user"]);
    assert_eq!(blocks(&cache).len(), 32);
    keep(&cache, 200..220);
    assert_eq!(found(&cache, 200..220), 20, "although no block was clean");
}

#[test]
fn damaged_and_cut_blocks_are_misses() {
    let directory = tempfile::tempdir().expect("a directory");
    let cache = open(directory.path(), 32);
    keep(&cache, 0..16);
    let block = |at: usize| std::fs::File::options().write(true).open(&blocks(&cache)[at]);
    block(0).and_then(|file| file.write_all_at(b"damage", 10_000)).expect("a block");
    block(1).and_then(|file| file.set_len(0)).expect("a block");
    block(2).and_then(|file| file.write_all_at(b"damage", 20)).expect("a block");
    assert_eq!(found(&cache, 0..16), 11);
    drop(cache);
    let cache = open(directory.path(), 32);
    assert_eq!(found(&cache, 0..16), 7, "the index of the third block is lost");
    keep(&cache, 0..16);
    assert_eq!(found(&cache, 0..16), 16);
}

#[test]
fn a_folder_that_is_taken_or_no_folder_gives_an_empty_cache() {
    let directory = tempfile::tempdir().expect("a directory");
    let first = open(directory.path(), 32);
    keep(&first, 0..1);
    for path in [directory.path(), &directory.path().join("LOCK/below")] {
        let second = open(path, 64);
        keep(&second, 0..1);
        assert_eq!((found(&second, 0..1), second.figures().capacity_bytes), (0, 0));
    }
    assert_eq!(found(&first, 0..1), 1);
}

/// Whether a block has bytes of piece 1, also one that is removed and still open.
fn has_traces(cache: &SsdCache) -> bool {
    let open = std::fs::read_dir("/proc/self/fd").expect("Linux").flatten().map(|it| it.path());
    let open = open.filter(|fd| fd.read_link().is_ok_and(|to| to.starts_with(cache.folder())));
    let trace = content(1, 8);
    let has_trace =
        |bytes: Vec<u8>| bytes.contains(&trace[0]) && bytes.windows(8).any(|at| *at == trace);
    open.chain(blocks(cache)).any(|path| std::fs::read(path).is_ok_and(has_trace))
}

#[test]
fn an_erase_leaves_no_byte_and_a_cache_that_works() {
    let directory = tempfile::tempdir().expect("a directory");
    let cache = open(directory.path(), 32);
    for piece in 100..120 {
        cache.keep(key(piece), content(1, PIECE_BYTES));
    }
    keep(&cache, 1..2);
    assert!(has_traces(&cache));
    std::thread::scope(|scope| {
        let erasing = scope.spawn(|| cache.erase(&Cancel::never()).expect("an erase"));
        while !erasing.is_finished() {
            cache.keep(key(2), content(2, PIECE_BYTES));
            found(&cache, 1..3);
        }
    });
    cache.settle(&Cancel::never());
    keep(&cache, 2..10);
    assert_eq!((has_traces(&cache), found(&cache, 1..10)), (false, 8));
    drop(cache);
    assert_eq!(found(&open(directory.path(), 32), 1..10), 8);
}

#[test]
fn an_erase_takes_the_files_of_a_cache_that_did_not_open() {
    let directory = tempfile::tempdir().expect("a directory");
    let first = open(directory.path(), 32);
    keep(&first, 1..2);
    let second = open(directory.path(), 32);
    assert!(second.erase(&Cancel::never()).is_err() && has_traces(&first), "they are in use");
    drop(first);
    second.erase(&Cancel::never()).expect("an erase");
    assert!(!has_traces(&second));
}
