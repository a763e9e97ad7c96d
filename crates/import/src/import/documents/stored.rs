//! The chunks that a collection has of a folder, and the writes that change them.

use std::collections::BTreeMap;

use vicinal_client::{Chunk, Collection, Filter, RowId, Rows, Scalars, Value};
use vicinal_terminal::failure::Failure;

use super::contents::{Contents, Places, StoredFile, start_of};

/// A collection of documents.
pub(super) struct Store {
    pub(super) collection: Collection,
    /// Empty if it has none.
    pub(super) shard_key: String,
    /// Whether it has the columns `page`, `front_matter` and `file_digest`.
    pub(super) is_full: bool,
}

/// A file as it is now, and as the collection has it.
pub(super) struct Change<'a> {
    pub(super) path: &'a str,
    pub(super) now: Contents,
    pub(super) stored: Places,
}

/// A chunk with its file.
struct Row<'a> {
    file: &'a Change<'a>,
    chunk: &'a Chunk,
    page: Option<i64>,
}

impl Store {
    /// The chunks of the folder with this name, by file.
    pub(super) async fn read(&self, folder: &str) -> Result<BTreeMap<String, StoredFile>, Failure> {
        // `0` follows the slash.
        let filter = Filter::new("path > {first} and path < {end}")
            .parameter("first", format!("{folder}/"))
            .parameter("end", format!("{folder}0"));
        let columns = ["path", "start"].into_iter().chain(self.is_full.then_some("file_digest"));
        let mut pages = self.collection.scroll().filter(filter).columns(columns);
        let mut all = BTreeMap::<_, StoredFile>::new();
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
                let file = all.entry(path.to_owned()).or_default();
                file.places.insert(id, start);
                file.digests.insert(rows.text("file_digest", row).map(str::to_owned));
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
        let all = files.iter().flat_map(|file| {
            let row = move |(at, chunk)| Row { file, chunk, page: file.now.pages.get(at).copied() };
            file.now.chunks.iter().enumerate().map(row)
        });
        let (kept, new): (Vec<_>, Vec<_>) =
            all.partition(|row| row.file.stored.contains_key(&row.chunk.id));
        let rows = self
            .changing_columns(&new)
            .column("path", Vec::from_iter(new.iter().map(|row| row.file.path)))
            .column("folder", Vec::from_iter(new.iter().map(|row| row.file.folder())))
            .column("heading", Vec::from_iter(new.iter().map(|row| &*row.chunk.heading)))
            .column("text", Vec::from_iter(new.iter().map(|row| &*row.chunk.text)));
        let filter = Filter::new("path in {paths} and id not in {kept}")
            .parameter("paths", Vec::from_iter(files.iter().map(|of| of.path)))
            .parameter("kept", Vec::from_iter(kept.iter().map(|row| &*row.chunk.id)));
        self.collection.replace(filter, rows).await?;
        self.update(kept).await
    }

    /// Sets what has changed about the chunks that stay. After an interruption, the next import sees what is left.
    async fn update(&self, kept: Vec<Row<'_>>) -> vicinal_client::Result<()> {
        let mut by_tenant = BTreeMap::<_, Vec<_>>::new();
        let has_moved = |row: &Row<'_>| row.file.stored[&row.chunk.id] != start_of(row.chunk);
        for row in kept.into_iter().filter(|row| self.is_full || has_moved(row)) {
            let tenant = match &*self.shard_key {
                "path" => Some(row.file.path),
                "folder" => Some(row.file.folder()),
                _ => None,
            };
            by_tenant.entry(tenant).or_default().push(row);
        }
        for (tenant, rows) in by_tenant {
            let rows = self.changing_columns(&rows);
            match tenant {
                Some(key) => self.collection.tenant(key).update(rows).await?,
                None => self.collection.update(rows).await?,
            };
        }
        Ok(())
    }

    /// The ids, with the columns that can change while an id stays.
    fn changing_columns(&self, all: &[Row<'_>]) -> Rows {
        let rows = Rows::new(Vec::from_iter(all.iter().map(|row| row.chunk.id.clone())))
            .column("start", Vec::from_iter(all.iter().map(|row| start_of(row.chunk))));
        if !self.is_full {
            return rows;
        }
        let files = || all.iter().map(|row| &row.file.now);
        rows.column("page", Vec::from_iter(all.iter().map(|row| row.page)))
            .column(
                "front_matter",
                Scalars::json(files().map(|it| it.front_matter.clone()).collect()),
            )
            .column("file_digest", Vec::from_iter(files().map(|file| file.digest.clone())))
    }
}

impl<'a> Change<'a> {
    fn folder(&self) -> &'a str {
        self.path.rsplit_once('/').unwrap_or_default().0
    }
}
