//! The short way through the gate, for a gRPC request whose one message is here already.
//!
//! It has the same checks and the same record as the long way. It only needs no body, no extensions
//! and no response. The calls of a stream take it, and so do most small plain calls.

use super::{Gate, HeldResponse, Verdict, turned_away};
use crate::body::{Response, holding};
use crate::call::{Call, Context};
use crate::floods::Refusal;
use crate::record::Record;
use crate::rpc::Rpc;
use bytes::{Buf as _, Bytes};
use http::HeaderMap;
use std::pin::pin;
use std::sync::Arc;
use tonic::Status;
use vicinal_multiplex::{Answered, Asked, PREFIX_BYTES, Prepared};
use vicinal_observe::Tag;
use vicinal_transport::Remote;
use vicinal_transport::status::{corrected, status};
use vicinal_types::Phase;

/// A request for an RPC that [may be short](Rpc::may_be_short).
pub struct ShortRequest<'a> {
    /// What it calls.
    pub rpc: Rpc,
    /// The connection that it came on.
    pub remote: Arc<Remote>,
    /// Its metadata.
    pub headers: &'a HeaderMap,
    /// Its message, without a prefix.
    pub message: Bytes,
}

/// How such a request has ended.
pub struct Outcome(Result<Passed, Arc<Refusal>>);

struct Passed {
    record: Arc<Record>,
    context: Option<Arc<Context>>,
    /// With its prefix.
    answer: Result<Bytes, Status>,
}

impl Gate {
    /// The refusal of a call on a stream, if it is the excess of a flood. Nothing was built for it yet.
    pub fn excess(&self, rpc: Rpc, remote: &Remote, asked: &Asked<'_>) -> Option<Prepared> {
        let refusal =
            self.enter_flood(rpc, remote, asked.headers, || Some(&asked.message)).err()?;
        Some(refusal.carried.clone())
    }

    /// Lets a request in, and has `handle` make the answer's message with its prefix.
    pub async fn answer_short<F>(
        &self,
        request: ShortRequest<'_>,
        handle: impl FnOnce(Call, Bytes) -> F,
    ) -> Outcome
    where
        F: Future<Output = Result<Bytes, Status>> + Unpin + Send + 'static,
    {
        let ShortRequest { rpc, remote, headers, message } = request;
        let member = match self.enter_flood(rpc, &remote, headers, || Some(&message)) {
            Ok(member) => member,
            Err(refusal) => return Outcome(Err(refusal)),
        };
        let (record, mut context) = (self.begin(rpc, remote, headers), None);
        let answer = {
            let passing = pin!(async {
                let key = self.check_caller(&record, headers).await.map_err(|error| status(&error));
                let admitted = key.and_then(|key| self.context(&record, key, headers));
                record.journal.lap(Phase::Admission);
                let answer = match admitted.map(|admitted| &*context.insert(admitted)) {
                    Ok(context) => match self.receive(context, &message) {
                        Ok(call) => {
                            self.guarded(&context.charge, handle(call, message), |of| of).await
                        }
                        Err(status) => Err(status),
                    },
                    Err(status) => Err(status),
                };
                self.conclude(&record, answer).await
            });
            Tag::new(record.id, rpc.name()).scope(passing).await
        };
        self.leave_flood(member, rpc, answer.failure());
        Outcome(Ok(Passed { record, context, answer }))
    }

    /// Charges a message as its body would.
    fn receive(&self, context: &Arc<Context>, message: &[u8]) -> Result<Call, Status> {
        if message.len() > self.limits.message_bytes {
            let long = Status::out_of_range("the message is too long");
            return Err(corrected(&long, self.limits.message_bytes).unwrap_or(long));
        }
        context.charge.take(PREFIX_BYTES + message.len()).map_err(|error| status(&error))?;
        Ok(Call::received(Arc::clone(context)))
    }

    /// The outcome for a plain call. `reply` puts a message into a response.
    pub fn respond(&self, outcome: Outcome, reply: fn(Bytes) -> Response) -> HeldResponse {
        match outcome.0 {
            Ok(Passed { record, context, answer }) => {
                self.send(record, answer.map_or_else(Status::into_http, reply), context)
            }
            Err(refusal) => turned_away(&refusal),
        }
    }

    /// The outcome for a call on a stream. A client's call has headers only if it fails.
    pub fn answered(&self, outcome: Outcome) -> Answered {
        let Outcome(Ok(Passed { record, context, answer: Ok(mut message) })) = outcome else {
            let headers = self.respond(outcome, |_| Response::default()).into_parts().0.headers;
            return Answered { headers: Some(Box::new(headers)), message: Bytes::new() };
        };
        let mut headers = record.forwarded.is_some().then(Box::default);
        headers
            .iter_mut()
            .for_each(|headers: &mut Box<HeaderMap>| self.tell_work(&record, headers));
        message.advance(PREFIX_BYTES);
        Answered { headers, message: holding(message, &context) }
    }
}

impl Verdict for Result<Bytes, Status> {
    fn failure(&self) -> Option<&Status> {
        self.as_ref().err()
    }

    fn failed(status: Status) -> Self {
        Err(status)
    }
}
