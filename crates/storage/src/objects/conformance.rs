//! The contracts of [`Objects`] and [`PieceCache`] as tests that any implementation can run.

use super::{ObjectRange, Objects, PieceCache, PieceKey};
use bytes::Bytes;
use vicinal_types::{Cancel, Error, ErrorKind};

/// Checks an empty store that does not fail. `large_bytes` is the size of an object that needs
/// several parts there.
///
/// # Panics
/// With the broken rule.
pub fn check_objects(objects: &dyn Objects, large_bytes: usize) {
    check_missing(objects);
    check_ranges(objects, large_bytes);
    check_failed_put(objects, large_bytes);
    check_create(objects);
    check_list(objects);
}

fn content(len: usize) -> Bytes {
    (0..len).map(|at| (at % 251).to_le_bytes()[0]).collect()
}

fn put(objects: &dyn Objects, name: &str, bytes: &Bytes) {
    // Parts have odd sizes, and one is empty.
    let parts = bytes.chunks(70_001).map(|part| bytes.slice_ref(part)).chain([Bytes::new()]);
    objects.put(name, 0, &mut parts.map(Ok), &Cancel::never()).expect("a put succeeds");
}

fn check_missing(objects: &dyn Objects) {
    let never = Cancel::never();
    assert_eq!(objects.list("none", &never).expect("a missing folder is empty"), []);
    let error = objects.get("none/a", &never).expect_err("there is no such object");
    assert_eq!(error.kind(), ErrorKind::NotFound, "{error}");
    assert!(error.to_string().contains("none/a"), "an error names the object: {error}");
    objects.remove("none/a", &never).expect("a missing object is removed");
}

fn check_ranges(objects: &dyn Objects, large_bytes: usize) {
    let (never, bytes, len) = (Cancel::never(), content(large_bytes), large_bytes as u64);
    put(objects, "ranges/a", &bytes);
    assert!(objects.get("ranges/a", &never).expect("it was put") == bytes, "a get has all bytes");
    let range = |name, bytes| ObjectRange { name, bytes };
    let ranges = [
        range("ranges/a", len - 7..len),
        range("ranges/b", 0..1),
        range("ranges/a", 0..1_000),
        range("ranges/a", len - 1..len + 1),
        range("ranges/a", len + 1..len + 2),
    ];
    let read = objects.read(&ranges, &never);
    let read: Vec<_> = read.into_iter().map(|of| of.map_err(|error| error.kind())).collect();
    let (end, start) = (Ok(bytes.slice(large_bytes - 7..)), Ok(bytes.slice(..1_000)));
    let short = Err(ErrorKind::Corrupt);
    assert_eq!(read, [end, Err(ErrorKind::NotFound), start, short.clone(), short]);
    put(objects, "ranges/a", &content(3));
    assert_eq!(objects.get("ranges/a", &never).expect("it was replaced"), content(3));
}

fn check_failed_put(objects: &dyn Objects, large_bytes: usize) {
    let never = Cancel::never();
    let parts = [Ok(content(large_bytes)), Err(Error::internal("no more"))];
    let error =
        objects.put("failed/a", 0, &mut parts.into_iter(), &never).expect_err("a part fails");
    assert_eq!(error.kind(), ErrorKind::Internal, "the error of the part is returned: {error}");
    assert_eq!(objects.list("failed", &never).expect("a list"), [], "nobody sees half an object");
}

fn check_create(objects: &dyn Objects) {
    let never = Cancel::never();
    let create = |len| objects.create("owner/1", content(len), &never).expect("a create answers");
    let created: Vec<usize> = std::thread::scope(|scope| {
        let racers: Vec<_> = (1..=8).map(|len| (len, scope.spawn(move || create(len)))).collect();
        let ended = racers.into_iter().map(|(len, racer)| (len, racer.join().expect("no panic")));
        ended.filter(|(_, has_created)| *has_created).map(|(len, _)| len).collect()
    });
    assert_eq!(created.len(), 1, "one of several creates an object");
    assert_eq!(objects.get("owner/1", &never).expect("it was created"), content(created[0]));
}

fn check_list(objects: &dyn Objects) {
    let never = Cancel::never();
    for (name, len) in [("list/b", 2), ("list/a.head", 0), ("list/a-1", 5), ("lists/c", 1)] {
        put(objects, name, &content(len));
    }
    let listed = || objects.list("list", &never).expect("a list");
    let of = |name: &str, len| (name.to_owned(), len);
    assert_eq!(listed(), [of("list/a-1", 5), of("list/a.head", 0), of("list/b", 2)]);
    objects.remove("list/a.head", &never).expect("it is removed");
    assert_eq!(listed(), [of("list/a-1", 5), of("list/b", 2)]);
}

/// Checks an empty cache with room for 16 MiB.
///
/// # Panics
/// With the broken rule.
pub fn check_piece_cache(cache: &dyn PieceCache) {
    let (never, key) = (Cancel::never(), |pack, offset| PieceKey { pack, offset });
    cache.settle(&never);
    assert_eq!(cache.load(&[key(1, 0)], &never), [None]);
    cache.keep(key(1, 0), content(300_000));
    cache.keep(key(1 << 100, 0), content(9));
    cache.settle(&never);
    assert!(cache.may_have(key(1, 0)) && !cache.may_have(key(1, 1)));
    let loaded = cache.load(&[key(1 << 100, 0), key(1, 1), key(1, 0)], &never);
    assert!(loaded == [Some(content(9)), None, Some(content(300_000))], "each key has its piece");
    cache.keep(key(1, 0), content(4));
    cache.settle(&never);
    assert_eq!(cache.load(&[key(1, 0)], &never), [Some(content(4))], "a piece is replaced");
    let figures = cache.figures();
    assert!(0 < figures.disk_bytes && figures.disk_bytes <= figures.capacity_bytes, "{figures:?}");
    cache.keep(key(2, 0), content(5));
    cache.erase(&never).expect("its disk works");
    cache.keep(key(3, 0), content(6));
    cache.settle(&never);
    let loaded = cache.load(&[key(1, 0), key(2, 0), key(3, 0)], &never);
    assert_eq!(loaded, [None, None, Some(content(6))], "an erase takes all earlier pieces");
}
