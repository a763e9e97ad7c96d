//! What the build of the client makes of an API that has grown.

#[path = "../../build/released.rs"]
mod released;

use prost_types::source_code_info::Location;
use prost_types::{
    DescriptorProto, EnumDescriptorProto, EnumValueDescriptorProto, FieldDescriptorProto,
    FileDescriptorProto, OneofDescriptorProto, SourceCodeInfo,
};
use released::Released;

const RELEASED: &str = "# A comment.
enum Metric L2 COSINE
message Ask name k
answer Found
oneof Found.value number";

fn message(name: &str, fields: &[(&str, Option<i32>)], oneofs: &[&str]) -> DescriptorProto {
    let field = |&(name, oneof_index): &(&str, _)| FieldDescriptorProto {
        name: Some(name.to_owned()),
        oneof_index,
        ..Default::default()
    };
    let oneof = |name: &&str| OneofDescriptorProto { name: Some(name.to_string()), options: None };
    DescriptorProto {
        name: Some(name.to_owned()),
        field: fields.iter().map(field).collect(),
        oneof_decl: oneofs.iter().map(oneof).collect(),
        ..Default::default()
    }
}

#[test]
fn released_types_keep_their_members_and_new_types_are_named() {
    let value =
        |name: &str| EnumValueDescriptorProto { name: Some(name.into()), ..Default::default() };
    let comment = |(at, text): (i32, &str)| Location {
        path: vec![4, 0, 2, at],
        leading_comments: Some(text.to_owned()),
        ..Default::default()
    };
    let found = [("rows", None), ("number", Some(0)), ("sparse", Some(0)), ("near", Some(1))];
    let mut file = FileDescriptorProto {
        package: Some("v1".to_owned()),
        enum_type: vec![EnumDescriptorProto {
            name: Some("Metric".to_owned()),
            value: ["L2", "BM25", "COSINE"].map(value).into(),
            ..Default::default()
        }],
        message_type: vec![
            message("Ask", &[("name", None), ("tier", Some(0)), ("k", None)], &["_tier"]),
            message("Found", &found, &["value", "place"]),
            message("Text", &[("words", Some(0))], &["form"]),
        ],
        source_code_info: Some(SourceCodeInfo {
            location: (0..).zip(["of name", "of tier", "of k"]).map(comment).collect(),
        }),
        ..Default::default()
    };
    assert_eq!(Released::parse(RELEASED).freeze(&mut file), [".v1.Found.place", ".v1.Text"]);

    let values: Vec<_> = file.enum_type[0].value.iter().map(|value| value.name()).collect();
    assert_eq!(values, ["L2", "COSINE"]);
    let fields =
        |at: usize| file.message_type[at].field.iter().map(|of| of.name()).collect::<Vec<_>>();
    assert_eq!(fields(0), ["name", "k"]);
    assert_eq!(fields(1), ["rows", "number", "near"]);
    assert_eq!(fields(2), ["words"]);
    let comments = file.source_code_info.unwrap().location;
    assert_eq!(comments, [(0, "of name"), (1, "of k")].map(comment));
}
