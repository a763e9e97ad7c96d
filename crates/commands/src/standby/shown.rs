//! A role as text and as JSON.

use serde_json::json;
use vicinal_client::Value;
use vicinal_client::proto::{StandbyCopy, StandbyRole};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

pub(super) fn time(micros: i64) -> String {
    output::text(&Value::Timestamp(micros))
}

/// One sentence about a server that is a standby.
pub(crate) fn summary(role: &StandbyRole) -> String {
    if role.source_id.is_empty() && !role.successor_id.is_empty() {
        return "This server is demoted by a switch-over: it refuses writes, which its standby may take now.".to_owned();
    } else if role.source_id.is_empty() {
        return "This server is demoted: it refuses writes, and follows no primary yet.".to_owned();
    }
    let source = if role.source.is_empty() { "another" } else { &role.source };
    let owner = if role.owner.is_empty() { "its sync" } else { &role.owner };
    let state = match role.is_whole {
        true => format!("Its copies are whole, with a lag of {:.1} s", role.lag_us as f64 / 1e6),
        false => "Not all its copies are whole".to_owned(),
    };
    format!("This server is a standby of {source}, and only {owner} may write it. {state}.")
}

pub(super) fn print(role: &StandbyRole) -> Result<(), Failure> {
    if !role.database.is_empty() {
        output::line(format_args!("Database `{}`:", role.database))?;
    }
    if role.promoted_us > 0 {
        let promoted = time(role.promoted_us);
        output::sentence(format_args!(
            "This server was promoted at {promoted}. It accepts writes from clients, and refuses those of a sync."
        ))?;
        let losses = losses(role);
        if !losses.is_empty() {
            output::sentence("The following held at that time, and is not checked again:")?;
        }
        return losses.into_iter().try_for_each(output::sentence);
    }
    output::sentence(summary(role))?;
    let Some(progress) = role.progress.as_ref().filter(|_| !role.source_id.is_empty()) else {
        return Ok(());
    };
    output::sentence(match role.reported_us {
        0 => "That sync has stopped.".to_owned(),
        micros => format!("That sync last reported at {}.", time(micros)),
    })?;
    let mut grid = Grid::new(&[
        ("collection", Align::Left),
        ("copy", Align::Left),
        ("has all writes before", Align::Left),
    ]);
    for copy in followed(role) {
        let state = if is_whole(copy) { "whole" } else { "partial" };
        let in_step = if is_whole(copy) { time(copy.in_step_us) } else { String::new() };
        grid.row([copy.name.clone(), state.to_owned(), in_step]);
    }
    for name in &progress.missing {
        grid.row([name.clone(), "missing".to_owned(), String::new()]);
    }
    grid.print()?;
    differences(role).into_iter().try_for_each(output::sentence)
}

/// What a promotion may lose, or has.
pub(super) fn losses(role: &StandbyRole) -> Vec<String> {
    if role.source_id.is_empty() {
        let mut all = vec![
            "it has followed no primary since its demotion, and has the rows of that time"
                .to_owned(),
        ];
        let rival = "a switch-over had demoted it: if `vicinal standby status` shows its standby as promoted, both take writes";
        all.extend((!role.successor_id.is_empty()).then(|| rival.to_owned()));
        return all;
    }
    let mut all = Vec::from_iter((role.in_step_us > 0).then(|| {
        format!(
            "may be lost: the writes that the primary has taken since {}",
            time(role.in_step_us)
        )
    }));
    all.extend(
        role.partial
            .iter()
            .map(|name| format!("no whole copy of {name}: rows are missing or outdated")),
    );
    all.extend(differences(role));
    all
}

/// How it differs from its primary even when it has caught up.
pub(super) fn differences(role: &StandbyRole) -> Vec<String> {
    let failures = role.progress.iter().flat_map(|progress| &progress.failures);
    let mut all =
        Vec::from_iter(failures.map(|failure| format!("the sync's last failure: {failure}")));
    all.extend(role.kept.iter().map(|name| format!("only here, and not on the primary: {name}")));
    all.extend(role.unerased.iter().map(|name| {
        let advice = if role.kept.contains(name) {
            "drop it with --erase"
        } else {
            "after a promotion, run `vicinal erase` on it"
        };
        format!("may have rows that the primary has erased: {name}; {advice}")
    }));
    all.extend((!role.has_access).then(|| "not copied: users, keys and roles".to_owned()));
    all
}

pub(crate) fn role_json(role: &StandbyRole) -> serde_json::Value {
    let text = |text: &str| (!text.is_empty()).then(|| text.to_owned());
    let moment = |micros: i64| (micros > 0).then_some(micros);
    let copies = followed(role).map(|copy| {
        json!({ "collection": copy.name, "is_whole": is_whole(copy), "in_step_us": copy.in_step_us, "cursor": text(&copy.cursor) })
    });
    json!({
        "database": text(&role.database), "is_standby": role.promoted_us == 0,
        "promoted_us": moment(role.promoted_us),
        "source": text(&role.source), "source_id": text(&role.source_id),
        "owner": text(&role.owner), "reported_us": moment(role.reported_us),
        "is_whole": role.is_whole, "partial": role.partial, "kept": role.kept,
        "unerased": role.unerased,
        "in_step_us": moment(role.in_step_us),
        "lag_s": moment(role.in_step_us).map(|_| role.lag_us as f64 / 1e6),
        "has_access": role.has_access, "copies": Vec::from_iter(copies),
        "failures": role.progress.as_ref().map(|progress| &progress.failures),
    })
}

fn followed(role: &StandbyRole) -> impl Iterator<Item = &StandbyCopy> {
    role.progress.iter().flat_map(|progress| &progress.copies).filter(|copy| !copy.name.is_empty())
}

fn is_whole(copy: &StandbyCopy) -> bool {
    copy.has_caught_up && !copy.cursor.is_empty()
}
