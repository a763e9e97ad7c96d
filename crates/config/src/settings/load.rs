//! Reads the file, then applies overrides from environment variables.

use super::origins::{Loaded, Origin, Origins};
use super::{Config, ConfigError};
use crate::yaml::{parse_yaml, yaml_text};
use serde_json::Value;
use std::path::Path;

/// The prefix of environment variables that are settings.
const PREFIX: &str = "VICINAL_";

/// The separator between section and key.
const SEPARATOR: &str = "__";

/// Settings whose variables may have names between commas.
const LISTS_OF_NAMES: [&str; 3] = ["tiering.warm_up", "http.origins", "http.hosts"];

/// A setting from the command line.
#[derive(Debug)]
pub struct Flag {
    /// The flag, with its dashes.
    pub name: &'static str,
    /// The setting's section.
    pub section: &'static str,
    /// Its key. `__` leads into a nested one.
    pub key: String,
    /// As in a variable.
    pub value: String,
}

impl Config {
    /// Reads the file, if any, and overrides it with the variables in `env` that are named
    /// `VICINAL_SECTION__KEY`.
    ///
    /// # Errors
    /// [`ConfigError`] naming the file, line and key, or the variable.
    pub fn load(
        path: Option<&Path>,
        env: impl IntoIterator<Item = (String, String)>,
    ) -> Result<Self, ConfigError> {
        Loaded::read(path, env).map(|loaded| loaded.config)
    }

    /// Reads YAML; an empty document is all defaults.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let config: Option<Self> = parse_yaml(text)?;
        Ok(config.unwrap_or_default())
    }

    fn with_variable(
        mut self,
        variable: &str,
        section: &str,
        key: &str,
        value: &str,
    ) -> Result<Self, ConfigError> {
        let unknown =
            |reason: String| ConfigError::UnknownVariable { variable: variable.to_owned(), reason };
        let wrong = |message: String| ConfigError::Variable {
            variable: variable.to_owned(),
            value: value.to_owned(),
            message,
        };
        if section == "http" && key.starts_with("tls__") {
            self.http.tls.get_or_insert_default();
        }
        if let ("models", Some((name, _))) = (section, key.split_once(SEPARATOR)) {
            self.models.entry(name.to_owned()).or_default();
        }
        let tree = serde_json::to_value(&self).map_err(|error| wrong(error.to_string()))?;
        let sections = names(&tree);
        let fields = tree.get(section).ok_or_else(|| {
            unknown(format!("there is no section `{section}`, there are {sections}"))
        })?;
        let mut field = fields;
        let mut path = section.to_owned();
        for key in key.split(SEPARATOR) {
            let keys = names(field);
            field = field.get(key).ok_or_else(|| {
                unknown(format!("section `{path}` has no `{key}`, it has {keys}"))
            })?;
            path = format!("{path}.{key}");
        }
        let with = |value: &str| {
            let is_address = path == "milvus.address";
            let value = if is_address && ["", "null"].contains(&value) {
                Value::Null
            } else if field.is_string() || is_address {
                Value::String(value.to_owned())
            } else if path == "cluster.join" && !value.trim_start().starts_with("[\"") {
                let addresses = value.split(',').map(str::trim);
                addresses.filter(|address| !["", "[]"].contains(address)).collect()
            } else if LISTS_OF_NAMES.contains(&path.as_str()) && !value.contains('"') {
                let names = value.trim().trim_matches(['[', ']']).split(',').map(str::trim);
                names.filter(|name| !name.is_empty()).collect()
            } else {
                serde_json::from_str(value.trim()).map_err(|_| {
                    wrong(format!("is not of the type of {field}, the value without it"))
                })?
            };
            let mut tree = tree.clone();
            *key.split(SEPARATOR).fold(&mut tree[section], |tree, key| &mut tree[key]) = value;
            serde_json::from_value(tree).map_err(|error| wrong(error.to_string()))
        };
        // Enum values may have any letter case, as in the file.
        with(value).or_else(|error| {
            with(&value.to_lowercase()).or_else(|_| with(&value.to_uppercase())).map_err(|_| error)
        })
    }
}

impl Loaded {
    /// Reads the file, if any, and overrides it with the variables in `env` that are named
    /// `VICINAL_SECTION__KEY`.
    ///
    /// # Errors
    /// [`ConfigError`] naming the file, line and key, or the variable.
    pub fn read(
        path: Option<&Path>,
        env: impl IntoIterator<Item = (String, String)>,
    ) -> Result<Self, ConfigError> {
        Self::read_with_flags(path, env, &[])
    }

    /// Like [`read`](Self::read), and then applies flags of the command line. Each comes with its
    /// name, the key in the section `cluster` that it sets, and its value.
    ///
    /// # Errors
    /// [`ConfigError`] naming the file, line and key, or the variable or flag.
    pub fn read_with_flags(
        path: Option<&Path>,
        env: impl IntoIterator<Item = (String, String)>,
        flags: &[Flag],
    ) -> Result<Self, ConfigError> {
        let (mut config, mut origins) = (Config::default(), Origins::default());
        if let Some(path) = path {
            let file = std::fs::read(path)
                .map_err(|source| ConfigError::Read { path: path.to_owned(), source })?;
            let wrong = |message| ConfigError::File { path: path.to_owned(), message };
            let text = yaml_text(file).map_err(wrong)?;
            config = Config::parse(&text).map_err(wrong)?;
            origins = Origins::of_file(path, &text);
        }
        let (of_otel, env): (Vec<_>, Vec<_>) =
            env.into_iter().partition(|of| of.0.starts_with("OTEL_"));
        for (variable, value) in env {
            let name = variable.strip_prefix(PREFIX).and_then(|name| name.split_once(SEPARATOR));
            if let Some((section, key)) = name {
                let (section, key) = (section.to_lowercase(), key.to_lowercase());
                config = config.with_variable(&variable, &section, &key, &value)?;
                let key = key.split(SEPARATOR).next().unwrap_or_default();
                origins.set(&section, key, Origin::Variable(variable));
            }
        }
        for Flag { name, section, key, value } in flags {
            config = config.with_variable(name, section, key, value)?;
            let key = key.split(SEPARATOR).next().unwrap_or_default();
            origins.set(section, key, Origin::Variable((*name).to_owned()));
        }
        config.check().map_err(|error| origins.named_in(error))?;
        config.traces.take_variables(&of_otel);
        Ok(Self { config, origins })
    }
}

/// The keys of an object, for a message.
fn names(value: &Value) -> String {
    let keys =
        value.as_object().map(|object| object.keys().map(String::as_str).collect::<Vec<_>>());
    keys.unwrap_or_default().join(", ")
}
