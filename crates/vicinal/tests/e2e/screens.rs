//! What a new user sees in a terminal of 80 columns, which `script` provides.

use crate::process::{Server, Setup, built_program, command_of, json_of, until, write_file};
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Child, Stdio};

/// Starts a server with the collection `c`.
fn loaded(folder: &Path, keep_s: u32) -> Server {
    let setup = Setup::new(folder).with("SNAPSHOTS__STORE", folder.join("snapshots").display());
    let (server, file) = (setup.with("HISTORY__KEEP_S", keep_s).start(), folder.join("rows.csv"));
    let (path, words) = ("folder/".repeat(15), ["heavy rain", "light rain", "sun"]);
    let rows = (0..30).map(|id| format!("{id},[{id} 1],{},{path}{id}.png\n", words[id % 3]));
    write_file(&file, format!("id,vector,body,path\n{}", String::from_iter(rows)));
    let file = file.display().to_string();
    server.run(&["import", "-c", "c", "--text", "body", "--wait-indexed", &file]);
    server
}

pub(crate) fn in_terminal(server: &Server, line: &str) -> Child {
    let line = format!("stty cols 80 rows 24 && \"$PROGRAM\" {line}");
    let mut command = command_of(Path::new("script"), ["-qec", &line, "/dev/null"]);
    command.env("PROGRAM", built_program()).env("VICINAL_ADDRESS", server.address());
    command.env("SHELL", "/bin/sh").env("TERM", "dumb");
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("util-linux has `script`")
}

/// Checks that a command's output fits, and has these parts in this order.
#[track_caller]
fn check(server: &Server, line: &str, parts: &[&str]) -> String {
    let mut child = in_terminal(server, line);
    let _open = child.stdin.take();
    let output = child.wait_with_output().expect("it ends");
    let shown = String::from_utf8_lossy(&output.stdout).replace('\r', "");
    assert!(output.status.success() && !shown.contains("pipe the output"), "{line}\n{shown}");
    assert!(shown.lines().all(|it| it.chars().count() <= 80), "{line}\n{shown}");
    let rest = parts.iter().try_fold(shown.as_str(), |rest, part| Some(rest.split_once(part)?.1));
    assert!(rest.is_some(), "{line}: {parts:?}\n{shown}");
    shown
}

#[test]
fn answers_come_first_and_fit_74() {
    let folder = tempfile::tempdir().expect("a directory");
    let server = &loaded(folder.path(), 600);
    let parts = ["collection c\nrows       30\nsize ", "state      fully indexed", " body "];
    assert!(check(server, "describe -c c", &parts).lines().count() < 20);
    let details = check(server, "describe -c c --details", &["SEGMENT", "WHY", "CONTRAST"]);
    for word in server.run(&["describe", "-c", "c", "--details"]).split_whitespace() {
        assert!(word.len() > 30 || details.contains(word), "{word}\n{details}");
    }

    let explain = "explain -c c --id 1 --filter 'id < 9' --analyze";
    let parts = ["\ntime    took ", "\nrecall  1", "30 in all, 9 pass, 9 found"];
    assert!(check(server, explain, &parts).starts_with("way     survivors: "));
    let details = check(server, &format!("{explain} --details"), &["10 of each segment"]);
    assert_eq!(details.matches("TOOK").count(), 1, "an empty segment has no table\n{details}");
    let chosen = details.lines().find(|line| line.starts_with(" > ")).expect("a way");
    assert_eq!(chosen.split(' ').filter(|it| ["µs", "ms"].contains(it)).count(), 2, "{chosen}");
    check(server, "explain -c c --id 1 --text rain --why 1", &["why     the row ", "then fuse"]);
    check(server, "get -c c 1 22 --columns path", &["…", "/1.png", "…", "/22.png"]);
}

#[test]
fn top_shows_what_clients_do_and_ends_at_q_74() {
    let folder = tempfile::tempdir().expect("a directory");
    let server = &loaded(folder.path(), 600);
    server.run(&["search", "-c", "c", "--id", "1"]);
    let all = || server.run(&["top", "--span", "10min", "--details"]);
    until("its own call", || all().contains("Windows").then_some(()));
    let once = check(server, "top --once --span 10min", &["RECALL", "SLOW", " Search ", "CLIENTS"]);
    assert!(!once.contains("Windows"), "{once}");
    check(server, "top --span 10min --step 1s", &["latencies of Search", "█"]);

    let mut live = in_terminal(server, "top --span 10min && stty -a");
    let lines = BufReader::new(live.stdout.take().expect("piped")).lines();
    let mut lines = lines.map_while(Result::ok).take(2_000);
    for part in ["fully indexed", "THE LAST 4 MINUTES", "q ends"] {
        assert!(lines.any(|line| line.contains(part)), "{part}");
    }
    assert!(lines.position(|line| line.contains("q ends")).is_some_and(|count| count + 2 <= 24));
    live.stdin.as_mut().expect("piped").write_all(b"q").expect("it reads");
    assert!(lines.any(|line| line.contains(" icanon ")), "the terminal has its modes back");
    assert!(live.wait().expect("it ends").success());
}

#[test]
fn slips_are_understood_or_named_74() {
    let folder = tempfile::tempdir().expect("a directory");
    let server = loaded(folder.path(), 600);
    let search = |more: &[&str]| {
        server.run(
            &[&["search", "-c", "c", "-k", "30", "--all-words", "--highlight", "--json"], more]
                .concat(),
        )
    };
    assert_eq!(search(&["heavy", "rain"]), search(&["--text", "heavy rain"]));
    assert_eq!(search(&["heavy", "rain"]).lines().count(), 10);
    let stray = server.command(&["search", "-c", "c", "--id", "1", "2"]).output();
    assert_eq!(stray.expect("it starts").status.code(), Some(2));
    let error = server.fails(&["list", "--address", &server.http_address().to_string()]);
    assert!(error.contains("is the HTTP port; commands need the gRPC port"), "{error}");
    assert!(server.run(&["count", "--help"]).contains("Options:\n  -c, --collection"));
}

#[test]
fn the_past_is_offered_only_where_it_is_kept_74() {
    for keep_s in [0, 600] {
        let folder = tempfile::tempdir().expect("a directory");
        let server = &loaded(folder.path(), keep_s);
        let is_offered = |line: &str| check(server, line, &[]).contains("to take it back");
        assert_eq!(is_offered("update -c c 2 --set body=fog"), keep_s > 0);
        server.run(&["snapshot", "create"]);
        assert_eq!(is_offered("delete -c c 1"), keep_s > 0);
        if keep_s > 0 {
            let (listed, file) = (json_of(server, &["snapshot", "list"]), folder.path().join("at"));
            write_file(&file, listed["collections"][0]["cursor"].as_str().expect("a cursor"));
            let since =
                server.run(&["changes", "-c", "c", "--cursor-file", &file.to_string_lossy()]);
            assert!(since.lines().count() == 1 && since.contains("delete"), "{since}");
        }
        assert_eq!(is_offered("drop -c c -y"), keep_s > 0);
    }
}
