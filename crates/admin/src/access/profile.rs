//! Flags and output that users, keys and roles share.

use serde_json::Value as Json;
use std::collections::HashMap;
use vicinal_access::claim_of_json;
use vicinal_client::proto::{self, filter_value::Kind};
use vicinal_terminal::connection::Connection;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

type Claims = HashMap<String, proto::FilterValue>;

#[derive(Debug, clap::Args)]
pub struct Named {
    /// Its name.
    pub(super) name: String,

    #[command(flatten)]
    pub(super) connection: Connection,
}

/// The arguments of a command that only shows something.
#[derive(Debug, clap::Args)]
pub struct Listing {
    #[command(flatten)]
    pub(super) connection: Connection,

    /// Print JSON lines.
    #[arg(long)]
    pub(super) json: bool,
}

#[derive(Debug, clap::Args)]
pub(super) struct ProfileArgs {
    /// A role: reader, writer, manager, admin, or one of `vicinal roles list`. Repeat it for more.
    #[arg(long = "role", value_name = "NAME", value_delimiter = ',')]
    roles: Option<Vec<String>>,

    /// The value of {claim_NAME} in row rules: a number, `true`, a JSON list, or else a string.
    /// Repeat it for more.
    #[arg(long = "claim", value_name = "NAME=VALUE")]
    claims: Option<Vec<String>>,
}

impl ProfileArgs {
    pub(super) fn roles(&self) -> Option<proto::NameList> {
        self.roles.as_deref().map(name_list)
    }

    /// The roles of a new user or key, which would be useless without one.
    pub(super) fn first_roles(&self) -> Result<Vec<String>, Failure> {
        self.roles().map(|roles| roles.values).ok_or_else(|| {
            Failure::new("give a --role: reader, writer, manager, admin, or one of your own")
        })
    }

    pub(super) fn claims(&self) -> Result<Option<proto::ClaimMap>, Failure> {
        let Some(given) = &self.claims else { return Ok(None) };
        let mut values = Claims::new();
        for claim in given.iter().filter(|claim| !claim.is_empty()) {
            let wrong = |reason: &str| Failure::new(format!("--claim `{claim}`: {reason}"));
            let (name, text) = claim.split_once('=').ok_or_else(|| wrong("write NAME=VALUE"))?;
            if vicinal_types::parse_json(text).is_ok_and(|json| claim_of_json(&json).is_none()) {
                return Err(wrong(
                    "filters have no such value; put it in double quotes for a string",
                ));
            }
            let value = vicinal_terminal::filter::value_of(text).map_err(wrong)?;
            if values.insert(name.trim().to_owned(), value.into()).is_some() {
                return Err(wrong("the name is given twice; write several values as a JSON list"));
            }
        }
        Ok(Some(proto::ClaimMap { values }))
    }
}

/// Prints what the server found doubtful in a change.
pub(super) fn warn(warnings: &[String]) {
    warnings.iter().for_each(|warning| output::note(format_args!("warning: {warning}")));
}

/// Leaves out empty names, so that `--role ''` gives an empty list.
pub(super) fn name_list(names: &[String]) -> proto::NameList {
    let names = names.iter().map(|name| name.trim().to_owned());
    proto::NameList { values: names.filter(|name| !name.is_empty()).collect() }
}

pub(super) fn claims_json(claims: &Claims) -> Json {
    claims.iter().map(|(name, value)| (name.clone(), value_json(value))).collect()
}

pub(super) fn claims_text(claims: &Claims) -> String {
    let mut all: Vec<_> =
        claims.iter().map(|(name, value)| format!("{name}={}", value_json(value))).collect();
    all.sort();
    all.join(" ")
}

fn value_json(value: &proto::FilterValue) -> Json {
    match &value.kind {
        None => Json::Null,
        Some(Kind::BoolValue(value)) => (*value).into(),
        Some(Kind::IntValue(value) | Kind::TimestampValue(value) | Kind::IntervalValue(value)) => {
            (*value).into()
        }
        Some(Kind::FloatValue(value)) => (*value).into(),
        Some(Kind::StringValue(text)) => text.as_str().into(),
        Some(Kind::ListValue(list)) => list.values.iter().map(value_json).collect(),
    }
}
