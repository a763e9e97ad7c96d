//! Searches for the nearest groups of rows.
//!
//! Our searches group by a column. For a path into JSON, and for more rows than they give, the hits
//! are walked in order and grouped here.

use super::options::{self, Window};
use super::outputs::{self, Outputs};
use super::rows::{Cells, Key, Rows};
use super::walk::{Hits, Walk};
use crate::failure::{Code, Failure, Outcome};
use crate::filter::{META, Step, named_path};
use crate::pairs;
use crate::proto::common::KeyValuePair;
use crate::proto::schema::{DataType, FieldData};
use crate::view::View;
use std::collections::HashMap;
use vicinal_types::limits::K_MAX;

/// Hits of a page of the walk, with all the columns of the answer.
const PAGE_ROWS_MAX: usize = 2_048;

/// The types of the fields that are grouped by their values.
const KEY_TYPES: [DataType; 8] = [
    DataType::Bool,
    DataType::Int8,
    DataType::Int16,
    DataType::Int32,
    DataType::Int64,
    DataType::VarChar,
    DataType::Text,
    DataType::Timestamptz,
];

pub(super) struct Groups {
    /// Rows of each.
    pub(super) size: u32,
    /// Whether the walk goes on until all groups are full.
    is_strict: bool,
    by: By,
    /// The place of its column in [`Rows`].
    place: usize,
}

enum By {
    /// Its place in the view.
    Field(usize),
    Path(Path),
}

struct Path {
    name: String,
    steps: Vec<Step>,
    /// Values of another type count as null.
    cast: Option<DataType>,
    /// They are an error instead.
    is_cast_strict: bool,
}

impl Groups {
    /// Reads the grouping of a request, and has its column fetched.
    pub(super) fn new(
        view: &View,
        params: &[KeyValuePair],
        outputs: &mut Outputs,
    ) -> Outcome<Option<Self>> {
        let several = pairs::get(params, "group_by_fields").unwrap_or_default();
        if several.contains(',') {
            return Err(Failure::unimplemented("groups by several fields"));
        }
        let name = pairs::get(params, "group_by_field").unwrap_or(several);
        if name.is_empty() {
            return Ok(None);
        }
        let size = options::integer(params, "group_size")?.unwrap_or(1);
        if size <= 0 {
            return Err(Failure::invalid(format!(
                "input group size:{size} is negative, failed to do search_groupby"
            )));
        }
        let (column, by) = by(view, pairs::get(params, "json_path").unwrap_or(name), params)?;
        Ok(Some(Self {
            size: options::count("group_size", size)?,
            is_strict: pairs::is_set(params, "strict_group_size"),
            by,
            place: outputs.fetch(column),
        }))
    }

    /// The column that our searches group by, and the rows of each group. None if they cannot.
    pub(super) fn native(&self, view: &View, window: Window) -> Option<(String, u32)> {
        let By::Field(at) = self.by else { return None };
        let field = &view.fields[at];
        if field.is_key {
            // Each row is a group.
            return Some((String::new(), 0));
        }
        (window.depth() as usize * self.size as usize <= K_MAX)
            .then(|| (field.column.clone(), self.size))
    }

    /// The group of a row.
    pub(super) fn key(&self, rows: &Rows, row: usize) -> Outcome<Key> {
        let column = &rows.columns[self.place];
        match (&self.by, &column.cells) {
            (By::Path(path), Cells::Strings(documents)) if column.valid[row] => {
                path.key(&documents[row])
            }
            _ => Ok(rows.key(self.place, row)),
        }
    }

    /// Finds the groups of one query.
    pub(super) async fn gather(
        &self,
        walk: &mut Walk<'_>,
        window: Window,
        columns: &[String],
    ) -> Outcome<Hits> {
        let (wanted, size) = (window.depth() as usize, self.size as usize);
        let (mut places, mut groups, mut kept) =
            (HashMap::new(), Vec::<Vec<usize>>::new(), Hits::default());
        let mut count = 4 * wanted * size;
        while walk.cursor.is_some()
            && (groups.len() < wanted || self.is_strict && kept.scores.len() < wanted * size)
        {
            let (mut page, mut taken) =
                (walk.next(count.min(PAGE_ROWS_MAX), columns).await?, Vec::new());
            for row in 0..page.scores.len() {
                let key = self.key(&page.rows, row)?;
                if groups.len() < wanted && !places.contains_key(&key) {
                    places.insert(key.clone(), groups.len());
                    groups.push(Vec::new());
                }
                if let Some(group) =
                    places.get(&key).map(|at| &mut groups[*at]).filter(|group| group.len() < size)
                {
                    group.push(kept.scores.len() + taken.len());
                    taken.push(row);
                }
            }
            kept.append(page.pick(&taken))?;
            walk.check_size(kept.bytes)?;
            count = count.saturating_mul(4);
        }
        Ok(kept.pick(&Vec::from_iter(groups.into_iter().skip(window.offset as usize).flatten())))
    }

    /// The answer's `group_by_field_value`.
    pub(super) fn values(&self, view: &View, outputs: &Outputs, rows: &Rows) -> Outcome<FieldData> {
        let path = match &self.by {
            By::Path(path) => path,
            By::Field(at) => {
                let column = rows.columns.get(self.place).cloned().unwrap_or_default();
                return outputs.field_data(&view.fields[*at], column);
            }
        };
        let text = |key| if let Key::Text(json) = key { json } else { "null".to_owned() };
        let keys = (0..rows.len()).map(|row| self.key(rows, row).map(text));
        Ok(FieldData {
            r#type: DataType::Json.into(),
            field_name: path.name.clone(),
            field: Some(outputs::scalar_field(outputs::json(keys.collect::<Outcome<_>>()?))),
            ..Default::default()
        })
    }
}

impl Path {
    /// The JSON of the value at the path.
    fn key(&self, document: &str) -> Outcome<Key> {
        let document = vicinal_types::parse_json(document).map_err(Failure::invalid)?;
        let value = self.steps.iter().fold(&document, |value, step| match step {
            Step::Key(key) => &value[key],
            Step::Place(place) => &value[*place as usize],
        });
        let fits = match self.cast {
            None => true,
            Some(DataType::Bool) => value.is_boolean(),
            Some(DataType::VarChar | DataType::String) => value.is_string(),
            Some(_) => value.is_i64(),
        };
        if !fits && self.is_cast_strict && !value.is_null() {
            return Err(Failure::invalid(format!(
                "a value at {} has another type than json_type",
                self.name
            )));
        }
        Ok(if fits && !value.is_null() { Key::Text(value.to_string()) } else { Key::Null })
    }
}

/// What a name means, and the column with its values.
fn by<'a>(view: &'a View, name: &str, params: &[KeyValuePair]) -> Outcome<(&'a str, By)> {
    let missing = || {
        Failure::new(
            Code::FieldMissing,
            format!("groupBy field not found in schema: field not found[field={name}]"),
        )
    };
    let (first, mut steps) = named_path(name).ok_or_else(missing)?;
    let column = match view.fields.iter().enumerate().find(|(_, field)| field.name == first) {
        Some((at, field)) if KEY_TYPES.contains(&field.data_type) => {
            return Ok((&field.column, By::Field(at)));
        }
        Some((_, field)) if field.data_type == DataType::Json => &field.column,
        Some((_, field)) => {
            let found = field.data_type.as_str_name().to_ascii_uppercase();
            return Err(Failure::invalid(format!(
                "unsupported data type {found} for group by operator"
            )));
        }
        None => {
            if first != META {
                steps.insert(0, Step::Key(first.to_owned()));
            }
            view.dynamic_column.as_ref().ok_or_else(missing)?
        }
    };
    let cast = pairs::get(params, "json_type").and_then(DataType::from_str_name);
    let is_cast_strict = pairs::is_set(params, "strict_cast");
    Ok((column, By::Path(Path { name: name.to_owned(), steps, cast, is_cast_strict })))
}
