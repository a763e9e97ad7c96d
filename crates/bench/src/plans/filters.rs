//! Generates random filters from a collection's columns and the values in its rows.

use std::fmt::Write as _;
use vicinal_client::proto::CollectionSpec;
use vicinal_client::{Ids, Rows, ScalarType, Value, scalar_type};

/// Maximum nesting of `and`, `or` and `not` above the column tests.
const DEPTH_MAX: u64 = 2;

/// A row that supplies values for a filter.
#[derive(Clone, Copy)]
pub(super) struct Model<'a> {
    pub(super) rows: &'a Rows,
    pub(super) row: usize,
}

/// Makes filters, always the same ones for a seed.
pub(super) struct Filters {
    /// Names of the columns that take part, and whether they hold arrays.
    columns: Vec<(String, bool)>,
    dice: Dice,
}

/// Numbers that look random (splitmix64).
pub(super) struct Dice(pub(super) u64);

impl Dice {
    /// A number below `sides`.
    pub(super) fn roll(&mut self, sides: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)) % sides.max(1)
    }

    /// A random index below `len`.
    pub(super) fn place(&mut self, len: usize) -> usize {
        usize::try_from(self.roll(len as u64)).unwrap_or(0)
    }
}

impl Filters {
    pub(super) fn new(spec: &CollectionSpec, seed: u64) -> Self {
        let is_made = |scalar| !matches!(scalar, ScalarType::Timestamp | ScalarType::Json);
        let scalars = spec.columns.iter();
        let columns = scalars.filter(|column| scalar_type(column).is_some_and(is_made));
        let columns = columns.map(|column| (column.name.clone(), column.is_array)).collect();
        Self { columns, dice: Dice(seed) }
    }

    /// Generates a filter with values from `model`. Additional values come from `other`.
    pub(super) fn next(&mut self, model: Model<'_>, other: Model<'_>) -> String {
        let depth = self.dice.roll(DEPTH_MAX + 1);
        self.node(depth, model, other)
    }

    fn node(&mut self, depth: u64, model: Model<'_>, other: Model<'_>) -> String {
        if depth == 0 {
            return self.test(model, other);
        }
        let first = self.node(depth - 1, model, other);
        match self.dice.roll(5) {
            0 => format!("not ({first})"),
            1 | 2 => format!("({first}) and ({})", self.node(depth - 1, model, other)),
            _ => format!("({first}) or ({})", self.node(depth - 1, other, model)),
        }
    }

    /// A test of one column.
    fn test(&mut self, model: Model<'_>, other: Model<'_>) -> String {
        let at = self.dice.place(self.columns.len() + 1);
        let Some((column, is_array)) = self.columns.get(at).cloned() else {
            return self.test_of_id(model, other);
        };
        let values = [model, other].map(|model| model.rows.value(&column, model.row));
        let [Some(value), Some(another)] = values else {
            return format!("{column} is null");
        };
        if is_array {
            return self.test_of_items(&column, &value);
        }
        match (constant(&value), constant(&another)) {
            (Some(value_text), Some(another)) => {
                self.comparison(&column, [value_text, another], Some(&value))
            }
            _ => format!("{column} is null"),
        }
    }

    fn comparison(
        &mut self,
        column: &str,
        [value, another]: [String; 2],
        model: Option<&Value<'_>>,
    ) -> String {
        match self.dice.roll(8) {
            0 => format!("{column} = {value}"),
            1 => format!("{column} != {value}"),
            2 => format!("{column} in [{value}, {another}]"),
            3 if matches!(model, Some(Value::Text(_))) => {
                format!("length({column}) > {}", 4 + self.dice.roll(20))
            }
            3 if matches!(model, Some(Value::Int(_))) => {
                let modulus = 2 + self.dice.roll(9);
                format!("{column} % {modulus} = {}", self.dice.roll(modulus))
            }
            4 => format!("{column} >= {value} and {column} <= {another}"),
            5 | 6 => format!("{column} <= {value}"),
            _ => format!("{column} >= {value}"),
        }
    }

    fn test_of_items(&mut self, column: &str, value: &Value<'_>) -> String {
        let items = if let Value::Array(items) = value { &items[..] } else { &[] };
        let item = items.get(self.dice.place(items.len())).and_then(constant);
        match item {
            Some(item) if self.dice.roll(3) > 0 => format!("contains({column}, {item})"),
            _ => format!("length({column}) > {}", self.dice.roll(4)),
        }
    }

    fn test_of_id(&mut self, model: Model<'_>, other: Model<'_>) -> String {
        let id = |model: Model<'_>| match model.rows.ids() {
            Ids::Int(ids) => ids.get(model.row).map(i64::to_string),
            Ids::Str(ids) => ids.get(model.row).map(|id| quoted(id)),
        };
        match (id(model), id(other)) {
            (Some(id), Some(other)) => self.comparison("id", [id, other], None),
            _ => "id is null".to_owned(),
        }
    }
}

/// Formats a value as a filter constant; `None` if the language has no constants of its type.
fn constant(value: &Value<'_>) -> Option<String> {
    match value {
        Value::Bool(value) => Some(value.to_string()),
        Value::Int(value) => Some(value.to_string()),
        Value::Float32(value) => Some(format!("{value:?}")),
        Value::Float(value) => Some(format!("{value:?}")),
        Value::Text(text) => Some(quoted(text)),
        Value::Null | Value::Timestamp(_) | Value::Json(_) | Value::Vector(_) | Value::Array(_) => {
            None
        }
    }
}

fn quoted(text: &str) -> String {
    let mut quoted = "'".to_owned();
    for letter in text.chars() {
        match letter {
            '\\' | '\'' => quoted.extend(['\\', letter]),
            _ if letter.is_control() => {
                // Writing to a string does not fail.
                let _ = write!(quoted, "\\u{{{:x}}}", u32::from(letter));
            }
            _ => quoted.push(letter),
        }
    }
    quoted.push('\'');
    quoted
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_always_makes_the_same_filters() {
        let rows = Rows::new(vec![1_i64, 2]).column("word", vec!["it's", "a\\b"]);
        let rows = rows.column("length", vec![4_i32, 3]);
        let columns = vec![("word".to_owned(), false), ("length".to_owned(), false)];
        let made = |seed| {
            let mut filters = Filters { columns: columns.clone(), dice: Dice(seed) };
            let models = [0, 1].map(|row| Model { rows: &rows, row });
            (0..50).map(|_| filters.next(models[0], models[1])).collect::<Vec<_>>()
        };
        assert_eq!(made(3), made(3));
        assert_ne!(made(3), made(4));
        let all = made(3).join("\n");
        assert!(all.contains(r"'it\'s'") && all.contains(" and ") && all.contains("id "), "{all}");
    }
}
