//! The routes below /debug: profiles in the format of pprof, and the tasks as JSON.

use super::{HttpPort, Life, names_loopback, text};
use ::http::{HeaderMap, HeaderValue, Request, Response, StatusCode, header};
use bytes::Bytes;
use http_body_util::Full;
use hyper::body::Incoming;
use serde_json::{Value, json};
use std::sync::Arc;
use tokio::sync::watch;
use vicinal_api::v1;
use vicinal_gate::Rpc;
use vicinal_observe::Profiler;
use vicinal_service::Service;
use vicinal_types::{Error, Result};

impl HttpPort {
    /// Answers a request that was admitted.
    pub(super) async fn debug(
        &self,
        route: Rpc,
        request: &Request<Incoming>,
    ) -> Result<Response<Full<Bytes>>> {
        let service = serving(&self.life.borrow());
        let service =
            service.ok_or_else(|| Error::unavailable("the server is not ready; see /readyz"))?;
        self.refuse_web_pages(&service, request.headers())?;
        let (body, kind) = if route == Rpc::DEBUG_TASKS {
            (Bytes::from(format!("{:#}\n", tasks_json(&service.tasks()))), "application/json")
        } else {
            let profiler = if route == Rpc::DEBUG_CPU { Profiler::Cpu } else { Profiler::Heap };
            let seconds = seconds(request.uri().query().unwrap_or_default())?;
            (service.sample(profiler, seconds).await?.pprof.into(), "application/octet-stream")
        };
        let mut response = text(StatusCode::OK, body);
        response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static(kind));
        Ok(response)
    }

    /// A page can make a browser call any address, with the password that it remembers. It can also
    /// read the answer if it points its own name at loopback.
    fn refuse_web_pages(&self, service: &Service, headers: &HeaderMap) -> Result<()> {
        let is_from_page = headers.contains_key(header::ORIGIN)
            || headers.get("sec-fetch-site").is_some_and(|site| site != "none");
        if is_from_page {
            return Err(Error::denied("web pages may not call /debug; type the address instead"));
        }
        let is_open = service.auth().is_open()?;
        if is_open && self.config.http.address.ip().is_loopback() && !names_loopback(headers) {
            return Err(Error::denied(
                "a server without users answers /debug only to `localhost` or a loopback address, and the header Host names neither",
            ));
        }
        Ok(())
    }
}

/// Ends the profiles of both ports when the server begins to stop, which would wait for them.
pub(super) async fn end_profiles_at_stop(mut life: watch::Receiver<Life>) {
    let served = life.wait_for(|life| matches!(life, Life::Serving(..))).await;
    let Some(service) = served.ok().and_then(|life| serving(&life)) else { return };
    // A sender that is gone means the same.
    drop(life.wait_for(|life| matches!(life, Life::Stopping(_))).await);
    service.end_profiles();
}

fn serving(life: &Life) -> Option<Arc<Service>> {
    match life {
        Life::Serving(service, ..) => Some(Arc::clone(service)),
        Life::Opening(_) | Life::Entering(_) | Life::Stopping(_) => None,
    }
}

/// The seconds that a query asks for; 0 if it leaves them to the server. Collectors add other
/// parameters, such as `gc`.
fn seconds(query: &str) -> Result<u32> {
    let Some(seconds) = query.split('&').find_map(|pair| pair.strip_prefix("seconds=")) else {
        return Ok(0);
    };
    seconds.parse().ok().filter(|seconds| *seconds > 0).ok_or_else(|| {
        Error::invalid("the parameter `seconds` is a whole number from 1 on: ?seconds=30")
    })
}

fn tasks_json(tasks: &v1::Tasks) -> Value {
    let requests = tasks.requests.iter().map(|of| {
        json!({
            "request_id": of.request_id, "rpc": of.rpc, "database": of.database,
            "collection": of.collection, "after_phase": of.after_phase, "age_us": of.age_us,
        })
    });
    let job =
        |of: &v1::Jobs| json!({"kind": of.kind, "running": of.running, "waiting": of.waiting});
    let queue = |of: &v1::Queue| json!({"name": of.name, "waiting": of.waiting});
    let thread = |of: &v1::Thread| json!({"name": of.name, "state": of.state, "cpu_us": of.cpu_us});
    json!({
        "requests": requests.collect::<Value>(),
        "jobs": tasks.jobs.iter().map(job).collect::<Value>(),
        "queues": tasks.queues.iter().map(queue).collect::<Value>(),
        "threads": tasks.threads.iter().map(thread).collect::<Value>(),
    })
}
