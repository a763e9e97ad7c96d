//! How a request wants to be routed.

use super::balance::Policy;
use super::names::Name;
use super::read::{Kind, Routing};
use crate::convert;
use prost::Message as _;
use vicinal_api::v1;
use vicinal_balance::HashKey;
use vicinal_config::Balance;
use vicinal_engine::Consistency;
use vicinal_types::{NodeId, Result};

/// The parsed options of a read.
#[derive(Clone)]
pub(super) struct ReadPolicy {
    pub(super) kind: Kind,
    pub(super) database: String,
    pub(super) name: String,
    pub(super) level: Consistency,
    pub(super) balance: Policy,
    /// Whether shards may be left out.
    pub(super) partial_ok: bool,
    /// Whether a slow request may be sent to a second replica.
    pub(super) is_hedged: bool,
    pub(super) reach: Reach,
    /// Whether it is repeated on every live replica.
    pub(super) reaches_all: bool,
}

/// The replicas that may be asked.
#[derive(Clone, Copy)]
pub(super) enum Reach {
    Any,
    /// Those of this node. Shards that it lacks are not read.
    Own,
    /// The same for that node.
    Of(NodeId),
}

impl ReadPolicy {
    pub(super) fn new(routing: &Routing<'_>, default: Balance) -> Result<Self> {
        let kind = routing.kind;
        let is_placed = routing.options.is_some_and(|options| options.placed);
        let named = convert::balance_in(routing.options)?;
        let balance = match kind {
            // Scores may differ in their last bits between machines, so pages stay on one node.
            Kind::Search if routing.is_paged => Some(Balance::Hash),
            Kind::Search | Kind::Batch | Kind::Explain if !is_placed => named.or(Some(default)),
            Kind::Rows | Kind::Export if !is_placed => named,
            Kind::Search
            | Kind::Batch
            | Kind::Explain
            | Kind::Rows
            | Kind::Export
            | Kind::Figures
            | Kind::Trial => None,
        };
        let balance = match balance {
            None if kind == Kind::Trial => Policy::Fixed,
            None => Policy::Own,
            Some(Balance::Least) => Policy::Least,
            Some(Balance::RoundRobin) => Policy::RoundRobin,
            Some(Balance::Hash) => Policy::Hash(hash_key(routing.name, routing.filter)),
        };
        Ok(Self {
            kind,
            database: routing.database.to_owned(),
            name: routing.name.to_owned(),
            level: convert::level_in(routing.options)?,
            balance,
            partial_ok: kind == Kind::Figures || convert::partial_ok_in(routing.options),
            is_hedged: matches!(kind, Kind::Search | Kind::Batch)
                && !is_placed
                && !routing.is_paged,
            reach: if routing.is_local { Reach::Own } else { Reach::Any },
            reaches_all: routing.reaches_all,
        })
    }

    /// The same policy for the replicas of one node.
    pub(super) fn only_on(&self, node: NodeId) -> Self {
        Self { reach: Reach::Of(node), partial_ok: true, ..self.clone() }
    }

    pub(super) fn name(&self) -> Name<'_> {
        Name { database: &self.database, name: &self.name }
    }

    /// Whether a replica may answer although it is not fresh.
    pub(super) fn is_lenient(&self) -> bool {
        matches!(self.kind, Kind::Figures | Kind::Trial)
    }

    /// Whether it may have to wait for leaders.
    pub(super) fn needs_leaders(&self) -> bool {
        !matches!(self.level, Consistency::Eventual)
    }
}

/// The key of a read under the policy `hash`.
fn hash_key(collection: &str, filter: Option<&v1::Filter>) -> HashKey {
    let mut form = Vec::new();
    filter.iter().flat_map(|filter| &filter.form).for_each(|given| given.encode(&mut form));
    let parameters = filter.iter().flat_map(|filter| &filter.parameters);
    let parameters =
        parameters.map(|(name, value)| (&**name, value.encode_length_delimited_to_vec()));
    HashKey::new(collection, &form, parameters.collect())
}
