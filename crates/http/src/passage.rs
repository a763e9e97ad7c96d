//! A request's way through the gate: its body is read only after its caller was admitted.

use crate::content::{Coding, has_lines, rows_of_lines};
use crate::failure::{Failure, failed};
use crate::handlers::Handlers;
use crate::json::{Parts, before_pass, check_texts};
use crate::messages::UNWATCHED_VALUES_MAX;
use crate::reply::{self, Body, Reply, Response, Work};
use bytes::{Bytes, BytesMut};
use http::header::{ACCEPT, CONTENT_TYPE};
use http::{HeaderMap, HeaderValue, Request, StatusCode};
use http_body::{Body as _, Frame};
use http_body_util::{BodyExt as _, BodyStream, StreamBody};
use sha2::{Digest as _, Sha256};
use std::io::{self, Read as _};
use std::sync::Arc;
use tokio_stream::StreamExt as _;
use tonic::{Code, Status};
use vicinal_gate::{Call, Gate, LONG_BYTES, Metered, Rpc, TEXT_BYTES_MAX, look};
use vicinal_observe::Tag;
use vicinal_service::Answers;
use vicinal_transport::Remote;
use vicinal_transport::status::status;
use vicinal_types::{Error, RequestId, Result};

/// The memory that a value takes in a message that is built from descriptors.
const VALUE_BYTES: usize = 64;

/// An object takes as much as so many values, for the first node of its map.
const OBJECT_VALUES: usize = 12;

/// Such a message then takes at most 256 MiB.
const VALUES_MAX: usize = 4 * 1_024 * 1_024;

/// Reads a request's body, and returns the work that answers it.
pub(crate) type Begin = Box<dyn FnOnce(Call, Bytes) -> Result<Work> + Send>;

/// What a request asks for.
pub(crate) struct Errand {
    pub(crate) rpc: Rpc,
    /// Whether each value of the body takes [`VALUE_BYTES`] while `begin` runs.
    pub(crate) is_dynamic: bool,
    pub(crate) begin: Begin,
}

impl Errand {
    /// One that any caller with valid credentials may ask for.
    pub(crate) fn signed_in(
        begin: impl FnOnce(Call, Bytes) -> Result<Work> + Send + 'static,
    ) -> Self {
        let rpc = Rpc::named("Access.WhoAmI").expect("an RPC of the gate's table");
        Self { rpc, is_dynamic: false, begin: Box::new(begin) }
    }
}

/// The header `Idempotency-Key`, if a request has it.
pub(crate) struct RetryKey(Option<HeaderValue>);

impl RetryKey {
    pub(crate) fn of(headers: &HeaderMap) -> Result<Self> {
        let key = headers.get("idempotency-key").cloned();
        if key.as_ref().is_some_and(HeaderValue::is_empty) {
            return Err(Error::invalid(
                "the header Idempotency-Key is empty; give a new text for each write",
            ));
        }
        Ok(Self(key))
    }

    /// The id of a write. People choose keys like `1`, so each caller, RPC and object has its own.
    pub(crate) fn request_id(&self, call: &Call, object: &[&str]) -> Vec<u8> {
        let Some(key) = &self.0 else { return Vec::new() };
        let caller = call.principal().caller().to_string();
        let names =
            [caller.as_str(), call.record().rpc.name()].into_iter().chain(object.iter().copied());
        let hash =
            names.fold(Sha256::new(), |hash, name| hash.chain_update(name).chain_update([0]));
        hash.chain_update(key).finalize()[..size_of::<RequestId>()].to_vec()
    }
}

/// The gate, the handlers behind it, and the limit of one body.
pub(crate) struct Passage {
    pub(crate) gate: Arc<Gate>,
    pub(crate) handlers: Arc<Handlers>,
    pub(crate) message_bytes: usize,
}

/// A failure, with its HTTP status where the code does not tell it.
struct Refusal(Status, Option<StatusCode>);

impl From<Status> for Refusal {
    fn from(status: Status) -> Self {
        Self(status, None)
    }
}

impl From<Error> for Refusal {
    fn from(error: Error) -> Self {
        status(&error).into()
    }
}

impl Passage {
    /// The errand of an RPC whose message comes as JSON.
    pub(crate) fn call(&self, rpc: Rpc, headers: &HeaderMap) -> Result<Errand> {
        let (handlers, key) = (Arc::clone(&self.handlers), RetryKey::of(headers)?);
        let begin = move |call: Call, text: Bytes| {
            let request_id = key.request_id(&call, &[]);
            handlers.begin(call, &text, &request_id)
        };
        Ok(Errand { rpc, is_dynamic: true, begin: Box::new(begin) })
    }

    pub(crate) async fn pass(
        &self,
        errand: Errand,
        request: Request<Body>,
        remote: Arc<Remote>,
    ) -> Response {
        let (rpc, bytes_max) = (errand.rpc, self.message_bytes);
        let held = self.gate.answer(rpc, request, remote, move |request| {
            Box::pin(async move {
                Ok(serve(errand, request, bytes_max).await.unwrap_or_else(
                    |Refusal(status, code)| {
                        let mut response = status.into_http();
                        response.extensions_mut().insert(code);
                        response
                    },
                ))
            })
        });
        let (mut parts, body) = held.await.into_parts();
        let Some(status) = parts.extensions.remove::<Status>() else {
            if !rpc.is_stream() {
                return Response::from_parts(parts, Body::new(body));
            }
            let data =
                |frame: &Result<Frame<Bytes>, _>| !frame.as_ref().is_ok_and(Frame::is_trailers);
            let lines = StreamBody::new(BodyStream::new(body).filter(data));
            return Response::from_parts(parts, Body::new(lines));
        };
        let mut response = failed(&status);
        if let Some(Some(code)) = parts.extensions.remove::<Option<StatusCode>>() {
            *response.status_mut() = code;
        }
        let is_kept =
            |name: &http::HeaderName| name != CONTENT_TYPE && !name.as_str().starts_with("grpc-");
        for (name, value) in parts.headers.iter().filter(|(name, _)| is_kept(name)) {
            response.headers_mut().insert(name, value.clone());
        }
        response
    }
}

async fn serve(
    errand: Errand,
    request: Request<Metered<Body>>,
    bytes_max: usize,
) -> Result<Response, Refusal> {
    let (mut parts, mut body) = request.into_parts();
    let (call, mut text) = receive(&mut parts, &mut body, bytes_max).await?;
    if parts.method == http::Method::POST && has_lines(&parts.headers) {
        let copy_bytes = text.len();
        body.charge(copy_bytes)?;
        text = rows_of_lines(&text)?.into();
        body.refund(copy_bytes);
    } else if text.trim_ascii_start().is_empty() {
        text = Bytes::from_static(b"{}");
    }
    if text.len() > TEXT_BYTES_MAX {
        check_texts(&text, errand.is_dynamic.then_some("packed"))?;
    }
    let extra_bytes = if errand.is_dynamic { value_count(&text)? * VALUE_BYTES } else { 0 };
    // Half of it stays as the typed message, and counts against what this node lets a request build.
    call.build(extra_bytes / 2)?;
    body.charge(extra_bytes / 2)?;
    // A short text may have many values. Only aside is their reading watched.
    if extra_bytes > UNWATCHED_VALUES_MAX * VALUE_BYTES {
        call.step_aside().await;
    }
    let work = (errand.begin)(call, text);
    body.refund(extra_bytes / 2);
    Ok(match work?.await? {
        Reply::Json { text, has_vectors } => {
            let compresses = !has_vectors && reply::accepts_gzip(&parts.headers);
            reply::compressed("application/json", text, compresses)
        }
        Reply::Whole(response) => response,
        Reply::Lines(lines) => {
            let is_text = parts.headers.get(ACCEPT).is_some_and(|kind| kind == "text/plain");
            let kind = if is_text { "text/plain; charset=utf-8" } else { "application/x-ndjson" };
            reply::typed(kind, lines_body(lines))
        }
    })
}

/// Reads the JSON of a request that the gate has let in, for another door.
///
/// # Errors
/// If it is too long, too slow or no UTF-8, with the status of HTTP where the code does not tell it.
pub async fn receive_json(
    request: Request<Metered<Body>>,
    bytes_max: usize,
) -> Result<(Call, Bytes), (Status, Option<StatusCode>)> {
    let (mut parts, mut body) = request.into_parts();
    let receiving = async {
        let (call, text) = receive(&mut parts, &mut body, bytes_max).await?;
        if text.len() > TEXT_BYTES_MAX {
            check_texts(&text, None)?;
        }
        before_pass(&text).map_err(Error::from)?;
        Ok((call, text))
    };
    receiving.await.map_err(|Refusal(status, code)| (status, code))
}

async fn receive(
    parts: &mut http::request::Parts,
    body: &mut Metered<Body>,
    bytes_max: usize,
) -> Result<(Call, Bytes), Refusal> {
    let text = collect(body, bytes_max).await?;
    let coding = if text.is_empty() { None } else { Coding::of(&parts.headers)? };
    let call = Call::take(&mut parts.extensions)?;
    if text.len() >= LONG_BYTES || coding.is_some() {
        call.step_aside().await;
    }
    let text = as_utf8(match coding {
        Some(coding) => unpacked(text, coding, body, bytes_max)?,
        None => text,
    })?;
    Ok((call, text))
}

async fn collect(body: &mut Metered<Body>, bytes_max: usize) -> Result<Bytes, Refusal> {
    if body.size_hint().lower() > bytes_max as u64 {
        return Err(too_long(bytes_max));
    }
    let mut text = BytesMut::new();
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(broken_off)?;
        let Ok(data) = frame.into_data() else { continue };
        if text.len() + data.len() > bytes_max {
            return Err(too_long(bytes_max));
        }
        text.extend_from_slice(&data);
    }
    Ok(text.freeze())
}

/// From here on the request is charged for the plain body instead of the compressed one.
fn unpacked(
    packed: Bytes,
    coding: Coding,
    body: &Metered<Body>,
    bytes_max: usize,
) -> Result<Bytes, Refusal> {
    let damaged = |error: io::Error| {
        Error::invalid(format!("the body cannot be decompressed as Content-Encoding says: {error}"))
    };
    let (mut reader, mut plain) = (coding.reader(&packed).map_err(damaged)?, Vec::new());
    loop {
        let step =
            (&mut reader).take(LONG_BYTES as u64).read_to_end(&mut plain).map_err(damaged)?;
        if plain.len() > bytes_max {
            return Err(too_long(bytes_max));
        }
        body.charge(step)?;
        look().map_err(Error::from)?;
        if step < LONG_BYTES {
            break;
        }
    }
    body.refund(packed.len());
    drop(reader);
    drop(packed);
    Ok(plain.into())
}

fn too_long(bytes_max: usize) -> Refusal {
    let text = format!(
        "the body is longer than {bytes_max} bytes, the limit of limits.message_bytes; send less at once"
    );
    Refusal(Status::resource_exhausted(text), Some(StatusCode::PAYLOAD_TOO_LARGE))
}

fn broken_off(status: Status) -> Refusal {
    if status.code() == Code::DeadlineExceeded {
        Refusal(status, Some(StatusCode::REQUEST_TIMEOUT))
    } else if status.code() == Code::ResourceExhausted {
        status.into()
    } else {
        Status::invalid_argument("the body broke off, or its chunks are wrong").into()
    }
}

/// The body without a byte order mark.
fn as_utf8(text: Bytes) -> Result<Bytes> {
    match text.trim_ascii_start() {
        [0x1f, 0x8b, ..] | [0x28, 0xb5, 0x2f, 0xfd, ..] => Err(Error::invalid(
            "the body is compressed; say so with `content-encoding: gzip` or `zstd`",
        )),
        [0xef, 0xbb, 0xbf, rest @ ..] => Ok(text.slice_ref(rest)),
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [0, b'{', ..] | [b'{', 0, ..] => {
            Err(Error::invalid("the body is UTF-16; send it as UTF-8"))
        }
        _ => Ok(text),
    }
}

/// Counts the values of a JSON text without building them.
fn value_count(text: &[u8]) -> Result<usize> {
    let Parts { lists, objects, items, .. } = Parts::of(text)?;
    let count = items + OBJECT_VALUES * (objects + lists);
    if count > VALUES_MAX {
        return Err(Error::invalid(format!(
            "the body has {count} values, more than the limit of {VALUES_MAX}, where an object counts as {OBJECT_VALUES}; send vectors as `packed`, or less at once"
        )));
    }
    Ok(count)
}

/// A failure becomes the last line. The trailers tell the gate how the stream has ended.
fn lines_body(lines: Answers<Vec<u8>>) -> Body {
    let (tag, mut ended) = (Tag::current(), None::<Code>);
    let ends = tokio_stream::iter([None, None]);
    let frames = lines.map(Some).chain(ends).map_while(move |line| {
        let frame = match (line, ended) {
            (_, Some(Code::Ok)) => return None,
            (Some(Ok(line)), None) => Frame::data(Bytes::from(line)),
            (Some(Err(error)), None) => {
                let status = tag.during(|| status(&error));
                ended = Some(status.code());
                let line = serde_json::json!({ "error": Failure::of(&status) });
                Frame::data(Bytes::from(reply::to_json(&line)))
            }
            (None, _) | (Some(_), Some(_)) => {
                let code = HeaderValue::from(ended.replace(Code::Ok).unwrap_or(Code::Ok) as i32);
                Frame::trailers(HeaderMap::from_iter([(Status::GRPC_STATUS, code)]))
            }
        };
        Some(Ok::<_, Status>(frame))
    });
    Body::new(StreamBody::new(frames))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn signs_in_texts_are_no_values() {
        let count = |text: &str| value_count(text.as_bytes()).expect("few");
        assert_eq!(count(r#"{"a,{": [1, 2, "\",\\", {}]}"#), 3 + 2 * OBJECT_VALUES);
        assert_eq!(count(r#""open, \"#), 0);
    }

    #[tokio::test]
    async fn failed_stream_ends_with_its_error_and_tells_the_gate() {
        let lines = [Ok(b"1\n".to_vec()), Err(Error::denied("no more")), Ok(b"2\n".to_vec())];
        let all = lines_body(Box::pin(tokio_stream::iter(lines))).collect().await.expect("frames");
        let code = all.trailers().and_then(Status::from_header_map).map(|status| status.code());
        assert_eq!(code, Some(Code::PermissionDenied));
        let text = all.to_bytes();
        let last = text.strip_prefix(b"1\n").and_then(|rest| rest.strip_suffix(b"\n"));
        let line = vicinal_types::parse_json(last.expect("two lines")).expect("one value");
        assert_eq!(line["error"]["code"], "permission_denied");
        assert_eq!(line["error"]["message"], "no more");
        assert_eq!(line["error"]["reason"], "OTHER");
    }
}
