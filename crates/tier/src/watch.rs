//! Looks at the store in the background, so that troubles show and end without a user's request.

use crate::fetcher::{Caching, Fetcher, Piece};
use crate::pack::Pack;
use crate::tiers::Tiers;
use crate::troubles::Unreadable;
use std::collections::BTreeSet;
use std::sync::Arc;
use vicinal_types::{Cancel, Error, ErrorKind, Result};

/// The pieces that one step of [`Tiers::lost_pieces`] reads.
const STEP_PIECES: u32 = 256;

impl Tiers {
    /// Whether [`look`](Self::look) must be called, which is never asked for twice at once. Call it a
    /// few times a second, once the cluster has claimed the store.
    pub fn wants_look(&self) -> bool {
        let (now, is_doubted) = (self.around.clock.now(), self.store.is_doubted());
        let mut troubles = self.troubles.lock();
        let is_due =
            is_doubted || troubles.is_owner_due(now) || !troubles.due_pieces(now).is_empty();
        self.has_store() && is_due && !std::mem::replace(&mut troubles.is_looking, true)
    }

    /// Probes a store that is in doubt, checks its owner, and tries unreadable packs again.
    pub fn look(self: &Arc<Self>, cancel: &Cancel) {
        self.store.look(cancel);
        let now = self.around.clock.now();
        let (is_owner_due, due) = {
            let troubles = self.troubles.lock();
            (troubles.is_owner_due(now), troubles.due_pieces(now))
        };
        if is_owner_due {
            self.troubles.lock().owner_checked = Some(now);
            let _noted = self.check_owner(cancel);
        }
        let packs = if due.is_empty() { Vec::new() } else { self.packs() };
        for (name, number) in due {
            let (_, pack) = packs.iter().find(|(_, pack)| pack.name() == name).cloned().unzip();
            let read = |pack: Arc<Pack>| {
                let fetcher = Fetcher::uncounted(self, cancel.clone());
                fetcher.each(&[Piece { pack: &pack, number }], Caching::Neither, &mut |_, _| Ok(()))
            };
            let is_over = pack.is_none_or(|pack| read(pack).is_ok());
            let unreadable = &mut self.troubles.lock().unreadable;
            unreadable.get_mut(&name).into_iter().for_each(|of| of.tried = now);
            if is_over {
                unreadable.remove(&name);
            }
        }
        self.troubles.lock().is_looking = false;
    }

    /// Notes what reading a whole pack has found.
    pub fn note_verified(&self, name: &str, problem: Option<&Error>) {
        let (tried, unreadable) = (self.around.clock.now(), &mut self.troubles.lock().unreadable);
        let Some(problem) = problem else { return drop(unreadable.remove(name)) };
        let found = Unreadable { piece: None, reason: problem.to_string(), tried };
        unreadable.entry(name.to_owned()).or_insert(found);
    }

    /// The pieces of a pack that the store does not give whole. It reads past the caches.
    ///
    /// # Errors
    /// `Unavailable` if the store is away. Those of `cancel`.
    pub fn lost_pieces(&self, pack: &Pack, cancel: &Cancel) -> Result<BTreeSet<u32>> {
        let (count, mut lost) = (pack.piece_count(), BTreeSet::new());
        for first in (0..count).step_by(STEP_PIECES as usize) {
            let pieces = first..count.min(first + STEP_PIECES);
            let start = pack.range(first).start;
            let bytes = start..pack.range(pieces.end - 1).end;
            let range = vicinal_storage::ObjectRange { name: &pack.object, bytes };
            let body = self.store.read(&[range], cancel)?.0.swap_remove(0);
            cancel.check()?;
            let body = match body {
                Ok(body) => body,
                // A pack that is cut may still have the first of these pieces.
                Err(error) if error.kind() == ErrorKind::Corrupt => {
                    self.start_of(pack, first, cancel)?
                }
                Err(_) => {
                    self.check_marker(cancel)?;
                    lost.extend(first..count);
                    break;
                }
            };
            let within = |offset: u64| usize::try_from(offset - start).unwrap_or(usize::MAX);
            lost.extend(pieces.filter(|piece| {
                let range = pack.range(*piece);
                let stored = body.get(within(range.start)..within(range.end));
                stored.and_then(|stored| crate::format::open(pack.key(*piece), stored)).is_none()
            }));
        }
        Ok(lost)
    }

    /// The bytes of the pieces of one step, up to the first that is not there.
    fn start_of(&self, pack: &Pack, first: u32, cancel: &Cancel) -> Result<bytes::Bytes> {
        let mut bytes = Vec::new();
        for piece in first..pack.piece_count().min(first + STEP_PIECES) {
            let range =
                vicinal_storage::ObjectRange { name: &pack.object, bytes: pack.range(piece) };
            let Ok(body) = self.store.read(&[range], cancel)?.0.swap_remove(0) else { break };
            bytes.extend_from_slice(&body);
        }
        Ok(cancel.check().map(|()| bytes.into())?)
    }
}
