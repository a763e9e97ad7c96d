//! Scheduled backups bring a lost server back, and a tenant.

use super::{Desk, json, text};
use crate::history::say;
use crate::process::{Server, Setup, until, write_file};
use std::path::Path;

pub(crate) const TICKETS: &str = "collection: tickets
shard_key: org
vectors: [{name: vector, dimension: 2, metric: l2}]
columns: [{name: org, type: int64}, {name: n, type: int64}]
";

/// Makes `tickets`, where the tenants 0 to 9 have 29 rows each and a deleted one.
pub(crate) fn load(server: &Server, folder: &Path) {
    let rows = (0..300).map(|n| format!("{},{},{n},\"[{n}, 1]\"\n", n % 10, n / 10));
    let file = folder.join("tickets.csv");
    write_file(&file, TICKETS);
    say(server, &format!("apply -f {}", file.display()));
    write_file(&file, format!("org,id,n,vector\n{}", String::from_iter(rows)));
    say(server, &format!("import -c tickets {}", file.display()));
    say(server, "flush -c tickets --wait-indexed");
    say(server, "delete -c tickets --filter n<10");
}

pub(crate) fn rows(server: &Server, flags: &str) -> String {
    say(server, &format!("scroll --order-by n -n 400 --columns org,n,vector --json {flags}"))
}

/// Waits for a backup that began after the call.
pub(crate) fn await_backup(server: &Server, flags: &[&str]) {
    let newest = || json(server, &[&["snapshot", "list"], flags].concat()).pop();
    let after =
        |last| Some(until("a backup", || newest().filter(|it| Some(it) != Option::as_ref(&last))));
    after(after(newest()));
}

fn lose_a_server(desk: &Desk, setup: impl Fn(&str) -> Setup) {
    let folder = desk.directory.path();
    let file = |name: &str| folder.join(format!("{name}.key")).display().to_string();
    let [root, seven, manager, first] = ["root", "seven", "manager", "first"].map(file);
    let old = setup("old").with("SNAPSHOTS__EVERY_S", 1).with("SNAPSHOTS__ACCESS", true);
    let old = old.with("SNAPSHOTS__KEEP__LAST", 1).start();
    load(&old, folder);
    let expected = ["-c tickets", "-c tickets --key 7"].map(|flags| rows(&old, flags));
    say(&old, &format!("keys create root --role admin --out {root}"));
    for line in [
        "roles grant customer read --on tickets --rows org=7",
        "alias set open tickets",
        "roles grant managers manage --on *",
        &format!("keys create seven --role customer --out {seven}"),
        &format!("keys create manager --role managers --out {manager}"),
        "users create ann --role customer --certificate-name ann.test",
    ] {
        say(&old, &format!("{line} --key-file {root}"));
    }
    await_backup(&old, &["--key-file", &root]);
    old.kill();

    let new = setup("new").start();
    say(&new, &format!("keys create root --role admin --out {first}"));
    let restore = format!("snapshot restore latest --access --key-file {first}");
    assert!(say(&new, &restore).contains("1 user, 2 keys, 2 roles\nleft out key/root"));
    assert!(say(&new, &restore).contains("already restored `tickets`"));
    assert_eq!(
        [&first, &seven].map(|key| rows(&new, &format!("-c tickets --key-file {key}"))),
        expected
    );
    let id = text(&json(&new, &["snapshot", "list", "--key-file", &manager])[0], "snapshot");
    say(&new, &format!("keys drop seven --key-file {first}"));
    for (line, words) in [
        (
            format!("snapshot restore latest -c tickets --key 7 --into open --key-file {manager}"),
            "is an alias",
        ),
        (restore, "nothing but its first admin"),
        (format!("snapshot restore {id} --access --key-file {manager}"), "`admin`"),
        (format!("snapshot delete {id} --key-file {manager}"), "`admin`"),
    ] {
        let refusal = new.fails(&Vec::from_iter(line.split(' ')));
        assert!(refusal.contains(words), "{line}: {refusal}");
    }
    say(
        &new,
        &format!("snapshot restore latest -c tickets --key 7 --into one --key-file {manager}"),
    );
    assert_eq!(rows(&new, &format!("-c one --key-file {manager}")), expected[1]);
}

#[test]
fn one_command_brings_rows_and_users_back_72() {
    let desk = Desk::new();
    lose_a_server(&desk, |name| desk.setup(name));
}

/// Runs only under `make test-s3`, which starts the server.
#[cfg(feature = "s3")]
#[test]
fn real_s3_holds_the_backups_72() {
    let Ok(endpoint) = std::env::var("VICINAL_TEST_S3") else {
        return vicinal_tests::skip("it needs the S3 server that `make test-s3` starts");
    };
    let desk = Desk::new();
    lose_a_server(&desk, |name| {
        desk.setup(name).with("SNAPSHOTS__STORE", "s3://test/backups").with_bucket_at(&endpoint)
    });
}

#[test]
fn a_failed_backup_is_a_metric_and_a_finding_72() {
    let desk = Desk::new();
    write_file(&desk.path(), "no directory");
    let server =
        desk.setup("node").with("SNAPSHOTS__EVERY_S", 1).with("DOCTOR__INTERVAL_S", 1).start();
    for line in ["vicinal_backup_failing 1", "rule=\"backup_failed\""] {
        until(line, || server.http("/metrics").1.find(line));
    }
}
