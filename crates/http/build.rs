//! Lists the console's files, so that the program holds them.

use std::fmt::Write as _;
use std::path::Path;

/// The endings of the files that are served, with their content types.
const TYPES: [(&str, &str); 4] = [
    ("html", "text/html; charset=utf-8"),
    ("js", "text/javascript; charset=utf-8"),
    ("css", "text/css; charset=utf-8"),
    ("svg", "image/svg+xml"),
];

#[expect(clippy::disallowed_methods, reason = "a build script writes generated files")]
fn main() -> Result<(), Box<dyn std::error::Error>> {
    // Read at run time: another checkout that shares the target directory may have compiled this.
    let root = Path::new(&std::env::var("CARGO_MANIFEST_DIR")?).join("console");
    println!("cargo::rerun-if-changed=console");
    let mut list = String::from("&[\n");
    for entry in walkdir::WalkDir::new(&root).sort_by_file_name() {
        let path = entry?.into_path();
        let ending = path.extension().unwrap_or_default();
        if let Some((_, kind)) = TYPES.iter().find(|(known, _)| ending == *known) {
            let name = path.strip_prefix(&root)?.display().to_string();
            let source = format!("concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/console/\", {name:?})");
            writeln!(list, "({name:?}, {kind:?}, include_bytes!({source})),")?;
        }
    }
    std::fs::write(Path::new(&std::env::var("OUT_DIR")?).join("console.rs"), list + "]")?;
    Ok(())
}
