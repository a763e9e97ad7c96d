//! The program hands its release's number to the crates below it, which have none of their own.

use crate::process::{Setup, json_of, write_file};

const RELEASE: &str = env!("CARGO_PKG_VERSION");

#[test]
fn users_see_the_release_wherever_a_version_is_told() {
    let folder = tempfile::tempdir().expect("a directory");
    let setup = Setup::new(folder.path());
    setup.start().stop();
    let noted = setup.data().join("VERSION");
    write_file(&noted, "0.1.0\n");
    let server = setup.start();
    assert_eq!(std::fs::read_to_string(noted).expect("the file"), format!("{RELEASE}\n"));
    assert_eq!(server.run(&["--version"]).trim(), format!("vicinal {RELEASE}"));
    assert_eq!(json_of(&server, &["stats"])["version"], RELEASE);
    assert_eq!(json_of(&server, &["cluster", "status"])["nodes"][0]["version"], RELEASE);
    let (_, metrics) = server.http("/metrics");
    assert!(metrics.contains(&format!("version=\"{RELEASE}\"")), "{metrics}");
}
