//! Gives the rows of a write the vectors that they lack.

use super::stored::{Names, widened};
use super::{Asking, object_of};
use crate::handlers::Service;
use arrow_array::cast::AsArray as _;
use arrow_array::{Array as _, ArrayRef};
use std::borrow::Cow;
use std::sync::Arc;
use vicinal_api::v1;
use vicinal_engine::{Selection, Write};
use vicinal_models::{Receipt, Refusals, Room};
use vicinal_types::{
    Bitmap, Column, ColumnId, ColumnType, Embedding, Error, Result, ScalarValue, VectorInput,
    Version,
};

/// The columns of a write of rows, or of an update.
struct Columns<'a> {
    row_count: usize,
    /// Whether columns that it leaves out keep their values.
    is_update: bool,
    vectors: &'a mut Vec<(ColumnId, VectorInput)>,
    nulls: &'a mut Vec<(ColumnId, Bitmap)>,
    scalars: &'a [(ColumnId, ArrayRef)],
}

/// The rows of a write that bring no vector for one column with a model.
struct Gap<'a> {
    column: &'a Column,
    embed: &'a Embedding,
    dim: usize,
    /// For each source the write's values. Without them, each row has the default.
    texts: Vec<(Option<ArrayRef>, Option<&'a str>)>,
    /// The rows with a text.
    embedded: Vec<u32>,
    /// The others, which stay without a vector.
    blank: Bitmap,
}

/// What embedding leaves to the write. Keep it until the write has ended.
#[derive(Default)]
pub(in crate::handlers) struct Made {
    /// The memory of its vectors.
    rooms: Vec<Room>,
    receipts: Vec<Receipt>,
    /// Set for an insert some of whose rows have got no vector, because their ids exist. With these
    /// versions they are left out for certain.
    pub(in crate::handlers) versions: Option<Arc<[Version]>>,
}

impl Made {
    /// Says that the rows are written.
    pub(in crate::handlers) fn settle(self) {
        self.receipts.into_iter().for_each(Receipt::settle);
    }
}

impl Service {
    /// Embeds what a write lacks, after it has passed all checks that need no model. A row whose text
    /// is stored already keeps its vector.
    pub(in crate::handlers) async fn embed_rows(
        &self,
        asking: Asking<'_>,
        key: Option<&v1::Value>,
        write: &mut Write,
    ) -> Result<Made> {
        let (mut made, collection) = (Made::default(), asking.collection);
        let gaps = self.find_gaps(asking, write, &mut made)?;
        if gaps.is_empty() {
            return Ok(made);
        }
        collection.check_write(write)?;
        let names = Names::of(collection, write, key);
        let may_leave_out =
            matches!(write, Write::Insert(_)) && collection.check_versions().is_ok();
        let mut columns = Columns::of(write).expect("it had columns before");
        let (mut versions, mut is_left_out) = (vec![Version::NO_ROW; columns.row_count], false);
        for mut gap in gaps {
            let elements = columns.floats(gap.column.id);
            let stored = self.stored_rows(asking, gap.column, &names, &gap.embedded).await;
            for row in std::mem::take(&mut gap.embedded) {
                match stored
                    .get(&row)
                    .map(|stored| stored.vector_of(gap.text(row).as_deref(), gap.dim))
                {
                    Some(Some(vector)) => {
                        elements[row as usize * gap.dim..][..gap.dim].copy_from_slice(vector)
                    }
                    Some(None) if may_leave_out => {
                        (versions[row as usize], is_left_out) = (Version::NEVER, true)
                    }
                    Some(None) | None => gap.embedded.push(row),
                }
            }
            if gap.embedded.is_empty() || gap.is_put_off(asking) {
                columns.leave_null(gap);
                continue;
            }
            let texts = Vec::from_iter(gap.embedded.iter().filter_map(|row| gap.text(*row)));
            let texts = Vec::from_iter(texts.iter().map(|text| &**text));
            let (embedded, receipt) =
                self.embed_texts(asking, gap.column, &texts, Refusals::Stop).await?;
            if let Some((at, reason)) = embedded.refused.first() {
                let (row, from, bytes) =
                    (gap.embedded[*at], gap.embed.named_sources(), texts[*at].len());
                return Err(Error::invalid(format!(
                    "nothing was written, since the {bytes} bytes of {from} in row {row} were refused: {reason}"
                )));
            }
            for (row, vector) in gap.embedded.iter().zip(embedded.vectors.iter().flatten()) {
                elements[*row as usize * gap.dim..][..gap.dim].copy_from_slice(vector);
            }
            made.receipts.push(receipt);
        }
        made.versions = is_left_out.then(|| versions.into());
        collection.check_same_models().map(|()| made)
    }

    /// Finds the rows that lack a vector, and gives each a placeholder.
    fn find_gaps<'a>(
        &self,
        asking: Asking<'a>,
        write: &mut Write,
        made: &mut Made,
    ) -> Result<Vec<Gap<'a>>> {
        let collection = asking.collection;
        let mut gaps = Vec::new();
        let Some(mut columns) = Columns::of(write) else { return Ok(gaps) };
        for (column, embed) in collection.spec.schema.embeddings() {
            let sources = Vec::from_iter(
                embed.sources().filter_map(|name| collection.spec.schema.column(name)),
            );
            let Some(gap) = columns.gap(column, &sources)? else { continue };
            let is_given = columns.vectors.iter().any(|(id, _)| *id == column.id);
            let count = if is_given { gap.embedded.len() } else { columns.row_count };
            made.rooms.push(self.models.reserve(count * gap.dim)?);
            columns.make_room(&gap);
            if !gap.embedded.is_empty() {
                if !gap.is_put_off(asking) {
                    self.models.of_column(embed, object_of(collection))?;
                }
                gaps.push(gap);
            }
        }
        Ok(gaps)
    }
}

impl<'a> Columns<'a> {
    fn of(write: &'a mut Write) -> Option<Self> {
        match write {
            Write::Insert(rows) | Write::Upsert(rows) | Write::UpsertIf(rows, _) => Some(Self {
                row_count: rows.ids.len(),
                is_update: false,
                vectors: &mut rows.vectors,
                nulls: &mut rows.null_vectors,
                scalars: &rows.scalars,
            }),
            Write::Update(update) => Some(Self {
                row_count: match &update.rows {
                    Selection::Ids(ids) | Selection::IdsIf(ids, _) => ids.len(),
                    Selection::Where(_) => 1,
                },
                is_update: true,
                vectors: &mut update.vectors,
                nulls: &mut update.null_vectors,
                scalars: &update.scalars,
            }),
            Write::Delete(_) | Write::DeleteWhere(_) => None,
        }
    }

    /// Finds the rows to embed. None if the write can stay as it is.
    fn gap<'c>(&self, column: &'c Column, sources: &[&'c Column]) -> Result<Option<Gap<'c>>> {
        let (ColumnType::Vector(kind), Some(embed)) = (column.kind, &column.embed) else {
            return Ok(None);
        };
        let values = |source: &&'c Column| {
            let given =
                self.scalars.iter().find(|(id, _)| *id == source.id).map(|texts| texts.1.clone());
            (
                given,
                if let Some(ScalarValue::Text(text)) = &source.default {
                    Some(&**text)
                } else {
                    None
                },
            )
        };
        let texts = Vec::from_iter(sources.iter().map(values));
        let (set, from) =
            (texts.iter().filter(|(given, _)| given.is_some()).count(), embed.named_sources());
        let is_given = self.vectors.iter().any(|(id, _)| *id == column.id);
        let lacking = match self.nulls.iter().find(|(id, _)| *id == column.id) {
            _ if self.is_update && set == 0 => return Ok(None),
            Some((_, nulls)) => nulls.clone(),
            None if is_given => return Ok(None),
            None => Bitmap::full(self.row_count),
        };
        if self.is_update && set < texts.len() {
            return Err(Error::invalid(format!(
                "`{}` is embedded from {from}, so an update sets all of these or none",
                column.name
            )));
        }
        let (embedded, blank) = (Vec::new(), lacking.clone());
        let mut gap = Gap { column, embed, dim: kind.dim(), texts, embedded, blank };
        for row in lacking.iter() {
            if gap.text(row).is_some() {
                gap.embedded.push(row);
                gap.blank.remove(row);
            } else if !column.vector.nullable {
                let name = &column.name;
                return Err(Error::invalid(format!(
                    "row {row} has neither a vector in `{name}` nor a text in {from} to embed; give one, or declare `{name}` with `nullable: true`"
                )));
            }
        }
        Ok((self.is_update || !gap.embedded.is_empty()).then_some(gap))
    }

    /// Makes the column floats, with a valid vector in the place of each that is to come.
    fn make_room(&mut self, gap: &Gap<'_>) {
        let id = gap.column.id;
        let given = self.vectors.iter().position(|(given, _)| *given == id);
        let mut elements = match given.map(|at| self.vectors.remove(at).1) {
            Some(VectorInput::Floats(elements)) => elements,
            Some(VectorInput::Packed { element, bytes }) => widened(element, &bytes),
            None => vec![0.0; self.row_count * gap.dim],
        };
        for row in &gap.embedded {
            elements[*row as usize * gap.dim..][..gap.dim].fill(1.0);
        }
        self.vectors.push((id, VectorInput::Floats(elements)));
        self.nulls.retain(|(given, _)| *given != id);
        self.nulls.extend((gap.blank.count() > 0).then(|| (id, gap.blank.clone())));
    }

    /// Leaves the rows without a vector that are still to be embedded.
    fn leave_null(&mut self, Gap { column, embedded, mut blank, .. }: Gap<'_>) {
        for row in embedded {
            blank.insert(row);
        }
        self.nulls.retain(|(given, _)| *given != column.id);
        self.nulls.extend((blank.count() > 0).then_some((column.id, blank)));
    }

    fn floats(&mut self, column: ColumnId) -> &mut [f32] {
        match self.vectors.iter_mut().find(|(id, _)| *id == column) {
            Some((_, VectorInput::Floats(elements))) => elements,
            Some((_, VectorInput::Packed { .. })) | None => unreachable!("room was made for it"),
        }
    }
}

impl Gap<'_> {
    /// Whether the caller fills it later, by `Rows.Embed`.
    fn is_put_off(&self, asking: Asking<'_>) -> bool {
        asking.call.record().embeds_later && self.column.vector.nullable
    }

    /// The text of a row, unless it is null or blank.
    fn text(&self, row: u32) -> Option<Cow<'_, str>> {
        Embedding::text(self.texts.iter().filter_map(|(given, default)| match given {
            Some(texts) => {
                texts.is_valid(row as usize).then(|| texts.as_string::<i32>().value(row as usize))
            }
            None => *default,
        }))
    }
}
