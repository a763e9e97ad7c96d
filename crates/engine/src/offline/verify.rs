//! Checks a data directory without a server: every checksum, and the consistency between files.
//! Nothing is changed.

mod damage;
mod splits;

pub use damage::give_up_damaged;

use crate::catalogue::{CatalogueCommand, FIRST_NODE, Place, State, folder_of};
use crate::start::opening::{GROUPS_DIRECTORY, check_directory};
use crate::start::release;
use std::path::Path;
use std::sync::Arc;
use vicinal_machine::{Loaded, MACHINE_FILE, Machine, load};
use vicinal_shard::command::{decode_text, format};
use vicinal_shard::{FileRole, Findings, ShardFiles, VerifiedFile, check_log_tail, unlisted};
use vicinal_storage::{Disk, IDENTITY_FILE, Identity, LogInspection, LogPosition};
use vicinal_types::{Error, GroupId, ReplicaId, Result};

/// The result of checking a data directory.
#[derive(Clone, Debug, Default)]
pub struct Verification {
    /// Every file that was looked at.
    pub files: Vec<VerifiedFile>,
    /// A later release that has written here. Files with problems may just be too new then.
    pub later_release: Option<String>,
}

impl Verification {
    /// Whether nothing is wrong.
    pub fn is_sound(&self) -> bool {
        self.files.iter().all(|file| file.problem.is_none())
    }
}

/// Checks all files of a data directory that no server uses.
///
/// # Errors
/// `Unavailable` if there is no such directory, or a server uses it. Damage is listed in the report
/// and is not an error.
pub fn verify(disk: &Arc<dyn Disk>, directory: &Path) -> Result<Verification> {
    check_directory(&**disk, directory)?;
    let _lock = disk.lock(directory)?;
    let mut findings = Findings { disk: Arc::clone(disk), files: Vec::new() };
    let later_release = release::later(&**disk, directory);
    let identity = Identity::read(&**disk, directory);
    let node = identity.as_ref().map_or(FIRST_NODE, |identity| identity.node_id);
    let identity = identity.err().map(|error| error.to_string());
    findings.file(directory.join(IDENTITY_FILE), FileRole::Identity, identity);
    check_machine(&mut findings, directory)?;
    let (log, groups) = (directory.join("log"), directory.join(GROUPS_DIRECTORY));
    let own = groups.join(GroupId::CATALOGUE.to_string());
    // The first start was interrupted before it created any more files.
    if !findings.exists(&log)? && !findings.has_manifest(&own)? {
        return Ok(Verification { files: findings.files, later_release });
    }
    let log = check_log(&mut findings, &log)?;
    if let Some(state) = check_catalogue(&mut findings, &own, log.as_ref())? {
        let (staging, mut awaited) = (directory.join("staging"), Vec::new());
        for (id, entry) in state.collections() {
            for place in entry.places.iter() {
                let Some(own) = place.copies.on(node) else { continue };
                let dir = groups.join(folder_of(place.group, own.replica));
                let files = ShardFiles {
                    group: place.group,
                    collection: id,
                    dir: &dir,
                    schema: &entry.spec.schema,
                    log: log.as_ref(),
                };
                check_forks(&files, place, &groups, &mut findings)?;
                match &entry.restored {
                    // The next start moves its fork into place, or writes that again.
                    _ if place.birth.is_some() && !findings.has_manifest(&dir)? => {}
                    Some(restored)
                        if own.replica == ReplicaId::FIRST && !findings.has_manifest(&dir)? =>
                    {
                        let folder = restored.folder(place.slots);
                        files.verify_staged(&staging.join(&folder), &mut findings)?;
                        awaited.push(folder);
                    }
                    Some(_) | None => files.verify(&mut findings)?,
                }
            }
        }
        let known = state.replicas_on(node).chain([(GroupId::CATALOGUE, ReplicaId::FIRST)]);
        let known: Vec<_> = known.map(|(group, replica)| folder_of(group, replica)).collect();
        findings.strays(&groups, |name| {
            name.starts_with("fork-") || known.iter().any(|folder| folder == name)
        })?;
        findings.strays(&staging, |name| awaited.iter().any(|folder| folder == name))?;
    }
    Ok(Verification { files: findings.files, later_release })
}

/// Checks the fork that a shard has yet to take, and the one that it has written for an open split.
fn check_forks(
    files: &ShardFiles<'_>,
    place: &Place,
    groups: &Path,
    findings: &mut Findings,
) -> Result<()> {
    let is_unborn = place.birth.is_some() && !findings.has_manifest(files.dir)?;
    let children = is_unborn.then_some(place.group).into_iter();
    for child in children.chain(place.splitting.map(|of| of.child)) {
        let fork = groups.join(vicinal_shard::fork_folder(child));
        if findings.has_manifest(&fork)? {
            files.verify_staged(&fork, findings)?;
        }
    }
    Ok(())
}

/// The log of a stopped node, and its catalogue with all entries of that log applied.
///
/// # Errors
/// `Corrupt` if one of them is damaged.
pub(crate) fn read_catalogue(
    disk: &Arc<dyn Disk>,
    directory: &Path,
) -> Result<(LogInspection, State)> {
    let own = directory.join(GROUPS_DIRECTORY).join(GroupId::CATALOGUE.to_string());
    let mut findings = Findings { disk: Arc::clone(disk), files: Vec::new() };
    let log = check_log(&mut findings, &directory.join("log"))?;
    let state = check_catalogue(&mut findings, &own, log.as_ref())?;
    let damaged = findings.files.iter().find_map(|file| Some((&file.path, file.problem.as_ref()?)));
    if let Some((path, problem)) = damaged {
        return Err(Error::corrupt(format!(
            "{} is damaged, and without it nobody knows what else there is: {problem}; restore a snapshot",
            path.display()
        )));
    }
    log.zip(state).ok_or_else(|| Error::corrupt(format!("{} is damaged", own.display())))
}

/// Adds the machine's figures to the report. Damage to them is harmless, so it is only a note.
fn check_machine(findings: &mut Findings, directory: &Path) -> Result<()> {
    let loaded = load(&*findings.disk, directory, &Machine::detect());
    let note = match loaded.map_err(|error| unlisted(directory, &error))? {
        Loaded::Missing => return Ok(()),
        Loaded::Measured(_) => None,
        Loaded::Unusable(reason) => Some(format!("{reason}; the next start measures this machine")),
    };
    findings.file(directory.join(MACHINE_FILE), FileRole::Machine, None);
    if let Some(file) = findings.files.last_mut() {
        file.note = note;
    }
    Ok(())
}

fn check_log(findings: &mut Findings, dir: &Path) -> Result<Option<LogInspection>> {
    for name in findings.names(dir)? {
        findings.file(dir.join(name), FileRole::Log, None);
    }
    match LogInspection::open(&findings.disk, dir) {
        Ok(log) => {
            if let Some(torn) = &log.report().torn
                && let Some(file) = findings.files.iter_mut().find(|file| file.path == torn.path)
            {
                let (bytes, offset) = (torn.bytes, torn.offset);
                file.note = Some(format!(
                    "ends in a torn write, {bytes} bytes from byte {offset} on, which were never acknowledged"
                ));
            }
            Ok(Some(log))
        }
        Err(error) => {
            let text = error.to_string();
            let named = findings.files.iter().find(|file| {
                file.kind == FileRole::Log && text.contains(&file.path.display().to_string())
            });
            let path = named.map_or_else(|| dir.to_owned(), |file| file.path.clone());
            findings.problem(&path, FileRole::Log, text);
            Ok(None)
        }
    }
}

/// The catalogue as a server would have it after a start. `None` if it is too damaged to tell which
/// other files should exist.
fn check_catalogue(
    findings: &mut Findings,
    dir: &Path,
    log: Option<&LogInspection>,
) -> Result<Option<State>> {
    let mut state = State::default();
    let mut named = dir.to_owned();
    if let Some((path, body)) = findings.manifests(dir)? {
        match State::decode(&body, dir) {
            Ok(decoded) => state = decoded,
            Err(error) => {
                findings.problem(&path, FileRole::Manifest, error.to_string());
                return Ok(None);
            }
        }
        named = path;
    } else if findings.has_manifest(dir)? {
        return Ok(None);
    }
    let Some(log) = log else { return Ok(None) };
    if let Err(error) = check_log_tail(log, GroupId::CATALOGUE, state.applied(), |entry| {
        let position = LogPosition { index: entry.index, term: entry.term };
        let (envelope, parts) = format::decode(&entry.data).map_err(|e| e.to_string())?;
        let text = decode_text(&parts).map_err(|e| e.to_string())?;
        let change: CatalogueCommand = serde_json::from_slice(text).map_err(|e| e.to_string())?;
        // A command that was refused originally is refused again here.
        drop(state.apply(position, envelope.request, change));
        Ok(())
    }) {
        findings.problem(&named, FileRole::Manifest, error);
        return Ok(None);
    }
    Ok(Some(state))
}
