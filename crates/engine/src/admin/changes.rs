//! Takes a change to the catalogue's log, on a node alone or on any node of a cluster.

use crate::catalogue::{CatalogueCommand, CatalogueOutcome, ClusterCommand, Outcome};
use crate::cluster::Applied;
use crate::engine::Engine;
use crate::peers::Standing;
use crate::peers::format::Call;
use crate::request::Done;
use std::sync::mpsc;
use std::time::Duration;
use vicinal_cluster::Freshness;
use vicinal_types::{CollectionId, Error, GroupId, RequestId, Result};

/// The time that a declaration gives the store and the nodes to show the marker.
pub(super) const MARKER_TIME: Duration = Duration::from_secs(20);

/// A program below this feature level knows a change only by the id that its caller gave.
const BOUND_IDS_LEVEL: u32 = 15;

impl Engine {
    /// Whether other nodes may still record changes under their callers' own ids. If so,
    /// [`id_of_change`](Self::id_of_change) needs a fresh catalogue.
    pub fn may_record_plain_ids(&self) -> bool {
        self.catalogue().level_in_force() < BOUND_IDS_LEVEL
    }

    /// Chooses between the id that a caller gave, and the one that `bind` ties to the request. A
    /// retry gets the id of its first attempt. A first attempt gets one that every node looks for.
    pub fn id_of_change(
        &self,
        plain: RequestId,
        bind: impl FnOnce(RequestId) -> RequestId,
    ) -> RequestId {
        let bound = bind(plain);
        let recorded = self.catalogue().read(|state| {
            [bound, plain].into_iter().find(|id| state.outcome_of(Some(*id)).is_some())
        });
        recorded
            .unwrap_or_else(|| if self.level_of_nodes() < BOUND_IDS_LEVEL { plain } else { bound })
    }

    /// Waits until this node's catalogue has every change that was acknowledged before the call.
    /// While nothing changes, that takes one round trip to the voters and touches no log. A node
    /// whose voters hang may answer up to an election time late.
    ///
    /// `done` may run on the `apply` thread, so it should only pass the result on.
    pub fn fresh_catalogue(&self, timeout: Duration, done: Done<()>) {
        match self.cluster().peers.is_in_cluster() {
            true => self.cluster().confirm_catalogue(timeout, done),
            false => done(Ok(())),
        }
    }

    /// Whether this node's catalogue follows a living leader. If it is behind, it is catching up.
    pub fn is_catalogue_led(&self) -> bool {
        self.cluster().follows_leader(GroupId::CATALOGUE)
    }

    /// Like [`fresh_catalogue`](Self::fresh_catalogue), but always asks the leader, and blocks.
    ///
    /// # Errors
    /// `Unavailable` if no majority of the catalogue's replicas answers.
    pub fn catch_up(&self) -> Result<()> {
        let cluster = self.cluster();
        let latest =
            cluster.peers.is_in_cluster().then_some((GroupId::CATALOGUE, Freshness::Latest));
        self.wait_for(|done| cluster.await_fresh(Vec::from_iter(latest), cluster.patience(), done))
    }

    /// Changes the catalogue, and waits until that is durable.
    pub(crate) fn change(
        &self,
        command: CatalogueCommand,
        request: Option<RequestId>,
    ) -> Result<CatalogueOutcome> {
        if self.cluster().peers.is_in_cluster() {
            return self.change_everywhere(command, request);
        }
        // A collection that becomes far gives its room on the disk back.
        let is_packed = matches!(command.bare(), CatalogueCommand::Alter { .. })
            && self.catalogue().read(|state| state.makes_far(&command));
        if !command.makes_room() && !is_packed {
            self.background().disk_room().check_write()?;
        }
        self.prepare(&command, request)?;
        let data = self.cluster().encode(&command, request);
        let outcome = self.wait_for(|done| {
            let reply = |outcome: Result<_, _>| done(outcome.map_err(Error::from));
            self.node().propose(GroupId::CATALOGUE, data, Box::new(reply));
        });
        match outcome? {
            Outcome::Catalogue(outcome) => {
                outcome.map_err(|(kind, reason)| Error::new(kind, reason))
            }
            Outcome::Shard(_) => Err(Error::internal("the catalogue answered as a shard")),
        }
    }

    /// Starts work that calls back, and waits for it.
    pub(crate) fn wait_for<T: Send + 'static>(&self, start: impl FnOnce(Done<T>)) -> Result<T> {
        let (sender, receiver) = mpsc::sync_channel(1);
        start(Box::new(move |outcome| {
            // The receiver is there until it has the outcome.
            let _ = sender.send(outcome);
        }));
        let stopped =
            |_| Error::unavailable("the node stopped before the request was done").in_doubt();
        self.receive(&receiver).map_err(stopped)?
    }

    fn change_everywhere(
        &self,
        command: CatalogueCommand,
        request: Option<RequestId>,
    ) -> Result<CatalogueOutcome> {
        self.catch_up()?;
        let cluster = self.cluster();
        let is_hold = matches!(command, CatalogueCommand::HoldLevel { .. });
        let request = request.or_else(|| (!is_hold).then(|| cluster.new_request_id()));
        let command = self.placed(command)?;
        self.prepare(&command, request)?;
        let (to, data) =
            ((CollectionId::default(), GroupId::CATALOGUE), cluster.encode(&command, request));
        match self.wait_for(|done| cluster.submit(to, data, done))? {
            Applied::Catalogue(outcome, index) => {
                self.await_nodes(index).map(|()| outcome).map_err(Error::in_doubt)
            }
            Applied::Shard(_) => Err(Error::internal("the catalogue answered as a shard")),
        }
    }

    /// Checks a change without making it. Says whether it makes a collection far.
    pub(crate) fn check_change(
        &self,
        command: &CatalogueCommand,
        request: Option<RequestId>,
    ) -> Result<bool> {
        let makes_far = self.catalogue().read(|state| state.makes_far(command));
        if makes_far {
            self.check_store()?;
        }
        self.catalogue().read(|state| state.check(command, request)).map(|()| makes_far)
    }

    /// Checks a change, and the store if the change needs it.
    fn prepare(&self, command: &CatalogueCommand, request: Option<RequestId>) -> Result<()> {
        // The nodes have shown that they see the store when its original was declared.
        let is_clone = matches!(command.bare(), CatalogueCommand::Restore { restored, .. } if restored.family.is_some());
        if self.check_change(command, request)? && !is_clone {
            self.use_store(&self.cluster().within(MARKER_TIME))?;
        }
        Ok(())
    }

    /// Chooses the first voters of a new collection. A restore's files are on this node, and a clone has chosen its own.
    fn placed(&self, command: CatalogueCommand) -> Result<CatalogueCommand> {
        let founders = if let CatalogueCommand::Create { spec, .. } = command.bare() {
            let count = spec.shards.min(vicinal_types::limits::SHARDS_MAX);
            self.cluster().founders(spec.replicas, count)?
        } else if let CatalogueCommand::Restore { restored, .. } = command.bare()
            && restored.family.is_none()
        {
            vec![vec![self.node_id()]; restored.shards().len()]
        } else {
            return Ok(command);
        };
        let command = Box::new(command);
        Ok(CatalogueCommand::Cluster(ClusterCommand::Placed { founders, command }))
    }

    /// Waits until every living node has applied a change, so that the caller's next request finds
    /// it anywhere. Only this node must succeed. Strong reads on the others catch up by themselves.
    fn await_nodes(&self, index: u64) -> Result<()> {
        let cluster = self.cluster();
        let (sender, receiver) = mpsc::channel();
        let (peers, timeout) = (&cluster.peers, 2 * cluster.setting(|options| options.election));
        let is_awaited = |node: &_| {
            let report = peers.board.live_report(*node).filter(|_| *node != peers.own());
            report.is_some_and(|it| !it.is_out_of_service && it.serves_catalogue())
        };
        for node in peers.roster().nodes.keys().copied().filter(is_awaited) {
            let sender = mpsc::Sender::<()>::clone(&sender);
            peers.call(node, &Call::AwaitCatalogue { index }, timeout, Box::new(|_| drop(sender)));
        }
        drop(sender);
        let groups = vec![(GroupId::CATALOGUE, Freshness::After(index))];
        let here = self.wait_for(|done| cluster.await_fresh(groups, cluster.patience(), done));
        // It returns when the last call has dropped its sender.
        while self.receive(&receiver).is_ok() {}
        // A node that has removed itself gets no more entries.
        let behind = "the change was made, but this node has not applied it yet";
        match here {
            Err(error) if self.standing() != Standing::Removed => {
                Err(Error::unavailable(behind).caused_by(error))
            }
            Ok(()) | Err(_) => Ok(()),
        }
    }
}
