//! Rights, grants, roles and row rules.

use crate::profile::Claims;
use crate::scope::Scope;
use serde::{Deserialize, Serialize};
use std::fmt;
use vicinal_filter::{Expression, Grammar, Node, NodeKind, Parameters, Value};
use vicinal_types::{Error, Result};

/// A rule's parameter is a claim's name with this in front.
const CLAIM_PREFIX: &str = "claim_";

/// A level of access. Each includes those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Right {
    /// Search and read rows.
    Read,
    /// Change rows.
    Write,
    /// Change collections and take snapshots.
    Manage,
    /// Restore databases. On everything, also change users, keys and roles.
    Admin,
}

/// A right on a part of the server.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Grant {
    /// The level.
    pub right: Right,
    /// The part.
    pub scope: Scope,
    /// Limits the grant to some rows.
    pub rows: Option<RowRule>,
    /// Whether the feed also gives versions that have ended. The catalogue looks for this key, to know
    /// which releases can read its records.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_history: bool,
}

/// A name for some grants.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Role {
    /// The name.
    pub name: String,
    /// At most one for each right and scope.
    pub grants: Vec<Grant>,
}

/// A filter whose parameters are claims of the caller.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(try_from = "StoredRule", into = "StoredRule")]
pub struct RowRule {
    grammar: Grammar,
    expression: Expression,
    claims: Vec<String>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct StoredRule {
    grammar: Option<u32>,
    text: String,
    /// The catalogue looks for this key, to know which releases can read its records.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_extended: bool,
    /// And for this one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    has_second_extension: bool,
}

impl Right {
    /// Returns its name in messages and metrics.
    pub fn name(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Write => "write",
            Self::Manage => "manage",
            Self::Admin => "admin",
        }
    }
}

impl fmt::Display for Right {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl Role {
    /// The built-in role that may do everything.
    pub const ADMIN: &str = "admin";

    /// The roles of every server. Each has its right on everything.
    pub(crate) const BUILT_IN: [(&str, Right); 4] = [
        ("reader", Right::Read),
        ("writer", Right::Write),
        ("manager", Right::Manage),
        (Self::ADMIN, Right::Admin),
    ];

    /// Says whether every server has it.
    pub fn is_built_in(&self) -> bool {
        Self::BUILT_IN.iter().any(|(name, _)| *name == self.name)
    }
}

impl RowRule {
    /// Reads a rule that an admin wrote.
    ///
    /// # Errors
    /// `Invalid` if it is no filter, has a parameter that is no claim, or has a claim in quotes.
    pub fn parse(text: &str) -> Result<Self> {
        let rule = Self::new(text, Grammar::CURRENT)?;
        // Stored rules are not held to this, since they must always be readable.
        if has_quoted_claim(rule.expression.root()) {
            return Err(Error::invalid(format!(
                "a claim in quotes is plain text and is not filled in; write {{{CLAIM_PREFIX}NAME}} without quotes"
            )));
        }
        Ok(rule)
    }

    fn new(text: &str, grammar: Grammar) -> Result<Self> {
        let expression = Expression::parse_stored(text, grammar)?;
        let mut claims = Vec::new();
        collect_claims(expression.root(), &mut claims)?;
        Ok(Self { grammar, expression, claims })
    }

    /// Returns the filter.
    pub fn expression(&self) -> &Expression {
        &self.expression
    }

    /// Lists the names of the claims that it uses.
    pub fn claims(&self) -> &[String] {
        &self.claims
    }

    /// Returns the values of its parameters.
    ///
    /// # Errors
    /// The name of a claim that is missing.
    pub fn bind(&self, claims: &Claims) -> Result<Parameters, &str> {
        let mut parameters = Parameters::new();
        for name in &self.claims {
            let value = claims.get(name).ok_or(name.as_str())?;
            parameters.insert(format!("{CLAIM_PREFIX}{name}"), value.clone());
        }
        Ok(parameters)
    }
}

fn collect_claims(node: &Node, claims: &mut Vec<String>) -> Result<()> {
    match node.kind() {
        NodeKind::Parameter(name) => {
            let claim = name.strip_prefix(CLAIM_PREFIX).ok_or_else(|| {
                Error::invalid(format!(
                    "the parameters of a row rule are claims; write {{{CLAIM_PREFIX}{name}}} for the claim `{name}`"
                ))
            })?;
            claims.push(claim.to_owned());
            Ok(())
        }
        NodeKind::Call(_, operands) => {
            operands.iter().try_for_each(|operand| collect_claims(operand, claims))
        }
        NodeKind::Column(_) | NodeKind::Value(_) => Ok(()),
    }
}

fn has_quoted_claim(node: &Node) -> bool {
    let is_claim = |value: &Value| matches!(value, Value::Text(text) if text.contains(&format!("{{{CLAIM_PREFIX}")));
    match node.kind() {
        NodeKind::Value(Value::List(values)) => values.iter().any(is_claim),
        NodeKind::Value(value) => is_claim(value),
        NodeKind::Call(_, operands) => operands.iter().any(has_quoted_claim),
        NodeKind::Column(_) | NodeKind::Parameter(_) => false,
    }
}

impl TryFrom<StoredRule> for RowRule {
    type Error = Error;

    fn try_from(stored: StoredRule) -> Result<Self> {
        let later = || Error::invalid("the row rule has the grammar of a later version");
        Self::new(&stored.text, Grammar::from_number(stored.grammar).ok_or_else(later)?)
    }
}

impl From<RowRule> for StoredRule {
    fn from(rule: RowRule) -> Self {
        let is_extended = rule.expression.is_extended(&Parameters::new());
        Self {
            grammar: rule.grammar.number(),
            text: rule.expression.text().to_owned(),
            is_extended,
            has_second_extension: rule.expression.has_second_extension(),
        }
    }
}
