//! Our reduced protocol and its tables, against lists taken from the descriptors of pymilvus 3.0.5.

use prost::Message as _;
use prost_types::{DescriptorProto, FileDescriptorSet, MethodDescriptorProto};
use std::collections::BTreeSet;
use vicinal_gate::Rpc;
use vicinal_milvus::proto::DESCRIPTORS;
use vicinal_milvus::{Tier, rpcs};

fn message(name: &str) -> DescriptorProto {
    let files = FileDescriptorSet::decode(DESCRIPTORS).unwrap().file;
    files
        .into_iter()
        .flat_map(|file| file.message_type)
        .find(|message| message.name() == name)
        .unwrap()
}

pub(crate) fn methods() -> Vec<MethodDescriptorProto> {
    let files = FileDescriptorSet::decode(DESCRIPTORS).unwrap().file;
    files.into_iter().flat_map(|file| file.service).flat_map(|service| service.method).collect()
}

/// The type of a method's request.
pub(crate) fn request_of(method: &MethodDescriptorProto) -> DescriptorProto {
    message(method.input_type().rsplit('.').next().unwrap())
}

#[test]
fn fields_have_the_numbers_of_milvus() {
    for (name, fields) in
        include_str!("numbers.txt").lines().filter_map(|line| line.split_once(": "))
    {
        let ours = message(name).field;
        let ours: BTreeSet<_> =
            ours.iter().map(|field| format!("{}={}", field.name(), field.number())).collect();
        assert_eq!(ours, fields.split(' ').map(str::to_owned).collect(), "{name}");
    }
}

#[test]
fn every_rpc_of_milvus_has_one_tier() {
    let mut ours: Vec<_> = rpcs().map(|(name, _)| name).collect();
    ours.sort_unstable();
    assert_eq!(ours, include_str!("rpcs.txt").lines().collect::<Vec<_>>());
}

#[test]
fn tiers_proto_and_gate_name_the_same_rpcs() {
    let served = rpcs().filter(|(_, tier)| !matches!(tier, Tier::Missing(_)));
    let served: BTreeSet<_> = served.map(|(name, _)| name.to_owned()).collect();
    assert_eq!(served, methods().iter().map(|method| method.name().to_owned()).collect());
    let rows = Rpc::all().filter_map(|rpc| rpc.name().strip_prefix("Milvus."));
    assert_eq!(served, rows.filter(|name| *name != "Other").map(str::to_owned).collect());
}

#[test]
fn every_answer_has_its_status_where_the_door_puts_it() {
    for method in
        methods().iter().filter(|method| !method.output_type().ends_with(".common.Status"))
    {
        let fields = message(method.output_type().rsplit('.').next().unwrap()).field;
        let status = fields.iter().find(|field| field.type_name().ends_with(".common.Status"));
        let expected = if method.name() == "GetComponentStates" { 3 } else { 1 };
        assert_eq!(status.map(|field| field.number()), Some(expected), "{}", method.name());
    }
}
