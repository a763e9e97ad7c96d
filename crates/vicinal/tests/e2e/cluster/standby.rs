//! A standby of three nodes under load.

use super::load::Load;
use super::rig::{COLLECTION, Rig};
use super::scaling::declare;
use crate::history::say;
use crate::process::{Starting, http, vicinal};
use crate::standby::rows;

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
