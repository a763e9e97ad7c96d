//! `gs://`, against a mock of the XML API of Google Cloud Storage that is written from its documents.
//!
//! The emulator `gcp-storage-emulator` has no listing, delete or upload in parts for that API.

use super::scripted::{Request, Scripted, head, owned};
use crate::refused;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use url::form_urlencoded;
use vicinal_storage::{Objects as _, check_objects};
use vicinal_store::{ObjectsOptions, PART_BYTES};
use vicinal_types::{Cancel, ErrorKind};

/// The least size of any part but the last.
const PART_BYTES_MIN: usize = 5 << 20;

/// A listing may end its page wherever it likes.
const PAGE_OBJECTS: usize = 2;

/// The bucket `test`.
#[derive(Default)]
struct Bucket {
    objects: BTreeMap<String, Vec<u8>>,
    /// The parts of unfinished uploads, by their objects and numbers.
    uploads: BTreeMap<String, BTreeMap<u32, Vec<u8>>>,
}

type Query = BTreeMap<String, String>;

fn reply(status: u16, headers: &str, body: impl AsRef<[u8]>) -> Vec<u8> {
    let usual = "last-modified: Thu, 01 Jan 2026 00:00:00 GMT\r\nx-goog-generation: 1\r\n";
    let body = body.as_ref();
    [head(status, &[usual, headers].concat(), body.len()).as_bytes(), body].concat()
}

fn error(status: u16, code: &str) -> Vec<u8> {
    let details = "<Details>ada@shop.iam.gserviceaccount.com</Details>";
    reply(status, "", format!("<Error><Code>{code}</Code>{details}</Error>"))
}

impl Bucket {
    fn answer(&mut self, request: Request) -> Vec<u8> {
        let words = Vec::from_iter(request.line.split(' '));
        let (path, query) = words[1].split_once('?').unwrap_or((words[1], ""));
        let query: Query = form_urlencoded::parse(query.as_bytes()).into_owned().collect();
        let path: String = form_urlencoded::parse(path.as_bytes()).map(|(all, _)| all).collect();
        if request.header("authorization") != Some("Bearer right") {
            return error(403, "AccessDenied");
        }
        let Some(name) = path.strip_prefix("/test") else { return error(404, "NoSuchBucket") };
        let name = name.trim_start_matches('/').to_owned();
        match words[0] {
            "POST" if query.contains_key("uploads") => {
                self.uploads.insert(name, BTreeMap::new());
                reply(200, "", super::BEGUN)
            }
            method if query.contains_key("uploadId") => {
                self.go_on(method, name, &query, &request.body)
            }
            "GET" if name.is_empty() => self.list(&query),
            "GET" => self.get(&name, request.header("range")),
            // If-None-Match counts only for reads.
            "PUT"
                if request.header("x-goog-if-generation-match") == Some("0")
                    && self.objects.contains_key(&name) =>
            {
                error(412, "PreconditionFailed")
            }
            "PUT" => {
                self.objects.insert(name, request.body);
                reply(200, "", "")
            }
            "DELETE" if self.objects.remove(&name).is_some() => reply(204, "", ""),
            "DELETE" => error(404, "NoSuchKey"),
            _ => error(405, "MethodNotAllowed"),
        }
    }

    /// A step of an upload in parts.
    fn go_on(&mut self, method: &str, name: String, query: &Query, body: &[u8]) -> Vec<u8> {
        let Some(parts) = self.uploads.get_mut(&name) else { return error(404, "NoSuchUpload") };
        if method == "PUT" {
            parts.insert(query["partNumber"].parse().expect("a number"), body.to_vec());
            return reply(200, "", "");
        }
        let parts = Vec::from_iter(self.uploads.remove(&name).expect("it is there").into_values());
        if method == "DELETE" {
            return reply(204, "", "");
        }
        if parts.iter().rev().skip(1).any(|part| part.len() < PART_BYTES_MIN) {
            return error(400, "EntityTooSmall");
        }
        self.objects.insert(name, parts.concat());
        reply(200, "", super::DONE)
    }

    fn get(&self, name: &str, range: Option<&str>) -> Vec<u8> {
        let Some(whole) = self.objects.get(name) else { return error(404, "NoSuchKey") };
        let Some((first, last)) = range.and_then(|of| of.strip_prefix("bytes=")?.split_once('-'))
        else {
            return reply(200, "", whole);
        };
        let [first, last] = [first, last].map(|digits| digits.parse::<usize>().expect("a number"));
        let (len, last) = (whole.len(), last.min(whole.len() - 1));
        if first >= len {
            return error(416, "InvalidRange");
        }
        reply(206, &format!("content-range: bytes {first}-{last}/{len}\r\n"), &whole[first..=last])
    }

    fn list(&self, query: &Query) -> Vec<u8> {
        let value = |name: &str| query.get(name).map_or("", String::as_str);
        let is_wanted =
            |name: &str| name.starts_with(value("prefix")) && name > value("continuation-token");
        let page = self.objects.iter().filter(|(name, _)| is_wanted(name)).take(PAGE_OBJECTS);
        let (page, mut text) = (Vec::from_iter(page), String::new());
        for (name, bytes) in &page {
            text += &format!("<Contents><Key>{name}</Key><Size>{}</Size>", bytes.len());
            text += "<LastModified>2026-01-01T00:00:00.000Z</LastModified></Contents>";
        }
        if let Some((last, _)) = page.get(PAGE_OBJECTS - 1) {
            text += &format!("<NextContinuationToken>{last}</NextContinuationToken>");
        }
        reply(200, "", format!("<ListBucketResult>{text}</ListBucketResult>"))
    }
}

#[test]
fn google_keeps_the_contract() {
    let bucket = Mutex::new(Bucket::default());
    let mut server = Scripted::serving(move |request| Some(bucket.lock().answer(request)));
    let mut open = |url: &str, token: &str| {
        let variables = owned(&[
            ("GOOGLE_BASE_URL", &server.endpoint),
            ("GOOGLE_ALLOW_HTTP", "true"),
            ("GOOGLE_BEARER_TOKEN", token),
        ]);
        server.options = ObjectsOptions { variables, ..ObjectsOptions::new(url) };
        server.open()
    };
    check_objects(&open("gs://test/contract", "right"), PART_BYTES * 2 + 5);
    let never = Cancel::never();
    refused(open("gs://none/a", "right").get("a", &never), ErrorKind::Denied, "NoSuchBucket");
    let denied = open("gs://test/contract", "wrong").get("ranges/a", &never);
    assert!(denied.as_ref().is_err_and(|error| !error.to_string().contains("ada@")));
    refused(denied, ErrorKind::Denied, "403 AccessDenied");
    assert_eq!(server.count("POST /test/contract%2Franges%2Fa?uploadId="), 1);
}
