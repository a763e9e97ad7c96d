//! An undo does what was offered, and no harm when it is repeated.

use super::{Desk, paste};
use crate::embed::mock::Mock;
use crate::process::{until, write_file};
use crate::screens::in_terminal;
use crate::standby::rows;
use rustix::process::{Pid, Signal, kill_process};
use std::io::Write as _;
use std::process::Stdio;

#[test]
fn a_span_is_printed_as_a_time_that_can_be_repeated() {
    let desk = Desk::loaded(|setup| setup);
    until("the load is a second old", || {
        desk.says("undo -c docs --since 1s --dry-run", &[]).find(" 0 removed")
    });
    let said = desk.says("undo -c docs --since 1s", &["0 rows restored"]);
    let time = said.lines().next().and_then(|line| line.split_once("--since ")).expect(&said).1;
    desk.says("delete -c docs --filter true", &[]);
    for _ in 0..2 {
        desk.says(&format!("undo -c docs --since {time}"), &[" 0 removed"]);
        assert_eq!(desk.count("docs"), 3_000);
    }
}

#[test]
fn only_a_terminal_is_asked_before_all_writes_of_a_span_go() {
    let desk = Desk::loaded(|setup| setup);
    let answer = |flags: &str, typed: &str| {
        let mut child = in_terminal(&desk.server, &format!("undo -c docs --since 1h {flags}"));
        let mut keys = child.stdin.take().expect("a pipe");
        keys.write_all(typed.as_bytes()).expect("it reads");
        let shown = child.wait_with_output().expect("it ends").stdout;
        (String::from_utf8_lossy(&shown).contains("and remove 1,000?"), desk.count("docs"))
    };
    assert_eq!(answer("--key t0", "no\n"), (true, 3_000));
    assert_eq!(answer("--key t0", "docs\n"), (true, 2_000));
    assert_eq!(answer("--key t1 --yes", ""), (false, 1_000));
    desk.says("undo -c docs --since 1h", &["1,000 removed"]);
}

#[test]
fn a_small_past_fits_a_disk_with_little_room() {
    let desk = Desk::loaded(|setup| {
        setup.with("STORAGE__DISK_RESERVE_BYTES", 512 << 20).with("STORAGE__LIMIT_BYTES", 3 << 29)
    });
    for slip in ["delete -c docs --filter n<100", "drop -c docs -y"] {
        paste(&desk.server, &desk.says(slip, &[]));
        assert_eq!(desk.count("docs"), 3_000, "{slip}");
    }
    desk.says("history", &["keeps only 33554432 bytes"]);
    let doctor = desk.server.command(&["doctor", "--json"]).output().expect("it starts");
    assert!(String::from_utf8_lossy(&doctor.stdout).contains("history_room"));
}

#[test]
fn a_slip_on_a_disk_with_little_room_is_warned_of_first() {
    let desk = Desk::loaded(|setup| {
        setup.with("STORAGE__DISK_RESERVE_BYTES", 512 << 20).with("STORAGE__LIMIT_BYTES", 3 << 29)
    });
    for slip in [
        "delete -c docs --filter n<100",
        "update -c docs --filter n<200 --set n=1",
        "tenants -c docs --drop t2 -y",
    ] {
        let said = desk.says(slip, &["may be final", "if the history has room for it"]);
        assert!(said.starts_with("warning"), "{said}");
    }
    let unconfirmed = desk.server.command(&["drop", "-c", "docs"]).output().expect("it starts");
    assert!(String::from_utf8_lossy(&unconfirmed.stderr).contains("may be final"));
    assert!(desk.count("docs") > 0);
}

#[test]
fn rows_that_come_back_without_vectors_are_named_with_their_cure() {
    let model = Mock::start();
    let desk = Desk::loaded(|setup| {
        setup.with("MODELS__MINI__URL", model.url()).with("MODELS__MINI__MODEL", "M")
    });
    desk.says("delete -c docs --filter n>=30", &[]);
    let dropped = desk.says("tenants -c docs --drop t2 -y", &[]);
    desk.says("embed -c docs --column new --model mini --from body", &[]);
    let undone = paste(&desk.server, &dropped);
    let warning = undone.lines().find(|line| line.contains("10 rows have no vector in `new`"));
    paste(&desk.server, warning.expect(&undone));
    assert_eq!(desk.server.run(&["count", "-c", "docs", "--filter", "new is null"]).trim(), "0");
}

#[test]
fn an_import_that_overwrites_prints_its_way_back() {
    let desk = Desk::loaded(|setup| setup);
    let before = rows(&desk.server, "docs");
    let file = desk.folder.path().join("wrong.csv");
    let lines = (2_950..3_100).map(|id| format!("{id},t{},x,1,[1 2 3 4]\n", id % 3));
    write_file(&file, format!("id,org,body,n,vector\n{}", String::from_iter(lines)));
    for (flags, way) in
        [("--upsert", "--write"), ("--update", "--write"), ("--upsert --batch-rows 5", "--since")]
    {
        let said = desk.says(&format!("import -c docs {flags} {}", file.display()), &[way]);
        assert!(paste(&desk.server, &said).contains("50 rows restored"), "{flags}");
        assert!(rows(&desk.server, "docs") == before, "{flags}");
    }
}

#[test]
fn an_update_in_parts_goes_on_after_a_signal_and_is_undone_as_a_whole() {
    let desk = Desk::loaded(|setup| setup);
    let file = desk.folder.path().join("many.csv");
    let lines = (3_000..200_000).map(|id| format!("{id},t{},x,1,[1 2 3 4]\n", id % 3));
    write_file(&file, format!("id,org,body,n,vector\n{}", String::from_iter(lines)));
    desk.says(&format!("import -c docs {}", file.display()), &[]);
    let line = "update -c docs --filter id>=3000 --set n=-5";
    let words = |flags: &'static str| Vec::from_iter(line.split(' ').chain(flags.split(' ')));
    assert!(desk.server.fails(&words("--json")).contains("--in-parts"));
    let changed = || desk.server.run(&["count", "-c", "docs", "--filter", "n=-5"]);
    let said = until("an update is interrupted", || {
        let mut command = desk.server.command(&words("--in-parts"));
        let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("a start");
        until("it has begun", || (changed().trim() != "0").then_some(()));
        kill_process(Pid::from_child(&child), Signal::TERM).expect("a process of ours");
        let output = child.wait_with_output().expect("it ends");
        let said = String::from_utf8([output.stdout, output.stderr].concat()).expect("UTF-8");
        if said.contains("--continue ") {
            assert!(!output.status.success());
            return Some(said);
        }
        desk.says("update -c docs --filter id>=3000 --set n=1 --in-parts", &[]);
        None
    });
    let word = said.split_once("--continue ").and_then(|(_, rest)| rest.lines().next());
    let other =
        ["update", "-c", "docs", "--filter", "true", "--set", "n=1", "--in-parts", "--continue"];
    let refusal = desk.server.fails(&[&other[..], &[word.expect(&said)]].concat());
    assert!(refusal.contains("belongs to an update with another"), "{refusal}");
    let again = format!("{line} --in-parts --continue {}", word.expect(&said));
    let said = desk.says(&again, &["197,000"]);
    assert!(!said.contains("without --continue"), "{said}");
    assert_eq!(changed().trim(), "197000");
    assert!(paste(&desk.server, &said).contains("197,000 rows restored"), "{said}");
    assert_eq!(changed().trim(), "0");
    desk.says(&again, &["197,000 of these rows were undone", "without --continue"]);
    assert_eq!(changed().trim(), "0");
}

#[test]
fn a_write_and_its_undo_cancel_out_but_a_write_of_equal_values_does_not() {
    let desk = Desk::loaded(|setup| setup);
    let before = super::contents(&desk.server, "docs");
    let lines = ["update --set n=1", "update --set n=2", "delete"];
    let slips = lines.map(|line| desk.says(&format!("{line} -c docs --filter id<200"), &[]));
    for slip in slips.iter().rev() {
        assert!(paste(&desk.server, slip).contains("200 rows restored"));
    }
    assert_eq!(super::contents(&desk.server, "docs"), before);
    desk.says("delete -c docs --filter id<200", &[]);
    for slip in &slips {
        assert!(paste(&desk.server, slip).contains("200 skipped"));
    }
}
