//! The table of all RPCs.

/// An RPC of ours as metrics and logs name it, or any other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Rpc(&'static str);

/// Paths and names of the RPCs; a test holds it against the descriptors.
const RPCS: [(&str, &str); 32] = [
    ("/vicinal.v1.Search/Search", "Search.Search"),
    ("/vicinal.v1.Search/SearchBatch", "Search.SearchBatch"),
    ("/vicinal.v1.Search/Explain", "Search.Explain"),
    ("/vicinal.v1.Rows/Insert", "Rows.Insert"),
    ("/vicinal.v1.Rows/Upsert", "Rows.Upsert"),
    ("/vicinal.v1.Rows/Update", "Rows.Update"),
    ("/vicinal.v1.Rows/Delete", "Rows.Delete"),
    ("/vicinal.v1.Rows/Get", "Rows.Get"),
    ("/vicinal.v1.Rows/Count", "Rows.Count"),
    ("/vicinal.v1.Rows/Scroll", "Rows.Scroll"),
    ("/vicinal.v1.Rows/Export", "Rows.Export"),
    ("/vicinal.v1.Rows/Aggregate", "Rows.Aggregate"),
    ("/vicinal.v1.Rows/Flush", "Rows.Flush"),
    ("/vicinal.v1.Collections/CreateCollection", "Collections.CreateCollection"),
    ("/vicinal.v1.Collections/ApplyCollection", "Collections.ApplyCollection"),
    ("/vicinal.v1.Collections/DescribeCollection", "Collections.DescribeCollection"),
    ("/vicinal.v1.Collections/ListCollections", "Collections.ListCollections"),
    ("/vicinal.v1.Collections/DropCollection", "Collections.DropCollection"),
    ("/vicinal.v1.Collections/AddColumn", "Collections.AddColumn"),
    ("/vicinal.v1.Collections/DropColumn", "Collections.DropColumn"),
    ("/vicinal.v1.Collections/SetAlias", "Collections.SetAlias"),
    ("/vicinal.v1.Collections/DropAlias", "Collections.DropAlias"),
    ("/vicinal.v1.Collections/ListAliases", "Collections.ListAliases"),
    ("/vicinal.v1.Admin/Stats", "Admin.Stats"),
    ("/vicinal.v1.Snapshots/CreateSnapshot", "Snapshots.CreateSnapshot"),
    ("/vicinal.v1.Snapshots/ListSnapshots", "Snapshots.ListSnapshots"),
    ("/vicinal.v1.Snapshots/RestoreSnapshot", "Snapshots.RestoreSnapshot"),
    ("/vicinal.v1.Snapshots/VerifySnapshot", "Snapshots.VerifySnapshot"),
    ("/vicinal.v1.Snapshots/DeleteSnapshot", "Snapshots.DeleteSnapshot"),
    ("/vicinal.v1.Trials/StartTrial", "Trials.StartTrial"),
    ("/vicinal.v1.Trials/GetTrial", "Trials.GetTrial"),
    ("/vicinal.v1.Trials/CancelTrial", "Trials.CancelTrial"),
];

impl Rpc {
    /// Health, reflection, and what does not exist.
    pub(crate) const OTHER: Self = Self("other");

    /// The RPC of a path.
    pub(crate) fn of(path: &str) -> Self {
        let found = RPCS.iter().find(|(known, _)| *known == path);
        found.map_or(Self::OTHER, |&(_, name)| Self(name))
    }

    /// `Service.Method`.
    pub(crate) fn name(self) -> &'static str {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use prost::Message as _;
    use prost_types::FileDescriptorSet;
    use std::collections::BTreeSet;

    #[test]
    fn every_rpc_of_the_descriptors_has_a_name_and_no_other_has() {
        let files = FileDescriptorSet::decode(vicinal_api::DESCRIPTORS).expect("descriptors").file;
        let mut declared = BTreeSet::new();
        for file in files {
            for service in &file.service {
                for method in &service.method {
                    let names = (file.package(), service.name(), method.name());
                    declared.insert(format!("/{}.{}/{}", names.0, names.1, names.2));
                }
            }
        }
        let known = RPCS.map(|(path, _)| path.to_owned());
        assert_eq!(declared, BTreeSet::from(known));
        assert_eq!(Rpc::of("/vicinal.v1.Rows/Get").name(), "Rows.Get");
        assert_eq!(Rpc::of("/grpc.health.v1.Health/Check"), Rpc::OTHER);
    }
}
