//! Repeats the primary's erasures on the standby.

use super::TICK;
use super::site::{Place, Site, Sites};
use std::collections::BTreeSet;
use std::sync::Arc;
use tokio::task::JoinSet;
use vicinal_client::Result;
use vicinal_client::proto::{EraseResponse, ErasedCollection, Erasure};
use vicinal_terminal::output;
use xxhash_rust::xxh3::xxh3_64;

/// The tenants and rows that a server takes in one erasure.
const HASHES_MAX: usize = 1_000;

/// The erasures that one copy still needs. They take long and need every node, so its rows do not wait for them.
pub(super) struct Erasing {
    sites: Arc<Sites>,
    place: Place,
    /// Whether the caller waits for them, and fails with them.
    waits: bool,
    due: Vec<Erasure>,
    /// At most one task. It returns how many of the first it has done.
    running: JoinSet<Result<usize>>,
    /// Why the last attempt has failed.
    pub(super) failure: Option<String>,
}

impl Erasing {
    pub(super) fn new(sites: Arc<Sites>, place: Place, waits: bool) -> Self {
        Self { sites, place, waits, due: Vec::new(), running: JoinSet::new(), failure: None }
    }

    /// Adds some whose deletes are applied. Says whether all are done.
    pub(super) async fn add(&mut self, erasures: Vec<Erasure>) -> Result<bool> {
        if self.waits {
            return erase(&self.sites.standby, &self.place, erasures).await.map(|_| true);
        }
        self.due.extend(erasures);
        if let Some(ended) = self.running.try_join_next() {
            let done = ended.expect("an erasure does not panic");
            self.failure = done.map(|count| drop(self.due.drain(..count))).err().map(|error| {
                format!(
                    "{}: its rows are followed, but an erasure is not done: {error}",
                    self.place
                )
            });
        }
        if self.running.is_empty() && !self.due.is_empty() {
            let sites = Arc::clone(&self.sites);
            let place = self.place.clone();
            let due = self.due.clone();
            let pause = 5 * TICK * u32::from(self.failure.is_some());
            self.running.spawn(async move {
                tokio::time::sleep(pause).await;
                erase(&sites.standby, &place, due).await
            });
        }
        Ok(self.due.is_empty())
    }
}

/// Whether a copy has the name of an erased collection, or was put aside from that.
pub(super) fn is_copy_of(place: &Place, erased: &ErasedCollection) -> bool {
    let earlier =
        [".kept-", ".partial-"].into_iter().filter_map(|mark| place.name.rsplit_once(mark));
    let mut names = earlier.map(|(name, _)| name).chain([place.name.as_str()]);
    names.any(|name| {
        xxh3_64(format!("{name:.100}").as_bytes()) & 0xffff == u64::from(erased.name_check)
    })
}

/// Removes a copy for good. It is dropped last, so that the next run finds it if this one is cut off.
pub(super) async fn erase_whole(standby: &Site, place: &Place) -> Result<()> {
    let copy = standby.collection(place);
    copy.delete_where("true").await?;
    copy.erase().await?;
    copy.drop_collection().await?;
    let erased = copy.erase_dropped().await?;
    output::note(format_args!("{place}: dropped and erased, as on the primary"));
    name_others(standby, place, erased).await
}

async fn erase(standby: &Site, place: &Place, erasures: Vec<Erasure>) -> Result<usize> {
    let count = erasures.len();
    for erasure in joined(erasures) {
        let erased = standby.collection(place).repeat_erasure(erasure).await?;
        output::note(format_args!("{place}: deleted rows erased, as on the primary"));
        name_others(standby, place, erased).await?;
    }
    Ok(count)
}

/// As few erasures as do the same, since each rewrites the log.
fn joined(erasures: Vec<Erasure>) -> Vec<Erasure> {
    let hashes = |erasure: &Erasure| erasure.tenant_hashes.len() + erasure.row_hashes.len();
    let mut all = Vec::<Erasure>::new();
    for next in erasures {
        match all.last_mut() {
            _ if hashes(&next) == 0 => return vec![next],
            Some(last) if hashes(last) + hashes(&next) <= HASHES_MAX => {
                last.tenant_hashes.extend(next.tenant_hashes);
                last.row_hashes.extend(next.row_hashes);
            }
            Some(_) | None => all.push(next),
        }
    }
    all
}

/// The server does not know that a kept copy has had the same original.
async fn name_others(standby: &Site, place: &Place, erased: EraseResponse) -> Result<()> {
    let mut collections = BTreeSet::from_iter(erased.clones);
    let all = standby.database(&place.database).list().await?;
    let kept = all.iter().filter(|other| place.is_kept_as(&other.name));
    collections.extend(kept.map(|other| format!("{}/{}", place.database, other.name)));
    let collections = collections.iter().map(|name| format!("collection `{name}`"));
    for other in collections.chain(erased.snapshots.iter().map(|id| format!("snapshot `{id}`"))) {
        let is_unfinished = other.contains(".partial-");
        let later = if is_unfinished {
            "; it drops `.partial-N` from its name once it is whole"
        } else {
            ""
        };
        output::note(format_args!("{place}: {other} may still have the rows{later}"));
    }
    erased.warnings.iter().for_each(|text| output::note(format_args!("{place}: warning: {text}")));
    Ok(())
}
