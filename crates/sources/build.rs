//! Compiles those messages of proto/milvus that an import uses.

/// How their names begin.
const USED: &str = "AlterCollectionRequest CreateCollection CreateIndex CreatePartition \
    DescribeCollection DescribeIndex HasCollection BoolResponse IndexDescription Insert \
    LoadCollection MutationResult QueryRe ShowPartitions";

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let root = std::path::Path::new(&std::env::var("CARGO_MANIFEST_DIR")?).join("../../proto");
    println!("cargo::rerun-if-changed={}", root.join("milvus").display());
    let mut all = protox::compile(["milvus/milvus.proto"], [&root])?;
    for file in all.file.iter_mut().filter(|file| file.name() == "milvus/milvus.proto") {
        file.message_type.retain(|of| USED.split(' ').any(|used| of.name().starts_with(used)));
        file.source_code_info = None;
    }
    Ok(prost_build::Config::new().include_file("packages.rs").compile_fds(all)?)
}
