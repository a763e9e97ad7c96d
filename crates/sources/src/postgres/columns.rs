//! What each type of Postgres becomes, and how it is selected and decoded.

use super::connection::{Postgres, oid};
use crate::error::Result;
use postgres_protocol::escape::escape_identifier;
use tokio_postgres::Row;
use vicinal_files::{Cell, Declared, Field, NumberType, VectorForm};
use vicinal_types::{ElementType, Metric, ScalarType};

/// The columns, each with the type beneath its domains and its array, and with the operator class of
/// its oldest index of pgvector. That may be on an expression, such as a cast to `halfvec`.
const COLUMNS: &str = "
    WITH RECURSIVE typed AS (
        SELECT attnum, attname, atttypid AS type, atttypmod AS modifier, attndims::int AS declared, 0 AS depth
        FROM pg_attribute WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped
        UNION ALL
        SELECT attnum, attname, CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END,
            greatest(modifier, typtypmod), declared, depth + (typtype <> 'd')::int
        FROM typed JOIN pg_type t ON t.oid = type WHERE typtype = 'd' OR typcategory = 'A'
    )
    SELECT attname::text AS name, typname::text AS base, format_type(type, -1) AS spelled, modifier,
        attnum AS number, typsend::text AS send, has_column_privilege($1, attnum, 'SELECT') AS is_readable,
        typcategory::text AS category, CASE depth WHEN 0 THEN 0 ELSE greatest(depth, declared) END AS depth,
        (SELECT opcname::text FROM pg_depend JOIN pg_index ON indexrelid = objid JOIN pg_opclass c ON c.oid = indclass[0]
         WHERE classid = 'pg_class'::regclass AND refobjid = $1 AND refobjsubid = attnum AND indkey[0] IN (0, attnum)
            AND opcname ~ '_(l1|l2|ip|cosine|hamming|jaccard)_ops$' AND (opcname ~ '^bit_') = (typname = 'bit')
         ORDER BY objid LIMIT 1) AS class
    FROM typed JOIN pg_type t ON t.oid = type WHERE typtype <> 'd' AND typcategory <> 'A' ORDER BY attnum";

pub(super) const NULL: &str = "NULL::text";

/// From 1970 to 2000, where the timestamps of Postgres begin.
const EPOCH_US: i64 = 946_684_800_000_000;

/// A column of a table or view.
pub struct Column {
    /// What it becomes. A sync may give it the name that it had earlier.
    pub field: Field,
    /// Its name in Postgres.
    pub name: String,
    /// Its number there, which a rename keeps. 0 if the table lacks it.
    pub number: i16,
    /// Whether the role may read it.
    pub is_readable: bool,
    /// What the user should hear if it is copied.
    pub(super) note: Option<String>,
    /// Its name in a statement.
    pub(super) quoted: String,
    /// The name of its type, and that in a statement. An array has `[]` behind the first.
    pub(super) base: String,
    pub(super) spelled: String,
    /// What is selected. It has a cast, so that a changed type cannot be misread.
    pub(super) selected: String,
    pub(super) wire: Wire,
    pub(super) exact_as: Option<ScalarType>,
}

/// The binary form of what is selected.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Wire {
    Bool,
    Int,
    Float32,
    Float64,
    Timestamp,
    Digits,
    /// Text for a column of integers.
    Numeral,
    Text,
    Json,
    /// Four bytes of length, and then big-endian numbers.
    Numbers(NumberType),
}

impl Column {
    /// A column that the table lacks. All its values are null.
    pub fn absent(name: &str, scalar: ScalarType) -> Self {
        Self {
            field: Field { scalar: Some(scalar), ..Field::untyped(name) },
            name: name.to_owned(),
            number: 0,
            is_readable: true,
            note: None,
            quoted: String::new(),
            base: String::new(),
            spelled: String::new(),
            selected: NULL.to_owned(),
            wire: Wire::Text,
            exact_as: None,
        }
    }

    /// Lets no statement read it. All its values are then null.
    pub fn pass_over(&mut self) {
        NULL.clone_into(&mut self.selected);
        self.note = None;
    }

    /// Makes bad values of its texts, unless they are integers as Postgres prints them.
    pub fn demand_numerals(&mut self) {
        if self.wire == Wire::Text {
            self.wire = Wire::Numeral;
        }
    }

    /// Whether statements read it.
    pub fn is_read(&self) -> bool {
        self.selected != NULL
    }

    /// Whether a name that a user has typed, or that a collection has, may mean it.
    pub fn is_named(&self, typed: &str) -> bool {
        let own = &self.field.name;
        own.eq_ignore_ascii_case(typed)
            || vicinal_client::column_name(own).eq_ignore_ascii_case(typed)
    }

    /// Whether it holds vectors whose dimension is not known.
    pub fn lacks_dimension(&self) -> bool {
        let declared = self.field.vectors.as_ref();
        declared.is_some_and(|of| of.len == 0 && of.form != VectorForm::Sparse)
    }

    /// Whether Postgres may fail to give one of its values.
    pub(super) fn may_fail(&self) -> bool {
        self.is_read()
            && matches!(
                self.wire,
                Wire::Timestamp | Wire::Digits | Wire::Numeral | Wire::Text | Wire::Json
            )
    }

    /// The expression for its vector, or for the first of several.
    pub(super) fn first_vector(&self) -> String {
        format!("{}{}", self.quoted, if self.base.ends_with("[]") { "[1]" } else { "" })
    }

    /// Its field for a reader.
    pub(super) fn declared(&self) -> Field {
        let mut field = self.field.clone();
        if self.lacks_dimension() {
            field.vectors = None;
            field.foreign_type = Some("vector without a dimension".to_owned());
        }
        field
    }
}

/// The columns of a relation.
pub(super) fn read(session: &Postgres, relation: u32) -> Result<Vec<Column>> {
    Ok(session.all(COLUMNS, &[oid(&relation)])?.iter().map(column).collect())
}

fn column(row: &Row) -> Column {
    let mut column = scalar(row);
    let Column { ref name, ref quoted, ref base, .. } = column;
    if base.starts_with("numeric") && !has_room(row.get("modifier")) {
        column.note = Some(format!(
            "column `{name}` keeps 15 digits as a number; --type {name}=string keeps all"
        ));
    }
    let Some(declared) = vectors(row) else { return column };
    if declared.form == VectorForm::Sparse
        && declared.metric.clone().is_some_and(|of| of != Ok(Metric::InnerProduct))
    {
        column.note = Some(format!(
            "sparse column `{name}` is searched by inner product, unlike its index in Postgres"
        ));
    }
    column.wire = match (declared.form, &**base) {
        (VectorForm::Dense, "vector") => Wire::Numbers(NumberType::F32),
        (VectorForm::Dense, "halfvec") => Wire::Numbers(NumberType::F16),
        (VectorForm::Dense, _) => Wire::Numbers(NumberType::U8),
        (VectorForm::Sparse | VectorForm::Multi, _) => Wire::Text,
    };
    column.selected = match column.wire == Wire::Text {
        true => format!("{quoted}::text"),
        false => format!("{}({quoted})", row.get::<_, &str>("send")),
    };
    column.field.vectors = Some(declared);
    column
}

pub(super) fn length(modifier: i32) -> usize {
    modifier.try_into().unwrap_or(0)
}

/// Whether a `numeric` has no fraction and at most 18 digits. Its modifier holds both counts.
fn is_whole(modifier: i32) -> bool {
    modifier >= 4 && (modifier - 4) % 65_536 == 0 && modifier / 65_536 <= 18
}

fn has_room(modifier: i32) -> bool {
    is_whole(modifier) || modifier >= 4 && modifier / 65_536 <= 15
}

/// All integers are int64 and all columns nullable, so that they survive the usual migrations.
fn scalar(row: &Row) -> Column {
    let (name, base): (&str, &str) = (row.get("name"), row.get("base"));
    let (quoted, depth) = (format!("t.{}", escape_identifier(name)), row.get::<_, i32>("depth"));
    let (cast, json) = (|to| format!("{quoted}::{to}"), format!("to_json({quoted})::text"));
    let (mut scalar, mut wire, mut selected) = match (base, row.get("category")) {
        (_, "C") | ("json" | "jsonb" | "hstore", _) => (ScalarType::Json, Wire::Json, json.clone()),
        (_, "S" | "E") | ("uuid", _) => (ScalarType::String, Wire::Text, cast("text")),
        ("bool", _) => (ScalarType::Bool, Wire::Bool, cast("bool")),
        ("int2" | "int4" | "int8" | "oid", _) => (ScalarType::Int64, Wire::Int, cast("int8")),
        ("float4", _) => (ScalarType::Float32, Wire::Float32, cast("float4")),
        ("float8", _) => (ScalarType::Float64, Wire::Float64, cast("float8")),
        ("numeric", _) if is_whole(row.get("modifier")) => {
            (ScalarType::Int64, Wire::Digits, cast("text"))
        }
        ("numeric", _) => (ScalarType::Float64, Wire::Digits, cast("text")),
        ("money", _) if depth == 0 => (ScalarType::Float64, Wire::Digits, cast("numeric::text")),
        ("date" | "timestamp" | "timestamptz", _) => {
            (ScalarType::Timestamp, Wire::Timestamp, cast("timestamptz"))
        }
        // As psql prints it. A cast would add a mask to an address.
        _ => (
            ScalarType::String,
            Wire::Text,
            format!("CASE WHEN {quoted} IS NOT NULL THEN concat({quoted}) END"),
        ),
    };
    if depth > 0 {
        (scalar, wire, selected) =
            (scalar.array().filter(|_| depth == 1).unwrap_or(ScalarType::Json), Wire::Json, json);
    }
    let (field, base) = (
        Field { scalar: Some(scalar), ..Field::untyped(name) },
        base.to_owned() + &"[]".repeat(length(depth)),
    );
    Column {
        field,
        name: name.to_owned(),
        number: row.get("number"),
        is_readable: row.get("is_readable"),
        note: None,
        quoted,
        base,
        spelled: row.get("spelled"),
        selected,
        wire,
        exact_as: None,
    }
}

fn vectors(row: &Row) -> Option<Declared> {
    let (mut len, class) = (length(row.get("modifier")), row.get::<_, Option<&str>>("class"));
    let (form, element) = match (row.get("base"), row.get("depth")) {
        ("vector", 0) => (VectorForm::Dense, ElementType::F32),
        ("halfvec", 0) => (VectorForm::Dense, ElementType::F16),
        ("vector", 1) => (VectorForm::Multi, ElementType::F32),
        ("halfvec", 1) => (VectorForm::Multi, ElementType::F16),
        ("sparsevec", 0) => (VectorForm::Sparse, ElementType::F32),
        // Fewer bits without an index are flags. The last byte is filled up with zeros.
        ("bit", 0) if len >= 64 || class.is_some() => {
            len = len.div_ceil(8);
            (VectorForm::Dense, ElementType::Binary)
        }
        _ => return None,
    };
    let metric = class.and_then(|class| class.rsplit('_').nth(1)).map(|name| {
        let all =
            [Metric::L2, Metric::InnerProduct, Metric::Cosine, Metric::Hamming, Metric::Jaccard];
        all.into_iter().find(|metric| metric.to_string() == name).ok_or_else(|| name.to_owned())
    });
    Some(Declared { form, len, element, metric })
}

/// Two texts must not become one number.
fn numeral(text: &str) -> Cell<'_> {
    match text.parse::<i64>() {
        Ok(number) if number.to_string() == text => Cell::Int(number),
        _ if text.is_empty() => Cell::Null,
        _ => Cell::Broken("the text would change as an integer; declare the column as a string, or convert it by --type".to_owned()),
    }
}

impl Wire {
    /// Copies the numbers of a vector as little-endian ones.
    pub(super) fn swap(self, bytes: &[u8], out: &mut Vec<u8>) {
        let Self::Numbers(number) = self else { return };
        bytes.get(4..).unwrap_or_default().clone_into(out);
        if number == NumberType::F32 {
            out.as_chunks_mut()
                .0
                .iter_mut()
                .for_each(|of| *of = u32::from_le_bytes(*of).swap_bytes().to_le_bytes());
        } else if number == NumberType::F16 {
            out.as_chunks_mut::<2>().0.iter_mut().for_each(|of| of.reverse());
        }
    }

    /// None if the bytes are not of this form.
    #[expect(clippy::big_endian_bytes, reason = "the protocol of Postgres")]
    pub(super) fn cell<'a>(self, bytes: &'a [u8], swapped: &'a [u8]) -> Option<Cell<'a>> {
        let text = || str::from_utf8(bytes).ok().map(Into::into);
        Some(match self {
            Self::Bool => Cell::Bool(bytes != [0]),
            Self::Int => Cell::Int(i64::from_be_bytes(bytes.try_into().ok()?)),
            Self::Float32 => Cell::Float32(f32::from_be_bytes(bytes.try_into().ok()?)),
            Self::Float64 => Cell::Float64(f64::from_be_bytes(bytes.try_into().ok()?)),
            Self::Timestamp => match i64::from_be_bytes(bytes.try_into().ok()?) {
                i64::MAX => Cell::Text("infinity".into()),
                i64::MIN => Cell::Text("-infinity".into()),
                micros => Cell::Timestamp(micros.checked_add(EPOCH_US)?),
            },
            Self::Digits => Cell::Digits(text()?),
            Self::Numeral => numeral(str::from_utf8(bytes).ok()?),
            Self::Text => Cell::Text(text()?),
            Self::Json => Cell::Json(text()?),
            Self::Numbers(number) => Cell::Numbers(number, swapped),
        })
    }
}

#[cfg(test)]
#[expect(clippy::big_endian_bytes, reason = "the protocol of Postgres")]
mod tests {
    use super::*;

    #[test]
    fn a_numeric_is_an_integer_only_if_all_its_values_are() {
        let modifier = |digits: i32, fraction: i32| digits * 65_536 + fraction + 4;
        let all = [modifier(18, 0), modifier(19, 0), modifier(15, 2), modifier(16, 2), -1];
        assert_eq!(all.map(is_whole), [true, false, false, false, false]);
        assert_eq!(all.map(has_room), [true, false, true, false, false]);
    }

    #[test]
    fn binary_values_become_cells_or_are_refused() {
        let moment =
            |micros: i64, cell| assert!(Wire::Timestamp.cell(&micros.to_be_bytes(), &[]) == cell);
        moment(-EPOCH_US, Some(Cell::Timestamp(0)));
        moment(i64::MAX, Some(Cell::Text("infinity".into())));
        moment(i64::MAX - 1, None);
        assert!(Wire::Int.cell(&[0; 4], &[]).is_none());
        assert!(Wire::Text.cell(&[0xff], &[]).is_none());
    }

    #[test]
    fn vectors_lose_their_head_and_change_their_order_of_bytes() {
        let mut swapped = Vec::new();
        for (number, expected) in [
            (NumberType::F32, [4, 3, 2, 1]),
            (NumberType::F16, [2, 1, 4, 3]),
            (NumberType::U8, [1, 2, 3, 4]),
        ] {
            Wire::Numbers(number).swap(&[9, 9, 9, 9, 1, 2, 3, 4], &mut swapped);
            assert_eq!(swapped, expected);
        }
    }
}
