//! Rules about a node's memory, disk, CPU and upkeep.

use super::evidence::{Evidence, Moment};
use super::finding::{Finding, Gain, Priority, percent, serve_with, share, shell_word, size, time};

const DAY_S: u64 = 24 * 60 * 60;

/// Stacks, buffers and code take this much in any process.
const UNCOUNTED_BYTES_MIN: u64 = 256 << 20;

/// A server that keeps up gives each of its tasks a turn within a few milliseconds.
const LATE_NANOS: u64 = 100_000_000;

/// A write that only just misses its deadline ends sooner.
const OVERDUE_S: u64 = 5;

pub(super) fn findings(evidence: &Evidence) -> Vec<Finding> {
    let rules = [
        log_failed,
        disk,
        memory,
        uncounted,
        memory_limit,
        open_files,
        throttled,
        overloaded,
        overdue,
        backlog,
        syncs,
        snapshots,
        failed_backup,
        late_backup,
        backups_beside_data,
        held_backups,
        traces,
        level,
        elections,
        digests,
        history,
        history_room,
    ];
    let mut findings: Vec<_> = rules.iter().filter_map(|rule| rule(evidence)).collect();
    findings.extend(certificates(evidence).chain(lag(evidence)).chain(damage(evidence)));
    findings
}

/// A finding about the node that has no gain.
pub(super) fn plain(
    rule: &'static str,
    priority: Priority,
    [sign, cause, advice, command]: [&str; 4],
) -> Finding {
    let [sign, cause, advice, command] = [sign, cause, advice, command].map(str::to_owned);
    Finding {
        rule,
        priority,
        subject: String::new(),
        sign,
        figures: Vec::new(),
        cause,
        advice,
        command,
        gain: None,
    }
}

fn log_failed(evidence: &Evidence) -> Option<Finding> {
    let command = format!("vicinal verify --data-dir {}", shell_word(&evidence.node.directory));
    let sign = "The log has failed, and the node takes no writes.";
    let advice = "Stop the server, check the disk and the data, and start it again.";
    Some(plain(
        "log_failed",
        Priority::Now,
        [sign, evidence.node.log_failure.as_ref()?, advice, &command],
    ))
}

fn disk(evidence: &Evidence) -> Option<Finding> {
    let node = &evidence.node;
    let free = node.disk_free_bytes?;
    // Merges free space in steps, so the most that was free in each half is compared.
    let most = |half: &[Moment]| half.iter().map(|it| it.disk_free_bytes).max().unwrap_or(0);
    let halves = evidence.last(600).map(|all| (most(&all[..300]), most(&all[300..])));
    let per_second = halves.map_or(0, |(first, second)| first.saturating_sub(second) / 300);
    let left_s = free.saturating_sub(node.disk_reserve_bytes).checked_div(per_second);
    let is_short = free < 2 * node.disk_reserve_bytes;
    let sign = if is_short {
        format!(
            "The disk has {} free. Writes are refused below {}.",
            size(free),
            size(node.disk_reserve_bytes)
        )
    } else {
        let hours = left_s.filter(|left| *left < DAY_S)? as f64 / 3_600.0;
        format!("At the pace of the last ten minutes, the disk is full in {hours:.1} hours.")
    };
    let mut cause = match per_second {
        0 => format!("The disk of {} is nearly full.", node.directory),
        _ => format!("The disk of {} loses {} a minute.", node.directory, size(per_second * 60)),
    };
    let mut figures = vec![("free_bytes", free as f64), ("lost_bytes_per_s", per_second as f64)];
    let mut is_own = true;
    if let Some(bytes) = node.directory_bytes {
        let own = per_second.min(bytes.saturating_sub(node.directory_bytes_min) / 300);
        if per_second > 0 {
            cause += &format!(" At most {} of that is the database's own.", size(own * 60));
        }
        cause += &format!(" The data directory takes {}.", size(bytes));
        figures.extend([("own_bytes", bytes as f64), ("own_bytes_per_s", own as f64)]);
        is_own = match is_short {
            true => free + bytes >= 2 * node.disk_reserve_bytes,
            false => 2 * own >= per_second || own * DAY_S > free - node.disk_reserve_bytes,
        };
    }
    let (advice, command) = if is_own {
        let advice = "Enlarge the disk, drop what is not needed, or move a large collection to object storage with `tier: far`.";
        (advice, "vicinal stats".to_owned())
    } else {
        let advice = "Other files fill the disk, or it is too small. Make room, or give the data a disk of its own.";
        (advice, format!("df -h {}", shell_word(&node.directory)))
    };
    // What others write often ends by itself, as a build or a download does.
    let is_urgent = is_own || is_short || left_s.is_some_and(|left| left < 3_600);
    let priority = if is_urgent { Priority::Now } else { Priority::Later };
    Some(Finding { figures, ..plain("disk_full", priority, [&sign, &cause, advice, &command]) })
}

/// The setting that bounds a component of memory.
fn setting_of(component: &str) -> Option<&'static str> {
    [
        ("index copies in large pages", "search.hot_index_bytes"),
        ("indexes of usual filters", "search.partial_index_bytes"),
        ("result cache", "cache.result_bytes"),
        ("far pieces in L1", "tiering.l1_bytes"),
        ("log cache and index", "storage.log_cache_bytes"),
        ("request messages", "limits.request_bytes"),
    ]
    .into_iter()
    .find_map(|(name, setting)| (name == component).then_some(setting))
}

fn memory(evidence: &Evidence) -> Option<Finding> {
    let (moments, limit) = (evidence.last(300)?, evidence.node.memory_limit_bytes);
    let least = moments.iter().map(|it| it.memory_bytes).min()?;
    let (name, bytes) = *evidence.node.memory.iter().max_by_key(|(_, bytes)| *bytes)?;
    let (used, part) = (moments.last()?.memory_bytes, share(least, limit));
    let sign = format!(
        "Memory has been above {} of its limit for five minutes, so writes are slowed.",
        percent(part)
    );
    let cause =
        format!("The largest component is `{name}`, with {} of {}.", size(bytes), size(used));
    let (advice, command, gain) = match setting_of(name) {
        Some(setting) => (
            format!("Halve it with `{setting}`, or give the node more memory."),
            serve_with(setting, bytes / 2),
            Gain::of_bytes("memory in use", used, used.saturating_sub(bytes / 2)),
        ),
        None => (
            "Give the node more memory, or move shards to another.".to_owned(),
            "vicinal stats".to_owned(),
            None,
        ),
    };
    (part > 0.8).then(|| Finding {
        figures: vec![("used_bytes", used as f64), ("limit_bytes", limit as f64)],
        gain,
        ..plain("memory_high", Priority::Now, [&sign, &cause, &advice, &command])
    })
}

fn uncounted(evidence: &Evidence) -> Option<Finding> {
    let node = &evidence.node;
    let counted = node
        .memory
        .iter()
        .map(|(_, bytes)| bytes)
        .sum::<u64>()
        .saturating_sub(node.uncounted_bytes);
    // A build takes more than it announces, and gives it back.
    let is_calm = evidence.sum(|it| it.is_building.into()) == 0;
    let sign = format!(
        "The system counts {} more than the {} that the server does.",
        size(node.uncounted_bytes),
        size(counted)
    );
    let cause = "Connections and threads take memory that no component counts, or there is a leak.";
    (is_calm && node.uncounted_bytes > (counted / 5).max(UNCOUNTED_BYTES_MIN)).then(|| Finding {
        figures: vec![
            ("uncounted_bytes", node.uncounted_bytes as f64),
            ("counted_bytes", counted as f64),
        ],
        ..plain(
            "memory_uncounted",
            Priority::Later,
            [&sign, cause, "Take a heap profile.", "vicinal profile heap"],
        )
    })
}

fn memory_limit(evidence: &Evidence) -> Option<Finding> {
    let (own, system) = (evidence.node.memory_limit_bytes, evidence.node.system_limit_bytes);
    let sign =
        format!("`memory.limit_bytes` is {}, and the system allows {}.", size(own), size(system));
    let cause = "The system would kill the server before it slows any write.";
    let (advice, command) =
        ("Set it to 0, which takes the system's limit.", serve_with("memory.limit_bytes", 0));
    (system > 0 && own > system).then(|| Finding {
        figures: vec![("limit_bytes", own as f64), ("system_limit_bytes", system as f64)],
        ..plain("memory_limit", Priority::Now, [&sign, cause, advice, &command])
    })
}

fn open_files(evidence: &Evidence) -> Option<Finding> {
    let (open, max) = evidence.node.open_files?;
    let sign = format!("The server has {open} files open, and may have {max}.");
    let cause = "Each connection and each file of the log takes one.";
    let advice = "Raise the limit: `LimitNOFILE` in a systemd unit, or `ulimit -n`.";
    (share(open, max) > 0.8).then(|| Finding {
        figures: vec![("open_files", open as f64), ("limit_files", max as f64)],
        ..plain(
            "open_files",
            Priority::Now,
            [&sign, cause, advice, &format!("ulimit -n {}", 4 * max)],
        )
    })
}

fn throttled(evidence: &Evidence) -> Option<Finding> {
    let part = evidence.per_second(evidence.sum(|it| it.throttled_nanos)) / 1e9;
    let used = evidence.per_second(evidence.sum(|it| it.cpu_nanos)) / 1e9;
    let sign = format!("The control group holds threads back for {} a second.", time(part * 1e9));
    let cause = format!("The server wants more than its CPU quota, and gets {used:.1} cores.");
    let advice = "Raise the quota, or lower `flush.build_threads`.";
    let command =
        format!("systemctl set-property vicinal CPUQuota={:.0}%", (used + part).ceil() * 100.0);
    (part > 0.1 && evidence.sum(|it| it.requests) > 0).then(|| Finding {
        figures: vec![("throttled_share", part), ("used_cores", used)],
        ..plain("cpu_throttled", Priority::Felt, [&sign, &cause, advice, &command])
    })
}

fn overloaded(evidence: &Evidence) -> Option<Finding> {
    // A process that was paused is late once, and one without requests keeps nobody waiting.
    let is_late = |it: &Moment| u64::from(it.late_nanos >= LATE_NANOS && it.requests >= 20);
    let count = evidence.sum(is_late);
    let mean = share(evidence.sum(|it| is_late(it) * it.late_nanos), count);
    let (shed, shedding_s) = (evidence.sum(|it| it.shed), evidence.sum(|it| (it.shed > 0).into()));
    let sign = if shedding_s >= 3 {
        format!("{shed} requests were refused because they would have waited too long.")
    } else {
        format!(
            "The threads that read requests were behind {count} times, by {} on average.",
            time(mean)
        )
    };
    let cause = "Requests come faster than the node can answer them.";
    let advice = "Give the node more cores, add nodes, or send batches. If `top` shows little CPU, another program takes the cores, or `server.worker_threads` is too low.";
    let command = "vicinal top --span 10min --step 30s";
    (count >= 3 || shedding_s >= 3).then(|| Finding {
        figures: vec![
            ("late_us", mean / 1e3),
            ("late_count", count as f64),
            ("refused", shed as f64),
        ],
        ..plain("overloaded", Priority::Felt, [&sign, cause, advice, command])
    })
}

fn overdue(evidence: &Evidence) -> Option<Finding> {
    let all = &evidence.node.overdue;
    let (rpc, late) = all.last().filter(|(_, late)| late.as_secs() >= OVERDUE_S)?;
    let (count, seconds) = (all.len(), late.as_secs());
    let sign = format!(
        "Requests still running after their deadlines: {count}. A {rpc} request is {seconds} s overdue."
    );
    let cause = "A write or a change cannot be taken back once it is in the log. It waits for the disk, or for a long write before it.";
    let advice = "Look at the phases of these requests. If one is a read, report it as a bug.";
    Some(Finding {
        figures: vec![("overdue_count", count as f64), ("overdue_s", seconds as f64)],
        ..plain("overdue_requests", Priority::Felt, [&sign, cause, advice, "vicinal profile tasks"])
    })
}

fn backlog(evidence: &Evidence) -> Option<Finding> {
    let moments = evidence.last(600)?;
    let (then, now) = (moments.first()?.flushes_waiting, moments.last()?.flushes_waiting);
    let sign = format!("Flushes have waited for ten minutes: {then} then, and {now} now.");
    let cause = "Segments fill faster than they are written.";
    let advice = "Raise `flush.workers`. If that does not help, the disk is too slow.";
    // By itself the server takes at most six.
    let command = serve_with("flush.workers", (2 * evidence.node.flush_workers).max(8));
    (now > then && moments.iter().all(|it| it.flushes_waiting > 0)).then(|| Finding {
        figures: vec![("waiting_flushes", now as f64)],
        ..plain("flush_backlog", Priority::Felt, [&sign, cause, advice, &command])
    })
}

fn syncs(evidence: &Evidence) -> Option<Finding> {
    let (all, slow) = (evidence.sum(|it| it.syncs), evidence.sum(|it| it.slow_syncs));
    let (part, mean) = (share(slow, all), share(evidence.sum(|it| it.slow_sync_nanos), slow));
    let directory = &evidence.node.directory;
    let sign = format!(
        "{} of the log's syncs take more than 20 ms, and {} on average.",
        percent(part),
        time(mean)
    );
    let cause =
        format!("The device of {directory} is slow or busy, and every write waits for a sync.");
    let advice = "Put the data directory on a local SSD that nothing else writes to. The command names the device.";
    let command = format!("df {}", shell_word(directory));
    (slow >= 20 && part > 0.01).then(|| Finding {
        figures: vec![("slow_share", part), ("slow_sync_us", mean / 1e3)],
        ..plain("slow_syncs", Priority::Felt, [&sign, &cause, advice, &command])
    })
}

fn certificates(evidence: &Evidence) -> impl Iterator<Item = Finding> {
    evidence.node.certificates.iter().filter_map(|(setting, left_s)| {
        let days = *left_s as f64 / DAY_S as f64;
        let sign = match days > 0.0 {
            true => format!("The certificate ends in {days:.1} days."),
            false => format!("The certificate ended {:.1} days ago.", -days),
        };
        let advice = format!(
            "Replace the files of `{setting}`. The server reads them again by itself, or on SIGHUP."
        );
        // The signal would end the program's other commands, such as an import.
        let command = "pkill -HUP -f '^[^ ]*vicinal serve'";
        let texts = [&sign, "Clients refuse a certificate that has ended.", &advice, command];
        (days < 14.0).then(|| Finding {
            subject: (*setting).to_owned(),
            figures: vec![("left_s", *left_s as f64)],
            ..plain(
                "certificate_ends",
                if days < 3.0 { Priority::Now } else { Priority::Felt },
                texts,
            )
        })
    })
}

fn snapshots(evidence: &Evidence) -> Option<Finding> {
    let hours = evidence.node.unsaved_s.filter(|_| evidence.node.backup_interval_s == 0)? / 3_600;
    let sign = format!("The store of snapshots has none of the last {hours} hours.");
    let cause = "This node has no schedule of backups.";
    (hours >= 26 && evidence.collections.iter().any(|it| it.rows > 0)).then(|| Finding {
        figures: vec![("age_h", hours as f64)],
        ..plain(
            "old_snapshot",
            Priority::Later,
            [
                &sign,
                cause,
                "Take one now, and set `snapshots.every_s` on one node.",
                "vicinal snapshot create",
            ],
        )
    })
}

fn failed_backup(evidence: &Evidence) -> Option<Finding> {
    let cause = format!("The reason: {}.", evidence.node.backup_failure.as_ref()?);
    let advice = "Remove the cause. It is tried again within five minutes.";
    let texts = ["The last attempt at a backup failed.", &cause, advice, "vicinal snapshot list"];
    Some(plain("backup_failed", Priority::Felt, texts))
}

fn late_backup(evidence: &Evidence) -> Option<Finding> {
    let (age_s, interval_s) = (evidence.node.unsaved_s?, evidence.node.backup_interval_s);
    let sign =
        format!("There is no backup of the last {age_s} s, and one is due every {interval_s} s.");
    let cause = "Backups fail or take too long, or the node that takes them is away.";
    let advice = "Check that node's log, the store and `snapshots.bytes_per_second`.";
    // The alert VicinalBackupLate has the same bound.
    (interval_s > 0 && age_s > 2 * interval_s + 900).then(|| Finding {
        figures: vec![("age_s", age_s as f64)],
        ..plain("backup_late", Priority::Felt, [&sign, cause, advice, "vicinal snapshot list"])
    })
}

fn backups_beside_data(evidence: &Evidence) -> Option<Finding> {
    let sign = "The backups lie in the data directory, and would be lost with it.";
    let cause = "`snapshots.store` names no other place.";
    let advice = "Set it to a bucket, or to a directory on another disk.";
    let texts = [sign, cause, advice, "vicinal snapshot list"];
    evidence
        .node
        .has_backups_beside_data
        .then(|| plain("backups_beside_data", Priority::Later, texts))
}

fn held_backups(evidence: &Evidence) -> Option<Finding> {
    let held = &evidence.node.held_backups;
    let sign = format!("The schedule keeps the last copy of {}.", held.join(", and of "));
    let cause = "A new collection with less than half as many rows has taken the name.";
    let advice = "Restore the old one. If nobody needs it, delete the backups that have it.";
    let texts = [&sign, cause, advice, "vicinal snapshot list"];
    (!held.is_empty()).then(|| plain("backup_held", Priority::Later, texts))
}

fn traces(evidence: &Evidence) -> Option<Finding> {
    let dropped = evidence.sum(|it| it.traces_dropped);
    let due = dropped + evidence.sum(|it| it.traces);
    let part = share(dropped, due);
    let sign = format!("{} of the traces are dropped.", percent(part));
    let (cause, advice, command) = match &evidence.node.trace_failure {
        Some(failure) => (
            format!("The collector does not take them: {failure}"),
            "Check the collector, and `traces.endpoint`.",
            serve_with("traces.endpoint", "URL"),
        ),
        None => (
            "More requests are slow, failed or sampled than `traces.per_second` allows, or memory is short.".to_owned(),
            "Raise that setting.",
            serve_with("traces.per_second", (2.0 * evidence.per_second(due)).ceil() + 20.0),
        ),
    };
    (part > 0.01).then(|| Finding {
        figures: vec![("dropped_share", part), ("dropped_traces", dropped as f64)],
        ..plain("traces_dropped", Priority::Later, [&sign, &cause, advice, &command])
    })
}

fn level(evidence: &Evidence) -> Option<Finding> {
    /// From this level on, a secret of the cluster signs the cookies.
    const SESSIONS_LEVEL: u32 = 17;
    let (held, program) = evidence.node.levels?;
    let sign = format!("The feature level is held at {held}, and the program has {program}.");
    let cause = if held < SESSIONS_LEVEL {
        "Newer features are refused. Whoever has a backup with users or a copy of a disk can make console cookies, and so sign in as anybody."
    } else {
        "Newer features are refused."
    };
    let advice = "Raise it once all nodes run this release and you will not go back.";
    (held < program).then(|| Finding {
        figures: vec![("held_level", held.into()), ("program_level", program.into())],
        ..plain("level_held", Priority::Later, [&sign, cause, advice, "vicinal cluster upgrade"])
    })
}

fn elections(evidence: &Evidence) -> Option<Finding> {
    // A restart moves many leaders at once, so minutes are counted.
    let minutes =
        evidence.moments.rchunks(60).filter(|it| it.iter().any(|it| it.leader_changes > 0)).count();
    let sign = format!("Leaders have changed in {minutes} of the last ten minutes.");
    let cause = "Heartbeats come late, because a network loses them, a disk hangs or a node has no CPU time.";
    let advice = "Find that node. On a slow network, raise `cluster.election_ms` everywhere.";
    (minutes >= 5).then(|| Finding {
        figures: vec![("minutes", minutes as f64)],
        ..plain(
            "frequent_elections",
            Priority::Felt,
            [&sign, cause, advice, "vicinal top --once --span 10min"],
        )
    })
}

fn digests(evidence: &Evidence) -> Option<Finding> {
    let count = evidence.node.digest_mismatches;
    let sign = format!("{count} segments have other rows than on another replica.");
    let cause =
        "A disk or a memory has changed data, or there is a bug. The log names the segments.";
    let advice =
        "Stop the node that differs from the others, verify it, and move its replicas away.";
    let command = format!("vicinal verify --data-dir {}", shell_word(&evidence.node.directory));
    (count > 0).then(|| Finding {
        figures: vec![("segments", count as f64)],
        ..plain("replicas_differ", Priority::Now, [&sign, cause, advice, &command])
    })
}

fn history(evidence: &Evidence) -> Option<Finding> {
    let seconds = evidence.node.short_history?.as_secs();
    let sign = format!(
        "A shard's history covers only the last {seconds} s, which is less than `history.keep_s`."
    );
    let cause = "History was deleted to make room for writes or because it reached a limit, or one of its files was damaged.";
    let advice = "Make room on the disk, raise `history.bytes`, or lower `history.keep_s`.";
    Some(Finding {
        figures: vec![("kept_s", seconds as f64)],
        ..plain("short_history", Priority::Later, [&sign, cause, advice, "vicinal history"])
    })
}

fn history_room(evidence: &Evidence) -> Option<Finding> {
    let bytes = evidence.node.history_room?;
    let sign = format!(
        "There is room for only {bytes} bytes of history, so a larger delete or drop may be impossible to undo."
    );
    let cause = "Less than four times `storage.disk_reserve_bytes` is free.";
    let advice = "Make room on the disk, or lower that reserve.";
    Some(Finding {
        figures: vec![("room_bytes", bytes as f64)],
        ..plain("history_room", Priority::Later, [&sign, cause, advice, "vicinal history"])
    })
}

fn damage(evidence: &Evidence) -> impl Iterator<Item = Finding> {
    let missing = evidence.node.missing_rows.iter().map(|(shard, cause)| {
        let sign =
            "A segment is damaged, so writes are refused, and so are reads without `partial_ok`.";
        let advice = "Restore its files or a snapshot, or stop the server and give its rows up.";
        let command = format!("vicinal verify --data-dir {}", shell_word(&evidence.node.directory));
        (shard, plain("missing_rows", Priority::Now, [sign, cause, advice, &command]))
    });
    let found = evidence.node.damaged_files.iter().map(|(shard, cause)| {
        let sign = "The last verify has found a problem.";
        let advice =
            "Check the disk and the memory. Then run `vicinal verify -c` with the collection.";
        (shard, plain("damaged_files", Priority::Felt, [sign, cause, advice, "dmesg"]))
    });
    missing.chain(found).map(|(shard, of)| Finding { subject: format!("shard {shard}"), ..of })
}

fn lag(evidence: &Evidence) -> impl Iterator<Item = Finding> {
    evidence.node.lagging.iter().filter(|(.., now)| *now >= 1_000).map(|(shard, then, now)| {
        let sign =
            format!("The replica is {now} entries behind, and was {then} behind a minute ago.");
        let cause = "This node applies or syncs writes more slowly than the leader takes them.";
        let advice = "Look at its CPU and disk, or move the replica to another node.";
        Finding {
            subject: format!("shard {shard}"),
            figures: vec![("lag_entries", *now as f64)],
            ..plain("growing_lag", Priority::Felt, [&sign, cause, advice, "vicinal cluster status"])
        }
    })
}
