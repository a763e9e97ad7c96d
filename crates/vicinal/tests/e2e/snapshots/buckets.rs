//! Slips in the settings of a bucket. The bucket is a mock on loopback, and the credentials are
//! static, so that nothing else is asked.

use crate::process::{Server, Starting, vicinal, write_file};
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{SocketAddr, TcpListener};
use std::path::Path;

const SECRET: &str = "not-for-messages";

/// A bucket that answers every request with an empty list, until the tests end.
fn empty_bucket() -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("an address");
    let serve = move || {
        for mut stream in listener.incoming().map_while(Result::ok) {
            let head = BufReader::new(&stream).lines().map_while(Result::ok);
            head.take_while(|line| !line.is_empty()).for_each(drop);
            let answer = "HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n<ListBucketResult/>";
            stream.write_all(answer.as_bytes()).expect("the server reads its answer");
        }
    };
    std::thread::Builder::new().name("bucket".into()).spawn(serve).expect("a thread");
    address
}

/// A server with the right settings for the bucket, and then these.
fn server(directory: &Path, bucket: SocketAddr, changes: &[(&str, &str)]) -> Server {
    let mut command = vicinal(["serve"]);
    command.env_clear().env("VICINAL_STORAGE__DIRECTORY", directory.join("data"));
    command.env("AWS_ENDPOINT", format!("http://{bucket}")).envs([
        ("AWS_ALLOW_HTTP", "true"),
        ("AWS_ACCESS_KEY_ID", "id"),
        ("AWS_SECRET_ACCESS_KEY", SECRET),
        ("VICINAL_SNAPSHOTS__STORE", "s3://bucket/prefix"),
        ("VICINAL_SERVER__ADDRESS", "127.0.0.1:0"),
        ("VICINAL_HTTP__ADDRESS", "127.0.0.1:0"),
        ("VICINAL_STORAGE__DISK_RESERVE_BYTES", "0"),
        ("VICINAL_SEARCH__PROFILE_MACHINE", "false"),
    ]);
    command.envs(changes.iter().copied());
    Starting::new(command).up().expect("the server starts")
}

#[test]
fn a_wrong_variable_of_a_bucket_is_named_37() {
    let (directory, bucket) = (tempfile::tempdir().expect("a directory"), empty_bucket());
    let right = server(directory.path(), bucket, &[]);
    right.run(&["snapshot", "list"]);
    right.stop();
    for (name, value) in [
        ("AWS_ENDPOINT", bucket.to_string()),
        ("AWS_ENDPOINT", String::new()),
        ("AWS_ENDPOINT_URL_S3", format!("http://{bucket} ")),
        ("AWS_ACCESS_KEY_ID", "id\n".to_owned()),
        ("AWS_SECRET_ACCESS_KEY", format!("{SECRET}\n")),
        ("AWS_SESSION_TOKEN", format!("{SECRET}\r\n")),
        ("AWS_REGION", "eu-west-1\n".to_owned()),
        ("AWS_ALLOW_HTTP", "false".to_owned()),
    ] {
        let server = server(directory.path(), bucket, &[(name, value.as_str())]);
        let said = server.fails(&["snapshot", "list"]);
        assert!(said.contains(name) && !said.contains(SECRET), "{name}={value:?}: {said}");
        let log = server.stop().lines.join("\n");
        assert!(!log.contains("panicked") && !log.contains(SECRET), "{name}={value:?}: {log}");
    }
}

#[test]
fn a_server_without_authorities_says_what_to_install_37() {
    let directory = tempfile::tempdir().expect("a directory");
    let (file, folder) = (directory.path().join("none.pem"), tempfile::tempdir().expect("another"));
    write_file(&file, "");
    let [file, folder] = [&*file, folder.path()].map(|path| path.to_str().expect("UTF-8"));
    let none = [("SSL_CERT_FILE", file), ("SSL_CERT_DIR", folder)];
    let server = server(directory.path(), empty_bucket(), &none);
    let said = server.fails(&["snapshot", "list"]);
    assert!(said.contains("ca-certificates") && !said.contains("name a directory"), "{said}");
    server.stop();
}
