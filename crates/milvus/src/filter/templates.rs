//! The values that a request gives for each `{name}`.

use super::BYTES_MAX;
use super::terms::Constant;
use crate::proto::schema::template_array_value::Data;
use crate::proto::schema::template_value::Val;
use crate::proto::schema::{TemplateArrayValue, TemplateValue};
use serde_json::Value as Json;
use std::collections::HashMap;

/// What a value counts beside its text. So templates give no more values than a text has tokens.
const VALUE_BYTES: usize = 8;

/// Fills templates in. Each use counts, since one value can be named many times.
pub(super) struct Templates<'a> {
    given: &'a HashMap<String, TemplateValue>,
    bytes_left: usize,
}

impl<'a> Templates<'a> {
    pub(super) fn new(given: &'a HashMap<String, TemplateValue>) -> Self {
        Self { given, bytes_left: BYTES_MAX }
    }

    pub(super) fn value(&mut self, name: &str) -> Result<Constant, String> {
        let given = self.given.get(name).and_then(|value| value.val.as_ref());
        let given = given.ok_or_else(|| {
            format!("the value of expression template variable name {{{name}}} is not found")
        })?;
        match given {
            Val::BoolVal(value) => Ok(Constant::Bool(*value)),
            Val::Int64Val(value) => Ok(Constant::Int(*value)),
            Val::FloatVal(value) => Constant::float(*value),
            Val::StringVal(value) => self.text(value),
            Val::ArrayVal(array) => self.array(array),
            Val::BytesVal(_) => Err(format!("{{{name}}} is bytes, which no field holds")),
        }
    }

    /// Protobuf decodes at most a hundred levels.
    fn array(&mut self, array: &TemplateArrayValue) -> Result<Constant, String> {
        match &array.data {
            None => Ok(Constant::List(Vec::new())),
            Some(Data::BoolData(given)) => {
                self.list(&given.data, |_, item| Ok(Constant::Bool(*item)))
            }
            Some(Data::LongData(given)) => {
                self.list(&given.data, |_, item| Ok(Constant::Int(*item)))
            }
            Some(Data::DoubleData(given)) => {
                self.list(&given.data, |_, item| Constant::float(*item))
            }
            Some(Data::StringData(given)) => self.list(&given.data, |own, item| own.text(item)),
            Some(Data::ArrayData(given)) => self.list(&given.data, Self::array),
            Some(Data::JsonData(given)) => self.list(&given.data, |own, item| {
                own.spend(item.len())?;
                let json = vicinal_types::parse_json(item);
                own.json(
                    &json.map_err(|error| format!("an item of a template is no JSON: {error}"))?,
                )
            }),
        }
    }

    /// `serde_json` reads at most 128 levels.
    fn json(&mut self, json: &Json) -> Result<Constant, String> {
        match json {
            Json::Bool(value) => Ok(Constant::Bool(*value)),
            Json::Number(number) => match number.as_i64() {
                Some(int) => Ok(Constant::Int(int)),
                None => Constant::float(number.as_f64().unwrap_or(f64::NAN)),
            },
            Json::String(text) => Ok(Constant::Text(text.clone())),
            Json::Array(items) => self.list(items, Self::json),
            Json::Null | Json::Object(_) => {
                Err("an item of a template is null or an object, which filters lack".to_owned())
            }
        }
    }

    fn list<T>(
        &mut self,
        items: &[T],
        convert: fn(&mut Self, &T) -> Result<Constant, String>,
    ) -> Result<Constant, String> {
        self.spend(items.len() * VALUE_BYTES)?;
        Constant::list(items.iter().map(|item| convert(self, item)).collect::<Result<_, _>>()?)
    }

    fn text(&mut self, text: &str) -> Result<Constant, String> {
        self.spend(text.len()).map(|()| Constant::Text(text.to_owned()))
    }

    fn spend(&mut self, bytes: usize) -> Result<(), String> {
        self.bytes_left = self.bytes_left.checked_sub(bytes).ok_or_else(|| {
            format!("the values of its templates have more than {BYTES_MAX} bytes together")
        })?;
        Ok(())
    }
}
