//! Compiles proto/ with protox, so that no protoc is needed.

use prost::Message as _;
use std::path::Path;

const PROTOS: [&str; 12] = [
    "vicinal/v1/access.proto",
    "vicinal/v1/admin.proto",
    "vicinal/v1/cluster.proto",
    "vicinal/v1/collections.proto",
    "vicinal/v1/filter.proto",
    "vicinal/v1/history.proto",
    "vicinal/v1/rows.proto",
    "vicinal/v1/search.proto",
    "vicinal/v1/snapshots.proto",
    "vicinal/v1/standby.proto",
    "vicinal/v1/store.proto",
    "vicinal/v1/trials.proto",
];

#[expect(clippy::disallowed_methods, reason = "a build script writes generated files")]
fn main() -> Result<(), Box<dyn std::error::Error>> {
    // Read at run time: another checkout that shares the target directory may have compiled this.
    let root = Path::new(&std::env::var("CARGO_MANIFEST_DIR")?).join("../../proto");
    for folder in ["vicinal", "otlp"] {
        println!("cargo::rerun-if-changed={}", root.join(folder).display());
    }
    let descriptors = protox::compile(PROTOS, [&root])?;
    let out = std::path::PathBuf::from(std::env::var("OUT_DIR")?);
    std::fs::write(out.join("vicinal.bin"), descriptors.encode_to_vec())?;
    let messages = || descriptors.file.iter().flat_map(|file| &file.message_type);
    let [one, batch] = ["SearchRequest", "SearchBatchRequest"].map(|name| {
        let fields =
            messages().filter(|message| message.name() == name).flat_map(|message| &message.field);
        Vec::from_iter(fields.map(|field| (field.name(), field.label)))
    });
    let shared = one.iter().filter(|field| batch.contains(field));
    let shared = String::from_iter(shared.map(|(name, _)| format!("{name}: $from.{name}, ")));
    let rule = format!(
        "($from:ident as $to:ident {{ $($own:tt)* }}) => {{ $to {{ {shared} $($own)* }} }}"
    );
    std::fs::write(out.join("shared.rs"), format!("macro_rules! with_shared {{ {rule} }}"))?;
    tonic_prost_build::configure()
        .codec_path("crate::SizedCodec")
        .bytes(".vicinal.v1.Vectors.packed")
        .bytes(".vicinal.v1.MultiVectors.packed")
        .compile_fds(descriptors)?;
    // The calls between nodes stay out of the descriptors, which reflection shows to clients.
    tonic_prost_build::configure()
        .codec_path("crate::SizedCodec")
        .bytes(".vicinal.peer.v1.Payload")
        .build_server(false)
        .compile_fds(protox::compile(["vicinal/peer/v1/peer.proto"], [&root])?)?;
    // Nor are the messages of OTLP ours to show.
    tonic_prost_build::configure()
        .build_client(false)
        .build_server(false)
        .compile_fds(protox::compile(["otlp/trace.proto"], [&root])?)?;
    Ok(())
}
