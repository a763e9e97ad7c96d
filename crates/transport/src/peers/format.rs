//! The stored keys of a cluster: the file `PEER` of a node, and the secrets in the catalogue.
//! Both are JSON.

use super::keys::{Fingerprint, PrivateKey, random};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use vicinal_engine::Incarnation;
use vicinal_storage::{FileDisk, read_file, replace_file};
use vicinal_types::{Error, Result};

/// The name of the file in the data directory.
pub const PEER_FILE: &str = "PEER";

/// The keys that a node needs before it has the catalogue.
#[derive(Clone, Serialize, Deserialize)]
pub struct PeerFile {
    /// The node's own key, which never leaves it.
    pub key: PrivateKey,
    /// The incarnation that it applies with. It is stored before the first attempt, so that a
    /// repeated one gets the same number.
    pub applies_as: Option<Incarnation>,
    /// The key of the cluster's authority, if this node has joined.
    pub authority: Option<PrivateKey>,
}

/// The server's text in the catalogue.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Secrets {
    pub authority: PrivateKey,
    /// The key of every node that was ever let in, by its number.
    pub nodes: BTreeMap<u64, Fingerprint>,
    pub(crate) invitations: Vec<Invitation>,
}

/// A token that was handed out.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Invitation {
    #[serde(rename = "seed")]
    pub token: PrivateKey,
    /// Microseconds since 1970.
    pub expires_us: u64,
    /// The key of the node that has used it.
    pub(crate) used_by: Option<Fingerprint>,
}

impl PeerFile {
    /// Draws a new key.
    pub fn fresh() -> Result<Self> {
        Ok(Self { key: PrivateKey(random()?), applies_as: None, authority: None })
    }

    /// Reads the file, if the directory has one.
    pub fn read(directory: &Path) -> Result<Option<Self>> {
        let path = directory.join(PEER_FILE);
        let text = match read_file(&FileDisk, &path) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => {
                let message = format!("{} cannot be read", path.display());
                return Err(Error::unavailable(message).caused_by(error));
            }
        };
        serde_json::from_slice(&text).map(Some).map_err(|_| {
            Error::corrupt(format!(
                "{} is damaged; restore it from a copy, or join again with an empty directory",
                path.display()
            ))
        })
    }

    /// Replaces the file.
    pub fn write(&self, directory: &Path) -> Result<()> {
        let path = directory.join(PEER_FILE);
        let text = serde_json::to_vec(self).expect("numbers are always JSON");
        replace_file(&FileDisk, &path, &text).map_err(|error| {
            Error::unavailable(format!("{} cannot be written", path.display()))
                .caused_by(error.into_source())
        })
    }
}

impl Secrets {
    /// A cluster has none until its first invitation or its second node.
    pub(crate) fn decode(text: &str) -> Result<Option<Self>> {
        let decoded = (!text.is_empty()).then(|| serde_json::from_str(text)).transpose();
        decoded.map_err(|_| Error::corrupt("the cluster's keys in the catalogue cannot be read"))
    }

    pub(crate) fn encode(&self) -> String {
        serde_json::to_string(self).expect("numbers are always JSON")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_forms_stay_readable() {
        let (a, b) = (format!("{:?}", [1; 32]), format!("{:?}", [2; 32]));
        let text = format!(
            r#"{{"authority":{a},"nodes":{{"7":{b}}},"invitations":[{{"seed":{b},"expires_us":9,"used_by":{a}}}]}}"#
        );
        let secrets = Secrets::decode(&text).expect("readable").expect("secrets");
        assert_eq!((secrets.nodes[&7], secrets.invitations[0].expires_us), ([2; 32], 9));
        assert_eq!(secrets.encode(), text.replace(' ', ""));
        assert!(Secrets::decode("").expect("readable").is_none());

        let text = format!(r#"{{"key":{a},"applies_as":null,"authority":{b}}}"#);
        let file: PeerFile = serde_json::from_str(&text).expect("readable");
        assert!(file.key == PrivateKey([1; 32]) && file.authority == Some(PrivateKey([2; 32])));
    }
}
