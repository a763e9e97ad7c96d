//! The parsers of settings, files and messages.

use super::link::Stream;
use super::*;
use crate::address::{Secrets, System};
use futures_util::FutureExt as _;
use tokio::io::AsyncWriteExt as _;

fn read(url: &str) -> Result<Settings> {
    let all = [("HOME", "/nonexistent"), ("PGPORT", "7"), ("PGUSER", "app")];
    let variable = |name: &str| Some(all.iter().find(|of| of.0 == name)?.1.to_owned());
    Settings::read(&Address::parse(url, Secrets::default())?, &variable)
}

#[test]
fn settings_are_read_as_by_psql() {
    for (url, key, expected) in [
        ("postgres://db", "port", "7"),
        ("postgres://db:1?port=2", "port", "2"),
        ("postgres://[::1],[::2]:3,%2Frun", "host", "::1,::2,/run"),
        ("postgres://[::1],[::2]:3,%2Frun", "port", ",3,"),
        ("postgres://db/shop?user=a@b", "user", "a@b"),
        ("postgres://a:b@c@db/shop", "password", "b@c"),
        ("postgres://db?sslmode=verify-ca&ssl=true", "sslmode", "verify-ca"),
        ("postgres://db?sslaccept=strict&sslmode=require", "sslmode", "verify-full"),
        ("jdbc:postgresql://db?ssl=true", "sslmode", "verify-full"),
        (r"host = db dbname = 'a \'b\\'", "dbname", r"a 'b\"),
        (r"host=db password=a\ b://", "password", "a b://"),
    ] {
        assert_eq!(read(url).unwrap().get(key), Some(expected), "{url}");
    }
}

#[test]
fn no_error_shows_a_password() {
    for url in [
        "postgres://a:1/secret?b=c@db",
        "postgres://db?password=a&secret=b",
        "host=db password=a secret port=1",
        "host=db password='secret",
        "host=db sslmode= password=secret",
    ] {
        assert!(!read(url).err().unwrap().message.contains("secret"), "{url}");
    }
}

#[test]
fn partitions_are_no_connections() {
    for path in ["host=web/a.parquet", "user=*", "year=2020", "./service=shop"] {
        assert_eq!(System::of(path), None, "{path}");
    }
}

#[test]
fn first_fitting_password_counts() {
    let text = "db:1:*:*:a\\:b\\\\:rest\n\\:\\:1:*:*:*:six\n\\*:*:*:*:star\n*:*:*:app:any\r\n";
    for (host, expected) in [("db", r"a:b\"), ("::1", "six"), ("d", "any")] {
        assert_eq!(files::password(text, [host, "1", "shop", "app"]).unwrap(), expected);
    }
}

#[test]
fn service_ends_at_the_next_heading() {
    let text = "[a]\n# note\n port=1\nport=2\n[b]\nservice=a";
    assert_eq!(files::service(text, "a").unwrap().unwrap()["port"], "1");
    assert!(files::service(text, "b").unwrap_err().message.contains("line 6"));
    assert_eq!(files::service(text, "c").unwrap(), None);
}

#[test]
fn star_is_one_label() {
    let hosts = ["a.DB.test", "a.b.db.test", "db.test"];
    assert_eq!(hosts.map(|host| certificates::name_fits("*.db.test", host)), [true, false, false]);
}

#[test]
fn cancelled_reads_lose_nothing() {
    let (ours, mut theirs) = tokio::io::duplex(64);
    let mut link = Link::new(Stream::new(ours));
    let mut answer = |bytes: &[u8]| {
        for byte in bytes {
            assert!(link.next().now_or_never().is_none());
            theirs.write_u8(*byte).now_or_never().unwrap().unwrap();
        }
        link.next().now_or_never().unwrap()
    };
    assert_eq!(answer(b"N\0\0\0\x04S\0\0\0\x04d\0\0\0\x06ab").unwrap().body, "ab");
    let error = answer(b"E\0\0\0\x12C53300\0Ma\0Hb\0\0").err().unwrap();
    assert_eq!((&*error.message, error.is_passing), ("Postgres says: a; b", true));
    drop(theirs);
    assert!(link.next().now_or_never().unwrap().err().unwrap().is_passing);
}
