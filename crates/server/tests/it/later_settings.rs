//! An apply that leaves out a setting which 0.11.0 did not know keeps its value. Otherwise each
//! start of an older program would reset what somebody else has declared.

use crate::serving::{TestServer, docs};
use prost::Message as _;
use prost_types::FileDescriptorSet;
use std::collections::BTreeSet;
use vicinal_api::v1;

type Setting = fn(&mut v1::CollectionSpec);

/// Each field that declarations have gained, with a value that is not its default.
const LATER: &[(&str, Setting)] = &[
    ("CollectionSpec.tier", |spec| spec.set_tier(v1::Tier::Far)),
    ("CollectionSpec.far_above_bytes", |spec| spec.far_above_bytes = Some(1 << 20)),
    ("ScalarColumn.far", |spec| spec.columns[0].far = Some(true)),
    ("VectorColumn.any_metric", |spec| spec.vectors[0].any_metric = Some(true)),
    ("IndexSpec.dimensions", |spec| {
        spec.vectors[0].index = Some(v1::IndexSpec { dimensions: Some(1), ..Default::default() });
    }),
    ("VectorColumn.embed", |spec| {
        spec.vectors[0].embed = Some(v1::Embedding {
            fingerprint: String::new(),
            model: "mini".into(),
            from: "word".into(),
            also_from: Vec::new(),
            own_name: "Mini".into(),
            query_prefix: Some("query: ".into()),
            row_prefix: Some(String::new()),
        });
    }),
    ("CollectionSpec.texts", |spec| spec.texts = crate::serving::worded_docs().texts),
    ("CollectionSpec.sparse", |spec| spec.sparse = crate::serving::worded_docs().sparse),
    ("CollectionSpec.multi", |spec| {
        let (name, metric) = ("tokens".into(), v1::Metric::Cosine.into());
        let column = v1::MultiColumn { name, dimension: 2, metric, ..Default::default() };
        spec.multi = Some(v1::MultiColumns { columns: vec![column] });
    }),
    ("CollectionSpec.scaling", |spec| {
        let column = v1::ScalarColumn {
            name: "org".into(),
            r#type: v1::ScalarType::String.into(),
            ..Default::default()
        };
        spec.columns.push(column);
        spec.scaling = Some(v1::Scaling {
            shard_key: "org".into(),
            auto_split: Some(true),
            split_above_bytes: 1 << 30,
            replication: v1::Replication::Sync.into(),
            sync_wait_ms: 7,
            sync_strict: Some(true),
        });
    }),
];

const RELEASED: &str = include_str!("../../../client/build/released.txt");

/// The fields within declarations that a list of released messages lacks.
fn later_fields(released: &str) -> BTreeSet<String> {
    let files = FileDescriptorSet::decode(vicinal_api::DESCRIPTORS).expect("descriptors").file;
    let messages: Vec<_> = files.iter().flat_map(|file| &file.message_type).collect();
    let (mut waiting, mut seen) = (vec!["CollectionSpec"], BTreeSet::new());
    let mut later = BTreeSet::new();
    while let Some(name) = waiting.pop() {
        let message = messages.iter().find(|of| of.name() == name && seen.insert(name));
        let line = released.lines().find_map(|line| line.strip_prefix(&format!("message {name} ")));
        for field in message.iter().flat_map(|message| &message.field) {
            if line.unwrap_or_default().split(' ').any(|known| known == field.name()) {
                waiting.extend(field.type_name().strip_prefix(".vicinal.v1."));
            } else {
                later.insert(format!("{name}.{}", field.name()));
            }
        }
    }
    later
}

#[test]
fn every_later_setting_has_a_case() {
    let cases: BTreeSet<_> = LATER.iter().map(|(name, _)| name.to_string()).collect();
    assert_eq!(later_fields(RELEASED), cases, "add the new field to LATER");
    let earlier = RELEASED.replace(" flat_below_rows", "");
    assert!(later_fields(&earlier).contains("IndexSpec.flat_below_rows"));
}

#[tokio::test]
async fn an_apply_keeps_the_later_settings_that_it_leaves_out() {
    let store = tempfile::tempdir().expect("a directory");
    let store_path = store.path().display().to_string();
    let server = TestServer::start_with(|config| config.tiering.store = store_path).await;
    // The number of shards is older, and follows the same rule for the programs of 0.1.0.
    let shards: (&str, Setting) = ("CollectionSpec.shards", |spec| spec.shards = 3);
    for &(name, set) in LATER.iter().chain([&shards]) {
        let apply = async |spec| {
            let request = v1::ApplyCollectionRequest { spec: Some(spec), ..Default::default() };
            let applied = server.collections().apply_collection(request).await.expect(name);
            let collection = name.to_owned();
            let request = v1::DescribeCollectionRequest { collection, ..Default::default() };
            let described = server.collections().describe_collection(request).await.expect(name);
            (applied.into_inner().changes, described.into_inner().spec)
        };
        let mut spec = docs(name);
        set(&mut spec);
        let mut earlier = docs(name);
        earlier.columns.extend(spec.columns.iter().skip(earlier.columns.len()).cloned());
        let (_, declared) = apply(spec).await;
        assert_eq!(apply(earlier).await, (Vec::new(), declared), "{name}");
    }
}
