//! The seeds that last found each planted bug, and that last showed all events of each sweep.
//!
//! They are tried first, and only save time: a seed that no longer does its job is followed by all
//! others. `UPDATE=1` records the seeds of a run in `known-seeds.txt`.

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io::{Read as _, Seek as _, Write as _};
use std::ops::Range;

const PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/known-seeds.txt");

/// The seeds that are known for a purpose, as far as they lie in a range.
pub(crate) fn seeds_for(purpose: &str, range: &Range<u64>) -> Vec<u64> {
    let mut file = File::open(PATH).expect(PATH);
    file.lock_shared().expect(PATH);
    let mut seeds = read(&mut file).remove(purpose).unwrap_or_default();
    seeds.retain(|seed| range.contains(seed));
    seeds
}

/// Records the seeds for a purpose, if the environment asks for that.
pub(crate) fn record(purpose: &str, seeds: &[u64]) {
    if std::env::var_os("UPDATE").is_none() {
        return;
    }
    let mut file = OpenOptions::new().read(true).write(true).open(PATH).expect(PATH);
    // Tests of two programs write at once.
    file.lock().expect(PATH);
    let mut all = read(&mut file);
    all.insert(purpose.to_owned(), seeds.to_vec());
    let lines = all.iter().map(|(purpose, seeds)| {
        let seeds: Vec<String> = seeds.iter().map(u64::to_string).collect();
        format!("{purpose}: {}\n", seeds.join(" "))
    });
    file.set_len(0).and_then(|()| file.rewind()).expect(PATH);
    file.write_all(lines.collect::<String>().as_bytes()).expect(PATH);
}

/// All seeds of a range, each once, with the known ones first.
pub(crate) fn first(known: Vec<u64>, range: Range<u64>) -> impl Iterator<Item = u64> + Send {
    known.clone().into_iter().chain(range.filter(move |seed| !known.contains(seed)))
}

fn read(file: &mut File) -> BTreeMap<String, Vec<u64>> {
    let mut text = String::new();
    file.read_to_string(&mut text).expect(PATH);
    let entries = text.lines().map(|line| {
        let (purpose, seeds) = line.split_once(':').expect("a purpose, a colon and seeds");
        let seeds = seeds.split_whitespace().map(|seed| seed.parse().expect("a seed is a number"));
        (purpose.to_owned(), seeds.collect())
    });
    entries.collect()
}
