//! Finds the node that a command names.

use vicinal_client::Client;
use vicinal_client::proto::{ClusterNode, NodeState};
use vicinal_terminal::failure::Failure;
use vicinal_types::node_name;

/// The number of the node with this number, name or peer address.
pub(super) async fn resolve(client: &Client, given: &str) -> Result<u64, Failure> {
    match given.parse() {
        Ok(number) => Ok(number),
        Err(_) => find(&client.cluster_status().await?.nodes, given).map_err(Failure::new),
    }
}

fn find(nodes: &[ClusterNode], name: &str) -> Result<u64, String> {
    let is_meant = |node: &&ClusterNode| {
        !name.is_empty() && (node.peer_address == name || node_name(&node.peer_address) == name)
    };
    let describe = |node: &&ClusterNode| {
        let state = if node.state() == NodeState::Away { " (away)" } else { "" };
        format!("{} at {}{state}", node.node_id, node.peer_address)
    };
    let meant: Vec<_> = nodes.iter().filter(is_meant).collect();
    match meant.as_slice() {
        [node] => Ok(node.node_id),
        [] => Err(format!("no node is called `{name}`; `vicinal cluster status` shows the names")),
        several => {
            let choices = Vec::from_iter(several.iter().map(describe)).join(", ");
            Err(format!("several nodes are called `{name}`; give the number of one: {choices}"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_counts_only_if_one_node_has_it() {
        let addresses = ["node-2:1", "db.east.test:1", "db.west.test:1", "[fe80::1]:1", ""];
        let mut nodes = vec![ClusterNode::default(); addresses.len()];
        for (index, node) in nodes.iter_mut().enumerate() {
            node.node_id = index as u64 + 1;
            node.peer_address = addresses[index].into();
        }
        assert_eq!(find(&nodes, "node-2"), Ok(1));
        assert_eq!(find(&nodes, "db.west.test:1"), Ok(3));
        let refusal = find(&nodes, "db").expect_err("two have it");
        assert!(refusal.ends_with("2 at db.east.test:1, 3 at db.west.test:1"), "{refusal}");
        for name in ["node", "[fe80", ""] {
            assert!(find(&nodes, name).expect_err("none has it").starts_with("no node"));
        }
    }
}
