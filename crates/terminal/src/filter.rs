//! Filters on the command line.

use crate::failure::Failure;
use crate::tenant::Keyed;
use vicinal_client::{Filter, FilterValue, ScalarType, ScalarValue};
use vicinal_filter::Expression;

/// Flags that select rows.
#[derive(Clone, Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("parameterised").multiple(true))]
pub struct FilterArgs {
    /// Select only rows that pass this filter, for example `pos = {pos} and length(word) < 8`.
    #[arg(long, value_name = "TEXT", group = "parameterised")]
    filter: Option<String>,

    /// The value of a `{name}` in the filter: a number, `true`, a JSON list, or else a string.
    /// Quoted text is always a string.
    #[arg(long = "param", value_name = "NAME=VALUE", requires = "parameterised")]
    parameters: Vec<String>,
}

impl FilterArgs {
    /// The filter, if there is one.
    pub fn filter(&self) -> Result<Option<Filter>, Failure> {
        parse(self.filter.as_deref(), &self.parameters)
    }

    /// Gives a formula the parameters that it names. The flags that are returned have the others,
    /// and those that the filter names too.
    pub fn share_with(&self, formula: &str) -> Result<(Filter, Self), Failure> {
        let is_named = |text: &str, parameter: &str| {
            let name = parameter.split_once('=').map_or(parameter, |(name, _)| name);
            vicinal_forms::parameter_names(text).any(|named| named == name)
        };
        let filter = self.filter.as_deref();
        let (mut own, mut others) = (self.parameters.clone(), self.parameters.clone());
        own.retain(|of| filter.is_none() || is_named(formula, of));
        others.retain(|of| filter.is_some_and(|text| is_named(text, of) || !is_named(formula, of)));
        Ok((
            with_parameters(formula, &own)?,
            Self { filter: self.filter.clone(), parameters: others },
        ))
    }

    /// An expression with those of the parameters that it names.
    pub fn expression(&self, text: &str) -> Result<Filter, Failure> {
        Ok(Self { filter: Some(String::new()), parameters: self.parameters.clone() }
            .share_with(text)?
            .0)
    }

    /// The filter, narrowed to a tenant if there is one.
    pub fn within(&self, tenant: Option<&Keyed>) -> Result<Option<Filter>, Failure> {
        let Some(Keyed { column, key }) = tenant else { return self.filter() };
        let own = format!("`{column}` = {{vicinal_key}}");
        let text = match &self.filter {
            None => own,
            // Only a whole expression stays within its parentheses.
            Some(text) => match Expression::parse(text) {
                Ok(_) => format!("({text}) and {own}"),
                Err(error) => return Err(Failure::new(error.to_string())),
            },
        };
        let filter = parse(Some(&text), &self.parameters)?;
        Ok(filter.map(|filter| filter.parameter("vicinal_key", key.clone())))
    }
}

/// The condition that an existing row must pass to be replaced.
#[derive(Clone, Debug, clap::Args)]
pub struct ConditionArgs {
    /// With --upsert or --update: change an existing row only if it passes this filter, for
    /// example `version < {v}`.
    #[arg(long = "if", value_name = "TEXT", requires = "overwriting")]
    condition: Option<String>,

    /// The value of a `{name}` in --if: a number, `true`, a JSON list, or else a string. Quoted
    /// text is always a string.
    #[arg(long = "param", value_name = "NAME=VALUE", requires = "condition")]
    parameters: Vec<String>,
}

impl ConditionArgs {
    /// The condition, if there is one.
    pub fn filter(&self) -> Result<Option<Filter>, Failure> {
        parse(self.condition.as_deref(), &self.parameters)
    }
}

fn parse(text: Option<&str>, parameters: &[String]) -> Result<Option<Filter>, Failure> {
    text.map(|text| with_parameters(text, parameters)).transpose()
}

fn with_parameters(text: &str, parameters: &[String]) -> Result<Filter, Failure> {
    let mut filter = Filter::new(text);
    for parameter in parameters {
        let Some((name, value)) = parameter.split_once('=') else {
            return Err(Failure::new(format!(
                "--param `{parameter}` is not of the form NAME=VALUE"
            )));
        };
        let value = value_of(value)
            .map_err(|reason| Failure::new(format!("--param `{parameter}`: {reason}")))?;
        filter = filter.parameter(name, value);
    }
    Ok(filter)
}

/// A value as JSON, or else a string.
pub fn value_of(text: &str) -> Result<FilterValue, &'static str> {
    match vicinal_types::parse_json(text) {
        Ok(value) => value_of_json(value),
        Err(_) if ["True", "False"].contains(&text) || text.starts_with("['") => {
            match vicinal_files::parse_value(text, ScalarType::Json) {
                Ok(Some(ScalarValue::Text(json))) => value_of(&json),
                Ok(_) | Err(_) => Ok(FilterValue::from(text)),
            }
        }
        Err(_) => Ok(FilterValue::from(text)),
    }
}

fn value_of_json(value: serde_json::Value) -> Result<FilterValue, &'static str> {
    use serde_json::Value;
    match value {
        Value::Bool(value) => Ok(value.into()),
        Value::String(text) => Ok(text.into()),
        Value::Number(number) => match (number.as_i64(), number.as_f64()) {
            (Some(value), _) => Ok(value.into()),
            (None, Some(value)) => Ok(value.into()),
            (None, None) => Err("that number is too large"),
        },
        Value::Array(values) => {
            let values = values.into_iter().map(value_of_json).collect::<Result<Vec<_>, _>>()?;
            Ok(values.into())
        }
        Value::Null => Err("there is no null value; write `is null` in the filter"),
        Value::Object(_) => Err("a value is no JSON object"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_what_they_look_like_and_else_strings() {
        let check = |text: &str, expected: FilterValue| assert_eq!(value_of(text), Ok(expected));
        check("12", 12.into());
        check("-0.5", (-0.5).into());
        check("true", true.into());
        check("True", true.into());
        check("['a', 'b']", vec!["a", "b"].into());
        check("noun.food", "noun.food".into());
        check("\"12\"", "12".into());
        check("", "".into());
        check("[\"a\", \"b\"]", vec!["a", "b"].into());
        assert!(value_of("null").is_err() && value_of("{}").is_err());
    }
}
