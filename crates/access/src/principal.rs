//! A caller's rights.

use crate::caller::Caller;
use crate::digest::sha256;
use crate::grant::{Grant, Right, Role};
use crate::registry::Registry;
use crate::scope::Object;
use std::sync::Arc;
use vicinal_filter::{Expression, Node, Operator, Parameters, RowFilter};
use vicinal_types::{Error, RequestId, Result};

/// A caller together with the roles as they were when the request came.
#[derive(Clone)]
pub struct Principal {
    caller: Caller,
    registry: Arc<Registry>,
}

impl Principal {
    /// Joins a caller with the roles of a registry.
    pub fn new(caller: Caller, registry: Arc<Registry>) -> Self {
        Self { caller, registry }
    }

    /// Returns the caller.
    pub fn caller(&self) -> &Caller {
        &self.caller
    }

    /// Says whether the roles come from this very registry.
    pub fn is_of(&self, registry: &Arc<Registry>) -> bool {
        Arc::ptr_eq(&self.registry, registry)
    }

    /// Lists those of the caller's roles that exist.
    pub fn roles(&self) -> impl Iterator<Item = &Role> {
        self.registry.roles_of(self.caller.profile())
    }

    /// Says whether the caller has the right on anything at all.
    pub fn has_anywhere(&self, right: Right) -> bool {
        self.grants(right).next().is_some()
    }

    /// Says whether the caller has the right on all rows of the object.
    pub fn has(&self, right: Right, object: Object<'_>) -> bool {
        self.grants(right).any(|grant| grant.rows.is_none() && grant.scope.covers(object))
    }

    /// Says whether the caller may read the object's rows that were replaced or deleted.
    pub fn has_history(&self, object: Object<'_>) -> bool {
        self.has(Right::Manage, object)
            || self.grants(Right::Read).any(|grant| grant.has_history && grant.scope.covers(object))
    }

    /// Says whether the caller has the right on the object, perhaps under a row rule.
    pub fn reaches(&self, right: Right, object: Object<'_>) -> bool {
        self.grants(right).any(|grant| grant.scope.covers(object))
    }

    /// Returns the filter that the caller's rows pass, or none if all rows are theirs. Grants
    /// add up: a row needs to pass the rule of only one.
    ///
    /// # Errors
    /// `Denied` if no grant applies.
    pub fn rows(&self, right: Right, object: Object<'_>) -> Result<Option<RowFilter>> {
        if self.has(right, object) {
            return Ok(None);
        }
        let (mut rules, mut parameters, mut missing) = (Vec::new(), Parameters::new(), None);
        let grants = self.grants(right).filter(|grant| grant.scope.covers(object));
        for rule in grants.filter_map(|grant| grant.rows.as_ref()) {
            match rule.bind(&self.caller.profile().claims) {
                Ok(values) => {
                    parameters.extend(values);
                    rules.push(rule.expression());
                }
                Err(claim) => missing = Some(claim),
            }
        }
        let expression = match (&rules[..], missing) {
            ([], None) => return Err(self.denial(right, object)),
            ([], Some(claim)) => {
                return Err(Error::denied(format!(
                    "the row rule on `{object}` needs the claim `{claim}`, which {} does not have; ask an admin to add it",
                    self.caller
                )));
            }
            ([only], _) => Expression::clone(only),
            (several, _) => {
                let roots = several.iter().map(|rule| rule.root().clone()).collect();
                Expression::new(Node::call(Operator::Or, roots))?
            }
        };
        Ok(Some(RowFilter { expression, parameters }))
    }

    /// Makes the error for a right that the caller lacks.
    pub fn denial(&self, right: Right, object: Object<'_>) -> Error {
        Error::denied(format!(
            "{} lacks the right `{right}` on `{object}`; `vicinal whoami` shows your rights",
            self.caller
        ))
    }

    /// Makes a request id private to the caller. Otherwise one tenant could use up another's
    /// ids, or read the outcomes of their writes.
    pub fn own_request_id(&self, id: RequestId) -> RequestId {
        let claims = serde_json::to_vec(&self.caller.profile().claims).expect("claims are JSON");
        let digest = sha256(&[&id.0[..], &claims, self.caller.to_string().as_bytes()].concat());
        RequestId(*digest.first_chunk().expect("a digest is longer than an id"))
    }

    fn grants(&self, right: Right) -> impl Iterator<Item = &Grant> {
        self.roles().flat_map(|role| &role.grants).filter(move |grant| grant.right >= right)
    }
}
