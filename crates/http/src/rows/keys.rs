//! The values of a shard key, in requests and in answers.

use super::scalars::integer;
use crate::json::{at, read, shown};
use serde_json::value::RawValue;
use vicinal_api::v1::{self, column_values::Values, filter::Form, value::Kind};
use vicinal_filter::Expression;
use vicinal_types::{ColumnType, Error, Result, ScalarType, Schema, TenantKey};

/// The name of the key among the parameters of a narrowed filter.
const PARAMETER: &str = "vicinal_key";

/// The tenant that a request names.
pub(crate) struct Tenant {
    column: String,
    key: TenantKey,
}

impl Tenant {
    /// Reads the value under `place`. Like an id, it is a number or a text for either type.
    pub(crate) fn of(schema: &Schema, value: &RawValue, place: &str) -> Result<Self> {
        let Some(column) = schema.shard_key() else {
            return Err(at(place, "the collection has no shard key, and so no tenants"));
        };
        let is_text = matches!(column.kind, ColumnType::Scalar { scalar: ScalarType::String, .. });
        let key = match value.get().parse::<i64>() {
            Ok(number) if is_text => Ok(TenantKey::Str(number.to_string())),
            _ if is_text => read(value)
                .map(TenantKey::Str)
                .map_err(|_| format!("{} is no string", shown(value.get()))),
            _ => integer(value).map(TenantKey::Int),
        };
        let wrong =
            |reason| at(place, format!("{reason}, as the shard key `{}` has them", column.name));
        Ok(Self { column: column.name.clone(), key: key.map_err(wrong)? })
    }

    pub(crate) fn value(&self) -> v1::Value {
        self.key.clone().into()
    }

    /// Lets only the tenant's rows pass a filter, which is a text.
    pub(crate) fn narrow(&self, filter: Option<v1::Filter>) -> Result<v1::Filter> {
        let v1::Filter { form, mut parameters } = filter.unwrap_or_default();
        let mut text = format!("`{}` = {{{PARAMETER}}}", self.column);
        if let Some(Form::Text(given)) = form {
            // Only a whole expression stays within its parentheses.
            Expression::parse(&given).map_err(|error| Error::invalid(error.to_string()))?;
            text = format!("({given}) and {text}");
        }
        let kind = Some(match self.key.clone() {
            TenantKey::Int(key) => v1::filter_value::Kind::IntValue(key),
            TenantKey::Str(key) => v1::filter_value::Kind::StringValue(key),
        });
        parameters.insert(PARAMETER.to_owned(), v1::FilterValue { kind });
        Ok(v1::Filter { form: Some(Form::Text(text)), parameters })
    }
}

/// Takes the shard key out of the columns of an update, where it names the tenant of all rows.
pub(crate) fn take_key(
    schema: &Schema,
    columns: &mut Vec<v1::ColumnValues>,
    given: Option<v1::Value>,
) -> Result<Option<v1::Value>> {
    let is_key = |of: &v1::ColumnValues| schema.shard_key().is_some_and(|key| key.name == of.name);
    let Some(place) = columns.iter().position(is_key) else { return Ok(given) };
    let keys: Vec<_> = match columns.remove(place).values {
        Some(Values::Ints(all)) => all.values.into_iter().map(TenantKey::Int).collect(),
        Some(Values::Strings(all)) => all.values.into_iter().map(TenantKey::Str).collect(),
        _ => unreachable!("a shard key holds strings or integers"),
    };
    let mut key = given;
    for (row, own) in keys.into_iter().map(v1::Value::from).enumerate() {
        if *key.get_or_insert_with(|| own.clone()) != own {
            let reason = "it has another tenant, and an update is for one; send one for each";
            return Err(at(format!("rows[{row}]"), reason));
        }
    }
    Ok(key)
}

/// Makes the keys of an answer across tenants its first column, since its ids may repeat.
pub(crate) fn add_keys(columns: &mut Vec<v1::ColumnValues>, keys: Option<v1::ColumnValues>) {
    if let Some(keys) = keys {
        columns.retain(|column| column.name != keys.name);
        columns.insert(0, keys);
    }
}

/// A key as answers have it. Like an id, it is always a text.
pub(crate) fn key_text(key: Option<v1::Value>) -> String {
    match key.and_then(|key| key.kind) {
        Some(Kind::IntValue(key)) => key.to_string(),
        Some(Kind::StringValue(key)) => key,
        _ => unreachable!("a tenant has a string or an integer as its key"),
    }
}
