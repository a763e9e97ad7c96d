//! The rows of the demo's file that are searched for.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;
use vicinal_client::{RowId, Rows, Value, Vectors};
use vicinal_files::Source;
use vicinal_import::plain::{lay_out, read_all};
use vicinal_terminal::failure::Failure;

/// Words with their meanings and vectors.
pub(super) struct Words {
    rows: Rows,
    column: String,
}

impl Words {
    /// Reads the file; it is small.
    pub(super) fn read(mut source: Source) -> Result<Self, Failure> {
        let (layout, repeats) = lay_out(&mut source)?;
        let column = layout.vectors.first().map(|vector| vector.name.clone()).unwrap_or_default();
        for needed in ["word", "gloss"] {
            if !layout.scalars.iter().any(|scalar| scalar.name == needed) {
                let reason = "the demo needs the columns `word` and `gloss`; use `vicinal import` for other files";
                return Err(Failure::new(reason));
            }
        }
        let all = read_all(source, layout, repeats)?;
        let rows = all.ok_or_else(|| Failure::new("the demo's file has no rows"))?;
        Ok(Self { rows, column })
    }

    pub(super) fn len(&self) -> usize {
        self.rows.len()
    }

    pub(super) fn id(&self, row: usize) -> RowId {
        self.rows.ids().get(row)
    }

    pub(super) fn word(&self, row: usize) -> String {
        self.rows.text("word", row).unwrap_or_default().replace('_', " ")
    }

    pub(super) fn gloss(&self, row: usize) -> &str {
        self.rows.text("gloss", row).unwrap_or_default()
    }

    pub(super) fn vector(&self, row: usize) -> Vectors {
        Vectors::from(self.rows.vector(&self.column, row).unwrap_or_default())
    }

    /// A row with the values of `row` and another id. The built-in file has texts and integers.
    pub(super) fn copy(&self, row: usize, id: i64) -> Rows {
        let mut copy = Rows::new(vec![id]).vectors(&self.column, self.vector(row));
        for name in self.rows.column_names() {
            if let Some(Value::Int(number)) = self.rows.value(name, row) {
                copy = copy.column(name, vec![number]);
            } else if let Some(text) = self.rows.text(name, row) {
                copy = copy.column(name, vec![text]);
            }
        }
        copy
    }

    /// A row of the built-in file as the short paths of HTTP take it, with some of its columns.
    pub(super) fn object(&self, row: usize, names: &[&str]) -> serde_json::Value {
        let floats = self.rows.vector(&self.column, row).unwrap_or_default();
        let bytes: Vec<u8> = floats.iter().flat_map(|float| float.to_le_bytes()).collect();
        let mut object =
            json!({ "id": self.id(row).to_string(), "vector": STANDARD.encode(bytes) });
        for &name in names {
            if let Some(Value::Int(number)) = self.rows.value(name, row) {
                object[name] = number.into();
            } else if let Some(text) = self.rows.text(name, row) {
                object[name] = text.into();
            }
        }
        object
    }

    /// The first row of each word found in the file. Falls back to the file's first rows if none is
    /// found.
    pub(super) fn pick(&self, words: &[&str]) -> Vec<usize> {
        let first = |word: &&str| (0..self.len()).find(|row| self.word(*row) == **word);
        let found: Vec<_> = words.iter().filter_map(first).collect();
        if found.is_empty() { (0..self.len().min(words.len())).collect() } else { found }
    }
}
