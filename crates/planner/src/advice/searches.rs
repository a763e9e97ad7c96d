//! Rules about where searches spend their time.

use super::evidence::{Evidence, Moment};
use super::finding::{
    Finding, Gain, Priority, named, percent, serve_with, share, shell_word, size, time,
};
use super::workload::Searches;

/// Fewer searches say too little.
const SEARCHES_MIN: u64 = 20;

/// Nobody feels what takes less, whatever its share.
const FELT_NANOS: f64 = 200e3;

/// The same for the slowest hundredth.
const FELT_TAIL_NANOS: f64 = 5e6;

pub(super) const MEAN_SEARCH: &str = "mean time of a search";

/// The searches of one collection, with its names.
pub(super) struct Searched<'a> {
    pub(super) of: &'a Searches,
    pub(super) subject: String,
    pub(super) flags: String,
    cold_bytes: u64,
}

impl Searched<'_> {
    /// A sum as the mean of a search.
    pub(super) fn mean(&self, nanos: u64) -> f64 {
        share(nanos, self.of.count)
    }

    /// The share of a part, if it takes more than half of the time and is long enough to be felt.
    pub(super) fn dominant(&self, nanos: u64) -> Option<f64> {
        Some(share(nanos, self.of.nanos)).filter(|it| *it > 0.5 && self.mean(nanos) > FELT_NANOS)
    }

    /// The gain if the searches need so much less.
    pub(super) fn saving(&self, nanos: f64) -> Option<Gain> {
        let before = self.mean(self.of.nanos);
        Gain::of_nanos(
            MEAN_SEARCH,
            before,
            (before - nanos / self.of.count as f64).max(before / 1e3),
        )
    }
}

/// The collections that were searched often enough.
pub(super) fn searched(evidence: &Evidence) -> impl Iterator<Item = Searched<'_>> {
    evidence.collections.iter().filter_map(|signs| {
        let of = evidence.workload.searches.get(&signs.id).filter(|of| of.count >= SEARCHES_MIN)?;
        let (subject, flags) = named(&signs.database, &signs.name);
        Some(Searched { of, subject, flags, cold_bytes: signs.cold_bytes })
    })
}

pub(super) fn findings(evidence: &Evidence) -> Vec<Finding> {
    let of_each = searched(evidence).flat_map(|it| [filters(&it), pages(&it), answers(&it)]);
    let of_all = [waiting(evidence), plan_error(evidence), builds(evidence)];
    of_each.chain(of_all).flatten().collect()
}

fn filters(searched: &Searched<'_>) -> Option<Finding> {
    let Searched { of, subject, flags, .. } = searched;
    let part = searched.dominant(of.filter_nanos)?;
    let mean = searched.mean(of.filter_nanos);
    let finding = Finding {
        rule: "slow_filter",
        priority: Priority::Felt,
        subject: subject.clone(),
        sign: format!("Filters take {} of a search, {} of its time.", time(mean), percent(part)),
        figures: vec![("filter_us", mean / 1e3), ("filter_share", part)],
        cause: "They read every row, and no index of one column would answer them.".to_owned(),
        advice: "Store the tested value in a column of its own, or add a condition that an index answers. Rows that are not flushed yet also lack some indexes.".to_owned(),
        command: format!("vicinal flush {flags} --wait-indexed"),
        gain: None,
    };
    let missing = of.missing_index.as_ref().filter(|(_, nanos)| *nanos > of.filter_nanos / 4);
    let Some((missing, nanos)) = missing else { return Some(finding) };
    let (column, index) = (&missing.column, missing.index);
    Some(Finding {
        rule: "filter_without_index",
        cause: format!("No index of column `{column}` answers them, so they read every row."),
        advice: format!(
            "Declare `index: {index}` for `{column}` in the collection's file, and apply it."
        ),
        command: "vicinal apply -f collection.yaml --wait".to_owned(),
        gain: searched.saving(*nanos as f64 * (1.0 - missing.left)),
        ..finding
    })
}

fn pages(searched: &Searched<'_>) -> Option<Finding> {
    let Searched { of, subject, flags, cold_bytes } = searched;
    let (paging, waited) = (share(of.paging, of.count), share(of.page_nanos, of.paging_nanos));
    (paging >= 0.2 && waited >= 0.5).then(|| Finding {
        rule: "reads_pages",
        priority: Priority::Felt,
        subject: subject.clone(),
        sign: format!(
            "{} of the searches read from the disk, and wait for it {} of their time.",
            percent(paging),
            percent(waited)
        ),
        figures: vec![("paging_share", paging), ("wait_share", waited), ("cold_bytes", *cold_bytes as f64)],
        cause: format!("{} of its vectors and indexes are not in memory.", size(*cold_bytes)),
        advice: "Give the machine that much more memory. Or declare `objective: memory`, whose codes are smaller; the command shows the predicted time of each index.".to_owned(),
        command: format!("vicinal describe {flags} --details"),
        gain: searched.saving(of.page_nanos as f64),
    })
}

fn answers(searched: &Searched<'_>) -> Option<Finding> {
    let Searched { of, subject, flags, .. } = searched;
    let (part, mean) = (searched.dominant(of.answer_nanos)?, searched.mean(of.answer_nanos));
    Some(Finding {
        rule: "large_answers",
        priority: Priority::Felt,
        subject: subject.clone(),
        sign: format!(
            "Reading and sending the answer takes {} of a search, {} of its time.",
            time(mean),
            percent(part)
        ),
        figures: vec![("answer_us", mean / 1e3), ("answer_share", part)],
        cause: "The searches ask for many or long columns, or their clients read slowly.".to_owned(),
        advice: "Ask only for the columns that you show, and fetch the others by id when they are needed.".to_owned(),
        command: format!("vicinal describe {flags}"),
        gain: searched.saving(of.answer_nanos as f64),
    })
}

fn waiting(evidence: &Evidence) -> Option<Finding> {
    let (tail, node) = (&evidence.workload.tail, &evidence.node);
    let ([all, all_nanos, all_waited], [count, nanos, waited]) =
        (tail.all(), tail.slowest(SEARCHES_MIN));
    let (part, slowest) = (share(waited, nanos), share(nanos, count));
    if all < SEARCHES_MIN || part <= 0.5 || slowest < FELT_TAIL_NANOS {
        return None;
    }
    let (threads, has_idle_cores) = (node.search_threads.max(1), node.search_threads < node.cores);
    let more = if has_idle_cores { node.cores } else { 2 * threads };
    // Callers that wait for their answers keep the queue's length, and it is served faster.
    let before = share(all_nanos, all);
    let after = (before * threads as f64 / more as f64).max(share(all_nanos - all_waited, all));
    Some(Finding {
        rule: "searches_wait",
        priority: Priority::Felt,
        subject: String::new(),
        sign: format!(
            "The slowest searches take {}, and wait {} of that for a thread.",
            time(slowest),
            percent(part)
        ),
        figures: vec![
            ("slowest_us", slowest / 1e3),
            ("wait_share", part),
            ("threads", threads as f64),
        ],
        cause: format!(
            "More searches come at once than the search threads can do: {threads} on {} cores.",
            node.cores
        ),
        advice: match has_idle_cores {
            true => format!("Set `search.threads: {more}`."),
            false => format!(
                "Give the node {more} cores, or add readers. If one database causes it, give that a `cpu_share` in `quotas`."
            ),
        },
        command: serve_with("search.threads", more),
        gain: Gain::of_nanos(MEAN_SEARCH, before, after),
    })
}

fn plan_error(evidence: &Evidence) -> Option<Finding> {
    let sums = |moments: &[Moment]| {
        let add =
            |(real, predicted), it: &Moment| (real + it.real_nanos, predicted + it.predicted_nanos);
        moments.iter().fold((0, 0), add)
    };
    let moments = evidence.last(300)?;
    // Caches are cold when searches are rare, so a minute needs a second of searching.
    let is_off = |(real, predicted): (u64, u64)| real >= 1_000_000_000 && real >= 3 * predicted;
    let (real, predicted) = sums(moments);
    let ratio = share(real, predicted);
    moments.chunks(60).map(sums).all(is_off).then(|| Finding {
        rule: "plans_are_off",
        priority: Priority::Later,
        subject: String::new(),
        sign: format!("For five minutes, searches have cost {ratio:.1} times what was predicted."),
        figures: vec![("error_ratio", ratio)],
        cause: "The machine is slower than it was measured, or another program takes its cores.".to_owned(),
        advice: "Look for a noisy neighbour. If there is none, stop the server and measure the machine again.".to_owned(),
        command: format!("vicinal calibrate --data-dir {}", shell_word(&evidence.node.directory)),
        gain: None,
    })
}

fn builds(evidence: &Evidence) -> Option<Finding> {
    let usual_p99 = |is_building: bool| {
        let is_meant = |it: &&Moment| it.is_building == is_building && it.searches >= SEARCHES_MIN;
        let mut all: Vec<_> =
            evidence.moments.iter().filter(is_meant).map(|it| it.search_p99_nanos).collect();
        all.sort_unstable();
        (all.len() >= 10).then(|| all[all.len() / 2] as f64)
    };
    let (with, without) = (usual_p99(true)?, usual_p99(false)?);
    let (threads, is_recent) =
        (evidence.node.build_threads, evidence.sum(|it| it.is_building.into()) > 0);
    let fewer = (threads / 2).max(1);
    (is_recent && threads > 1 && with >= 2.0 * without && with >= FELT_TAIL_NANOS).then(|| {
        Finding {
            rule: "builds_slow_searches",
            priority: Priority::Felt,
            subject: String::new(),
            sign: format!(
                "The p99 of searches is {} during builds and merges, and {} otherwise.",
                time(with),
                time(without)
            ),
            figures: vec![("building_p99_us", with / 1e3), ("p99_us", without / 1e3)],
            cause: format!(
                "{threads} build threads share the cores and the memory with the searches."
            ),
            advice: format!("Set `flush.build_threads: {fewer}`. Builds then take longer."),
            command: serve_with("flush.build_threads", fewer),
            gain: Gain::of_nanos(
                "p99 of searches during builds",
                with,
                without + (with - without) / 2.0,
            ),
        }
    })
}
