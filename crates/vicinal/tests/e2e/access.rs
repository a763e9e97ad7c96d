//! Users, keys and TLS from the command line, across restarts, and without leaks.

#![expect(clippy::unwrap_used, reason = "a failure in a helper is a failure of its test")]

mod certificates;
mod tenants;

use crate::process::{Server, Setup, names, until, vicinal, write_file};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

const PLANTED: &str = "pLaNtEdpLaNtEdpLaNtEdpLaNtEdpLaNtEdpLaNtEd00";

/// Runs commands in a folder and keeps everything that they print, but for new keys.
struct Desk {
    folder: tempfile::TempDir,
    printed: String,
}

impl Desk {
    fn new() -> Self {
        Self { folder: tempfile::tempdir().expect("a directory"), printed: String::new() }
    }

    fn put(&self, name: &str, text: impl AsRef<[u8]>) -> String {
        let path = self.folder.path().join(name);
        write_file(&path, text);
        path.display().to_string()
    }

    /// Checks that the output has `expected`. It starts with `error: ` if the command must fail.
    #[track_caller]
    fn check(&mut self, mut command: Command, line: &str, expected: &str) -> String {
        let output =
            command.args(line.split(' ')).current_dir(self.folder.path()).output().unwrap();
        let [out, err] =
            [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
        let failure = expected.strip_prefix("error: ");
        assert_eq!(output.status.success(), failure.is_none(), "{line}: {out}{err}");
        assert!(format!("{out}{err}").contains(failure.unwrap_or(expected)), "{line}: {out}{err}");
        self.printed.extend([if out.starts_with("vk_") { "" } else { &out }, &err]);
        out
    }

    /// Writes a self-signed certificate and its key, and returns the key.
    fn certify(&self) -> String {
        let made = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
        self.put("tls.pem", made.cert.pem());
        self.put("tls.key", made.signing_key.serialize_pem());
        made.signing_key.serialize_pem()
    }
}

fn with_key(server: &Server, key: &str) -> Command {
    let mut command = server.command(&[]);
    command.env("VICINAL_KEY", key);
    command
}

/// A server with TLS and tokens that logs and audits all it can.
fn talkative(desk: &Desk, key_set: &str) -> Setup {
    Setup::new(desk.folder.path())
        .with("LOG__LEVEL", "trace")
        .with("SERVER__TLS__CERTIFICATE", desk.folder.path().join("tls.pem").display())
        .with("SERVER__TLS__KEY", desk.folder.path().join("tls.key").display())
        .with("AUTH__JWT__KEYS_FILE", desk.put("jwks.json", key_set))
        .with("AUTH__JWT__ISSUER", "idp")
        .with("AUTH__JWT__AUDIENCE", "db")
        .with("AUDIT__READS", r#"["*"]"#)
        .with("AUDIT__WRITES", r#"["*"]"#)
}

fn offline() -> Command {
    vicinal([""; 0])
}

fn all_files(path: &Path) -> String {
    if path.is_dir() {
        return names(path).iter().map(|name| all_files(&path.join(name))).collect();
    }
    String::from_utf8_lossy(&std::fs::read(path).unwrap()).into_owned()
}

#[test]
fn the_past_needs_todays_right_to_manage_its_name_71() {
    let mut desk = Desk::new();
    let server = Setup::new(desk.folder.path()).start();
    desk.put("rows.csv", "id,vector\n1,[0 1]\n2,[1 1]\n");
    let root = desk.check(server.command(&[]), "keys create root --role admin", "");
    let mut check =
        |key: &str, line: &str, says: &str| desk.check(with_key(&server, key), line, says);
    for line in ["import -c docs rows.csv", "clone -c docs --into gone", "drop -c gone -y"] {
        check(&root, line, "");
    }
    let grants = ["w write --on *", "r write --on docs --rows id=1", "m manage --on docs"];
    let [writer, ruled, manager] = grants.map(|grant| {
        check(&root, &format!("roles grant {grant}"), "");
        check(&root, &format!("keys create {0} --role {0}", &grant[..1]), "")
    });
    for line in ["history", "undo --since 1h", "clone --into b", "undrop", "erase -y", "verify"] {
        for (key, name) in [(&writer, "docs"), (&ruled, "docs"), (&manager, "gone")] {
            check(key, &format!("{line} -c {name}"), "error: manage");
        }
    }
    check(&manager, "clone -c docs --into other", "error: manage");
    check(&manager, "drop -c docs -y", "");
    check(&manager, "undrop -c gone --into docs", "error: manage");
    let kept: serde_json::Value = check(&root, "history -c gone --json", "").parse().unwrap();
    check(&manager, &format!("undrop -c docs --id {}", kept["drops"][0]["id"]), "error: ");
    assert!(!check(&manager, "history", "docs").contains("gone"));
    check(&root, "roles grant m manage --on gone", "");
    check(&root, "roles revoke m manage --on docs", "");
    assert!(!check(&manager, "history", "gone").contains("docs"));
    check(&manager, "undrop -c docs", "error: manage");
    check(&manager, "undrop -c gone", "2 rows");
}

#[test]
fn a_mistyped_collection_is_answered_only_with_names_that_the_caller_sees_74() {
    let mut desk = Desk::new();
    let server = Setup::new(desk.folder.path()).start();
    desk.put("rows.csv", "id,vector\n1,[0 1]\n");
    let root = desk.check(server.command(&[]), "keys create root --role admin", "");
    let mut check =
        |key: &str, line: &str, says: &str| desk.check(with_key(&server, key), line, says);
    check(&root, "import -c words rows.csv", "");
    for line in ["count -c wrods", "search -c WORDS --id 1", "history -c word"] {
        check(&root, line, "error: did you mean `words`?");
    }
    check(&root, "count -c other", "error: create it first");
    check(&root, "roles grant r read --on wrods", "");
    let reader = check(&root, "keys create r --role r", "");
    check(&reader, "count -c wrods", "error: `default`; create it first\n");
    check(&root, "roles grant r read --on words", "");
    check(&reader, "count -c wrods", "error: did you mean `words`?");
}

#[test]
fn access_survives_a_kill_and_a_reset_lets_the_owner_back_in() {
    let mut desk = Desk::new();
    let setup = Setup::new(desk.folder.path());
    let server = setup.start();
    let root = desk.check(server.command(&[]), "keys create root --role admin", "only now");
    desk.check(
        with_key(&server, &root),
        "roles grant t WRITE --on docs --rows id={claim_n}",
        "default/docs",
    );
    let old = desk.check(
        with_key(&server, &root),
        "keys create t --role t --claim n=7 --expires-in 9d",
        "",
    );
    let new = desk.check(with_key(&server, &root), "keys rotate t --overlap 0", "");
    let utf16 = format!("\u{feff}{}\r\n", new.trim());
    desk.put("t.key", utf16.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>());
    desk.check(offline(), "users reset --data-dir data", "error: is in use");
    server.kill();
    let catalogue = all_files(&setup.data().join("groups/0"));
    assert!(
        catalogue.contains(r#"{"feature":"users, keys and roles","since":"0.8.0"}"#),
        "older releases must refuse it"
    );
    let spare = desk.check(offline(), "users reset --data-dir data", "next start");
    let server = setup.start();
    desk.check(server.command(&[]), "list", "error: needs credentials");
    desk.check(with_key(&server, &old), "list", "error: rotated");
    desk.check(with_key(&server, &root), "whoami --key-file t.key", "key:t n=7");
    desk.check(with_key(&server, &spare), "roles list --json", r#""rows":"id={claim_n}""#);
    desk.check(with_key(&server, &spare), "roles revoke t write --on docs", "revoked");
    desk.check(with_key(&server, &new), "list", "error: lacks the right `read`");
    desk.check(offline(), "audit verify --data-dir data", "last hash");
    server.stop();
    desk.check(offline(), "verify --data-dir data", "");
    desk.check(offline(), "users reset --data-dir data --remove-all", "next start");
    let server = setup.start();
    desk.check(server.command(&[]), "whoami", "anybody");
    server.stop();
    let file = format!("data/audit/{}", names(&setup.data().join("audit"))[0]);
    desk.put(&file, all_files(&desk.folder.path().join(&file)).replacen("root", "toor", 1));
    desk.check(offline(), "audit verify --data-dir data", "error: line 1: the line was changed");
}

#[test]
fn planted_secrets_turn_up_nowhere() {
    let mut desk = Desk::new();
    let tls_key = desk.certify();
    let key_set = format!(r#"{{"keys":[{{"kty":"oct","k":"{PLANTED}"}}]}}"#);
    let setup = talkative(&desk, &key_set);
    let mut logs = setup.clone().with("SERVER__TLS__KEY", &tls_key).refused().lines;
    logs.extend(setup.clone().with("AUTH__JWT__KEYS_FILE", &key_set).refused().lines);
    logs.extend(setup.clone().with("AUTH__REQUIRED", "always").start().stop().lines);
    let key_file = setup.data().join("admin.key");
    assert_eq!(key_file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    let (root, server) = (all_files(&key_file), setup.start());
    write_file(&key_file, "moved away");
    desk.put("jwks.json", &key_set[..key_set.len() - 4]);
    desk.put("password", PLANTED);
    desk.put("docs.yaml", "collection: docs\nvectors: [{name: v, dimension: 2, metric: l2}]\ncolumns: [{name: word, type: string}]");
    desk.certify();
    server.hang_up();
    until("the reload", || server.http("/metrics").1.contains("auth.jwt.keys_file").then_some(()));
    for (key, line, expected) in [
        (root.as_str(), "apply -f docs.yaml", ""),
        (&root, "users create ada --role reader --new-password-file password", "created"),
        ("", "whoami --user ada --password-file password", "user:ada"),
        ("", &format!("list --user {PLANTED} --password-file password"), "error: is wrong"),
        (&format!("vk_{PLANTED}"), "list", "error: mistyped"),
        (&format!("{PLANTED}.{PLANTED}.{PLANTED}"), "list", "error: no known form"),
        (&root, &format!("keys drop {}", root.trim()), "error: not the key itself"),
        (&root, &format!("list --key-file {}", root.trim()), "error: in the place of a file"),
        (&root, &format!("search -c docs --vector 1,2 --filter word='{PLANTED}'"), ""),
        (&root, "describe -c docs --json", "docs"),
        (&root, "users list --json", "ada"),
        (&root, "keys list --json", "admin"),
        (&root, "list --help", "VICINAL_KEY"),
    ] {
        desk.check(with_key(&server, key), &format!("{line} --ca tls.pem"), expected);
    }
    desk.put("store.yaml", format!("snapshots: {{store: 's3://id:{PLANTED}@bucket/a'}}"));
    desk.check(offline(), "serve --check -c store.yaml", "s3://bucket/a");
    let (printed, metrics) = (desk.printed.clone(), server.http("/metrics").1);
    // The error of a wrong filter quotes it, but only to the caller who sent it.
    desk.check(
        with_key(&server, &root),
        &format!("count --ca tls.pem -c docs --filter x='{PLANTED}'"),
        "error: ",
    );
    logs.extend(server.stop().lines);
    for text in [printed, metrics, logs.join("\n"), all_files(setup.data())] {
        // The last two are the password as the header `authorization` carries it.
        for secret in
            ["pLaNtEd", &root[20..50], tls_key.lines().nth(2).unwrap(), "YWRhOnBMYU50", "cExhTnRF"]
        {
            assert_eq!(text.lines().find(|line| line.contains(secret)), None);
        }
    }
}
