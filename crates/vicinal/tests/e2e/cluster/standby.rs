//! A standby of three nodes under load.

use super::load::Load;
use super::rig::{COLLECTION, Rig};
use super::scaling::declare;
use crate::history::say;
use crate::process::{Starting, http, vicinal};
use crate::standby::{rows, tells};

#[test]
fn a_standby_outlasts_a_split_and_kills_of_all_three_parties() {
    let (mut primary, mut standby) = (Rig::start(3, 1, &[]), Rig::start(1, 1, &[]));
    say(standby.server(0), &format!("drop -c {COLLECTION} -y"));
    let from = [0, 1, 2].map(|node| primary.server(node).address()).join(",");
    let (to, state) = (standby.server(0).address(), standby.data(0).with_extension("json"));
    let line = format!("sync --from vicinal://{from} -A {to} --state {}", state.display());
    let start = || Starting::new(vicinal(line.split(' ').chain(["--http", "127.0.0.1:0"])));
    let (load, mut sync) = (Load::start(&primary), start());
    sync.line_with("is now named").expect("the first copy");
    start().ended().says(&["another `vicinal sync`"]);
    declare(&primary, Rig::spec(COLLECTION, 2, 3));
    load.advance(20);
    let leader = primary.leader();
    primary.kill(leader);
    load.advance(20);
    primary.restart(leader);
    sync.kill();
    sync = start();
    let port = sync.line_with("/metrics").and_then(|of| of.rsplit(' ').next()?.parse().ok());
    load.advance(20);
    standby.kill(0);
    load.advance(20);
    standby.restart(0);
    let count = load.finish().len();
    let expected = rows(primary.server(0), COLLECTION);
    standby.until("equal rows", || (rows(standby.server(0), COLLECTION) == expected).then_some(()));
    assert!(
        say(standby.server(0), &format!("{line} --check"))
            .contains(&format!(" {count} rows equal"))
    );
    standby.until("a short lag", || {
        let (_, page) = http(port.expect("an address"), "/metrics")?;
        (page.contains("ledger\"} 0.") && page.contains("sync_failures 0")).then_some(())
    });
    sync.terminate();
    let ended = sync.ended();
    assert!(ended.status.success() && !ended.lines.concat().contains("compared"), "{ended:#?}");
}

#[test]
fn a_switch_over_between_clusters_loses_no_acknowledged_write() {
    let primary = Rig::start(3, 2, &[]);
    let standby = Rig::start(3, 1, &[]);
    let folder = tempfile::tempdir().expect("a directory");
    crate::history::load(primary.server(0), folder.path(), "near");
    let from = format!("--from vicinal://{}", primary.server(0).address());
    say(standby.server(0), &format!("sync {from} --standby --once"));
    // Each deletes the rows of its tenant until it is refused.
    let write = |node: usize, address: String| {
        let is_acknowledged = |id: &usize| {
            let line = format!("delete -c docs -A {address} --key t{node} {id}");
            vicinal(line.split(' ')).output().expect("it starts").status.success()
        };
        (node..3_000).step_by(3).take_while(is_acknowledged).count()
    };
    let deleted: usize = std::thread::scope(|scope| {
        let writers = [1, 2].map(|node| {
            let address = primary.server(node).address();
            scope.spawn(move || write(node, address))
        });
        primary.until("a write", || {
            (say(primary.server(0), "count -c docs").trim() != "3000").then_some(())
        });
        say(standby.server(1), &format!("standby switch-over {from}"));
        writers.into_iter().map(|writer| writer.join().expect("no panic")).sum()
    });
    let copied = rows(standby.server(2), "docs");
    assert!(copied.len() == 3_000 - deleted && copied == rows(primary.server(0), "docs"));
    say(standby.server(2), "delete -c docs --key t0 0");
}

#[test]
fn a_promotion_names_an_erasure_that_a_node_has_missed() {
    let primary = Rig::start(1, 1, &[]);
    let mut standby = Rig::start(3, 1, &[]);
    let sync = format!("sync --from vicinal://{} --standby --once", primary.server(0).address());
    say(standby.server(0), &sync);
    standby.kill(2);
    say(primary.server(0), &format!("erase -c {COLLECTION} -y"));
    standby.until("a failed erasure", || {
        tells(standby.server(0), &sync, &["error"]).contains("not all is erased").then_some(())
    });
    tells(standby.server(0), "standby promote", &["the primary has erased: default/"]);
}

#[test]
fn every_node_refuses_the_former_sync_of_a_table() {
    use vicinal_client::{Client, Code, proto};
    let rig = Rig::start(3, 2, &[]);
    let addresses = [0, 1, 2].map(|node| rig.server(node).address());
    tokio::runtime::Runtime::new().expect("threads").block_on(async {
        let mut clients = Vec::new();
        for address in &addresses {
            clients.push(Client::connect(address).await.expect("a node"));
        }
        for (owner, token) in clients.iter().zip(1..) {
            let mut report = proto::ReportTableSyncRequest::default();
            report.collection = COLLECTION.to_owned();
            report.reports = owner.table_sync(COLLECTION).await.expect("a state").reports;
            report.token = token;
            report.settles = true;
            assert_eq!(owner.report_table_sync(report).await.expect("its turn"), token);
            for client in &clients {
                let with = |token| client.clone().with_table_token(token).collection(COLLECTION);
                with(token).delete_where("true").await.expect("the owner writes");
                let refusal =
                    with(token - 1).delete_where("true").await.expect_err("no other does");
                assert_eq!(refusal.code(), Code::Aborted);
            }
        }
    });
}
