//! The fields that a read asks for, and their values in Milvus' messages.
//!
//! Scalars have a value for each row, also where `valid_data` says that it is null. Vectors have
//! none there. `valid_data` stands beside the values, where all clients read it.

use super::rows::{Cells, Column, IDS, Rows, changed};
use super::vectors;
use crate::failure::{Failure, Outcome};
use crate::filter::{META, Step, named_path};
use crate::pairs;
use crate::proto::common::{ErrorCode, KeyValuePair};
use crate::proto::schema::scalar_field::Data;
use crate::proto::schema::{self, DataType, FieldData, ScalarField, field_data};
use crate::view::{Field, View};
use crate::zone::Zone;
use jiff::civil::DateTime;
use serde_json::value::RawValue;
use std::collections::{BTreeMap, BTreeSet};
use vicinal_types::Schema;

/// Reads one number of a date and a time.
type TimePart = fn(DateTime) -> i64;

/// What `time_fields` can name.
const TIME_PARTS: [(&str, TimePart); 7] = [
    ("year", |time| time.year().into()),
    ("month", |time| time.month().into()),
    ("day", |time| time.day().into()),
    ("hour", |time| time.hour().into()),
    ("minute", |time| time.minute().into()),
    ("second", |time| time.second().into()),
    ("microsecond", |time| (time.subsec_nanosecond() / 1_000).into()),
];

/// The fields of an answer.
pub(super) struct Outputs {
    /// What our handlers are asked for. A column's place in [`Rows`] is one more than here.
    /// That of long keys comes first, if there is one.
    pub(super) columns: Vec<String>,
    pub(super) zone: Zone,
    /// The places of the fields in the view, and of their columns in [`Rows`].
    fields: Vec<(usize, usize)>,
    /// The place of the column with the dynamic keys, if some are asked for.
    dynamic: Option<usize>,
    /// Those keys. None means all.
    keys: Option<BTreeSet<String>>,
    /// If there are some, a timestamp is answered as an array of these numbers.
    time_parts: Vec<TimePart>,
}

impl Outputs {
    pub(super) fn new(view: &View, names: &[String], params: &[KeyValuePair]) -> Outcome<Self> {
        let mut outputs = Self {
            columns: Vec::from_iter(view.key_column.clone()),
            zone: Zone::of(view, pairs::get(params, "timezone"))?,
            fields: Vec::new(),
            dynamic: None,
            keys: Some(BTreeSet::new()),
            time_parts: time_parts(pairs::get(params, "time_fields").unwrap_or_default())?,
        };
        names.iter().try_for_each(|name| outputs.add(view, name.trim()))?;
        Ok(outputs)
    }

    /// Adds a field by its name, a dynamic key, or all of both for `*`.
    pub(super) fn add(&mut self, view: &View, name: &str) -> Outcome<()> {
        let is_readable = |field: &Field| !field.is_function_output;
        for (at, field) in view.fields.iter().enumerate() {
            let is_named = field.name == name;
            if is_named && !is_readable(field) {
                return Err(Failure::invalid(format!(
                    "not allowed to retrieve raw data of field {name}"
                ))
                .with_old_code(ErrorCode::UnexpectedError));
            }
            if (is_named || name == "*" && is_readable(field))
                && self.fields.iter().all(|known| known.0 != at)
            {
                let place = self.fetch(&field.column);
                self.fields.push((at, place));
            }
            if is_named {
                return Ok(());
            }
        }
        match &view.dynamic_column {
            Some(column) => self.dynamic = Some(self.fetch(column)),
            None if name == "*" => return Ok(()),
            None => return Err(Failure::invalid(format!("field {name} not exist"))),
        }
        if name == "*" || name == META {
            self.keys = None;
            return Ok(());
        }
        let key = match named_path(name).as_ref().map(|(name, steps)| (*name, &steps[..])) {
            Some((META, [Step::Key(key)])) => key.clone(),
            Some((key, [])) => key.to_owned(),
            _ => return Err(Failure::invalid(format!("parse output field name failed: {name}"))),
        };
        if let Some(keys) = &mut self.keys {
            keys.insert(key);
        }
        Ok(())
    }

    /// Has a column fetched, and returns its place in [`Rows`].
    pub(super) fn fetch(&mut self, column: &str) -> usize {
        if column == Schema::ID_NAME {
            return IDS;
        }
        let known = self.columns.iter().position(|known| known == column);
        1 + known.unwrap_or_else(|| {
            self.columns.push(column.to_owned());
            self.columns.len() - 1
        })
    }

    /// The answer's `output_fields`. Clients take those that are no fields for dynamic keys.
    pub(super) fn names(&self, view: &View) -> Vec<String> {
        let mut names =
            Vec::from_iter(self.fields.iter().map(|(at, _)| view.fields[*at].name.clone()));
        match &self.keys {
            Some(keys) => names.extend(keys.iter().cloned()),
            None => names.push(META.to_owned()),
        }
        names
    }

    /// The answer's `fields_data`. The ids stay in `rows`.
    pub(super) fn data(&self, view: &View, rows: &mut Rows) -> Outcome<Vec<FieldData>> {
        let mut data = Vec::new();
        for (at, place) in &self.fields {
            let column = match *place {
                IDS => rows.columns.first().cloned().unwrap_or_default(),
                place => rows.take(place),
            };
            data.push(self.field_data(&view.fields[*at], column)?);
        }
        if let Some(place) = self.dynamic {
            let Column { cells, valid } = rows.take(place);
            let documents = strings(cells)?.into_iter().zip(valid);
            let documents =
                documents.map(|(text, is_valid)| self.wanted_keys(is_valid.then_some(text)));
            data.push(FieldData {
                r#type: DataType::Json.into(),
                field_name: META.to_owned(),
                field_id: view.dynamic_field_id,
                is_dynamic: true,
                field: Some(scalar_field(json(documents.collect::<Outcome<_>>()?))),
                valid_data: Vec::new(),
            });
        }
        Ok(data)
    }

    pub(super) fn field_data(
        &self,
        field: &Field,
        Column { cells, valid }: Column,
    ) -> Outcome<FieldData> {
        let mut data_type = field.data_type;
        let values = if field.is_vector() {
            field_data::Field::Vectors(vectors::field_out(field, cells, &valid)?)
        } else if data_type == DataType::Timestamptz && !self.time_parts.is_empty() {
            data_type = DataType::Array;
            let data = ints(cells)?.into_iter().map(|micros| self.parts_of(micros));
            let (data, element_type) = (data.collect::<Outcome<_>>()?, DataType::Int64.into());
            scalar_field(Data::ArrayData(schema::ArrayArray { data, element_type }))
        } else {
            scalar_field(self.scalars(field, cells)?)
        };
        Ok(FieldData {
            r#type: data_type.into(),
            field_name: field.name.clone(),
            field_id: field.id,
            is_dynamic: false,
            field: Some(values),
            valid_data: if field.nullable { valid } else { Vec::new() },
        })
    }

    fn scalars(&self, field: &Field, cells: Cells) -> Outcome<Data> {
        Ok(match (field.data_type, cells) {
            (DataType::Bool, Cells::Bools(data)) => Data::BoolData(schema::BoolArray { data }),
            (DataType::Bool, Cells::None) => Data::BoolData(Default::default()),
            (DataType::Float, Cells::Floats(data)) => Data::FloatData(schema::FloatArray { data }),
            (DataType::Float, Cells::None) => Data::FloatData(Default::default()),
            (DataType::Double, Cells::Doubles(data)) => {
                Data::DoubleData(schema::DoubleArray { data })
            }
            (DataType::Double, Cells::None) => Data::DoubleData(Default::default()),
            (DataType::Int8 | DataType::Int16 | DataType::Int32, cells) => narrowed(&ints(cells)?)?,
            (DataType::Int64, cells) => Data::LongData(schema::LongArray { data: ints(cells)? }),
            (DataType::Timestamptz, cells) => {
                let data = ints(cells)?.into_iter().map(|micros| self.zone.print(micros)).collect();
                Data::StringData(schema::StringArray { data })
            }
            (DataType::Json, cells) => json(strings(cells)?),
            (DataType::Array, Cells::Arrays(data)) => arrays(field.element_type, data)?,
            (DataType::Array, Cells::None) => arrays(field.element_type, Vec::new())?,
            (DataType::String | DataType::VarChar | DataType::Text, cells) => {
                Data::StringData(schema::StringArray { data: strings(cells)? })
            }
            _ => return Err(changed()),
        })
    }

    fn parts_of(&self, micros: i64) -> Outcome<ScalarField> {
        let beyond = || Failure::invalid(format!("the timestamp {micros} is beyond the calendar"));
        let time = self.zone.local(micros).ok_or_else(beyond)?;
        let data = self.time_parts.iter().map(|part| part(time)).collect();
        Ok(ScalarField {
            data: Some(Data::LongData(schema::LongArray { data })),
            ..Default::default()
        })
    }

    /// A row's dynamic keys, as far as they are asked for.
    fn wanted_keys(&self, document: Option<String>) -> Outcome<String> {
        let Some(document) = document else { return Ok("{}".to_owned()) };
        let Some(keys) = &self.keys else { return Ok(document) };
        let wrong =
            |error| Failure::invalid(format!("a row's dynamic keys are no object: {error}"));
        let mut pairs: BTreeMap<String, &RawValue> =
            serde_json::from_str(&document).map_err(wrong)?;
        pairs.retain(|key, _| keys.contains(key));
        serde_json::to_string(&pairs).map_err(wrong)
    }
}

/// The keys of some rows.
pub(super) fn ids(view: &View, Column { cells, .. }: Column) -> Outcome<schema::IDs> {
    let ids = if view.key().data_type == DataType::Int64 {
        schema::i_ds::IdField::IntId(schema::LongArray { data: ints(cells)? })
    } else {
        schema::i_ds::IdField::StrId(schema::StringArray { data: strings(cells)? })
    };
    Ok(schema::IDs { id_field: Some(ids) })
}

pub(super) fn scalar_field(data: Data) -> field_data::Field {
    field_data::Field::Scalars(ScalarField { data: Some(data), ..Default::default() })
}

pub(super) fn json(documents: Vec<String>) -> Data {
    Data::JsonData(schema::JsonArray { data: documents.into_iter().map(Into::into).collect() })
}

pub(super) fn strings(cells: Cells) -> Outcome<Vec<String>> {
    if let Cells::Strings(cells) = cells { Ok(cells) } else { cells.into_empty() }
}

fn ints(cells: Cells) -> Outcome<Vec<i64>> {
    if let Cells::Ints(cells) = cells { Ok(cells) } else { cells.into_empty() }
}

fn narrowed(ints: &[i64]) -> Outcome<Data> {
    let data = ints.iter().map(|int| i32::try_from(*int).map_err(|_| changed()));
    Ok(Data::IntData(schema::IntArray { data: data.collect::<Outcome<_>>()? }))
}

fn arrays(item_type: DataType, mut data: Vec<ScalarField>) -> Outcome<Data> {
    for array in &mut data {
        if let (DataType::Int8 | DataType::Int16 | DataType::Int32, Some(Data::LongData(items))) =
            (item_type, &array.data)
        {
            array.data = Some(narrowed(&items.data)?);
        }
    }
    Ok(Data::ArrayData(schema::ArrayArray { data, element_type: item_type.into() }))
}

fn time_parts(names: &str) -> Outcome<Vec<TimePart>> {
    let names = names.split([',', ' ']).filter(|name| !name.is_empty());
    let part = |(at, name): (usize, &str)| {
        let found = TIME_PARTS.iter().find(|(own, _)| own.eq_ignore_ascii_case(name));
        let found = found.filter(|_| at < TIME_PARTS.len()).map(|(_, part)| *part);
        found.ok_or_else(|| {
            Failure::invalid(format!(
                "unsupported field for extraction: {name}; name each of year to microsecond once"
            ))
        })
    };
    names.enumerate().map(part).collect()
}
