//! What commands and logs tell an operator while a cluster is in trouble.

use super::load::Load;
use super::rig::{COLLECTION, Rig};
use crate::process::{Starting, names, write_file};

#[test]
fn commands_say_why_they_wait_for_a_majority() {
    let mut rig = Rig::start(3, 1, &[]);
    let beyond = rig.server(0).fails(&["count", "-c", COLLECTION, "--session", "1:99999999"]);
    assert!(beyond.contains("has no position 99999999"), "{beyond}");

    rig.kill(1);
    rig.kill(2);
    let commands = [&["count", "-c", COLLECTION][..], &["delete", "-c", COLLECTION, "7"]];
    for mut command in commands.map(|words| Starting::new(rig.server(0).command(words))) {
        let said = command.line_with("waiting: ").expect("a note before the error");
        assert!(said.contains("node"), "{said}");
    }
}

#[test]
fn a_node_that_catches_up_or_renews_a_replica_raises_no_false_alarm() {
    let mut rig = Rig::start(3, 1, &[]);
    rig.kill(2);
    (0..12).for_each(|number| rig.create(0, &format!("new{number}"), 2));
    rig.restart(2);
    rig.until_whole();
    let load = Load::start(&rig);
    load.advance(20);
    load.finish();
    rig.server(2).run(&["flush", "-c", COLLECTION, "--wait-indexed"]);
    let lines = rig.kill_for_log(2);
    assert!(!lines.iter().any(|line| line.contains("ERROR")), "{lines:#?}");

    let groups = rig.data(2).join("groups");
    let replica = || names(&groups).into_iter().find(|name| name.split('.').next() == Some("1"));
    let damaged = replica().expect("a replica of the first shard");
    let folder = groups.join(&damaged);
    for name in names(&folder).iter().filter(|name| name.ends_with(".rows")) {
        write_file(&folder.join(name), "damaged");
    }
    rig.restart(2);
    rig.until("a new replica", || replica().filter(|name| *name != damaged));
    rig.until_whole();
    let lines = rig.kill_for_log(2);
    let is_advice = |line: &&String| line.contains("snapshot") && !line.contains("no other node");
    assert_eq!(lines.iter().find(is_advice), None);
    assert!(lines.iter().any(|line| line.contains("nothing needs doing")), "{lines:#?}");
}
