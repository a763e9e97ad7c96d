//! The rules of the tree that a program can check; CONTRIBUTING.md says why.
//!
//! A rule is a pure function over a path and a text, tested with a bad example;
//! the tests here run the rules over the tree and list all offenders with a word
//! on how to mend them.

mod circles;
mod documents;
mod homes;
mod identities;
mod layers;
mod manifests;
mod modules;
mod offence;
mod reference;
mod scripts;
mod shape;
mod source;
mod systems;
mod tree;
mod tuples;
mod words;

use offence::{Offence, assert_none};
use tree::Tree;

/// Runs a rule over every Rust file of the tree.
fn check_rust(rule: impl Fn(&str, &str) -> Vec<Offence>) {
    check_files(|path| path.ends_with(".rs"), rule);
}

/// Runs a rule over the text files of the tree that are chosen.
fn check_files(chosen: impl Fn(&str) -> bool, rule: impl Fn(&str, &str) -> Vec<Offence>) {
    let tree = Tree::read();
    let files = tree.files().filter(|(path, _)| chosen(path));
    assert_none(files.flat_map(|(path, text)| rule(path, text)).collect());
}

#[test]
fn every_dependency_is_an_arrow_of_the_table() {
    assert_none(layers::wrong_arrows(&layers::metadata()));
}

#[test]
fn protobuf_is_known_to_api_client_and_server_only() {
    assert_none(layers::wire_crates_elsewhere(&layers::metadata()));
}

#[test]
fn every_heavy_dependency_has_one_home() {
    let metadata = layers::metadata();
    let mut offences = homes::away_from_home(&metadata);
    offences.extend(homes::empty_homes(&metadata));
    assert_none(offences);
}

#[test]
fn every_crate_takes_the_lints_of_the_workspace() {
    check_files(|path| path.ends_with("/Cargo.toml"), layers::own_lints);
}

#[test]
fn only_the_program_and_the_clients_bear_the_release() {
    check_files(|path| path.ends_with("/Cargo.toml"), manifests::needless_release);
    check_rust(manifests::own_version);
}

#[test]
fn no_unit_test_is_in_a_crate_that_runs_none() {
    assert_none(manifests::unrun_tests(&Vec::from_iter(Tree::read().files())));
}

#[test]
fn every_dependency_is_used_and_has_its_reason() {
    let tree = Tree::read();
    let declared = documents::workspace_dependencies(tree.text("Cargo.toml"));
    let used = layers::used_dependencies(&layers::metadata());
    let mut offences = documents::unreasoned(&declared);
    offences.extend(documents::unused(&declared, &used));
    assert_none(offences);
}

#[test]
fn the_shipped_program_is_linked_at_the_highest_level() {
    let tree = Tree::read();
    let levels =
        tree.text("Cargo.toml").split("\n[").find(|it| it.starts_with("profile.dist.package"));
    assert!(levels.expect("the section").lines().any(|line| line == "vicinal = { opt-level = 3 }"));
}

#[test]
fn files_are_at_most_600_lines() {
    check_rust(shape::long_file);
}

#[test]
fn functions_are_at_most_60_lines() {
    check_rust(shape::long_functions);
}

#[test]
fn no_function_takes_a_tuple() {
    check_rust(tuples::tuple_parameters);
}

#[test]
fn every_file_begins_with_its_doc() {
    check_rust(shape::no_doc);
}

#[test]
fn every_file_is_referenced_by_a_mod() {
    let tree = Tree::read();
    let roots = layers::target_roots(&layers::metadata());
    let files: Vec<_> = tree.files().filter(|(path, _)| path.ends_with(".rs")).collect();
    assert_none(modules::unreferenced(&roots, &files));
}

#[test]
fn modules_form_no_circle() {
    assert_none(circles::circles(Tree::read().files()));
}

#[test]
fn no_module_is_a_grab_bag() {
    check_rust(modules::grab_bags);
}

#[test]
fn secrets_have_a_type_that_does_not_print() {
    check_rust(words::bare_secrets);
}

#[test]
fn no_identity_depends_on_the_compiler() {
    check_rust(identities::hashed_debug);
    check_rust(identities::default_hashers);
}

#[test]
fn no_statement_asserts_nothing() {
    check_rust(words::idle_matches);
}

#[test]
fn no_test_is_ignored_and_nothing_is_left_to_do() {
    check_rust(words::unfinished);
    check_files(|path| !path.ends_with(".md"), words::notes_without_issue);
}

#[test]
fn async_is_in_server_client_and_the_binary_only() {
    check_rust(words::async_elsewhere);
}

#[test]
fn unsafe_is_where_architecture_allows_it() {
    check_rust(words::unsafe_elsewhere);
}

#[test]
fn what_only_linux_has_is_in_its_module() {
    check_rust(systems::only_linux);
}

#[test]
fn no_path_of_somebodys_machine_is_in_the_tree() {
    let private = words::private_folders(&tree::root());
    check_files(|_| true, |path, text| words::machine_paths(path, text, &private));
}

#[test]
fn paths_in_documents_exist() {
    let root = tree::root();
    check_files(
        |path| path.ends_with(".md"),
        |path, text| documents::missing_paths(path, text, &|path| root.join(path).exists()),
    );
}

#[test]
fn linked_headings_exist() {
    let root = tree::root();
    let read = |path: &str| tree::read_text(&root.join(path));
    check_files(
        |path| path.ends_with(".md"),
        |path, text| documents::missing_headings(path, text, &read),
    );
}

#[test]
fn every_page_of_the_manual_is_listed() {
    let tree = Tree::read();
    check_files(
        |path| path.starts_with("docs/") && path.ends_with(".md") && path != "docs/README.md",
        |path, text| match documents::is_redirect(text) {
            true => Vec::new(),
            false => documents::unlisted_page(path, tree.text("docs/README.md")),
        },
    );
}

#[test]
fn nothing_leads_to_a_page_that_has_moved() {
    let tree = Tree::read();
    let pages = tree.files().filter(|(path, _)| path.starts_with("docs/"));
    let moved = pages.filter(|(_, text)| documents::is_redirect(text)).map(|(path, _)| path);
    let moved = Vec::from_iter(moved);
    check_files(|_| true, |path, text| documents::old_addresses(path, text, &moved));
}

#[test]
fn no_page_names_a_release() {
    let tree = Tree::read();
    let releases = words::releases(tree.text("CHANGELOG.md"));
    check_files(
        |path| path.ends_with(".md") && path != "CHANGELOG.md",
        |path, text| words::named_releases(path, text, &releases),
    );
}

/// `UPDATE=1` writes the pages.
#[test]
fn reference_of_calls_and_settings_is_fresh() {
    let tree = Tree::read();
    let protos = tree.files().filter(|(path, _)| path.starts_with("proto/vicinal/v1/"));
    let rights = tree.files().find(|(path, _)| path.ends_with("/src/rpc.rs")).expect("rpc.rs").1;
    let calls = reference::calls::page(protos.map(|(_, text)| text), rights);
    let settings = reference::settings::page(tree.text("configs/vicinal.yaml"));
    let pages = [("docs/reference/calls.md", calls), ("docs/reference/settings.md", settings)];
    for (path, made) in pages {
        if std::env::var_os("UPDATE").is_some() {
            tree::write(path, &made);
        } else {
            assert_none(reference::stale_page(path, tree.text(path), &made));
        }
    }
}

#[test]
fn rust_examples_of_documents_are_compiled() {
    let tree = Tree::read();
    let client = tree.text("crates/client/src/lib.rs");
    check_files(
        |path| path.ends_with(".md"),
        |path, text| documents::foreign_examples(path, text, client),
    );
}

/// `UPDATE=1` writes the new hash; CHANGELOG.md then says in words what changed.
#[test]
fn hash_of_the_api_is_recorded() {
    let (tree, path) = (Tree::read(), "tests/tidy/api.hash");
    let hash = documents::proto_hash(tree.files().filter(|(path, _)| path.ends_with(".proto")));
    if std::env::var_os("UPDATE").is_some() {
        tree::write(path, &format!("{hash}\n"));
    } else {
        assert_none(documents::stale_hash(path, tree.text(path), &hash));
    }
}

#[test]
fn scripts_are_valid_bash() {
    let tree = Tree::read();
    let scripts = tree.files().filter(|(path, _)| scripts::is_script(path));
    assert_none(scripts.flat_map(|(path, text)| scripts::invalid(path, text)).collect());
}
