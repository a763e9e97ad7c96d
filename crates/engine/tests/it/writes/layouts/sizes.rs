//! Updates near the limit on copied bytes. The stored size of a row differs between layouts.

use super::Twins;
use crate::fixture::{range, rows};
use arrow_array::{Int64Array, StringArray};
use arrow_buffer::{NullBuffer, OffsetBuffer};
use std::sync::Arc;
use vicinal_filter::{Expression, RowFilter};
use vicinal_shard::command::CommandTime;
use vicinal_shard::{Selection, Update};
use vicinal_storage::SimDisk;
use vicinal_types::limits::SHORT_STRING_BYTES_MAX;
use vicinal_types::{Column, ColumnId, RowBatch, ScalarType, ScalarValue};

/// With the longest default in each, these rows are just within the limit of an update.
const ROWS: i64 = 3_060;

fn twins() -> Twins {
    Twins::new([SimDisk::new(1), SimDisk::new(2)], 1 << 20)
}

/// Rows with a word of 400 bytes each.
fn wordy(count: i64) -> RowBatch {
    let mut batch = rows(&range(0..count), 0);
    let words = (0..count).map(|_| "x".repeat(400));
    batch.scalars[0].1 = Arc::new(StringArray::from_iter_values(words));
    batch
}

impl Twins {
    fn time(&self) -> CommandTime {
        let micros = self.log.len() as u64 + 1;
        CommandTime { wall_micros: micros, order_micros: micros }
    }

    fn upsert(&mut self, rows: &RowBatch) {
        self.commit(self.declared.upsert(self.time(), rows)).expect("the same outcome");
    }

    /// Sets the number of all rows, and returns how many there were.
    fn update_all(&mut self) -> u64 {
        let all = RowFilter::new(Expression::parse("id >= 0").expect("a filter"));
        let scalars = vec![(ColumnId(3), Arc::new(Int64Array::from(vec![7])) as _)];
        let rows = Selection::Where(all);
        let update = Update { rows, vectors: Vec::new(), null_vectors: Vec::new(), scalars };
        let entry = self.commit(self.declared.update(self.time(), &update));
        entry.expect("the same outcome").outcome.as_ref().expect("within the limit").replaced
    }

    fn add_long_default(&mut self) {
        let default = Some(ScalarValue::Text("x".repeat(SHORT_STRING_BYTES_MAX)));
        let column = Column::scalar(ColumnId::default(), "long", ScalarType::String, false);
        self.declared.add(Column { default, ..column });
        self.declare();
    }
}

#[test]
fn a_default_counts_the_same_whether_a_file_holds_it_or_not() {
    let mut twins = twins();
    twins.upsert(&wordy(ROWS));
    twins.replicas[0].flush();
    twins.add_long_default();
    twins.upsert(&rows(&[ROWS], 0));
    // This file has a row with the new column, so the older rows get its default.
    twins.replicas[1].flush();
    assert_eq!(twins.update_all(), ROWS.cast_unsigned() + 1);
    twins.declared.remove("long");
    twins.declare();
    twins.restart(1).expect("the same outcome after the column is dropped");
    twins.compare().expect("the same rows");
}

#[test]
fn a_column_added_later_does_not_change_the_replay_of_updates() {
    let mut twins = twins();
    twins.upsert(&wordy(ROWS));
    assert_eq!([twins.update_all(), twins.update_all()], [ROWS.cast_unsigned(); 2]);
    twins.add_long_default();
    twins.restart(0).expect("the same outcomes");
    twins.compare().expect("the same rows");
}

#[test]
fn an_update_of_many_rows_is_replayed_after_a_long_default_was_added() {
    let mut twins = twins();
    // With the default in each, the column would have more than 2 GiB.
    twins.upsert(&rows(&range(0..33_000), 0));
    assert_eq!(twins.update_all(), 33_000);
    twins.add_long_default();
    twins.restart(0).expect("the same outcomes");
    twins.compare().expect("the same rows");
}

#[test]
fn text_in_the_place_of_a_null_counts_neither_before_nor_after_a_flush() {
    let mut twins = twins();
    for row in 0..5 {
        let len = 41 << 20;
        let (offsets, text) = (OffsetBuffer::from_lengths([len]), vec![b'x'; len]);
        let hidden = StringArray::new(offsets, text.into(), Some(NullBuffer::new_null(1)));
        let mut batch = rows(&[row], 0);
        batch.scalars[0].1 = Arc::new(hidden);
        twins.upsert(&batch);
    }
    twins.replicas[1].flush();
    assert_eq!(twins.update_all(), 5);
    assert!(twins.replicas[0].growing_bytes() < 1 << 20, "the text is not kept or copied");
    twins.compare().expect("the same rows");
}
