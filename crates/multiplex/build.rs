//! Compiles the messages of the stream.

use std::path::Path;

const PROTO: &str = "vicinal/multiplex/v1/multiplex.proto";

fn main() -> Result<(), Box<dyn std::error::Error>> {
    // Read at run time: another checkout that shares the target directory may have compiled this.
    let root = Path::new(&std::env::var("CARGO_MANIFEST_DIR")?).join("../../proto");
    println!("cargo::rerun-if-changed={}", root.join(PROTO).display());
    Ok(prost_build::Config::new().bytes(["."]).compile_fds(protox::compile([PROTO], [&root])?)?)
}
