//! The console's sign-in: a cookie that scripts cannot read, and that other sites cannot send.

use crate::messages;
use crate::passage::{Errand, Passage};
use crate::reply::{self, Body, Reply, Response};
use http::header::{AUTHORIZATION, COOKIE, ORIGIN, SET_COOKIE};
use http::{HeaderMap, HeaderValue, Method, Request, StatusCode};
use prost::Message as _;
use std::sync::Arc;
use vicinal_access::{COOKIE_LIFE, Caller};
use vicinal_api::v1;
use vicinal_gate::Auth;
use vicinal_transport::Remote;

pub(crate) const PATH: &str = "/v1/session";

pub(crate) const NAME: &str = "vicinal_session";

/// Passes the cookie on as the credentials of a request that has no others.
pub(crate) fn use_cookie(headers: &mut HeaderMap) {
    let lines = headers.get_all(COOKIE).into_iter();
    // Other programs on the same host set cookies too, in any encoding.
    let mut cookies = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    let own =
        cookies.find_map(|of| of.trim_ascii().strip_prefix(NAME.as_bytes())?.strip_prefix(b"="));
    let own = own.and_then(|text| HeaderValue::from_bytes(&[b"Cookie ", text].concat()).ok());
    if let Some(mut credentials) = own {
        credentials.set_sensitive(true);
        headers.entry(AUTHORIZATION).or_insert(credentials);
    }
}

/// Says who calls. A POST also trades the credentials for a cookie.
pub(crate) fn errand(passage: &Passage, request: &Request<Body>, has_tls: bool) -> Errand {
    let (handlers, headers) = (Arc::clone(&passage.handlers), request.headers());
    let given = headers.get(AUTHORIZATION).filter(|_| request.method() == Method::POST).cloned();
    // A proxy may have ended the TLS.
    let is_secure =
        has_tls || headers.get(ORIGIN).is_some_and(|of| of.as_ref().starts_with(b"https:"));
    Errand::signed_in(move |call, _| {
        Ok(Box::pin(async move {
            let caller: v1::WhoAmIResponse = handlers.call(&call, v1::WhoAmIRequest {}).await?;
            let kind = messages::descriptor("WhoAmIResponse");
            let text = messages::decode(kind, &caller.encode_to_vec())?.into();
            let secret = match &given {
                Some(given) => {
                    handlers.service.auth().cookie(call.principal().caller(), given).await?
                }
                None => None,
            };
            let Some(secret) = secret else { return Ok(Reply::Json { text, has_vectors: false }) };
            let cookie = set_cookie(secret.expose(), COOKIE_LIFE.as_secs(), is_secure);
            let mut response = reply::json(text);
            response.headers_mut().insert(SET_COOKIE, cookie);
            Ok(Reply::Whole(response))
        }))
    })
}

/// Ends the request's cookie on all nodes, and has the browser forget it.
pub(crate) async fn end(
    passage: &Passage,
    request: Request<Body>,
    remote: Arc<Remote>,
    has_tls: bool,
) -> Response {
    let mut response = reply::json("{}\n");
    if let Some(cookie) = request.headers().get(AUTHORIZATION).and_then(Auth::own_cookie) {
        let service = Arc::clone(&passage.handlers.service);
        let errand = Errand::signed_in(move |call, _| {
            Ok(Box::pin(async move {
                // An open server has not checked it.
                if !matches!(call.principal().caller(), Caller::Anybody) {
                    service.sign_out(&call, cookie).await?;
                }
                Ok(Reply::of(&serde_json::json!({})))
            }))
        });
        let answer = passage.pass(errand, request, remote).await;
        // The cookie has ended already, or the feature level is too low to note that.
        if ![StatusCode::UNAUTHORIZED, StatusCode::BAD_REQUEST].contains(&answer.status()) {
            response = answer;
        }
    }
    response.headers_mut().insert(SET_COOKIE, set_cookie("", 0, has_tls));
    response
}

fn set_cookie(value: &str, life_s: u64, is_secure: bool) -> HeaderValue {
    let secure = if is_secure { "; Secure" } else { "" };
    let text =
        format!("{NAME}={value}; Path=/; Max-Age={life_s}; HttpOnly; SameSite=Strict{secure}");
    let mut header = HeaderValue::try_from(text).expect("names and tokens fit a header");
    header.set_sensitive(true);
    header
}
