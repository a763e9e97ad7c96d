//! Calls of Milvus' protocol, to Milvus or to our own door.

use crate::address::Address;
use crate::error::{Error, Result, root};
use crate::pages::{CONNECT_TIMEOUT, PAGE_TIMEOUT, patiently, wait};
use crate::proto::common;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use prost::Message;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Identity};
use tonic_prost::ProstCodec;
use vicinal_client::{Client, Code};

/// A collection on one side.
pub(super) struct Side {
    pub(super) link: Link,
    pub(super) database: String,
    pub(super) collection: String,
}

pub(super) enum Link {
    Milvus(Channel, Box<Address>),
    Vicinal(Box<Client>),
}

/// Calls a method for a side's collection, with these further fields. Unless its type is named, the
/// answer is a bare status.
macro_rules! call {
    ($side:expr, $request:ident { $($field:ident $(: $value:expr)?),* } $(=> $answer:ident)?) => {{
        let mut request = api::$request::default();
        (request.db_name, request.collection_name) = ($side.database.clone(), $side.collection.clone());
        let request = api::$request { $($field $(: $value)?,)* ..request };
        $side.call(stringify!($request), request, call!($($answer)?))
    }};
    () => { |status: &common::Status| Some(status.clone()) };
    ($answer:ident) => { |answer: &api::$answer| answer.status.clone() };
}
pub(super) use call;

impl Side {
    pub(super) fn connect(address: &Address) -> Result<Self> {
        let [database, collection] = address.names(["", ""], "[DATABASE/]COLLECTION")?;
        let origin = address.origin(19_530);
        let failed = |error| {
            Error::new(format!(
                "cannot reach {origin}: {}; check the address, and write milvus+https:// for TLS",
                root(&error)
            ))
        };
        let mut endpoint = Endpoint::from_shared(origin.clone()).map_err(failed)?;
        if address.has_tls() {
            let mut tls = match &address.secrets.ca {
                Some(ca) => ClientTlsConfig::new().ca_certificate(Certificate::from_pem(ca)),
                None => ClientTlsConfig::new().with_native_roots(),
            };
            if let Some(both) = &address.secrets.identity {
                tls = tls.identity(Identity::from_pem(both, both));
            }
            endpoint = endpoint.tls_config(tls).map_err(failed)?;
        }
        let channel =
            wait(endpoint.connect_timeout(CONNECT_TIMEOUT).timeout(PAGE_TIMEOUT).connect());
        Ok(Self {
            link: Link::Milvus(channel.map_err(failed)?, Box::new(address.clone())),
            database,
            collection,
        })
    }

    pub(super) fn call<Q: Message + Clone + 'static, A: Message + Clone + Default + 'static>(
        &self,
        name: &str,
        request: Q,
        status_of: fn(&A) -> Option<common::Status>,
    ) -> Result<A> {
        let name = name.trim_end_matches("Request");
        let path = PathAndQuery::try_from(format!("/milvus.proto.milvus.MilvusService/{name}"))
            .map_err(Error::new)?;
        wait(patiently(|| async {
            let answer = self.send(path.clone(), request.clone()).await?;
            let status = status_of(&answer).unwrap_or_default();
            if status.code == 0 && status.error_code == 0 {
                return Ok(answer);
            }
            let who = if matches!(self.link, Link::Milvus(..)) { "Milvus" } else { "Vicinal" };
            let advice = if status.code == 101 { "; call load_collection there first" } else { "" };
            let message = format!("{who} refuses {name}: {}{advice}", status.reason);
            Err(Error { is_passing: status.retriable, ..Error::new(message) })
        }))
    }

    async fn send<Q: Message + Clone + 'static, A: Message + Clone + Default + 'static>(
        &self,
        path: PathAndQuery,
        request: Q,
    ) -> Result<A> {
        let codec = ProstCodec::<Q, A>::default();
        let (channel, address) = match &self.link {
            Link::Vicinal(client) => {
                return Ok(client
                    .method(path, codec)
                    .send(request)
                    .await
                    .map_err(|of| of.error)?);
            }
            Link::Milvus(channel, address) => (channel, address),
        };
        let mut request = tonic::Request::new(request);
        if let Some(key) = &address.secrets.key {
            let token = if address.user.is_empty() {
                key.clone()
            } else {
                format!("{}:{key}", address.user)
            };
            request.metadata_mut().insert(
                "authorization",
                BASE64_STANDARD.encode(token).parse().map_err(Error::new)?,
            );
        }
        if !self.database.is_empty() {
            request.metadata_mut().insert("dbname", self.database.parse().map_err(Error::new)?);
        }
        let mut stub = tonic::client::Grpc::new(channel.clone()).max_decoding_message_size(1 << 30);
        stub.ready().await.map_err(|error| Error::passing(root(&error)))?;
        stub.unary(request, path, codec).await.map(tonic::Response::into_inner).map_err(|status| {
            let is_refused = status.code() == Code::Unauthenticated;
            let advice = if is_refused {
                "; give its token by --from-key-file or VICINAL_FROM_KEY"
            } else {
                ""
            };
            let message = format!("{address}: {}{advice}", address.without_key(status.message()));
            Error { is_passing: status.code() == Code::Unavailable, ..Error::new(message) }
        })
    }
}
