//! The chunks that a collection has of a folder, and the writes that change them.

use std::collections::BTreeMap;

use vicinal_client::{Chunk, Collection, Filter, RowId, Rows, Value};
use vicinal_terminal::failure::Failure;

/// The start of each chunk of a file, by its id.
pub(super) type Places = BTreeMap<String, i64>;

/// A collection of documents.
pub(super) struct Store {
    pub(super) collection: Collection,
    /// Empty if it has none.
    pub(super) shard_key: String,
}

/// A file as it is now, and as the collection has it.
pub(super) struct Change<'a> {
    pub(super) path: &'a str,
    /// None are left of a file that is gone.
    pub(super) chunks: Vec<Chunk>,
    pub(super) stored: Places,
}

pub(super) fn places_of(chunks: &[Chunk]) -> Places {
    chunks.iter().map(|chunk| (chunk.id.clone(), start_of(chunk))).collect()
}

impl Store {
    /// The chunks of the folder with this name, by file.
    pub(super) async fn read(&self, folder: &str) -> Result<BTreeMap<String, Places>, Failure> {
        // `0` follows the slash.
        let filter = Filter::new("path > {first} and path < {end}")
            .parameter("first", format!("{folder}/"))
            .parameter("end", format!("{folder}0"));
        let mut pages = self.collection.scroll().filter(filter).columns(["path", "start"]);
        let mut all = BTreeMap::<_, Places>::new();
        while let Some(rows) = pages.next_page().await? {
            for row in 0..rows.len() {
                let (RowId::Str(id), Some(path), Some(Value::Int(start))) =
                    (rows.ids().get(row), rows.text("path", row), rows.value("start", row))
                else {
                    return Err(Failure::new(format!(
                        "collection `{}` has other types than documents need; choose another name",
                        self.collection.name()
                    )));
                };
                all.entry(path.to_owned()).or_default().insert(id, start);
            }
        }
        Ok(all)
    }

    /// Writes some files, in smaller groups if they are too large for one request. A file is never
    /// split, so that no reader sees two versions of it.
    pub(super) async fn write(&self, files: &[Change<'_>]) -> Result<(), Failure> {
        // The next group is the last.
        let mut waiting = vec![files];
        while let Some(group) = waiting.pop() {
            match (self.replace(group).await, group) {
                (Err(error), [file]) if error.is_too_large() => {
                    let path = file.path;
                    return Err(Failure::new(format!(
                        "the file `{path}` alone is too large: {error}"
                    )));
                }
                (Err(error), [_, _, ..]) if error.is_too_large() => {
                    let (front, back) = group.split_at(group.len() / 2);
                    waiting.extend([back, front]);
                }
                (outcome, _) => outcome?,
            }
        }
        Ok(())
    }

    /// Puts the new chunks of some files in the place of those that they have lost. The others are not
    /// written again, because that would reset the columns that a user has added.
    async fn replace(&self, files: &[Change<'_>]) -> vicinal_client::Result<()> {
        let all = files.iter().flat_map(|of| of.chunks.iter().map(move |chunk| (of, chunk)));
        let (kept, new): (Vec<_>, Vec<_>) =
            all.partition(|(of, chunk)| of.stored.contains_key(&chunk.id));
        let rows = Rows::new(Vec::from_iter(new.iter().map(|(_, chunk)| chunk.id.clone())))
            .column("path", Vec::from_iter(new.iter().map(|(of, _)| of.path)))
            .column("folder", Vec::from_iter(new.iter().map(|(of, _)| of.folder())))
            .column("heading", Vec::from_iter(new.iter().map(|(_, chunk)| &*chunk.heading)))
            .column("text", Vec::from_iter(new.iter().map(|(_, chunk)| &*chunk.text)))
            .column("start", Vec::from_iter(new.iter().map(|(_, chunk)| start_of(chunk))));
        let filter = Filter::new("path in {paths} and id not in {kept}")
            .parameter("paths", Vec::from_iter(files.iter().map(|of| of.path)))
            .parameter("kept", Vec::from_iter(kept.iter().map(|(_, chunk)| &*chunk.id)));
        self.collection.replace(filter, rows).await?;
        self.note_moves(&kept).await
    }

    /// Sets the starts that have changed. After an interruption, the next import sees those that have not.
    async fn note_moves(&self, kept: &[(&Change<'_>, &Chunk)]) -> vicinal_client::Result<()> {
        let mut by_tenant = BTreeMap::<_, Vec<_>>::new();
        for (of, chunk) in kept.iter().filter(|(of, it)| of.stored[&it.id] != start_of(it)) {
            let tenant = match &*self.shard_key {
                "path" => Some(of.path),
                "folder" => Some(of.folder()),
                _ => None,
            };
            by_tenant.entry(tenant).or_default().push(*chunk);
        }
        for (tenant, moved) in by_tenant {
            let rows = Rows::new(Vec::from_iter(moved.iter().map(|chunk| chunk.id.clone())))
                .column("start", Vec::from_iter(moved.into_iter().map(start_of)));
            match tenant {
                Some(key) => self.collection.tenant(key).update(rows).await?,
                None => self.collection.update(rows).await?,
            };
        }
        Ok(())
    }
}

impl<'a> Change<'a> {
    fn folder(&self) -> &'a str {
        self.path.rsplit_once('/').unwrap_or_default().0
    }
}

fn start_of(chunk: &Chunk) -> i64 {
    i64::try_from(chunk.start).expect("a file is shorter")
}
