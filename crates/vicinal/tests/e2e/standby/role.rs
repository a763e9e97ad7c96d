//! The role of a standby: who may write it, promotion, coming back and the switch-over.

use super::{Pair, kept_rows, rows, tells};
use crate::history::{load, load_expired, say};
use crate::process::{Setup, Starting, free_address, json_of, until};

const WRITE: &str = "update -c docs --key t1 1 --set body=new";

impl Pair {
    pub(super) fn in_step() -> Self {
        let pair = Self::start();
        load(&pair.primary, pair.folder.path(), "near");
        pair.follow("--once", &[]);
        pair
    }

    pub(super) fn swapped(self) -> Self {
        Self { primary: self.standby, standby: self.primary, ..self }
    }

    /// Starts a sync that goes on, and waits until it owns the standby.
    fn service(&self) -> Starting {
        let owner = || self.role()["owner"].clone();
        let before = owner();
        let line = format!("sync {} --standby", self.source());
        let service = Starting::new(self.standby.command(&Vec::from_iter(line.split(' '))));
        until("a new owner", || (owner() != before).then_some(()));
        service
    }

    fn role(&self) -> serde_json::Value {
        json_of(&self.standby, &["standby", "status"])["roles"][0].clone()
    }

    fn await_same(&self) {
        let expected = rows(&self.primary, "docs");
        until("equal rows", || (rows(&self.standby, "docs") == expected).then_some(()));
    }
}

#[test]
fn a_standby_shows_its_role_and_refuses_the_changes_of_others() {
    let pair = Pair::in_step();
    let source = format!("standby of {}", pair.primary.address());
    for line in ["standby status", "describe -c docs", "doctor"] {
        let output =
            pair.standby.command(&Vec::from_iter(line.split(' '))).output().expect("it starts");
        let said = String::from_utf8_lossy(&output.stdout);
        assert!(said.contains(&source) && said.contains("whole"), "{line}: {said}");
    }
    let allowed = "snapshot create; flush -c docs; clone -c docs --into spare; drop -c spare -y; erase -c docs -y";
    allowed.split("; ").for_each(|line| drop(say(&pair.standby, line)));
    let refused = format!(
        "{WRITE}; delete -c docs --filter true; tenants -c docs --drop t1 -y; drop -c docs -y; \
         drop -c docs --column n -y; rename -c docs other; alias set live docs; databases create more; \
         undo -c docs --since 2020-01-01; snapshot restore latest -c docs --into more; apply -f {}",
        pair.path("docs.yaml")
    );
    for line in refused.split("; ") {
        tells(&pair.standby, line, &["error", "is a standby"]);
    }
    pair.sync("--once --overwrite", &["error", "add --standby"]);
    pair.assert_same(&["docs"]);
    pair.swapped().follow("--once --overwrite", &["error", "swap the two"]);
}

#[test]
fn no_sync_writes_after_a_promotion_and_coming_back_keeps_the_last_rows() {
    let pair = Pair::in_step();
    let service = pair.service();
    tells(&pair.standby, "standby promote", &["may be lost", "not copied: users"]);
    pair.run("update -c docs --key t2 2 --set body=last");
    service.ended().says(&["was promoted"]);
    say(&pair.standby, WRITE);
    let promoted = rows(&pair.standby, "docs");
    assert!(promoted.iter().all(|row| !row.contains("last")));
    pair.follow("--once --overwrite", &["error", "was promoted"]);
    pair.sync("--repair --overwrite", &["error", "was promoted"]);
    tells(&pair.standby, "standby promote", &["already promoted"]);
    assert!(rows(&pair.standby, "docs") == promoted);

    let pair = pair.swapped();
    let only_copy = rows(&pair.standby, "docs");
    pair.follow("--once", &["error", "3000 rows", "standby demote"]);
    tells(&pair.standby, "standby promote", &["error", "no standby"]);
    pair.with_file("import -c docs", "new.csv", "id,org,body,n,vector\n9000,t0,x,1,[1 1 1 1]");
    say(&pair.standby, "clone -c docs --into own");
    say(&pair.standby, "standby demote");
    assert!(kept_rows(&pair, &pair.follow("--once", &["own: only on"])) == only_copy);
    tells(&pair.standby, "standby status", &["not on the primary: default/own"]);
    tells(&pair.standby, "standby demote", &["already is a standby"]);
    pair.assert_same(&["docs"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_server_itself_refuses_a_former_sync() {
    let pair = Pair::in_step();
    let client = vicinal_client::Client::connect(&pair.standby.address()).await.expect("a server");
    for line in ["standby status", "standby promote"] {
        say(&pair.standby, line);
        for token in [0, 7] {
            let docs = client.clone().with_sync_token(token).collection("docs");
            let refusal =
                vicinal_client::detailed(docs.delete_where("true")).await.expect_err(line);
            assert_eq!(refusal.reason, vicinal_client::Reason::Standby);
        }
    }
}

#[test]
fn a_partial_copy_is_promoted_only_by_force() {
    let pair = Pair::in_step();
    say(&pair.standby, "clone -c docs --into brief");
    load_expired(&pair.primary, pair.folder.path(), "");
    pair.follow("--once", &["error", "--overwrite"]);
    assert_eq!(pair.role()["partial"], serde_json::json!(["default/brief"]));
    tells(&pair.standby, "standby promote", &["error", "default/brief", "--force"]);
    tells(
        &pair.standby,
        &format!("standby switch-over {}", pair.source()),
        &["error", "not whole"],
    );
    pair.run(WRITE);
    tells(&pair.standby, "standby promote --force", &["no whole copy of default/brief"]);
}

#[test]
fn a_copy_with_a_file_gets_the_role_without_a_new_copy() {
    let pair = Pair::start();
    load(&pair.primary, pair.folder.path(), "near");
    pair.sync("--once", &[]);
    pair.run(WRITE);
    assert!(!pair.sync("--once --standby", &[]).contains("reading"));
    pair.run("delete -c docs --key t2 2");
    assert!(!pair.follow("--once", &[]).contains("reading"));
    pair.assert_same(&["docs"]);
}

#[test]
fn a_service_goes_on_after_another_sync_and_after_an_old_directory() {
    let pair = Pair::in_step();
    let address = free_address();
    let [newer, older] = ["b", "older"]
        .map(|name| Setup::new(&pair.folder.path().join(name)).with("SERVER__ADDRESS", address));
    pair.standby.stop();
    let pair = Pair { standby: newer.start(), ..pair };
    let _service = pair.service();
    pair.follow("--repair", &["0 rows written"]);
    pair.run("delete -c docs --key t2 2");
    pair.await_same();
    pair.standby.stop();
    crate::golden::copy(newer.data(), older.data());
    let pair = Pair { standby: newer.start(), ..pair };
    pair.run(WRITE);
    pair.await_same();
    for _ in 0..3 {
        let before = pair.role()["reported_us"].clone();
        until("a report", || (pair.role()["reported_us"] != before).then_some(()));
    }
    pair.standby.stop();
    let pair = Pair { standby: older.start(), ..pair };
    pair.await_same();
}

#[test]
fn a_switch_over_copies_the_last_writes_and_one_that_fails_changes_nothing() {
    let pair = Pair::in_step();
    let switch = format!("standby switch-over {}", pair.source());
    pair.run(WRITE);
    tells(&pair.standby, &switch, &["switched in"]);
    tells(&pair.standby, &switch, &["already promoted"]);
    tells(&pair.primary, "standby promote", &["error", "--force"]);
    tells(&pair.primary, WRITE, &["error", "is a standby"]);
    assert!(rows(&pair.primary, "docs") == rows(&pair.standby, "docs"));

    let pair = Pair::start();
    load(&pair.primary, pair.folder.path(), "near");
    pair.sync("--once", &[]);
    say(&pair.standby, "delete -c docs --key t2 2");
    pair.sync("--once --standby", &[]);
    let switch = format!("standby switch-over {}", pair.source());
    tells(&pair.standby, &switch, &["error", "its copy 2999", "switched nothing"]);
    pair.run(WRITE);
    pair.follow("--repair", &[]);
    // It may have been demoted for a third site.
    pair.run("standby demote");
    tells(&pair.standby, &switch, &["error", "takes no writes"]);
    pair.run("standby promote");
    tells(&pair.standby, &switch, &["switched in"]);
    assert!(!pair.swapped().follow("--once", &[]).contains("is cloned"));
}

#[test]
fn the_role_of_one_database_leaves_the_others_alone() {
    let pair = Pair::start();
    load(&pair.standby, pair.folder.path(), "near");
    pair.run(&format!("apply --database shop -f {}", pair.path("docs.yaml")));
    pair.follow("--once --database shop", &[]);
    say(&pair.standby, WRITE);
    tells(&pair.standby, &format!("{WRITE} --database shop"), &["error", "is a standby"]);
    tells(&pair.standby, "standby promote", &["error", "`shop`"]);
    let scope = "database `shop` of this server";
    tells(&pair.standby, "standby promote --database shop", &[&format!("{scope} now accepts")]);
    tells(&pair.primary, "standby status --database shop", &["Database `shop` is no standby"]);
    tells(&pair.primary, "standby demote --database shop", &[&format!("{scope} refuses writes")]);
    pair.follow("--once --overwrite", &["error", "was promoted"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_switch_over_that_has_stalled_cannot_hand_over_and_another_finishes() {
    let pair = Pair::in_step();
    let connect =
        async |address: String| vicinal_client::Client::connect(&address).await.expect("a server");
    let primary = connect(pair.primary.address()).await;
    let mut first = vicinal_client::proto::DemoteRequest::default();
    first.token = 5;
    first.successor_id = connect(pair.standby.address()).await.cluster_id().await.expect("an id");
    let mut last = first.clone();
    last.hands_over = true;
    primary.demote(first.clone()).await.expect("a demotion");
    pair.run(&format!("standby promote; {WRITE}"));
    assert_eq!(primary.demote(last).await.expect_err("too late").code(), tonic::Code::Aborted);

    primary.demote(first.clone()).await.expect("a demotion");
    first.successor_id = "another".to_owned();
    assert_eq!(primary.demote(first).await.expect_err("taken").code(), tonic::Code::Aborted);
    tells(&pair.standby, &format!("standby switch-over {}", pair.source()), &["switched in"]);
    assert!(rows(&pair.primary, "docs") == rows(&pair.standby, "docs"));
}

#[test]
fn a_demoted_server_is_compared_even_if_its_sync_names_a_snapshot() {
    let pair = Pair::start();
    load(&pair.primary, pair.folder.path(), "near");
    let taken = json_of(&pair.primary, &["snapshot", "create"]);
    let id = taken["snapshot"].as_str().expect("an id");
    say(&pair.standby, &format!("snapshot restore {id}"));
    let flags = format!("--once --snapshot {id}");
    assert!(!pair.follow(&flags, &[]).contains("reading"));
    for line in ["standby promote", WRITE, "standby demote"] {
        say(&pair.standby, line);
    }
    let only_copy = rows(&pair.standby, "docs");
    assert!(kept_rows(&pair, &pair.follow(&flags, &[])) == only_copy);
    pair.assert_same(&["docs"]);
}

#[test]
fn a_second_standby_does_not_pass_for_current_after_a_switch_over() {
    let pair = Pair::in_step();
    let third = Setup::new(&pair.folder.path().join("c")).start();
    let line = format!("sync {} --standby --once", pair.source());
    say(&third, &line);
    say(&pair.standby, &format!("standby switch-over {}", pair.source()));
    tells(&third, &line, &["error", "a third site"]);
    tells(&pair.primary, "standby status", &["demoted by a switch-over"]);
}
