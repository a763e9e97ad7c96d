//! Rules about the segments and indexes of a collection.

use super::evidence::{CollectionSigns, Evidence, PoorIndex};
use super::finding::{Finding, Gain, Priority, named, percent, serve_with, share, size};

/// Less is not worth a finding.
const DELETED_BYTES_MIN: u64 = 1 << 20;

pub(super) fn findings(evidence: &Evidence) -> Vec<Finding> {
    let rules =
        |of| [closed(evidence, of), deleted(evidence, of), drift(of), poor_index(of), model(of)];
    evidence.collections.iter().flat_map(rules).flatten().collect()
}

fn closed(evidence: &Evidence, of: &CollectionSigns) -> Option<Finding> {
    let own = Vec::from_iter(evidence.node.closed_shards.iter().filter(|(id, _)| *id == of.id));
    let (subject, flags) = named(&of.database, &of.name);
    Some(Finding {
        rule: "closed_shard",
        priority: Priority::Now,
        subject,
        sign: format!("{} of its shards cannot serve on this node.", own.len()),
        figures: vec![("shards", own.len() as f64)],
        cause: own.first()?.1.clone(),
        advice: "Remove the cause, and the shard opens. If its data is lost, restore a snapshot."
            .to_owned(),
        command: format!("vicinal describe {flags}"),
        gain: None,
    })
}

fn model(of: &CollectionSigns) -> Option<Finding> {
    let (column, fault) =
        of.models.iter().find_map(|model| Some((&model.column, model.fault.as_ref()?)))?;
    let (subject, flags) = named(&of.database, &of.name);
    Some(Finding {
        rule: "model_unusable",
        priority: Priority::Now,
        subject,
        sign: format!("This node cannot embed texts for its column `{column}`."),
        figures: Vec::new(),
        cause: format!("Writes and searches by a text fail, because {fault}."),
        advice: "Give this node the model that the column names, and see that the model answers."
            .to_owned(),
        command: format!("vicinal describe {flags}"),
        gain: None,
    })
}

fn deleted(evidence: &Evidence, of: &CollectionSigns) -> Option<Finding> {
    let all = of.live_bytes + of.deleted_bytes;
    let part = share(of.deleted_bytes, all);
    if part < 0.3 || of.deleted_bytes < DELETED_BYTES_MIN || of.is_merging {
        return None;
    }
    let (subject, flags) = named(&of.database, &of.name);
    let (cause, advice, command) = if evidence.node.is_compaction_off {
        let command = serve_with("flush.compaction", true);
        ("Merges are turned off.", "Set `flush.compaction: true`.", command)
    } else {
        let cause = "Their merge waits: for the deletes to be flushed, for memory or for disk.";
        (
            cause,
            "Flush the collection on a running server. `vicinal stats` then shows the merge.",
            format!("vicinal flush {flags}"),
        )
    };
    Some(Finding {
        rule: "deleted_rows",
        priority: Priority::Later,
        subject,
        sign: format!(
            "Deleted rows hold {} of its files, {}.",
            percent(part),
            size(of.deleted_bytes)
        ),
        figures: vec![("deleted_share", part), ("deleted_bytes", of.deleted_bytes as f64)],
        cause: cause.to_owned(),
        advice: advice.to_owned(),
        command,
        gain: Gain::of_bytes("bytes of its files", all, of.live_bytes),
    })
}

fn drift(of: &CollectionSigns) -> Option<Finding> {
    let (column, drift) = of.drift.as_ref().filter(|(_, drift)| *drift >= 0.05)?;
    let (subject, flags) = named(&of.database, &of.name);
    Some(Finding {
        rule: "recall_drift",
        priority: Priority::Later,
        subject,
        sign: format!("Queries of `{column}` miss {} more neighbours than its own rows do.", percent(*drift)),
        figures: vec![("drift_share", *drift)],
        cause: "The queries are unlike the rows. Searches by `min_recall` make up for it with more effort, and those with a fixed effort find less.".to_owned(),
        advice: "Try other indexes with these queries.".to_owned(),
        command: format!("vicinal tune {flags} --apply"),
        gain: None,
    })
}

fn poor_index(of: &CollectionSigns) -> Option<Finding> {
    let PoorIndex { column, reached, wanted } = of.poor_index.as_ref()?;
    let (subject, flags) = named(&of.database, &of.name);
    Some(Finding {
        rule: "recall_below_target",
        priority: Priority::Felt,
        subject,
        sign: format!("An index of `{column}` reaches recall {reached:.3} at best, and {wanted} is declared."),
        figures: vec![("reached_recall", (*reached).into()), ("wanted_recall", (*wanted).into())],
        cause: "The index does not suit these vectors, so searches that ask for more compare every row.".to_owned(),
        advice: "Find other parameters, and rebuild with them.".to_owned(),
        command: format!("vicinal tune {flags} --apply"),
        gain: None,
    })
}
