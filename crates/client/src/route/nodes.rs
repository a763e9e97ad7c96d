//! The nodes that a client knows, and how it learns of them and of their routes.

use super::balance::Choice;
use super::node::{Node, QUESTION_TIMEOUT};
use super::target::{Routed, Target, Work, complete_nodes, has_replica};
use crate::error::{Error, Result};
use crate::link::LinkOptions;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::time::{Instant, timeout};
use tonic::{Code, Status};
use vicinal_api::v1 as proto;
use vicinal_types::limits;

/// The age at which a route that is in use is asked for again.
pub(super) const ROUTE_AGE_MAX: Duration = Duration::from_secs(1);

/// The routes that are kept. Beyond that, the one that was not used for longest is asked for anew.
const ROUTES_MAX: usize = 1_024;

/// The addresses that are kept. A node may have a given one, an advertised one and an earlier one.
const ADDRESSES_MAX: usize = 4 * limits::NODES_MAX;

/// The caller's settings for a cluster. None means the cluster's setting, or the default.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Routing {
    pub(crate) discovers: Option<bool>,
    pub(crate) hedge_percent: Option<u32>,
}

/// The nodes of a cluster.
pub(crate) struct Nodes {
    options: LinkOptions,
    pub(super) routing: Routing,
    /// This lock guards the lists. It is taken before that of a node or a route, never after.
    known: Mutex<Known>,
}

#[derive(Default)]
struct Known {
    /// The given addresses first, in their order.
    nodes: Vec<Arc<Node>>,
    /// The cluster that a given address has named last.
    cluster: Vec<u8>,
    routes: BTreeMap<(String, String), Arc<Routed>>,
}

impl Nodes {
    /// Connects to all addresses at once, and returns as soon as one of them answers.
    pub(crate) async fn connect(
        addresses: &[&str],
        options: LinkOptions,
        routing: Routing,
    ) -> Result<Arc<Self>> {
        let node = |address: &&str| {
            if address.is_empty() {
                let reason = "nothing stands before or after a comma".to_owned();
                return Err(Error::Address { address: addresses.join(","), reason });
            }
            Ok(Node::new((*address).to_owned(), options.connect_later(address)?, true))
        };
        let nodes = addresses.iter().map(node).collect::<Result<Vec<_>>>()?;
        let (sender, mut outcomes) = tokio::sync::mpsc::channel(nodes.len());
        for node in &nodes {
            let (node, sender, limit) = (Arc::clone(node), sender.clone(), options.connect_timeout);
            tokio::spawn(async move {
                let outcome = greet(&node, limit).await;
                // Nobody listens once another node has answered.
                let _closed = sender.send(outcome).await;
            });
        }
        drop(sender);
        let mut reasons = Vec::new();
        while let Some(outcome) = outcomes.recv().await {
            match outcome {
                Ok(()) => {
                    let known = Mutex::new(Known { nodes, ..Known::default() });
                    return Ok(Arc::new(Self { options, routing, known }));
                }
                Err(reason) => reasons.push(reason),
            }
        }
        reasons.sort_unstable();
        Err(Error::Unreachable { address: addresses.join(","), reason: reasons.join(", ") })
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn write_target(&self, of: proto::RouteRequest, ids: Option<&proto::Ids>) -> Target {
        Target { routed: self.routed(of), work: Work::write(ids) }
    }

    /// Marks the read as placed if the client can choose among all replicas. Otherwise the node
    /// that gets it chooses, so that a replica which the client cannot reach still gets its share.
    pub(crate) fn read_target(
        &self,
        of: proto::RouteRequest,
        options: &mut proto::ReadOptions,
        filter: Option<&proto::Filter>,
    ) -> Target {
        let routed = self.routed(of);
        let complete = routed.route().map(|route| complete_nodes(&route)).unwrap_or_default();
        let usable = self.usable();
        let is_reached =
            |id: &u64| usable.iter().any(|node| node.is_up() && node.id() == Some(*id));
        let is_placed = !complete.is_empty() && complete.iter().all(is_reached);
        options.placed |= is_placed;
        let choice = routed.choice(options.balance(), filter);
        Target { routed, work: Work::Read { choice, is_placed, is_hedged: false } }
    }

    /// Notes how long a node expects new searches to wait.
    pub(crate) fn note_wait(&self, id: u64, wait_us: u32) {
        let known = self.known();
        let nodes = known.nodes.iter().filter(|node| node.id() == Some(id));
        nodes.for_each(|node| node.note_wait(wait_us));
    }

    fn routed(&self, request: proto::RouteRequest) -> Arc<Routed> {
        let key = (request.database, request.collection);
        let routes = &mut self.known().routes;
        if let Some(routed) = routes.get(&key) {
            return Arc::clone(routed);
        }
        if routes.len() == ROUTES_MAX {
            let oldest = routes.iter().min_by_key(|(_, routed)| routed.state().asked_at);
            let oldest = oldest.expect("there are routes").0.clone();
            routes.remove(&oldest);
        }
        let (database, collection) = key.clone();
        let routed = Routed::new(proto::RouteRequest { database, collection });
        Arc::clone(routes.entry(key).or_insert(routed))
    }

    /// The given nodes, and the advertised ones that have proved to be of the same cluster.
    pub(super) fn usable(&self) -> Vec<Arc<Node>> {
        let known = self.known();
        let is_usable =
            |node: &&Arc<Node>| node.is_given || node.belongs_to(&known.cluster) == Some(true);
        known.nodes.iter().filter(is_usable).cloned().collect()
    }

    /// Fails if the given addresses lead to servers that do not share their data.
    pub(super) fn check_one_cluster(&self) -> Result<()> {
        let known = self.known();
        let find = |belongs| {
            let mut given = known.nodes.iter().filter(|node| node.is_given && node.is_up());
            given.find(|node| node.belongs_to(&known.cluster) == Some(belongs))
        };
        let Some((stranger, member)) = find(false).zip(find(true)) else { return Ok(()) };
        Err(Error::Invalid(format!(
            "the servers at {} and {} do not belong to one cluster; give addresses of one cluster only",
            member.address, stranger.address
        )))
    }

    /// Chooses among some nodes: the best ones by the route, then other replicas, then any.
    pub(super) fn choose(mut nodes: Vec<Arc<Node>>, target: Option<&Target>) -> Option<Arc<Node>> {
        // A node with two addresses must not count twice.
        let mut seen = Vec::new();
        nodes.retain(|node| {
            node.id().is_none_or(|id| {
                let is_new = !seen.contains(&id);
                seen.push(id);
                is_new
            })
        });
        let Some(Target { routed, work }) = target else { return nodes.into_iter().next() };
        if let Some(route) = routed.route() {
            let best = work.best_nodes(&route);
            let rank = |node: &Arc<Node>| {
                node.id().map_or((false, false), |id| (best.contains(&id), has_replica(&route, id)))
            };
            let highest = nodes.iter().map(rank).max();
            nodes.retain(|node| Some(rank(node)) == highest);
        }
        let choice = match *work {
            Work::Read { choice, .. } => choice,
            Work::Write { .. } => Choice::Least { turn: 0 },
        };
        let now = Instant::now();
        let loads: Vec<_> = nodes.iter().map(|node| node.load(now)).collect();
        choice.among(&loads).map(|at| nodes.swap_remove(at))
    }

    /// Asks in the background after the nodes that are down or unknown, and for a route that is
    /// older than `age_max`.
    pub(super) fn survey(self: &Arc<Self>, routed: Option<&Arc<Routed>>, age_max: Duration) {
        let (now, nodes) = (Instant::now(), self.known().nodes.clone());
        for node in &nodes {
            if !node.is_up() || routed.is_some() && node.id().is_none() {
                self.question(node, routed);
            }
        }
        let Some(routed) = routed else { return };
        let turn = {
            let mut state = routed.state();
            if state.asked_at.is_some_and(|at| now < at + age_max) {
                return;
            }
            (state.asked_at, state.questions) = (Some(now), state.questions.wrapping_add(1));
            state.questions
        };
        let mut up = self.usable();
        up.retain(|node| node.is_up());
        if let Some(at) = turn.checked_rem(up.len()) {
            tokio::spawn(Arc::clone(self).ask(up.swap_remove(at), Some(Arc::clone(routed))));
        }
    }

    /// Finds out in the background whether a node is up, unless that was done just now.
    pub(super) fn question(self: &Arc<Self>, node: &Arc<Node>, routed: Option<&Arc<Routed>>) {
        if node.claim_question(Instant::now()) {
            tokio::spawn(Arc::clone(self).ask(Arc::clone(node), routed.cloned()));
        }
    }

    async fn ask(self: Arc<Self>, node: Arc<Node>, routed: Option<Arc<Routed>>) {
        let question = async {
            let link = node.link.clone();
            let Some(routed) = &routed else { return link.check_health().await.map(|()| None) };
            let route = link.cluster().route(routed.request.clone()).await?;
            Ok(Some((routed, route.into_inner())))
        };
        match timeout(QUESTION_TIMEOUT, question).await {
            Ok(Ok(Some((routed, route)))) => self.adopt(&node, routed, route),
            Ok(Ok(None)) => node.note_question(true),
            // An older server refuses the question, and so does one without the collection.
            Ok(Err(status)) => node.note_question(is_refusal(&status, &node)),
            Err(_) => node.note_question(false),
        }
    }

    fn adopt(&self, from: &Node, routed: &Routed, route: proto::RouteResponse) {
        let mut known = self.known();
        from.note_identity(route.node_id, route.cluster_id.clone());
        if from.is_given {
            known.cluster.clone_from(&route.cluster_id);
        }
        // A node that knows no leader may be cut off, and then takes all others for dead.
        let is_informed = route.shards.iter().any(|shard| shard.leader != 0);
        if route.cluster_id != known.cluster || !is_informed {
            return;
        }
        if self.routing.discovers != Some(false) {
            self.discover(&mut known.nodes, from, &route.nodes);
        }
        routed.state().route = Some(Arc::new(route));
    }

    /// Adds the advertised addresses of nodes that no known address leads to.
    fn discover(&self, nodes: &mut Vec<Arc<Node>>, from: &Node, advertised: &[proto::RouteNode]) {
        let scheme = if from.address.starts_with("https://") { "https://" } else { "" };
        let address = |node: &proto::RouteNode| format!("{scheme}{}", node.address);
        let is_advertised = |node: &Node| advertised.iter().any(|of| address(of) == node.address);
        nodes.retain(|node| !node.is_lost() || is_advertised(node));
        for new in advertised {
            let address = address(new);
            let is_same = |node: &Arc<Node>| {
                node.address == address || node.is_up() && node.id() == Some(new.node_id)
            };
            if nodes.len() >= ADDRESSES_MAX || nodes.iter().any(is_same) {
                continue;
            }
            // An address to which the credentials may not be sent is as good as unreachable.
            if let Ok(link) = self.options.connect_later(&address) {
                nodes.push(Node::new(address, link, false));
            }
        }
    }
}

/// Makes the first contact. A node that answers is reachable, even if it does not serve yet.
async fn greet(node: &Node, limit: Duration) -> Result<(), String> {
    let address = &node.address;
    let answer = timeout(limit, node.link.clone().check_health()).await;
    let Err(status) = answer.map_err(|_| format!("{address} does not answer"))? else {
        node.note_request(true);
        return Ok(());
    };
    if let Error::Unreachable { reason, .. } = Error::from_status(&status, address) {
        return Err(format!("{address}: {reason}"));
    }
    node.note_request(is_refusal(&status, node));
    Ok(())
}

/// Says whether a failure comes from a node that serves.
fn is_refusal(status: &Status, node: &Node) -> bool {
    let error = Error::from_status(status, &node.address);
    matches!(error, Error::Refused { code, .. } if code != Code::Unavailable)
}
