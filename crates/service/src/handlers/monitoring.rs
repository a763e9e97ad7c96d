//! Windows, slow requests and profiles, of this node or of all.

use super::Service;
use prost::Message;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use vicinal_api::v1;
use vicinal_gate::{Call, SLOW_ENTRIES_MAX, Stretches, add_node, fill_percentiles};
use vicinal_types::{Error, NodeId, Result};

/// How long another node may take before it is named as silent.
const PATIENCE: Duration = Duration::from_secs(1);

/// The answers of the nodes that were asked.
pub(super) struct Gathered<A> {
    /// By node.
    pub(super) answers: Vec<(NodeId, A)>,
    pub(super) silent: Vec<v1::SilentNode>,
}

impl Service {
    /// Watches the node until the task is aborted.
    pub async fn keep_watch(self: Arc<Self>) {
        let (monitor, profiles) =
            (Arc::clone(&self.monitor).run(), Arc::clone(&self).keep_profiles());
        tokio::join!(monitor, profiles, Arc::clone(&self).keep_backups(), self.keep_examining());
    }

    /// Sends the traces that wait, when the last request has ended.
    pub async fn send_last_traces(&self) {
        self.monitor.send_last_traces().await;
    }

    /// What the node works on now.
    pub fn tasks(&self) -> v1::Tasks {
        self.monitor.tasks()
    }

    pub(crate) async fn windows(
        &self,
        call: &Call,
        request: v1::WindowsRequest,
    ) -> Result<v1::WindowsResponse> {
        let stretches = match call.forwarded() {
            Some(_) => Stretches::fixed(&request),
            None => Stretches::asked(&request, self.local.clock.unix_micros() / 1_000_000)?,
        };
        let (monitor, cancel) = (Arc::clone(&self.monitor), self.local.cancel(call, 0));
        let own = self.local.blocking(call, &cancel, move |engine, _| {
            let nodes = vec![v1::NodeWindows {
                node_id: engine.node_id().0,
                windows: monitor.windows(stretches),
            }];
            Ok(v1::WindowsResponse { nodes, ..Default::default() })
        });
        let Gathered { answers, silent } = self
            .gather(call, request.node_id, "/vicinal.v1.Admin/Windows", stretches.request(), own)
            .await?;
        let mut nodes: Vec<_> = answers.into_iter().flat_map(|(_, answer)| answer.nodes).collect();
        if call.forwarded().is_some() {
            return self.local.fits(v1::WindowsResponse { nodes, ..Default::default() });
        }
        let mut total = stretches.empty();
        for node in &mut nodes {
            total.iter_mut().zip(&node.windows).for_each(|(sum, window)| add_node(sum, window));
            node.windows.iter_mut().for_each(fill_percentiles);
        }
        total.iter_mut().for_each(fill_percentiles);
        self.local.fits(v1::WindowsResponse { total, nodes, silent })
    }

    pub(crate) async fn slow(
        &self,
        call: &Call,
        request: v1::SlowRequest,
    ) -> Result<v1::SlowResponse> {
        let limit = if request.limit == 0 { SLOW_ENTRIES_MAX } else { request.limit as usize };
        let (monitor, cancel) = (Arc::clone(&self.monitor), self.local.cancel(call, 0));
        let own = self.local.blocking(call, &cancel, move |_, _| {
            Ok(v1::SlowResponse { entries: monitor.slow(limit), silent: Vec::new() })
        });
        let Gathered { answers, silent } =
            self.gather(call, request.node_id, "/vicinal.v1.Admin/Slow", request, own).await?;
        let mut entries: Vec<_> =
            answers.into_iter().flat_map(|(_, answer)| answer.entries).collect();
        entries.sort_by_key(|entry| std::cmp::Reverse(entry.start_unix_us + entry.took_us));
        entries.truncate(limit);
        self.local.fits(v1::SlowResponse { entries, silent })
    }

    pub(crate) async fn profile(
        &self,
        call: &Call,
        request: v1::ProfileRequest,
    ) -> Result<v1::ProfileResponse> {
        match self.nodes_meant(call, request.node_id)?[..] {
            [node] if node != self.local.engine.node_id() && request.node_id != 0 => {
                self.router.ask(call, node, "/vicinal.v1.Admin/Profile", request).await
            }
            _ => self.own_profile(call, request).await,
        }
    }

    /// Asks the nodes that a request means, all at once. `own` is this node's answer.
    pub(super) async fn gather<Q: Message + Clone + 'static, A: Message + Default + 'static>(
        &self,
        call: &Call,
        node_id: u64,
        path: &'static str,
        request: Q,
        own: impl Future<Output = Result<A>>,
    ) -> Result<Gathered<A>> {
        let (here, nodes, mut others) =
            (self.local.engine.node_id(), self.nodes_meant(call, node_id)?, JoinSet::new());
        for node in nodes.iter().copied().filter(|node| *node != here) {
            let answer =
                tokio::time::timeout(PATIENCE, self.router.ask(call, node, path, request.clone()));
            others.spawn(async move { (node, answer.await) });
        }
        let mut gathered = Gathered { answers: Vec::new(), silent: Vec::new() };
        if nodes.contains(&here) {
            gathered.answers.push((here, own.await?));
        }
        for (node, answer) in others.join_all().await {
            let late =
                |_| Err(Error::unavailable(format!("node {node} did not answer within a second")));
            match answer.unwrap_or_else(late) {
                Ok(answer) => gathered.answers.push((node, answer)),
                Err(error) => gathered
                    .silent
                    .push(v1::SilentNode { node_id: node.0, reason: error.to_string() }),
            }
        }
        gathered.answers.sort_by_key(|(node, _)| *node);
        gathered.silent.sort_by_key(|node| node.node_id);
        Ok(gathered)
    }

    /// The node of this number, or all for 0. A forwarded request means this one.
    fn nodes_meant(&self, call: &Call, node_id: u64) -> Result<Vec<NodeId>> {
        let mut nodes = vec![self.local.engine.node_id()];
        if call.forwarded().is_some() {
            return Ok(nodes);
        }
        nodes.extend(self.local.engine.known_nodes().iter().map(|known| known.node));
        nodes.sort_unstable();
        nodes.dedup();
        match node_id {
            0 => Ok(nodes),
            _ if nodes.contains(&NodeId(node_id)) => Ok(vec![NodeId(node_id)]),
            _ => {
                let all: Vec<_> = nodes.iter().map(ToString::to_string).collect();
                Err(Error::not_found(format!(
                    "there is no node {node_id}; the nodes are {}",
                    all.join(", ")
                )))
            }
        }
    }
}
