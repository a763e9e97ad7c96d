//! The nodes that a client knows, and how it learns of them and of their routes.

use super::balance::Choice;
use super::belonging::{CLUSTER_HEADER, Claim, Decision, decide};
use super::node::{Node, QUESTION_TIMEOUT};
use super::target::{Routed, Target, Work, complete_nodes, has_replica};
use crate::error::{Error, Result};
use crate::link::LinkOptions;
use crate::proto;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout, timeout_at};
use tonic::metadata::MetadataMap;
use tonic::{Code, Status};
use vicinal_types::limits;

/// The age at which a route that is in use is asked for again.
pub(super) const ROUTE_AGE_MAX: Duration = Duration::from_secs(1);

/// The routes that are kept. Beyond that, the one that was not used for longest is asked for anew.
const ROUTES_MAX: usize = 1_024;

/// The addresses that are kept. A node may have a given one, an advertised one and an earlier one.
const ADDRESSES_MAX: usize = 4 * limits::NODES_MAX;

/// How long a connection waits for the other addresses, once most have named one cluster.
const STRAGGLERS_WAIT: Duration = Duration::from_millis(200);

/// A node that reaches no majority adds this header to its refusals and its answers to health checks.
const CUT_OFF_HEADER: &str = "vicinal-cut-off";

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
    /// The cluster in use.
    cluster: Claim,
    /// The addresses have named two clusters of the same weight.
    is_tied: bool,
    routes: BTreeMap<(String, String), Arc<Routed>>,
}

impl Known {
    /// Chooses the cluster anew.
    fn settle(&mut self) -> Result<()> {
        let voices: Vec<_> = self.nodes.iter().filter_map(|node| node.voice()).collect();
        let decision = decide(&voices, &self.cluster);
        self.is_tied = matches!(decision, Decision::Tie(..));
        match decision {
            Decision::Cluster(cluster) => self.cluster = cluster,
            Decision::Tie(one, other) => {
                return Err(Error::Invalid(format!(
                    "the servers at {one} and {other} do not belong to one cluster; give addresses of one cluster only"
                )));
            }
        }
        Ok(())
    }

    fn hear(&mut self, node: &Node, claim: Claim) {
        node.note_claim(claim);
        // The next request reports a tie.
        let _tie = self.settle();
    }

    /// How long after the first answer the other addresses are still waited for.
    fn patience(&self, connect_timeout: Duration) -> Duration {
        let members = self.nodes.iter().filter(|node| node.belongs_to(&self.cluster) == Some(true));
        match (self.cluster.has_peers, 2 * members.count() > self.nodes.len()) {
            (_, true) => STRAGGLERS_WAIT,
            // It may be a node that has lost its directory.
            (false, false) if !self.cluster.id.is_empty() => connect_timeout,
            (_, false) => QUESTION_TIMEOUT,
        }
    }
}

impl Nodes {
    /// Connects to all addresses at once. One must answer, and the others get a moment to say which
    /// cluster they belong to.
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
        let (sender, mut outcomes) = mpsc::channel(nodes.len());
        let (limit, known) =
            (options.connect_timeout, Known { nodes: nodes.clone(), ..Known::default() });
        let all = Arc::new(Self { options, routing, known: Mutex::new(known) });
        for node in nodes {
            let (all, sender) = (Arc::clone(&all), sender.clone());
            tokio::spawn(async move {
                let outcome = all.greet(&node, limit).await;
                // Nobody listens once enough nodes have answered.
                let _closed = sender.send(outcome).await;
            });
        }
        drop(sender);
        let mut reasons = Vec::new();
        while let Some(outcome) = outcomes.recv().await {
            if let Err(reason) = outcome {
                reasons.push(reason);
                continue;
            }
            let answered = Instant::now();
            let end = || answered + all.known().patience(limit);
            while let Ok(Some(_)) = timeout_at(end(), outcomes.recv()).await {}
            return Ok(all);
        }
        reasons.sort_unstable();
        Err(Error::Unreachable { address: addresses.join(","), reason: reasons.join(", ") })
    }

    /// Makes the first contact. A node that answers is reachable, even if it does not serve yet.
    async fn greet(&self, node: &Node, limit: Duration) -> Result<(), String> {
        let address = &node.address;
        let answer = timeout(limit, node.link.clone().check_health()).await;
        match answer.map_err(|_| format!("{address} does not answer"))? {
            Ok(headers) => {
                node.note_request(true);
                self.note_headers(node, &headers);
            }
            Err(status) => {
                if let Error::Unreachable { reason, .. } = Error::from_status(&status, address) {
                    return Err(format!("{address}: {reason}"));
                }
                node.note_request(is_refusal(&status, node));
            }
        }
        Ok(())
    }

    /// Notes the cluster that an answer names, if it names one, and whether the node is cut off.
    pub(super) fn note_headers(&self, node: &Node, headers: &MetadataMap) {
        node.note_cut_off(headers.contains_key(CUT_OFF_HEADER));
        if let Some(claim) = Claim::of_headers(headers) {
            self.known().hear(node, claim);
        }
    }

    /// Names the cluster in use in a request, so that no other takes it.
    pub(crate) fn address_to_cluster(&self, headers: &mut MetadataMap) {
        let id = Arc::clone(&self.known().cluster.id);
        if let Some(id) = id.parse().ok().filter(|_| !id.is_empty()) {
            headers.insert(CLUSTER_HEADER, id);
        }
    }

    /// The given addresses that lead to another cluster than the one in use.
    pub(crate) fn left_out(&self) -> Vec<String> {
        let known = self.known();
        let is_left_out = |node: &&Arc<Node>| {
            node.is_given && !known.is_tied && node.belongs_to(&known.cluster) == Some(false)
        };
        known.nodes.iter().filter(is_left_out).map(|node| node.address.clone()).collect()
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn write_target(&self, of: proto::RouteRequest, slot: u16) -> Target {
        Target { routed: self.routed(of), work: Work::Write { slot } }
    }

    pub(crate) fn shard_key(&self, of: proto::RouteRequest) -> Option<String> {
        self.routed(of).state().shard_key.clone()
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

    /// The nodes of the cluster in use, and the given ones that have named no cluster.
    pub(super) fn usable(&self) -> Vec<Arc<Node>> {
        let known = self.known();
        let is_usable =
            |node: &&Arc<Node>| node.belongs_to(&known.cluster).unwrap_or(node.is_given);
        known.nodes.iter().filter(is_usable).cloned().collect()
    }

    /// Fails if the addresses lead to several clusters, and none of them is the one.
    pub(super) fn check_one_cluster(&self) -> Result<()> {
        let mut known = self.known();
        if known.is_tied { known.settle() } else { Ok(()) }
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

    /// Asks in the background after the nodes that are down, unknown or left out, and for a route that is
    /// older than `age_max`.
    pub(super) fn survey(self: &Arc<Self>, routed: Option<&Arc<Routed>>, age_max: Duration) {
        let (now, (nodes, cluster)) = (Instant::now(), {
            let known = self.known();
            (known.nodes.clone(), known.cluster.clone())
        });
        for node in &nodes {
            let is_left_out = node.is_given && node.belongs_to(&cluster) == Some(false);
            if !node.is_up() || is_left_out || routed.is_some() && node.id().is_none() {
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
            let Some(routed) = &routed else {
                self.note_headers(&node, &link.check_health().await?);
                return Ok::<_, Status>(None);
            };
            let route = link.cluster().route(routed.request.clone()).await?;
            Ok(Some((routed, route.into_inner())))
        };
        match timeout(QUESTION_TIMEOUT, question).await {
            Ok(Ok(Some((routed, route)))) => {
                self.adopt(&node, routed, route);
                learn_shard_key(&node, routed).await;
            }
            Ok(Ok(None)) => node.note_question(true),
            // An older server refuses the question, and so does one without the collection.
            Ok(Err(status)) => {
                node.note_question(is_refusal(&status, &node));
                self.note_headers(&node, status.metadata());
            }
            Err(_) => node.note_question(false),
        }
    }

    fn adopt(&self, from: &Node, routed: &Routed, route: proto::RouteResponse) {
        let mut known = self.known();
        let claim = Claim::of_route(&route);
        // The headers of the same cluster say more than a route.
        if from.belongs_to(&claim) != Some(true) {
            known.hear(from, claim);
        }
        from.note_identity(route.node_id);
        // A node that knows no leader may be cut off, and then takes all others for dead.
        let is_informed = route.shards.iter().any(|shard| shard.leader != 0);
        if from.belongs_to(&known.cluster) != Some(true) || !is_informed {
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

/// Asks once for the shard key of a collection with several shards. A route does not name it.
async fn learn_shard_key(node: &Node, routed: &Routed) {
    let first = routed.route().filter(|of| of.shards.len() > 1).map(|of| of.shards[0].shard);
    if first.is_none() || std::mem::replace(&mut routed.state().described_shard, first) == first {
        return;
    }
    let proto::RouteRequest { database, collection } = routed.request.clone();
    let request = proto::DescribeCollectionRequest { database, collection, local: true };
    let stub = node.link.clone().collections();
    match timeout(QUESTION_TIMEOUT, stub.describe_collection(request)).await {
        Ok(Ok(described)) => {
            let key = described.into_inner().scaling.map(|scaling| scaling.shard_key);
            routed.state().shard_key = key.filter(|key| !key.is_empty());
        }
        // Writes then take one more step, through the node that gets them.
        Ok(Err(status)) if is_refusal(&status, node) => {}
        Ok(Err(_)) | Err(_) => routed.state().described_shard = None,
    }
}

/// Says whether a failure comes from a node that serves.
fn is_refusal(status: &Status, node: &Node) -> bool {
    let error = Error::from_status(status, &node.address);
    matches!(error, Error::Refused { code, .. } if code != Code::Unavailable)
}
