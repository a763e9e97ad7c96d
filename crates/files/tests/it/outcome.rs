//! Takes files through all steps of an import into a new collection.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use tempfile::NamedTempFile;
use vicinal_client::Rows;
use vicinal_files::{
    Choices, ChunkSize, FileError, IdSource, Layout, Purpose, ReadOptions, Reader, Repeats, Source,
};

/// Everything that an import would send and say.
#[derive(Debug)]
pub(crate) struct Outcome {
    pub(crate) layout: Layout,
    pub(crate) rows: Rows,
    pub(crate) bad: Vec<String>,
    pub(crate) notes: String,
}

pub(crate) fn sample(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/samples").join(name)
}

pub(crate) fn file(bytes: impl AsRef<[u8]>) -> NamedTempFile {
    let mut file = NamedTempFile::new().expect("a file");
    file.write_all(bytes.as_ref()).expect("written");
    file
}

pub(crate) fn import(mut source: Source, choices: &Choices) -> Result<Outcome, FileError> {
    source.survey()?;
    let guess = IdSource::guesses(&source, choices, Purpose::Create).into_iter().next();
    let ids = IdSource::stated(&source, choices, Purpose::Create)?
        .or(guess)
        .unwrap_or(IdSource::Numbers(0));
    let repeats = Repeats::find(&mut source, &ids)?;
    let layout = Layout::new(&mut source, ids, choices, Purpose::Create)?;
    let mut reader = Reader::new(source, layout.clone(), repeats);
    let (mut rows, mut bad) = (Rows::new(Vec::<i64>::new()), Vec::new());
    while let Some(chunk) = reader.next_chunk(ChunkSize { rows: 4, bytes: 1 << 20 })? {
        bad.extend(chunk.bad.iter().map(ToString::to_string));
        for batch in chunk.batches {
            if rows.is_empty() {
                rows = batch.rows;
            } else {
                rows.append(batch.rows).expect("the same columns");
            }
        }
    }
    let notes = [reader.source().notes(), layout.notes.clone()].concat().join("\n");
    Ok(Outcome { layout, rows, bad, notes })
}

pub(crate) fn read_with(
    path: &Path,
    options: ReadOptions,
    choices: &Choices,
) -> Result<Outcome, FileError> {
    import(Source::open(&[path.to_owned()], options)?, choices)
}

pub(crate) fn read(path: &Path) -> Result<Outcome, FileError> {
    read_with(path, ReadOptions::default(), &Choices::default())
}

#[track_caller]
pub(crate) fn text(bytes: impl AsRef<[u8]>) -> Outcome {
    let shown = String::from_utf8_lossy(bytes.as_ref());
    read(file(&bytes).path()).unwrap_or_else(|error| panic!("{error}\n{shown:.500}"))
}

/// The file is refused, or has a bad row, with these words.
#[track_caller]
pub(crate) fn refused(bytes: impl AsRef<[u8]>, words: &str) {
    let said = read(file(bytes).path())
        .map_or_else(|error| error.to_string(), |outcome| outcome.bad.join("\n"));
    assert!(said.contains(words), "{said:?} does not say {words:?}");
}

impl Outcome {
    pub(crate) fn ids(&self) -> String {
        let ids = (0..self.rows.len()).map(|row| self.rows.ids().get(row).to_string());
        ids.collect::<Vec<_>>().join(" ")
    }

    /// The numbers of the only vector column.
    pub(crate) fn numbers(&self) -> Vec<f32> {
        let [column] = &self.layout.vectors[..] else { panic!("{self:?}") };
        self.rows
            .vector_column(&column.name)
            .and_then(|vectors| vectors.to_f32())
            .unwrap_or_default()
    }

    /// The type and the values of a column, like `int64: 1|null|3`.
    pub(crate) fn column(&self, name: &str) -> String {
        let Some(column) = self.layout.scalars.iter().find(|column| column.name == name) else {
            return format!("no column {name}: {}", self.notes);
        };
        let value = |row| match self.rows.value(name, row) {
            Some(vicinal_client::Value::Null) | None => "null".to_owned(),
            Some(value) => value.to_string(),
        };
        format!(
            "{}: {}",
            column.scalar,
            (0..self.rows.len()).map(value).collect::<Vec<_>>().join("|")
        )
    }

    #[track_caller]
    pub(crate) fn says(&self, words: &str) {
        assert!(self.notes.contains(words), "{:?} does not say {words:?}", self.notes);
    }
}
