//! A data directory with the settings of text indexes, a model of two columns, and a `replace` in the log.

use super::{check_released, kill_and_keep};
use crate::embed::mock::Mock;
use crate::process::{Server, Setup, write_file};
use std::path::Path;

const DECLARATION: &str = "\
collection: notes
id: string
vectors:
  - { name: vector, metric: l2, embed: { model: mini, from: [heading, text] } }
columns:
  - { name: path, type: string }
  - { name: folder, type: string }
  - { name: heading, type: string }
  - { name: text, type: string }
  - { name: start, type: int64 }
texts:
  - name: text
    columns: { heading: 2, text: 1 }
    language: french
    split: products
    symbols: '+#'
    stop_words: { french: [etc] }
    synonyms: [[tv, télé], { nyc: [new york] }]
";

const QUERIES: [&str; 5] = ["securite", "mt1023", "c++", "la tv etc", "heading:nyc OR nyc"];

fn setup(directory: &Path) -> Setup {
    Setup::new(directory)
        .with("MODELS__MINI__URL", Mock::start().url())
        .with("MODELS__MINI__MODEL", "Mini")
}

fn answers(server: &Server) -> String {
    let search = |text| {
        let flags = ["--text", text, "--syntax", "--columns", "**", "--json"];
        let found = server.run(&[&["search", "-c", "notes"], &flags[..]].concat());
        assert_eq!(found.lines().count(), 1, "{text}: {found}");
        found
    };
    QUERIES.map(search).concat()
}

#[test]
fn documents_of_released_versions_give_their_answers() {
    check_released("documents", setup, answers, |_| ());
}

/// Also generates the folder `documents` of a release.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_everything_with_documents_survives_a_kill() {
    let directory = tempfile::tempdir().expect("a directory");
    let [declaration, folder] = ["notes.yaml", "notes"].map(|name| directory.path().join(name));
    let setup = setup(directory.path());
    let server = setup.start();
    write_file(&declaration, DECLARATION);
    server.run(&["apply", "-f", &declaration.display().to_string()]);
    write_file(&folder.join("a.md"), "# La sécurité\n\nLe MT-1023, etc.\n\n# C\n\nPas de C#.");
    for (text, flags) in
        [("La vieille télé", &["--wait-indexed"][..]), ("# New York\n\nLa télé en C++", &[])]
    {
        write_file(&folder.join("b.md"), text);
        server.run(&[&["import", "-c", "notes", &folder.display().to_string()], flags].concat());
    }
    let expected = answers(&server);
    kill_and_keep(server, &setup, "documents", &expected).await;
    assert_eq!(answers(&setup.start()), expected);
}
