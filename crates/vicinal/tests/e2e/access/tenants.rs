//! An admin who sets up tenants, and tenants who import and export.

use super::Desk;
use crate::process::{Server, Setup, until};
use std::io::{Read as _, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::process::{Command, Stdio};

/// A server with the rows 1 of tenant `a` and 2 of `b`, and the files `root.key` and `a.key`.
struct Shop {
    server: Server,
    desk: Desk,
}

impl Shop {
    fn open() -> Self {
        let mut desk = Desk::new();
        let server = Setup::new(desk.folder.path()).start();
        desk.put("docs.csv", "id,tenant,vector\n1,a,\"[1,0]\"\n2,b,\"[0,1]\"\n");
        desk.check(server.command(&[]), "import -c docs docs.csv", "");
        let root = desk.check(server.command(&[]), "keys create root --role admin", "");
        desk.put("root.key", root);
        let mut shop = Self { server, desk };
        shop.run("root", "roles grant tenant write --on docs --rows tenant={claim_tenant}", "");
        let key = shop.run("root", "keys create a --role tenant --claim tenant=a", "");
        shop.desk.put("a.key", key);
        shop
    }

    fn command(&self, key: &str) -> Command {
        let mut command = self.server.command(&[]);
        command.env("VICINAL_KEY_FILE", format!("{key}.key")).current_dir(self.desk.folder.path());
        command
    }

    #[track_caller]
    fn run(&mut self, key: &str, line: &str, expected: &str) -> String {
        self.desk.check(self.command(key), line, expected)
    }
}

#[test]
fn a_tenants_import_loses_no_row_to_hidden_ids() {
    let mut shop = Shop::open();
    shop.desk.put("new.csv", "tenant,vector\na,\"[5,5]\"\n");
    shop.desk.put("own.csv", "id,tenant,vector\n2,a,\"[5,5]\"\n");
    shop.run("root", "import -c docs --append new.csv", "--first-id 3 ");
    shop.desk.put("b.csv", "id,tenant,vector\n4,b,\"[5,5]\"\n");
    shop.run("root", "import -c docs b.csv", "rows 1");
    shop.run("a", "import -c docs --append new.csv", "rows 1");
    assert_eq!(shop.run("a", "count -c docs", "").trim(), "3");
    shop.run("a", "import -c docs own.csv", "error: id 2 of collection `docs` belongs to a row");
    shop.run("a", "import -c docs --first-id 2 new.csv", "error: use --append");
    shop.run("a", "import -c docs --upsert own.csv", "error: 1 rows were not written");
}

#[test]
fn a_tenant_is_told_how_to_update_from_its_own_export() {
    let mut shop = Shop::open();
    shop.run("a", "export -c docs own.csv", "");
    shop.run("a", "import -c docs --update own.csv", "error: --leave-out tenant");
    shop.run("a", "import -c docs --update own.csv --leave-out tenant", "updated 1");
}

#[test]
fn a_grant_says_which_rule_it_replaces() {
    let mut shop = Shop::open();
    let (all, rule) = ("roles grant tenant write --on docs", "--rows tenant={claim_tenant}");
    shop.run(
        "root",
        all,
        "all rows; before: rows where tenant={claim_tenant}\nwarning: the row rule",
    );
    shop.run(
        "root",
        &format!("{all} {rule}"),
        "rows where tenant={claim_tenant}; before: all rows",
    );
    for (answer, rows) in [("no", "1"), ("yes", "2")] {
        // `script` gives the command a terminal.
        let (plain, mut script) = (shop.command("root"), Command::new("script"));
        script.envs(plain.get_envs().filter_map(|(name, value)| Some((name, value?))));
        let line = format!("'{}' {all}", plain.get_program().display());
        script.args(["-qec", &line, "/dev/null"]).current_dir(shop.desk.folder.path());
        let mut child = script.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let mut input = child.stdin.take().unwrap();
        writeln!(input, "{answer}").unwrap();
        let output = child.wait_with_output().unwrap();
        assert!(String::from_utf8_lossy(&output.stdout).contains("Type yes:"), "{output:?}");
        assert_eq!(shop.run("a", "count -c docs", "").trim(), rows);
    }
    shop.run("root", &format!("{all} {rule}"), "");
    shop.desk.printed.clear();
    shop.run("root", &format!("{all} --all-rows"), "all rows; before: rows where");
    assert!(!shop.desk.printed.contains("warning"), "{}", shop.desk.printed);
}

#[test]
fn mistakes_in_rules_and_claims_show_at_once() {
    let mut shop = Shop::open();
    assert!(!shop.desk.printed.contains("warning"), "{}", shop.desk.printed);
    let root = std::fs::read_to_string(shop.desk.folder.path().join("root.key")).unwrap();
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let client = vicinal_client::Client::builder().key(root);
        client
            .connect(&shop.server.address())
            .await
            .unwrap()
            .set_alias("now", "docs")
            .await
            .unwrap();
    });
    for (line, expected) in [
        ("roles grant r read --on docs --rows tenant='{claim_tenant}'", "error: plain text"),
        ("roles grant r read --on docs --rows tenat={claim_tenant}", "no column `tenat`"),
        ("roles grant r read --on * --rows tenant=1", "does not fit `default/docs`"),
        ("roles grant r read --on dosc", "there is no collection `default/dosc`"),
        ("roles grant r read --on shop/*", "database `shop` has no collections"),
        ("roles grant r read --on now", "is an alias"),
        ("keys create n --role tenant --claim tenant=1001", r#"--claim tenant='"1001"'"#),
        ("keys update n --claim tenat=a", "no row rule of key `n` uses its claim `tenat`"),
        ("users create u --role tenant --certificate-name u", "lacks the claim `tenant`"),
        ("roles grant tenant read --on docs --rows id={claim_tenant}", "requests of key `a`"),
        ("users update u --certificate-name=", "cannot sign in"),
    ] {
        shop.run("root", line, expected);
    }
}

#[test]
fn a_key_is_rotated_into_its_own_file() {
    let mut shop = Shop::open();
    shop.run(
        "root",
        "keys rotate root --overlap 0 --out absent/root.key",
        "error: absent/root.key",
    );
    shop.run("root", "keys rotate nobody --out root.key", "error: no key `nobody`");
    assert_eq!(shop.run("root", "keys rotate root --overlap 0 --out root.key", "root.key"), "");
    shop.run("root", "keys create b --role reader --out b.key --json", r#""file":"#);
    shop.run("b", "whoami", "key:b");
    let mode = shop.desk.folder.path().join("root.key").metadata().unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
}

#[test]
fn an_import_reads_its_key_file_again() {
    let mut shop = Shop::open();
    let rows: String = (10..310).map(|id| format!("{id},a,\"[1,1]\"\n")).collect();
    shop.desk.put("more.csv", format!("id,tenant,vector\n{rows}"));
    let line = "import -c docs more.csv --rate 100 --batch-rows 10";
    let import = shop.command("a").args(line.split(' ')).stdout(Stdio::null()).spawn();
    until("the first rows", || (shop.run("a", "count -c docs", "").trim() != "1").then_some(()));
    let new = shop.run("root", "keys rotate a --overlap 1h", "for up to 3600 more seconds");
    vicinal_storage::replace_file(
        &vicinal_storage::FileDisk,
        &shop.desk.folder.path().join("a.key"),
        new.as_bytes(),
    )
    .unwrap();
    // A second rotation ends the first secret.
    shop.run("root", "keys rotate a --overlap 1h", "");
    assert!(import.unwrap().wait().unwrap().success());
    assert_eq!(shop.run("a", "count -c docs", "").trim(), "301");
}

#[test]
fn an_export_fails_when_its_key_is_dropped() {
    let mut shop = Shop::open();
    let text = "x".repeat(20_000);
    let rows: String = (0..2_000).map(|id| format!("{id},{text},\"[1,1]\"\n")).collect();
    shop.desk.put("big.csv", format!("id,text,vector\n{rows}"));
    shop.run("root", "import -c big big.csv", "");
    shop.run("root", "keys update a --role reader", "");
    let mut export = shop.command("a");
    export.args("export -c big - --format csv".split(' '));
    let mut export = export.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    export.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    shop.run("root", "keys drop a", "");
    let output = export.wait_with_output().unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && error.contains("dropped"), "{error}");
}
