//! Merges that meet the store: their inputs are far, or their output is.
//!
//! A shard that is alone uploads the pack, writes the row file, and names both in one manifest edit.
//! In a replicated shard only the leader uploads. It then names the pack in the log, and each replica
//! writes its row file with the head that it fetches.

use super::Merges;
use super::input::Input;
use super::output::Output;
use crate::shard::files::{FileKind, digest_of};
use std::path::PathBuf;
use std::sync::Arc;
use vicinal_segment::{
    Arrangement, Packed, SegmentPart, SegmentView, download, head_digest, upload,
};
use vicinal_tier::{Fetcher, Reach, StoredPack, Tiers, name_prefix};
use vicinal_types::{Cancel, Error, ErrorKind, Result, Schema, SegmentId};

impl Merges {
    /// Whether a merge of these segments makes a far one.
    pub(super) fn goes_far(&self, segments: &[SegmentId]) -> bool {
        let (view, schema) = (self.base.view(), &self.base.settings().schema);
        let has_movable = |segment: &SegmentView| match segment {
            SegmentView::Sealed(sealed) => {
                segments.contains(&sealed.file.id) && sealed.file.movable_bytes(schema) > 0
            }
            SegmentView::Memory(_) => false,
        };
        self.base.is_far() && view.segments.iter().any(has_movable)
    }

    /// Calls `work` with the kept rows of the inputs, and with their far values on this machine.
    pub(super) fn with_values<T>(
        &self,
        inputs: &[Input],
        schema: &Schema,
        cancel: &Cancel,
        work: impl FnOnce(&[SegmentPart<'_>], &Schema) -> Result<T>,
    ) -> Result<T> {
        self.verify_inputs(inputs)?;
        let mut scratch = Vec::new();
        let mut fetch = |input: &Input| {
            let far = input.view.file.rows.far.as_ref().filter(|_| input.kept_count() > 0);
            let Some(far) = far else { return Ok(None) };
            let (fetcher, file) = (
                Fetcher::new(&self.store()?, Reach::Store, cancel.clone()),
                self.files.take_file(),
            );
            let path = self.files.path(FileKind::Rows, file);
            let downloaded = download(
                (far, input.run.clone()),
                schema,
                &fetcher,
                (self.files.disk(), &path, file),
            );
            scratch.extend(self.files.disk().exists(&path).unwrap_or(true).then_some(path));
            downloaded.map(Some).inspect_err(|error| {
                if error.kind() == ErrorKind::Corrupt && fetcher.lost_count() > 0 {
                    self.note_unreadable(input.id());
                }
            })
        };
        let outcome =
            inputs.iter().map(&mut fetch).collect::<Result<Vec<_>>>().and_then(|downloaded| {
                let parts = inputs
                    .iter()
                    .zip(&downloaded)
                    .filter_map(|(input, far)| input.part(far.as_ref()));
                work(&parts.collect::<Vec<_>>(), schema)
            });
        self.files.remove(&scratch);
        outcome
    }

    /// Uploads the pack of the segment that the inputs will become.
    pub(super) fn pack(
        &self,
        inputs: &[Input],
        (id, schema): (SegmentId, &Schema),
        cancel: &Cancel,
    ) -> Result<Packed> {
        let tiers = self.store()?;
        tiers.check_owner(cancel)?;
        self.with_values(inputs, schema, cancel, |parts, schema| {
            let order = SegmentPart::arrange(parts);
            upload(
                (parts, &order),
                (schema, digest(parts, &order)),
                (&tiers, &name_prefix(self.base.group, id)),
                cancel,
            )
        })
    }

    /// The far output of a merge that this replica has decided by itself.
    pub(super) fn write_far(
        &self,
        inputs: &[Input],
        cancel: &Cancel,
        files: &mut Vec<PathBuf>,
    ) -> Result<Output> {
        let (id, settings) = (self.take_segment()?, self.files.durable_settings());
        let packed = self.pack(inputs, (id, &settings.schema), cancel)?;
        let parts: Vec<_> = inputs.iter().filter_map(|input| input.part(None)).collect();
        let far = Some((&packed.stored, &packed.head[..]));
        self.write_output((inputs, &parts, &settings.schema), (id, false), far, files)
    }

    /// The far output of a merge whose pack the log has named.
    ///
    /// # Errors
    /// `Corrupt` if the head is damaged, gone or made for other rows. This replica then asks for a
    /// seed, which has the head in its row file.
    pub(super) fn write_packed(
        &self,
        inputs: &[Input],
        (id, pack): (SegmentId, &StoredPack),
        files: &mut Vec<PathBuf>,
    ) -> Result<Output> {
        self.verify_inputs(inputs)?;
        let parts: Vec<_> = inputs.iter().filter_map(|input| input.part(None)).collect();
        let own = self.queue.lock().moving.own_head(&pack.name);
        let head = own.map_or_else(|| self.store()?.get_head(&pack.name, &self.base.cancel), Ok);
        let head = head.and_then(|head| {
            let other = || {
                Error::corrupt(format!("pack {} has other rows than segment {id} here", pack.name))
            };
            (head_digest(&head) == Some(digest(&parts, &SegmentPart::arrange(&parts))))
                .then_some(head)
                .ok_or_else(other)
        });
        let head = head.inspect_err(|error| {
            if error.kind() == ErrorKind::Corrupt && !self.base.decides_layout() {
                self.base.leave_layout(&error.to_string());
            }
        })?;
        let schema = &self.files.durable_settings().schema;
        self.write_output((inputs, &parts, schema), (id, true), Some((pack, &head)), files)
    }

    pub(super) fn store(&self) -> Result<Arc<Tiers>> {
        self.base.tiers().ok_or_else(|| {
            Error::unavailable("this node has no store; set tiering.store and restart it")
        })
    }
}

fn digest(parts: &[SegmentPart<'_>], order: &Arrangement) -> u64 {
    let all = parts.iter().flat_map(|part| part.kept.iter().map(|row| (part.rows, *row)));
    let Some(sources) = order.sources() else { return digest_of(all) };
    let all = Vec::from_iter(all);
    digest_of(sources.iter().map(|source| all[*source as usize]))
}
