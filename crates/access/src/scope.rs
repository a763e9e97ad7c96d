//! The part of a server that a grant covers.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;
use vicinal_types::{Error, Result, check_object_name};

const DEFAULT_DATABASE: &str = "default";

/// Written as `*`, `DATABASE/*` or `DATABASE/COLLECTION`. A name alone is a collection of the
/// default database.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Scope {
    /// The whole server.
    Everything,
    /// A database with all its collections, also future ones.
    Database(String),
    /// A database and the name of a collection in it.
    Collection(String, String),
}

/// The thing that a request is about. An empty database is the default one.
#[derive(Clone, Copy, Debug)]
pub enum Object<'a> {
    /// The whole server.
    Everything,
    /// A database as a whole.
    Database(&'a str),
    /// A database and a name in it.
    Collection(&'a str, &'a str),
}

impl Scope {
    /// Returns the object that is exactly this scope.
    pub fn object(&self) -> Object<'_> {
        match self {
            Self::Everything => Object::Everything,
            Self::Database(database) => Object::Database(database),
            Self::Collection(database, name) => Object::Collection(database, name),
        }
    }

    /// Says whether the object lies within this scope.
    pub fn covers(&self, object: Object<'_>) -> bool {
        match (self, object) {
            (Self::Everything, _) => true,
            (Self::Database(own), Object::Database(database) | Object::Collection(database, _)) => {
                own == or_default(database)
            }
            (Self::Collection(own, own_name), Object::Collection(database, name)) => {
                own == or_default(database) && own_name == name
            }
            (Self::Database(_) | Self::Collection(..), Object::Everything)
            | (Self::Collection(..), Object::Database(_)) => false,
        }
    }
}

fn or_default(database: &str) -> &str {
    if database.is_empty() { DEFAULT_DATABASE } else { database }
}

impl FromStr for Scope {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        if text == "*" {
            return Ok(Self::Everything);
        }
        let wrong = |error: Error| {
            Error::invalid(format!(
                "{error}; a scope is `*`, `DATABASE/*` or `DATABASE/COLLECTION`"
            ))
        };
        let (database, name) = text.split_once('/').unwrap_or((DEFAULT_DATABASE, text));
        check_object_name("database", database).map_err(wrong)?;
        if name == "*" {
            return Ok(Self::Database(database.to_owned()));
        }
        check_object_name("collection", name).map_err(wrong)?;
        Ok(Self::Collection(database.to_owned(), name.to_owned()))
    }
}

impl TryFrom<String> for Scope {
    type Error = Error;

    fn try_from(text: String) -> Result<Self> {
        text.parse()
    }
}

impl From<Object<'_>> for Scope {
    fn from(object: Object<'_>) -> Self {
        match object {
            Object::Everything => Self::Everything,
            Object::Database(database) => Self::Database(or_default(database).to_owned()),
            Object::Collection(database, name) => {
                Self::Collection(or_default(database).to_owned(), name.to_owned())
            }
        }
    }
}

impl From<Scope> for String {
    fn from(scope: Scope) -> Self {
        scope.to_string()
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.object().fmt(f)
    }
}

/// Names come straight from requests and end up in logs, so an impossible one prints as `?`.
impl fmt::Display for Object<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let shown = |name| if check_object_name("object", name).is_ok() { name } else { "?" };
        match *self {
            Self::Everything => f.write_str("*"),
            Self::Database(database) => write!(f, "{}/*", shown(or_default(database))),
            Self::Collection(database, name) => {
                write!(f, "{}/{}", shown(or_default(database)), shown(name))
            }
        }
    }
}
