//! Finds likely mistakes in grants and claims, which would otherwise show only when a tenant asks.

use std::collections::HashSet;
use std::mem::discriminant;
use vicinal_access::{Claims, Grant, Profile, Registry, RowRule, Scope};
use vicinal_engine::{CollectionHandle, Engine};
use vicinal_filter::{Filter, Value};
use vicinal_types::Result;

/// More would hide the first ones, and a wide grant can have one for each collection and key.
const WARNINGS_MAX: usize = 20;

/// The thing that was changed.
pub(super) enum Changed {
    User(String),
    Key(String),
    /// A role and its new grant.
    Grant(String, Grant),
}

/// A user or a key.
struct Holder<'a> {
    kind: &'static str,
    name: &'a str,
    profile: &'a Profile,
}

struct Review<'a> {
    engine: &'a Engine,
    registry: &'a Registry,
    warnings: Vec<String>,
}

/// Returns a sentence for each likely mistake. This blocks.
pub(super) fn find(engine: &Engine, registry: &Registry, changed: &Changed) -> Result<Vec<String>> {
    let mut review = Review { engine, registry, warnings: Vec::new() };
    match changed {
        Changed::User(name) => {
            let user = registry.user(name)?;
            if !user.can_sign_in() {
                review.warnings.push(format!(
                    "user `{name}` has no password and no certificate name, and so cannot sign in"
                ));
            }
            review.holder(&Holder { kind: "user", name, profile: &user.profile })?;
        }
        Changed::Key(name) => {
            review.holder(&Holder { kind: "key", name, profile: &registry.key(name)?.profile })?;
        }
        Changed::Grant(role, grant) => review.grant(role, grant)?,
    }
    let mut warnings = review.warnings;
    if warnings.len() > WARNINGS_MAX {
        warnings.truncate(WARNINGS_MAX);
        warnings.push(format!("there are more warnings than these {WARNINGS_MAX}"));
    }
    Ok(warnings)
}

impl Review<'_> {
    fn grant(&mut self, role: &String, grant: &Grant) -> Result<()> {
        self.warnings.extend(self.absent(&grant.scope)?);
        let Some(rule) = &grant.rows else { return Ok(()) };
        let mut fitting = Vec::new();
        for collection in self.collections(&grant.scope)? {
            match misfit_of_rule(rule, &collection) {
                Some(reason) => self.warnings.push(format!(
                    "the row rule does not fit `{}/{}`, so requests will be refused: {reason}",
                    collection.database, collection.spec.name
                )),
                None => fitting.push(collection),
            }
        }
        let registry = self.registry;
        let users = registry.users().map(|user| Holder {
            kind: "user",
            name: &user.name,
            profile: &user.profile,
        });
        let keys = registry.keys().map(|key| Holder {
            kind: "key",
            name: &key.name,
            profile: &key.profile,
        });
        // Thousands of tenants have claims of the same types, and one that fits speaks for all.
        let mut sound = HashSet::new();
        for holder in users.chain(keys).filter(|holder| holder.profile.roles.contains(role)) {
            let claims = rule.claims().iter().map(|name| holder.profile.claims.get(name));
            let types: Vec<_> = claims.map(|claim| claim.map(types_of)).collect();
            let before = self.warnings.len();
            if before <= WARNINGS_MAX && !sound.contains(&types) {
                self.claims(&holder, grant, &fitting);
                sound.extend((self.warnings.len() == before).then_some(types));
            }
        }
        Ok(())
    }

    fn holder(&mut self, holder: &Holder<'_>) -> Result<()> {
        let (registry, mut used) = (self.registry, HashSet::new());
        for grant in registry.roles_of(holder.profile).flat_map(|role| &role.grants) {
            let Some(rule) = &grant.rows else { continue };
            used.extend(rule.claims());
            let collections = self.collections(&grant.scope)?;
            self.claims(holder, grant, &collections);
        }
        let Holder { kind, name, profile } = holder;
        for claim in profile.claims.keys().filter(|claim| !used.contains(claim)) {
            self.warnings.push(format!("no row rule of {kind} `{name}` uses its claim `{claim}`"));
        }
        Ok(())
    }

    /// Tries a grant's rule with the holder's claims.
    fn claims(&mut self, holder: &Holder<'_>, grant: &Grant, collections: &[CollectionHandle]) {
        let (Holder { kind, name, profile }, Some(rule)) = (holder, &grant.rows) else { return };
        if let Err(claim) = rule.bind(&profile.claims) {
            return self.warnings.push(format!(
                "{kind} `{name}` lacks the claim `{claim}`, so the row rule on `{}` grants it nothing",
                grant.scope
            ));
        }
        for collection in collections {
            let Some(reason) = misfit(rule, &profile.claims, collection) else { continue };
            let advice = as_string(rule, &profile.claims, collection).unwrap_or_default();
            self.warnings.push(format!(
                "requests of {kind} `{name}` to `{}/{}` will be refused, since its row rule does not fit: {reason}{advice}",
                collection.database, collection.spec.name
            ));
        }
    }

    /// The warning for a scope that covers no collection.
    fn absent(&self, scope: &Scope) -> Result<Option<String>> {
        Ok(match scope {
            Scope::Everything => None,
            Scope::Database(database) => {
                let is_empty = self.engine.list_collections(database)?.is_empty();
                is_empty.then(|| format!("database `{database}` has no collections yet"))
            }
            Scope::Collection(database, name) => match self.engine.collection(database, name) {
                Ok(found) if found.spec.name == *name => None,
                Ok(found) => Some(format!(
                    "`{scope}` is an alias, so this opens no rows; grant the right on its collection `{database}/{}`",
                    found.spec.name
                )),
                Err(_) => Some(format!(
                    "there is no collection `{scope}`; the grant holds once one has that name"
                )),
            },
        })
    }

    fn collections(&self, scope: &Scope) -> Result<Vec<CollectionHandle>> {
        let names: Vec<_> = match scope {
            Scope::Everything => {
                let all = self.engine.stats().collections.into_iter();
                all.map(|stats| (stats.database, stats.collection)).collect()
            }
            Scope::Database(database) => {
                let all = self.engine.list_collections(database)?.into_iter();
                all.map(|summary| (database.clone(), summary.name)).collect()
            }
            Scope::Collection(database, name) => vec![(database.clone(), name.clone())],
        };
        let find = |(database, name): (String, String)| {
            self.engine.collection(&database, &name).ok().filter(|found| found.spec.name == name)
        };
        Ok(names.into_iter().filter_map(find).collect())
    }
}

/// Says why a rule cannot work on a collection, whatever the claims are.
fn misfit_of_rule(rule: &RowRule, collection: &CollectionHandle) -> Option<String> {
    if rule.claims().is_empty() {
        return misfit(rule, &Claims::new(), collection);
    }
    let schema = &collection.spec.schema;
    let is_unknown = |name: &&str| {
        *name != "id" && schema.column(name).is_none() && schema.text_index(name).is_err()
    };
    let unknown = rule.expression().column_names().into_iter().find(is_unknown);
    unknown.map(|name| format!("there is no column `{name}`"))
}

fn misfit(rule: &RowRule, claims: &Claims, collection: &CollectionHandle) -> Option<String> {
    let parameters = rule.bind(claims).ok()?;
    let checked = Filter::new(rule.expression(), &collection.spec.schema, &parameters, 0);
    checked.err().map(|error| error.message().to_owned())
}

/// Advice for a claim that would fit as a string. The command line reads `1001` as a number.
fn as_string(rule: &RowRule, claims: &Claims, collection: &CollectionHandle) -> Option<String> {
    rule.claims().iter().find_map(|name| {
        let value = claims.get(name)?;
        let is_plain = matches!(value, Value::Int(_) | Value::Float(_) | Value::Bool(_));
        let mut changed = claims.clone();
        changed.insert(name.clone(), Value::Text(value.to_string()));
        (is_plain && misfit(rule, &changed, collection).is_none())
            .then(|| format!("; give the claim as a string: --claim {name}='\"{value}\"'"))
    })
}

/// The type of a value, and that of a list's items.
fn types_of(value: &Value) -> [Option<std::mem::Discriminant<Value>>; 2] {
    let item = if let Value::List(items) = value { items.first() } else { None };
    [Some(discriminant(value)), item.map(discriminant)]
}
