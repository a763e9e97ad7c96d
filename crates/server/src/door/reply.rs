//! An answer of one message. tonic would send it as a stream, through a buffer of 8 KiB, which costs a
//! small answer twice the work.

use bytes::{BufMut as _, Bytes};
use http::HeaderValue;
use http::header::CONTENT_TYPE;
use http_body::{Body, Frame};
use prost::Message;
use std::pin::Pin;
use std::task::{Context, Poll};
use tonic::Status;
use vicinal_gate::Response;
use vicinal_multiplex::{PREFIX_BYTES, ok_trailers};
use vicinal_types::{Error, Result};

/// What a body has yet to send.
enum Rest {
    Message(Bytes),
    Trailers,
    Nothing,
}

/// Encodes an answer behind its prefix.
pub(super) fn framed(answer: &impl Message, bytes_max: usize) -> Result<Bytes> {
    let mut bytes = prefixed(answer.encoded_len(), bytes_max)?;
    answer.encode_raw(&mut bytes);
    Ok(bytes.into())
}

/// The response that sends a [`framed`] answer.
pub(super) fn reply(message: Bytes) -> Response {
    let mut response = Response::new(tonic::body::Body::new(Rest::Message(message)));
    response
        .headers_mut()
        .insert(CONTENT_TYPE, const { HeaderValue::from_static("application/grpc") });
    response
}

/// The prefix of a message, with room for it.
fn prefixed(length: usize, max: usize) -> Result<Vec<u8>> {
    let told = u32::try_from(length).ok().filter(|_| length <= max).ok_or_else(|| {
        Error::exhausted(format!(
            "the answer has {length} bytes, more than the {max} of limits.message_bytes; ask for less"
        ))
    })?;
    let mut bytes = Vec::with_capacity(PREFIX_BYTES + length);
    bytes.put_u8(0);
    bytes.put_u32(told);
    Ok(bytes)
}

impl Body for Rest {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        Poll::Ready(match std::mem::replace(&mut *self, Self::Nothing) {
            Self::Message(message) => {
                *self = Self::Trailers;
                Some(Ok(Frame::data(message)))
            }
            Self::Trailers => Some(Ok(Frame::trailers(ok_trailers()))),
            Self::Nothing => None,
        })
    }

    fn is_end_stream(&self) -> bool {
        matches!(self, Self::Nothing)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_api::v1::CountResponse;
    use vicinal_types::ErrorKind;

    #[test]
    fn an_answer_may_be_as_long_as_the_limit() {
        let answer = CountResponse { rows: 300, ..Default::default() };
        assert_eq!(framed(&answer, 3).expect("it fits")[..], [0, 0, 0, 0, 3, 8, 172, 2]);
        assert_eq!(framed(&answer, 2).expect_err("too long").kind(), ErrorKind::Exhausted);
    }
}
