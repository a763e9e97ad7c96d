//! Gives up damaged data that has no undamaged copy.

use super::read_catalogue;
use super::splits::Sole;
use crate::catalogue::{FIRST_NODE, State, folder_of};
use crate::start::opening::{GROUPS_DIRECTORY, check_directory};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use vicinal_shard::{Findings, ShardFiles, applied, has_manifest, unlisted};
use vicinal_storage::{Disk, Identity, LogInspection, LogPosition, ManifestStore, Salvage};
use vicinal_types::{Error, ErrorKind, GroupId, Result};

/// The folder that keeps damaged files after they are given up.
const GIVEN_UP_DIRECTORY: &str = "given-up";

/// Removes damaged log parts and segments from a data directory that no server uses. A server can
/// then start, and the affected collections accept writes again. Reports each loss in one line,
/// even if an error follows. The damaged files are kept in the folder `given-up`.
///
/// # Errors
/// `Unavailable` if there is no such directory, or a server uses it. `Corrupt` if the catalogue is
/// damaged in its files or in the log, because the rest cannot be interpreted without it.
/// `Invalid` if other nodes have replicas of the damaged data. A replica that skipped some of its
/// log would differ from them for good.
pub fn give_up_damaged(
    disk: &Arc<dyn Disk>,
    directory: &Path,
    tell: &mut dyn FnMut(String),
) -> Result<()> {
    check_directory(&**disk, directory)?;
    let _lock = disk.lock(directory)?;
    let aside = directory.join(GIVEN_UP_DIRECTORY);
    let entries = give_up_log(disk, directory, &aside, tell)?;
    let outcome = give_up_collections(disk, directory, &aside, &entries, tell);
    outcome.inspect_err(|_| tell_groups(&entries, tell))
}

/// Expects an intact log, apart from the lost `entries`.
fn give_up_collections(
    disk: &Arc<dyn Disk>,
    directory: &Path,
    aside: &Path,
    entries: &BTreeMap<GroupId, Vec<u64>>,
    tell: &mut dyn FnMut(String),
) -> Result<()> {
    let groups = directory.join(GROUPS_DIRECTORY);
    let (log, state) = read_catalogue(disk, directory)?;
    // A node that is alone needs no identity to be repaired.
    let node = if state.roster.is_empty() {
        FIRST_NODE
    } else {
        Identity::read(&**disk, directory)?.node_id
    };
    let (mut refused, mut commands) = (Vec::new(), Vec::new());
    for (id, entry) in state.collections() {
        for place in entry.places.iter() {
            let (group, Some(own)) = (place.group, place.copies.on(node)) else { continue };
            let whose = match entry.places.len() {
                1 => format!("collection `{}`", entry.spec.name),
                _ => format!("collection `{}`, shard {group}", entry.spec.name),
            };
            if let Some(indexes) = entries.get(&group) {
                tell(format!(
                    "{whose}: the writes of log entries {} are lost; later ones count as if these had never been made",
                    listed(indexes)
                ));
            }
            let dir = groups.join(folder_of(group, own.replica));
            let schema = &entry.spec.schema;
            let files = ShardFiles { group, collection: id, dir: &dir, schema, log: Some(&log) };
            if place.copies.all.len() > 1 {
                let mut found = Findings { disk: Arc::clone(disk), files: Vec::new() };
                files.verify(&mut found)?;
                refused.extend(found.files.iter().any(|of| of.problem.is_some()).then_some(whose));
                continue;
            }
            let sole = Sole { disk, groups: &groups, node, log: &log, entry, place, files };
            give_up_files(&sole, aside, &mut |line| tell(format!("{whose}: {line}")))?;
            commands.extend(sole.lost_command()?.map(|(index, command)| (group, index, command)));
        }
    }
    drop(log);
    restore_commands(disk, directory, aside, commands)?;
    if refused.is_empty() {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "{} is damaged here and has replicas on other nodes, so nothing of it is given up; start the node, and the cluster replaces this replica",
        refused.join(" and ")
    )))
}

fn give_up_files(sole: &Sole<'_>, aside: &Path, tell: &mut dyn FnMut(String)) -> Result<()> {
    sole.take_damaged_fork()?;
    if has_manifest(&**sole.disk, sole.files.dir)? {
        sole.files.give_up_damaged(sole.disk, aside)?.into_iter().for_each(&mut *tell);
    }
    sole.mend_open_fork(aside).map(|lost| lost.into_iter().for_each(tell))
}

/// Writes the log again, with these commands in the place of lost entries.
fn restore_commands(
    disk: &Arc<dyn Disk>,
    directory: &Path,
    aside: &Path,
    commands: Vec<(GroupId, u64, Bytes)>,
) -> Result<()> {
    if commands.is_empty() {
        return Ok(());
    }
    let mut salvage = Salvage::read(disk, &directory.join("log"), &BTreeMap::new())?;
    commands.into_iter().for_each(|(group, index, command)| salvage.restore(group, index, command));
    Ok(salvage.write(aside)?)
}

/// Reports the lost entries now, because a retry after an error would find an intact log.
fn tell_groups(entries: &BTreeMap<GroupId, Vec<u64>>, tell: &mut dyn FnMut(String)) {
    for (group, indexes) in entries {
        tell(format!("the writes of log entries {} of group {group} are lost", listed(indexes)));
    }
}

/// Rewrites a damaged log without its damaged parts, and reports each in one line. Returns the lost
/// entries.
fn give_up_log(
    disk: &Arc<dyn Disk>,
    directory: &Path,
    aside: &Path,
    tell: &mut dyn FnMut(String),
) -> Result<BTreeMap<GroupId, Vec<u64>>> {
    let dir = directory.join("log");
    match LogInspection::open(disk, &dir) {
        Err(error) if error.kind() == ErrorKind::Corrupt => {}
        opened => return opened.map(|_| Default::default()).map_err(Error::from),
    }
    if has_other_nodes(disk, directory)? {
        return Err(Error::invalid(format!(
            "the log in {} is damaged, and nothing of it is given up, because it holds its votes in a cluster; empty the data directory, let the node join again, and remove its old number",
            dir.display()
        )));
    }
    let salvage = Salvage::read(disk, &dir, &positions(disk, &directory.join(GROUPS_DIRECTORY))?)?;
    let lost = salvage.lost();
    if let Some(indexes) = lost.get(&GroupId::CATALOGUE) {
        return Err(Error::corrupt(format!(
            "the log in {} has lost entries {} of the catalogue, and without them nobody knows which collections there are; restore a snapshot",
            dir.display(),
            listed(indexes)
        )));
    }
    for damage in salvage.damage() {
        let (path, bytes) = (damage.path.display(), &damage.bytes);
        tell(format!(
            "bytes {} to {} of log file {path}: {}; if it hit a write that is not named here, that was the newest of its collection",
            bytes.start, bytes.end, damage.reason
        ));
    }
    salvage.write(aside).inspect_err(|_| tell_groups(&lost, tell))?;
    Ok(lost)
}

/// Whether the stored catalogue names other nodes, or the node has joined and has none yet.
fn has_other_nodes(disk: &Arc<dyn Disk>, directory: &Path) -> Result<bool> {
    let dir = directory.join(GROUPS_DIRECTORY).join(GroupId::CATALOGUE.to_string());
    let manifest = Findings { disk: Arc::clone(disk), files: Vec::new() }.manifests(&dir)?;
    Ok(match manifest {
        Some((_, body)) => State::decode(&body, &dir)?.roster.nodes.len() > 1,
        None => Identity::read(&**disk, directory).is_ok_and(|own| own.node_id != FIRST_NODE),
    })
}

/// The position up to which each group's files hold its writes. A group with a damaged manifest is
/// left out, so none of its log entries count as obsolete.
fn positions(disk: &Arc<dyn Disk>, groups: &Path) -> Result<BTreeMap<GroupId, LogPosition>> {
    let mut positions = BTreeMap::new();
    for name in disk.list(groups).map_err(|error| unlisted(groups, &error))? {
        let Some(group) = name.split('.').next().and_then(|it| it.parse().ok()).map(GroupId) else {
            continue;
        };
        let dir = groups.join(&name);
        let newest = ManifestStore::inspect(Arc::clone(disk), &dir)?.pop();
        let Some(body) = newest.and_then(|newest| newest.body.ok()) else { continue };
        let position = match group {
            GroupId::CATALOGUE => State::decode(&body, &dir).map(|state| state.applied()),
            _ => applied(&body, &dir),
        };
        positions.extend(position.ok().map(|position| (group, position)));
    }
    Ok(positions)
}

/// Formats numbers as a list, with consecutive ones as ranges.
fn listed(indexes: &[u64]) -> String {
    let ranges = indexes.chunk_by(|a, b| a + 1 == *b).map(|range| match range {
        [first, .., last] => format!("{first} to {last}"),
        one => one.iter().map(u64::to_string).collect(),
    });
    ranges.collect::<Vec<_>>().join(", ")
}
