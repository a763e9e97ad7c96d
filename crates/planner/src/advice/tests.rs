//! Each rule speaks in one case, and is silent in another that is just short of it.

use super::*;
use std::net::Ipv4Addr;
use vicinal_types::{CollectionId, ColumnIndex, Embedding, GroupId, NodeId};

const MS: u64 = 1_000_000;
const GIB: u64 = 1 << 30;

/// Ten minutes of a busy node that has nothing wrong.
fn healthy() -> Evidence {
    let moment = Moment {
        memory_bytes: GIB,
        disk_free_bytes: 100 * GIB,
        requests: 100,
        searches: 100,
        search_p99_nanos: 4 * MS,
        predicted_nanos: 100 * MS,
        real_nanos: 100 * MS,
        syncs: 10,
        traces: 10,
        ..Moment::default()
    };
    let mut evidence = Evidence { moments: vec![moment; 600], span_s: 60, ..Evidence::default() };
    let (database, name) = ("default".to_owned(), "words".to_owned());
    evidence.collections.push(CollectionSigns {
        id: CollectionId(1),
        database,
        name,
        rows: 1,
        live_bytes: GIB,
        far_bytes: GIB,
        ..Default::default()
    });
    *searches(&mut evidence) = Searches { count: 100, nanos: 1_000 * MS, ..Searches::default() };
    evidence.tiers =
        TierSigns { l1_capacity_bytes: GIB, l2_capacity_bytes: GIB, ..TierSigns::default() };
    evidence.node = NodeSigns {
        cores: 4,
        search_threads: 1,
        build_threads: 4,
        disk_free_bytes: Some(100 * GIB),
        disk_reserve_bytes: GIB,
        memory: vec![("result cache", GIB)],
        memory_limit_bytes: 10 * GIB,
        system_limit_bytes: 10 * GIB,
        ..NodeSigns::default()
    };
    evidence
}

fn searches(evidence: &mut Evidence) -> &mut Searches {
    evidence.workload.searches.entry(CollectionId(1)).or_default()
}

fn client(evidence: &mut Evidence) -> &mut Habits {
    evidence.workload.clients.entry(Ipv4Addr::LOCALHOST.into()).or_default()
}

fn last(evidence: &mut Evidence, seconds: u64, change: impl Fn(&mut Moment)) {
    evidence.moments.iter_mut().rev().take(usize::try_from(seconds).unwrap()).for_each(change);
}

/// A rule, a figure at which it is silent, one at which it speaks, and how to set the figure.
type Case = (&'static str, u64, u64, fn(&mut Evidence, u64));

#[rustfmt::skip]
const CASES: &[Case] = &[
    ("slow_filter", 490, 510, |it, n| searches(it).filter_nanos = n * MS),
    ("filter_without_index", 490, 510, |it, n| {
        let missing = MissingIndex { column: "year".to_owned(), index: ColumnIndex::Auto, left: 0.1 };
        (searches(it).filter_nanos, searches(it).missing_index) = (n * MS, Some((missing, n * MS)));
    }),
    ("reads_pages", 19, 20, |it, n| {
        let of = searches(it);
        (of.paging, of.paging_nanos, of.page_nanos) = (n, 400 * MS, 300 * MS);
    }),
    ("large_answers", 490, 510, |it, n| searches(it).answer_nanos = n * MS),
    ("searches_wait", 4, 6, |it, n| (0..100).for_each(|_| it.workload.tail.note(10 * MS, n * MS))),
    ("plans_are_off", 240, 300, |it, n| last(it, n, |it| it.real_nanos *= 3)),
    ("builds_slow_searches", 7, 8, |it, n| last(it, 30, |it| (it.is_building, it.search_p99_nanos) = (true, n * MS))),
    ("cold_caches", 490, 510, |it, n| searches(it).store_nanos = n * MS),
    ("small_cache", 490, 510, |it, n| (searches(it).store_nanos, it.tiers.l2_capacity_bytes) = (n * MS, GIB / 2)),
    ("small_cache", 490, 510, |it, n| {
        (searches(it).l2_nanos, it.tiers.l1_capacity_bytes, it.tiers.l1_bytes) = (n * MS, GIB / 2, GIB / 2);
    }),
    ("slow_store", 190, 210, |it, n| last(it, 60, |it| (it.store_trips, it.store_nanos) = (1, n * MS))),
    ("store_away", 0, 1, |it, n| it.tiers.failure = (n > 0).then(|| "refused".to_owned())),
    ("unreadable_pack", 2, 1, |it, n| it.tiers.unreadable = vec![(CollectionId(u32::try_from(n).unwrap()), "lost".to_owned())]),
    ("store_barred", 0, 1, |it, n| it.tiers.barrier = (n > 0).then(|| "CONFLICT".to_owned())),
    ("uploads_fail", 0, 1, |it, n| it.tiers.upload_failure = (n > 0).then(|| "403".to_owned())),
    ("closed_shard", 2, 1, |it, n| it.node.closed_shards = vec![(CollectionId(u32::try_from(n).unwrap()), "damaged".to_owned())]),
    ("single_searches", 999, 1_000, |it, n| {
        *client(it) = Habits { searches: 60 * n, search_nanos: 6_000 * MS, searching_nanos: 3_000 * MS, ..Habits::default() };
    }),
    ("small_writes", 49, 50, |it, n| {
        *client(it) = Habits { writes: 60 * n, rows: 60 * n, write_nanos: 6_000 * MS, ..Habits::default() };
    }),
    ("many_connections", 9, 10, |it, n| last(it, 60, |it| it.connections_opened = n)),
    ("many_connections", 2, 40, |it, n| last(it, n, |it| it.connections_opened = 5_000)),
    ("log_failed", 0, 1, |it, n| it.node.log_failure = (n > 0).then(|| "no space".to_owned())),
    ("disk_full", 2, 1, |it, n| it.node.disk_free_bytes = Some(n * GIB)),
    ("disk_full", 300, 400, |it, n| last(it, 300, |it| it.disk_free_bytes -= n << 20)),
    ("memory_high", 299, 300, |it, n| last(it, n, |it| it.memory_bytes = 9 * GIB)),
    ("memory_uncounted", 200, 300, |it, n| it.node.uncounted_bytes = n << 20),
    ("memory_limit", 10, 11, |it, n| it.node.memory_limit_bytes = n * GIB),
    ("open_files", 800, 810, |it, n| it.node.open_files = Some((n, 1_000))),
    ("cpu_throttled", 90, 110, |it, n| last(it, 60, |it| it.throttled_nanos = n * MS)),
    ("overloaded", 2, 3, |it, n| last(it, n, |it| it.late_nanos = 100 * MS)),
    ("overloaded", 99, 100, |it, n| last(it, 60, |it| it.late_nanos = n * MS)),
    ("overloaded", 19, 20, |it, n| last(it, 60, |it| (it.late_nanos, it.requests) = (900 * MS, n))),
    ("overloaded", 2, 3, |it, n| last(it, n, |it| it.shed = 50)),
    ("overdue_requests", 4, 5, |it, n| it.node.overdue = vec![("Rows.Delete", std::time::Duration::from_secs(n))]),
    ("flush_backlog", 599, 600, |it, n| {
        last(it, n, |it| it.flushes_waiting = 1);
        last(it, 1, |it| it.flushes_waiting = 9);
    }),
    ("slow_syncs", 19, 20, |it, n| last(it, n, |it| (it.slow_syncs, it.slow_sync_nanos) = (1, 50 * MS))),
    ("certificate_ends", 15, 13, |it, n| it.node.certificates = vec![("server.tls", n.cast_signed() * 86_400)]),
    ("old_snapshot", 25, 26, |it, n| it.node.unsaved_s = Some(n * 3_600)),
    ("backup_failed", 0, 1, |it, n| it.node.backup_failure = (n > 0).then(|| "it is full".to_owned())),
    ("backup_late", 1_020, 1_021, |it, n| (it.node.unsaved_s, it.node.backup_interval_s) = (Some(n), 60)),
    ("backups_beside_data", 0, 1, |it, n| it.node.has_backups_beside_data = n > 0),
    ("standby", 0, 1, |it, n| it.node.standbys.extend((n > 0).then(standby))),
    ("standby_late", 0, 61, |it, n| it.node.standbys.extend((n > 0).then(|| StandbySigns { lag_s: n, ..standby() }))),
    ("standby_partial", 0, 1, |it, n| it.node.standbys.extend((n > 0).then(|| StandbySigns { partial: vec!["default/docs".to_owned()], ..standby() }))),
    ("backup_held", 0, 1, |it, n| it.node.held_backups.extend((0..n).map(|_| "`docs`".to_owned()))),
    ("traces_dropped", 6, 7, |it, n| last(it, n, |it| it.traces_dropped = 1)),
    ("level_held", 10, 9, |it, n| it.node.levels = Some((u32::try_from(n).unwrap(), 10))),
    ("frequent_elections", 240, 241, |it, n| last(it, n, |it| it.leader_changes = 1)),
    ("replicas_differ", 0, 1, |it, n| it.node.digest_mismatches = n),
    ("damaged_files", 0, 1, |it, n| it.node.damaged_files.extend((0..n).map(|_| (GroupId(1), "a bit".to_owned())))),
    ("missing_rows", 0, 1, |it, n| it.node.missing_rows.extend((0..n).map(|_| (GroupId(1), "a bit".to_owned())))),
    ("history_room", 0, 1, |it, n| it.node.history_room = (n > 0).then_some(0)),
    ("short_history", 0, 1, |it, n| it.node.short_history = (n > 0).then_some(std::time::Duration::ZERO)),
    ("growing_lag", 999, 1_000, |it, n| it.node.lagging = vec![(GroupId(1), 10, n)]),
    ("deleted_rows", 400, 450, |it, n| it.collections[0].deleted_bytes = n << 20),
    ("recall_drift", 4, 5, |it, n| it.collections[0].drift = Some(("v".to_owned(), n as f64 / 100.0))),
    ("model_unusable", 0, 1, |it, n| {
        let fault = (n > 0).then(|| "model `m` is down".to_owned());
        let [model, from, own_name, query_prefix, row_prefix, fingerprint] = Default::default();
        let embedding = Embedding { model, from, also_from: Vec::new(), own_name, query_prefix, row_prefix, fingerprint };
        it.collections[0].models = vec![ModelSigns { column: "v".to_owned(), embedding, fault }];
    }),
    ("recall_below_target", 0, 1, |it, n| {
        it.collections[0].poor_index = (n > 0).then(|| PoorIndex { column: "v".to_owned(), reached: 0.8, wanted: 0.95 });
    }),
];

fn rules(findings: &[Finding]) -> Vec<&'static str> {
    findings.iter().map(|finding| finding.rule).collect()
}

fn check_words(finding: &Finding) {
    let Finding { sign, cause, advice, command, gain, .. } = finding;
    assert!([sign, cause, advice, command].iter().all(|text| !text.is_empty()), "{finding:?}");
    assert!(finding.figures.iter().all(|(_, figure)| figure.is_finite()), "{finding:?}");
    assert!(gain.is_none_or(|gain| 0.0 < gain.after && gain.after < gain.before), "{finding:?}");
    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/troubleshooting.md");
    let page = std::fs::read_to_string(page).unwrap();
    assert!(
        page.contains(&format!("| `{}` |", finding.rule)),
        "{} is not in the manual",
        finding.rule
    );
}

#[test]
fn a_node_without_figures_has_no_finding() {
    assert_eq!(examine(&Evidence::default()), []);
    assert_eq!(examine(&healthy()), []);
    assert_eq!(examine_cluster(&ClusterSigns::default()), []);
}

#[test]
fn each_rule_of_a_node_speaks_from_its_threshold_on() {
    for (rule, silent, speaking, set) in CASES {
        let with = |figure| {
            let mut evidence = healthy();
            set(&mut evidence, figure);
            examine(&evidence)
        };
        assert_eq!(with(*silent), [], "{rule}");
        assert_eq!(rules(&with(*speaking)), [*rule]);
        check_words(&with(*speaking)[0]);
    }
}

#[test]
fn a_disk_that_others_fill_is_not_blamed_on_the_database() {
    let check = |[free, lost, before, now]: [u64; 4], priority: Priority, advice: &str| {
        let mut evidence = healthy();
        last(&mut evidence, 300, |it| it.disk_free_bytes -= lost * GIB);
        evidence.node.disk_free_bytes = Some(free * GIB);
        evidence.node.directory_bytes = Some(now * GIB + 1_000);
        evidence.node.directory_bytes_min = before * GIB;
        let found = examine(&evidence).remove(0);
        assert!(found.priority == priority && found.advice.starts_with(advice), "{found:?}");
        assert_eq!(found.cause.contains("is the database's own"), lost > 0, "{found:?}");
    };
    check([99, 1, 0, 0], Priority::Later, "Other files");
    check([99, 1, 50, 50], Priority::Later, "Other files");
    check([99, 1, 50, 51], Priority::Now, "Enlarge");
    // Its own part alone would fill the disk within a day.
    check([95, 5, 50, 51], Priority::Now, "Enlarge");
    check([80, 20, 0, 0], Priority::Now, "Other files");
    check([1, 0, 0, 0], Priority::Now, "Other files");
    check([1, 0, 50, 50], Priority::Now, "Enlarge");
}

#[test]
fn each_rule_of_a_cluster_speaks_in_its_case() {
    let member = |node| MemberSigns {
        node: NodeId(node),
        load: Some(0.3),
        clock_nanos: 900 * MS,
        ..Default::default()
    };
    let shard = ShardSigns {
        shard: GroupId(1),
        has_majority: true,
        voters: [1, 2, 3].map(NodeId).to_vec(),
    };
    let mut whole = ClusterSigns { nodes: [1, 2, 3].map(member).to_vec(), shards: vec![shard] };
    whole.nodes[..2].iter_mut().for_each(|it| it.zone = "a".to_owned());
    assert_eq!(examine_cluster(&whole), []);
    let check = |rule, change: fn(&mut ClusterSigns)| {
        let mut signs = whole.clone();
        change(&mut signs);
        let findings = examine_cluster(&signs);
        assert_eq!(rules(&findings), [rule]);
        check_words(&findings[0]);
    };
    check("node_away", |it| it.nodes[1].silence = Some("refused".to_owned()));
    check("broken_link", |it| it.nodes[1].broken_links.push("node 2 does not reach node 3".into()));
    check("clocks_apart", |it| it.nodes[1].clock_nanos = 1_000 * MS);
    check("uneven_load", |it| it.nodes[1].load = Some(0.6));
    check("no_majority", |it| it.shards[0].has_majority = false);
    check("two_nodes", |it| it.nodes.truncate(2));
    check("one_zone", |it| it.nodes[2].zone = "a".to_owned());
}

/// The command of a rule in its speaking case, on a node that differs by `change`.
fn command(rule: &str, change: fn(&mut Evidence)) -> String {
    let (.., speaking, set) = CASES.iter().find(|case| case.0 == rule).unwrap();
    let mut evidence = healthy();
    set(&mut evidence, *speaking);
    change(&mut evidence);
    examine(&evidence).remove(0).command
}

#[test]
fn advice_to_raise_a_setting_names_more_than_the_node_has() {
    let raised = |rule, change| command(rule, change).replace(" vicinal serve", "");
    assert_eq!(raised("flush_backlog", |it| it.node.cores = 2), "VICINAL_FLUSH__WORKERS=8");
    assert_eq!(
        raised("flush_backlog", |it| it.node.flush_workers = 9),
        "VICINAL_FLUSH__WORKERS=18"
    );
    assert_eq!(
        raised("slow_store", |it| it.node.store_requests = 500),
        "VICINAL_TIERING__REQUESTS=1000"
    );
    assert_eq!(
        raised("traces_dropped", |it| last(it, 60, |it| (it.traces, it.traces_dropped) =
            (1_000, 50))),
        "VICINAL_TRACES__PER_SECOND=2120"
    );
}

#[test]
fn a_directory_is_one_word_of_its_command() {
    for rule in ["log_failed", "slow_syncs", "replicas_differ", "plans_are_off"] {
        let found = command(rule, |it| it.node.directory = "/Ann's $HOME".to_owned());
        assert!(found.ends_with(r" '/Ann'\''s $HOME'"), "{found}");
    }
    assert_eq!(command("slow_syncs", |it| it.node.directory = "./data".to_owned()), "df ./data");
}

#[test]
fn the_gain_of_an_index_is_the_time_that_it_saves() {
    let mut evidence = healthy();
    CASES[1].3(&mut evidence, 900);
    let gain = examine(&evidence)[0].gain.unwrap();
    assert_eq!((gain.before, gain.after.round()), (10_000.0, 1_900.0));
}

#[test]
fn the_index_with_most_of_the_time_wins_in_any_order() {
    let lacking = |column: &str, nanos| {
        let missing =
            MissingIndex { column: column.to_owned(), index: ColumnIndex::Auto, left: 0.0 };
        Searches { missing_index: Some((missing, nanos)), ..Searches::default() }
    };
    for order in [["a", "b", "a", "a"], ["b", "a", "a", "a"], ["a", "a", "a", "b"]] {
        let mut all = Searches::default();
        order.iter().for_each(|column| all.add(&lacking(column, 10)));
        assert_eq!(all, lacking("a", 20));
    }
}

#[test]
fn a_level_that_is_held_below_17_names_the_risk_of_cookies_90() {
    for (held, is_named) in [(16, true), (17, false)] {
        let mut evidence = healthy();
        evidence.node.levels = Some((held, 18));
        assert_eq!(examine(&evidence)[0].cause.contains("cookies"), is_named);
    }
}

fn standby() -> StandbySigns {
    let owner = "process 7 at 127.0.0.1".to_owned();
    StandbySigns { source: "primary:7878".to_owned(), owner, lag_s: 60, ..StandbySigns::default() }
}
