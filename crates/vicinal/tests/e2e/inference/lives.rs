//! The child's life beside that of its server. These tests look into `/proc`.

#![cfg(target_os = "linux")]

use super::tiny::Tiny;
use super::{Desk, ask, metric, nearest};
use crate::process::{Server, names, until};
use rustix::process::{Pid, Signal, kill_process};
use std::fs::read_to_string;
use std::path::Path;

fn child_of(server: &Server) -> i32 {
    let parent = format!("PPid:\t{}\n", server.id());
    let is_child = |id: &i32| status(*id).is_some_and(|status| status.contains(&parent));
    let all = || names(Path::new("/proc")).into_iter().filter_map(|name| name.parse().ok());
    until("a child", || all().find(is_child))
}

/// None once the process has ended.
fn status(id: i32) -> Option<String> {
    read_to_string(format!("/proc/{id}/status")).ok().filter(|it| !it.contains("(zombie)"))
}

fn signal(id: i32, signal: Signal) {
    kill_process(Pid::from_raw(id).unwrap(), signal).unwrap();
}

#[test]
fn a_killed_child_is_started_again_and_ends_with_a_killed_server() {
    let desk = Desk::new(&Tiny::embedder());
    let server = desk.setup.start();
    desk.import(&server, &["dog", "cat", "rain"]);
    for (id, word) in ["dog", "cat", "rain"].into_iter().enumerate() {
        signal(child_of(&server), Signal::KILL);
        assert_eq!(nearest(&server, word), id);
    }
    assert_eq!(metric(&server, "vicinal_model_restarts_total"), Some(3.0));
    let child = child_of(&server);
    server.kill();
    until("the child's end", || status(child).is_none().then_some(()));
}

#[test]
fn changed_files_are_not_run_and_searches_by_vector_go_on() {
    let desk = Desk::new(&Tiny::embedder());
    let server = desk.setup.start();
    desk.import(&server, &["dog", "cat"]);
    let folder = desk.directory.path().join("tiny");
    Tiny::reranker().save(&folder);
    signal(child_of(&server), Signal::KILL);
    let refused = server.fails(&["search", "-c", "c", "--about", "cat"]);
    assert!(refused.contains("does not start again"), "{refused}");
    assert!(super::diagnosis(&server).contains("does not start again"));
    assert_eq!(ask(&server, "search -c c -k 1 --id 1", &[])[0]["id"], 1);
    Tiny::embedder().save(&folder);
    let search = || server.command(&["search", "-c", "c", "--about", "cat"]).output().unwrap();
    until("the model's return", || search().status.success().then_some(()));
    assert_eq!(super::diagnosis(&server), "");
    let lines = server.stop().lines;
    assert!(lines.iter().any(|line| line.contains("its files have changed")), "{lines:#?}");
}

#[test]
fn the_child_has_limits_no_port_and_its_memory_is_counted() {
    let desk = Desk::new(&Tiny::embedder());
    let setup = desk.setup.clone().with("MODELS__MINI__THREADS", 3);
    let server = setup.with("MEMORY__LIMIT_BYTES", 900_000_000).start();
    let child = child_of(&server);
    let limits = read_to_string(format!("/proc/{child}/limits")).unwrap();
    assert!(limits.lines().any(|it| it.contains("data size") && it.contains(" 900000000 ")));
    let open = names(Path::new(&format!("/proc/{child}/fd"))).into_iter();
    let links = open.map(|it| std::fs::read_link(format!("/proc/{child}/fd/{it}")).unwrap());
    let sockets = links.filter(|link| link.to_string_lossy().starts_with("socket:"));
    assert_eq!(sockets.collect::<std::collections::BTreeSet<_>>().len(), 1);
    let nice = |thread: &str| {
        let stat = read_to_string(format!("/proc/{child}/task/{thread}/stat")).ok()?;
        stat.rsplit(')').next()?.split_whitespace().nth(16)?.parse::<i32>().ok()
    };
    let own = nice(&child.to_string()).unwrap();
    // In a process that is as nice as can be, the threads for rows cannot differ.
    until("three threads for rows", || {
        let threads = names(Path::new(&format!("/proc/{child}/task")));
        let nicer = threads.iter().filter(|it| nice(it).is_some_and(|it| it > own)).count();
        (nicer == 3 || own == 19).then_some(())
    });
    let component = r#"vicinal_memory_bytes{component="processes of models"}"#;
    until("its memory", || metric(&server, component).filter(|bytes| *bytes > 100_000.0));
    server.stop();
    assert_eq!(status(child), None);
}
