//! The names by which people know nodes.

/// The name of the node with this peer address: the first label of its host, or the whole address
/// if that has no host name. It never looks like a node's number. Two nodes may have the same name.
///
/// ```
/// use vicinal_types::node_name;
///
/// assert_eq!(node_name("db-1.db-peers.shop.svc:7880"), "db-1");
/// assert_eq!(node_name("10.0.0.1:7880"), "10.0.0.1:7880");
/// ```
pub fn node_name(peer_address: &str) -> &str {
    let label = peer_address.split(['.', ':']).next().unwrap_or_default();
    let is_numeric = label.starts_with('[') || label.bytes().all(|byte| byte.is_ascii_digit());
    if is_numeric { peer_address } else { label }
}
