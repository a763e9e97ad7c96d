//! The settings at the top of a Markdown page: YAML between `---`, or TOML between `+++`.

use serde_json::Value;
use vicinal_types::limits::{JSON_DEPTH_MAX, SHORT_STRING_BYTES_MAX};

/// Settings that can be stored as a JSON object.
#[derive(Debug, PartialEq, Eq)]
pub struct FrontMatter {
    /// The object.
    pub json: String,
    /// The value of its key `title` on one line, if that is a text or a number.
    pub title: Option<String>,
    /// Its bytes in the page, with both rules.
    pub bytes: usize,
}

impl FrontMatter {
    /// None if a page has none, or if it is malformed or too large. It then counts as text.
    pub fn of(page: &str) -> Option<Self> {
        let mut lines = page.split_inclusive('\n');
        let first = lines.next()?;
        let rule = Some(first.trim_end()).filter(|rule| ["---", "+++"].contains(rule))?;
        let inner: usize = lines.clone().take_while(|it| it.trim_end() != rule).map(str::len).sum();
        let last = lines.find(|line| line.trim_end() == rule)?;
        let text = &page[first.len()..][..inner];
        if text.len() > SHORT_STRING_BYTES_MAX {
            return None;
        }
        let value = if rule == "---" {
            // `no` is a language's code more often than it is false.
            let options = serde_saphyr::options! { strict_booleans: true };
            serde_saphyr::from_str_with_options(text, options).ok()?
        } else {
            json_of(toml::Value::Table(text.parse().ok()?))
        };
        let mut keys = value.as_object()?.iter();
        let title = keys.find(|(key, _)| key.eq_ignore_ascii_case("title")).and_then(|(_, it)| {
            let title =
                it.as_str().map(str::to_owned).or(it.as_number().map(|it| it.to_string()))?;
            Some(Vec::from_iter(title.split_whitespace()).join(" ")).filter(|it| !it.is_empty())
        });
        let json = value.to_string();
        let fits = json.len() <= SHORT_STRING_BYTES_MAX && depth_of(&value) < JSON_DEPTH_MAX;
        fits.then_some(Self { json, title, bytes: first.len() + inner + last.len() })
    }
}

fn json_of(value: toml::Value) -> Value {
    match value {
        toml::Value::String(text) => text.into(),
        toml::Value::Integer(number) => number.into(),
        toml::Value::Float(number) => number.into(),
        toml::Value::Boolean(truth) => truth.into(),
        toml::Value::Datetime(moment) => moment.to_string().into(),
        toml::Value::Array(all) => all.into_iter().map(json_of).collect(),
        toml::Value::Table(all) => all.into_iter().map(|(key, it)| (key, json_of(it))).collect(),
    }
}

fn depth_of(value: &Value) -> usize {
    let items = value.as_array().into_iter().flatten();
    let members = value.as_object().into_iter().flat_map(|all| all.values());
    items.chain(members).map(|inner| 1 + depth_of(inner)).max().unwrap_or(0)
}
