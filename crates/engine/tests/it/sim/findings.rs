//! Small cases of the faults that the simulator has found.

use super::by_hand::open;
use super::warnings::Warnings;
use crate::blocking::Blocking as _;
use crate::crash::change::Change;
use crate::crash::points::{crash_everywhere, record};
use crate::crash::script::Script;
use crate::crash::step::{Step, Stop};
use crate::fixture::{NAME, range, rows};
use std::sync::Arc;
use vicinal_engine::{EngineThread, JobKind, Write};
use vicinal_storage::{DiskCall, SimDisk};
use vicinal_types::{RequestId, TestClock};

#[test]
fn a_restore_does_not_share_its_folder_with_an_earlier_one_when_the_clock_repeats() {
    let write = Step::Write { to: NAME, change: Change::Insert(range(0..5), 0), request: None };
    let mut steps = vec![Step::Create(NAME), write, Step::Pin(NAME, "kept"), Step::Keep("kept")];
    for copy in ["first", "second"] {
        steps.extend([Step::Restart(Stop::Clean), Step::Restore("kept", copy)]);
    }
    let mut script = Script::new("two restores at one time", steps);
    script.driver.options.clock = Arc::new(TestClock::default());
    let mut images = record(&script, &SimDisk::new(1));
    images.retain(|image| image.disk.tag == 2 * script.steps.len() as u64 - 1);
    let tally = crash_everywhere(&script, &images, 0).expect("the second restore is atomic");
    assert!(tally.different > 5, "{tally:?}");
}

#[test]
fn a_flush_that_meets_a_drop_does_not_complain() {
    for dropped_at in [".rows", ".requests"] {
        let (disk, warnings) = (SimDisk::new(1), Warnings::default());
        let _listening = tracing::subscriber::set_default(warnings.clone());
        let engine = open(&disk);
        let write = Write::Insert(rows(&range(0..50), 0));
        engine.write_blocking("", NAME, write, Some(RequestId([1; 16]))).expect("an insert");
        let dropping = engine.clone();
        disk.watch(move |call, path| {
            if call == DiskCall::Create && path.to_string_lossy().contains(dropped_at) {
                dropping.drop_collection("", NAME, None).expect("a drop");
            }
        });
        assert!(engine.step(EngineThread::Job(JobKind::Flush)));
        disk.watch(|_, _| ());
        assert!(engine.collection("", NAME).is_err(), "no file {dropped_at} was written");
        assert_eq!(warnings.take(), [""; 0]);
    }
}
