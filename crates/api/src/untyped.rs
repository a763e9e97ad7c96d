//! A codec for messages of any type, so that tonic's generic code is compiled once for all calls.

use prost::Message;
use prost::bytes::{Buf as _, Bytes};
use tonic::Status;
use tonic::codec::{BufferSettings, Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};

/// Leaves the messages that come as bytes, and lets those that go encode themselves.
#[derive(Debug)]
pub struct Untyped;

/// A message that is to be sent.
pub struct Sent(Box<Encode>);

type Encode = dyn FnOnce(&mut EncodeBuf<'_>) + Send + Sync;

impl Sent {
    /// Its buffer will be sized first, as by [`SizedCodec`](crate::SizedCodec).
    pub fn new(message: impl Message + 'static) -> Self {
        Self(Box::new(move |buffer| {
            buffer.reserve(message.encoded_len());
            message.encode_raw(buffer);
        }))
    }
}

impl Codec for Untyped {
    type Encode = Sent;
    type Decode = Bytes;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for Untyped {
    type Item = Sent;
    type Error = Status;

    fn encode(&mut self, message: Sent, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        message.0(buffer);
        Ok(())
    }
}

impl Decoder for Untyped {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(buffer.copy_to_bytes(buffer.remaining())))
    }

    /// The buffer grows to a message at once, so tonic's 8 KiB only burden the allocator.
    fn buffer_settings(&self) -> BufferSettings {
        BufferSettings::new(1 << 10, 32 << 10)
    }
}
