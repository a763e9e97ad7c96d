//! Tells which gRPC requests are alike, without decoding them.

use crate::rpc::Rpc;
use crate::shapes::{Shape, Shapes, Value};
use http::HeaderMap;
use http::header::AUTHORIZATION;
use std::hash::{BuildHasher as _, RandomState};
use std::time::Duration;
use vicinal_multiplex::grpc_timeout;
use vicinal_transport::Remote;

/// Hashes a request's RPC, credentials, database, collection, and the magnitude of its time.
pub(super) struct Likeness {
    /// By the number of the RPC. Only those that wait in queues have them.
    numbers: Vec<Option<Numbers>>,
    /// Its secret keeps a caller from choosing the hash of another.
    hasher: RandomState,
}

/// What is known of a request that is not decoded.
#[derive(Clone, Copy)]
pub(super) struct Glimpse {
    /// The same for all requests that are alike.
    pub(super) hash: u64,
    /// The time that it has, if it names one.
    pub(super) time: Option<Duration>,
}

/// The numbers of a request's fields.
#[derive(Clone, Copy)]
struct Numbers {
    database: u32,
    collection: u32,
    options: u32,
    /// Within the options.
    timeout_ms: u32,
}

impl Likeness {
    pub(super) fn new() -> Self {
        let shapes = Shapes::new(vicinal_api::DESCRIPTORS, &[]);
        let numbers = |rpc: Rpc| {
            let may_flood = rpc.is_ours() && !rpc.is_stream() && !rpc.is_for_operators();
            Numbers::of(&shapes, shapes.request(rpc.name()).filter(|_| may_flood)?)
        };
        Self { numbers: Rpc::all().map(numbers).collect(), hasher: RandomState::new() }
    }

    /// Whether requests of this RPC can be alike.
    pub(super) fn knows(&self, rpc: Rpc) -> bool {
        self.numbers[rpc.number()].is_some()
    }

    /// None if the request is malformed. Of a write, the start of its message will do.
    pub(super) fn of(
        &self,
        rpc: Rpc,
        remote: &Remote,
        headers: &HeaderMap,
        mut message: &[u8],
    ) -> Option<Glimpse> {
        let numbers = self.numbers[rpc.number()]?;
        let (mut database, mut collection, mut timeout_ms) = (&[][..], &[][..], 0);
        while !message.is_empty() {
            let field = Value::next(&mut message);
            if field.is_none() && rpc.writes_rows() {
                break;
            }
            match field? {
                (number, Value::Bytes(name)) if number == numbers.database => database = name,
                (number, Value::Bytes(name)) if number == numbers.collection => collection = name,
                (number, Value::Bytes(options)) if number == numbers.options => {
                    timeout_ms = numbers.timeout_ms(options);
                }
                _ => {}
            }
        }
        let option = (timeout_ms > 0).then(|| Duration::from_millis(timeout_ms));
        let time = [grpc_timeout(headers).ok()?, option].into_iter().flatten().min();
        let magnitude = time.map(|time| time.as_micros().checked_ilog2());
        let caller = (headers.get(AUTHORIZATION), remote.certificate.as_ref().map(|of| &of.names));
        Some(Glimpse {
            hash: self.hasher.hash_one((rpc, caller, database, collection, magnitude)),
            time,
        })
    }
}

impl Numbers {
    fn of(shapes: &Shapes, request: Shape) -> Option<Self> {
        let (options, inside) = shapes.field(request, "options")?;
        Some(Self {
            database: shapes.field(request, "database")?.0,
            collection: shapes.field(request, "collection")?.0,
            options,
            timeout_ms: shapes.field(inside?, "timeout_ms")?.0,
        })
    }

    fn timeout_ms(self, mut options: &[u8]) -> u64 {
        let of_field = |field| match field {
            (number, Value::Varint(value)) if number == self.timeout_ms => Some(value),
            _ => None,
        };
        std::iter::from_fn(|| Value::next(&mut options)).find_map(of_field).unwrap_or(0)
    }
}
