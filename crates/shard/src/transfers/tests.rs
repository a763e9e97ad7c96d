//! Transfers by hand, from a source that the test can spoil.

use super::*;
use bytes::Bytes;
use std::path::Path;
use vicinal_storage::{Disk, SectionFile, SectionWriter, SimDisk, read_file};
use vicinal_types::{Cancel, ErrorKind, TestClock};

const DIR: &str = "data/incoming";

type Asked = Vec<(FileRequest, Box<dyn FnOnce(Result<Bytes>) + Send>)>;

struct Rig {
    disk: SimDisk,
    clock: Arc<TestClock>,
    transfers: Arc<Transfers>,
    asked: Arc<Mutex<Asked>>,
    outcomes: Arc<Mutex<Vec<Result<()>>>>,
}

/// A file with one section of so many bytes.
fn source(number: u64, bytes: usize) -> (FileInfo, Vec<u8>) {
    let (disk, name) = (SimDisk::new(1), format!("{number:08}.rows"));
    let mut writer = SectionWriter::create(Arc::new(disk.clone()), name.as_ref(), number).unwrap();
    let data: Vec<u8> = (0..=250).cycle().take(bytes).collect();
    writer.section(1, 1, &data).unwrap();
    writer.finish().unwrap();
    let file = SectionFile::open(&disk, name.as_ref(), number).unwrap();
    (FileInfo::of(&name, &file), file.bytes().to_vec())
}

fn chunk(file: &[u8], offset: u64, bytes: u64) -> Bytes {
    let place = |number| usize::try_from(number).unwrap();
    encode_chunk(offset, &file[place(offset)..][..place(bytes)])
}

impl Rig {
    fn new() -> Self {
        let disk = SimDisk::new(2);
        let room = DiskRoom::new(Arc::new(disk.clone()), "data".into(), 0);
        let transfers = Transfers::new(Workers::by_hand("transfer", THREADS, JOBS_MAX), room);
        let (clock, asked, outcomes) = Default::default();
        Self { disk, clock, transfers, asked, outcomes }
    }

    fn fetch(&self, file: &FileInfo) {
        let (asked, outcomes) = (Arc::clone(&self.asked), Arc::clone(&self.outcomes));
        self.transfers.fetch(Fetch {
            file: file.clone(),
            ask: Arc::new(move |request, done| asked.lock().push((request, done))),
            disk: Arc::new(self.disk.clone()),
            dir: DIR.into(),
            clock: self.clock.clone(),
            cancel: Cancel::never(),
            done: Reply::new(move |outcome| outcomes.lock().push(outcome)),
        });
    }

    /// Answers chunks until nothing more is asked. Returns the requests.
    fn serve(&self, answer: impl Fn(u64, u64) -> Result<Bytes>) -> Vec<FileRequest> {
        let mut seen = Vec::new();
        loop {
            while self.transfers.step() {}
            // The last is answered first, so chunks arrive out of order.
            let Some((request, done)) = self.asked.lock().pop() else { return seen };
            if let FileRequest::Chunk { offset, bytes, .. } = request {
                done(answer(offset, bytes));
            }
            seen.push(request);
        }
    }

    fn outcome(&self) -> Result<(), ErrorKind> {
        self.outcomes.lock().pop().expect("an outcome").map_err(|error| error.kind())
    }

    fn copy(&self, file: &FileInfo) -> Option<Vec<u8>> {
        read_file(&self.disk, &Path::new(DIR).join(&file.name)).ok()
    }
}

fn bytes_of(requests: &[FileRequest]) -> u64 {
    let bytes = |request: &FileRequest| {
        if let FileRequest::Chunk { bytes, .. } = request { *bytes } else { 0 }
    };
    requests.iter().map(bytes).sum()
}

#[test]
fn a_broken_transfer_goes_on_where_it_ended() {
    let (rig, (info, file)) = (Rig::new(), source(7, 5 << 20));
    rig.fetch(&info);
    rig.serve(|offset, bytes| match offset {
        ..CHUNK_BYTES => Ok(chunk(&file, offset, bytes)),
        _ => Err(Error::unavailable("the link is down")),
    });
    assert_eq!((rig.outcome(), rig.copy(&info)), (Err(ErrorKind::Unavailable), None));
    rig.fetch(&info);
    let asked = rig.serve(|offset, bytes| Ok(chunk(&file, offset, bytes)));
    assert_eq!((rig.outcome(), bytes_of(&asked)), (Ok(()), info.bytes - CHUNK_BYTES));
    assert!(rig.copy(&info) == Some(file));
    rig.fetch(&info);
    assert_eq!((rig.serve(|_, _| unreachable!()), rig.outcome()), (vec![], Ok(())));
}

#[test]
fn a_part_that_a_crash_tore_is_fetched_anew() {
    let (rig, (info, file)) = (Rig::new(), source(7, 20_000));
    rig.disk.create_dir_all(DIR.as_ref()).unwrap();
    let mut part = rig.disk.create_new(&Path::new(DIR).join("00000007.rows.part")).unwrap();
    part.append(&[&file[..5_000], &[0; 100]].concat()).unwrap();
    rig.fetch(&info);
    rig.serve(|offset, bytes| Ok(chunk(&file, offset, bytes)));
    assert_eq!(rig.outcome(), Ok(()));
    assert!(rig.copy(&info) == Some(file));
}

#[test]
fn damage_on_the_way_is_told_from_damage_at_the_source() {
    let (rig, (info, mut file)) = (Rig::new(), source(7, 20_000));
    rig.fetch(&info);
    rig.serve(|offset, bytes| {
        let mut answer = chunk(&file, offset, bytes).to_vec();
        answer[5_000] ^= 1;
        Ok(answer.into())
    });
    assert_eq!(rig.outcome(), Err(ErrorKind::Unavailable));
    file[5_000] ^= 1;
    rig.fetch(&info);
    let asked = rig.serve(|offset, bytes| Ok(chunk(&file, offset, bytes)));
    assert_eq!((rig.outcome(), rig.copy(&info)), (Err(ErrorKind::Corrupt), None));
    assert_eq!(asked.last(), Some(&FileRequest::Check { name: info.name }));
}

#[test]
fn only_the_name_of_a_file_becomes_a_path() {
    let (rig, (info, _)) = (Rig::new(), source(7, 10));
    for name in ["../00000007.rows", "00000007./rows", "00000008.rows", "MANIFEST-1"] {
        rig.fetch(&FileInfo { name: name.into(), ..info.clone() });
        assert_eq!(rig.serve(|_, _| unreachable!()), []);
        assert_eq!(rig.outcome(), Err(ErrorKind::Invalid), "{name}");
    }
}

#[test]
fn two_files_come_at_once_and_a_stop_answers_all() {
    let rig = Rig::new();
    (1..=5).for_each(|number| rig.fetch(&source(number, 10).0));
    while rig.transfers.step() {}
    let mut asked = std::mem::take(&mut *rig.asked.lock());
    assert_eq!(asked.len(), 2);
    asked.remove(0).1(Err(Error::unavailable("the link is down")));
    while rig.transfers.step() {}
    assert_eq!(rig.asked.lock().len(), 1, "the third has its turn");
    rig.transfers.stop();
    drop((asked, std::mem::take(&mut *rig.asked.lock())));
    assert_eq!(rig.outcomes.lock().iter().filter(|outcome| outcome.is_err()).count(), 5);
}

#[test]
fn all_transfers_together_keep_to_the_rate() {
    let rig = Rig::new();
    rig.transfers.set_rate(40_000);
    let [(first, file), (second, _)] = [source(1, 400_000), source(2, 400_000)];
    rig.fetch(&first);
    rig.fetch(&second);
    let mut bytes = 0;
    for _ in 0..20 {
        bytes += bytes_of(&rig.serve(|offset, bytes| Ok(chunk(&file, offset, bytes))));
        rig.clock.advance(Duration::from_millis(250));
        rig.transfers.tick();
    }
    assert!((190_000..=210_000).contains(&bytes), "{bytes} bytes in five seconds");
    rig.transfers.stop();
}
