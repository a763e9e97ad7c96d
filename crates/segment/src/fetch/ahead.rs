//! Prefetches values from the disk before they are read one by one.

use super::{Source, Wanted};
use crate::rows::Rows;
use crate::view::{SegmentView, View};
use arrow_array::cast::AsArray as _;
use arrow_array::{Array, ArrayRef};
use arrow_schema::DataType;
use std::ops::Range;
use vicinal_distance::prefetch_pages;
use vicinal_types::ColumnType;

/// A stage of prefetching. The first stage reads the locations of strings and lists, which the
/// second needs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// Numbers, vectors, and the offsets of strings and lists. This is enough to compute the size
    /// of an answer.
    Places,
    /// The contents of strings and lists.
    Contents,
}

/// The page size, and the number of slots for pages already requested. One page holds the values of
/// many rows.
const PAGE_BYTES: usize = 4_096;
const ASKED: usize = 512;

/// Pages already requested from the disk. Pages share slots, so some are requested twice.
struct RequestedPages([usize; ASKED]);

impl RequestedPages {
    fn ask<T>(&mut self, values: &[T]) {
        let begin = values.as_ptr().addr();
        let (page, end) = (begin / PAGE_BYTES, begin + size_of_val(values));
        let place = &mut self.0[page % ASKED];
        if *place != page || end > (page + 1) * PAGE_BYTES {
            *place = page;
            prefetch_pages(values);
        }
    }
}

/// Prefetches the ids and wanted columns of rows whose segments are not fully in memory.
pub fn ask_disk<'a>(wanted: &Wanted<'_>, sources: impl Iterator<Item = Source<'a>>, stage: Stage) {
    let mut sources = sources.filter(|(rows, _)| is_on_disk(rows)).peekable();
    if sources.peek().is_none() {
        return;
    }
    let mut asked = RequestedPages([0; ASKED]);
    for (rows, row) in sources {
        let range = row as usize..row as usize + 1;
        ask_values(&rows.ids, range.clone(), stage, &mut asked);
        for column in &wanted.columns {
            match column.kind {
                ColumnType::Vector(_) if stage == Stage::Places => {
                    let part = rows.vectors(column.id);
                    part.into_iter().for_each(|part| asked.ask(part.vectors.row(row)));
                }
                ColumnType::Vector(_) => {}
                ColumnType::Scalar { .. } => {
                    let values = rows.scalars(column.id).into_iter();
                    values.for_each(|values| ask_values(values, range.clone(), stage, &mut asked));
                }
            }
        }
    }
}

/// Whether [`ask_disk`] may have anything to ask for among the rows of a view.
pub fn needs_disk(view: &View) -> bool {
    view.segments
        .iter()
        .any(|of| matches!(of, SegmentView::Sealed(sealed) if is_on_disk(&sealed.file.rows)))
}

/// Whether part of a block is only on disk, judging by its vectors.
fn is_on_disk(rows: &Rows) -> bool {
    rows.vectors.iter().any(|(_, part)| part.vectors.on_disk().part() > 0.0)
}

fn ask_values(values: &ArrayRef, range: Range<usize>, stage: Stage, asked: &mut RequestedPages) {
    let contents = |offsets: &[i32]| {
        let offset = |at: usize| usize::try_from(offsets[at]).unwrap_or(0);
        offset(range.start)..offset(range.end)
    };
    match (values.data_type(), stage) {
        (DataType::Utf8, Stage::Places) => {
            asked.ask(&values.as_string::<i32>().value_offsets()[range.start..=range.end]);
        }
        (DataType::Utf8, Stage::Contents) => {
            let texts = values.as_string::<i32>();
            asked.ask(&texts.value_data()[contents(texts.value_offsets())]);
        }
        (DataType::List(_), Stage::Places) => {
            asked.ask(&values.as_list::<i32>().value_offsets()[range.start..=range.end]);
        }
        (DataType::List(_), Stage::Contents) => {
            let lists = values.as_list::<i32>();
            ask_values(lists.values(), contents(lists.value_offsets()), Stage::Places, asked);
        }
        (kind, Stage::Places) => {
            // Bool columns are small enough to be in memory.
            if let Some(width) = kind.primitive_width() {
                let data = values.to_data();
                let start = (data.offset() + range.start) * width;
                asked.ask(&data.buffers()[0].as_slice()[start..start + range.len() * width]);
            }
        }
        (_, Stage::Contents) => {}
    }
}
