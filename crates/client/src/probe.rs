//! Requests that an older server must not get, since it ignores the fields that it does not know.

use crate::connect::Client;
use crate::error::Result;
use crate::link::Link;
use crate::proto;
use std::sync::atomic::Ordering;
use tonic::{Code, Request, Response, Status};

/// With these, a server shows that it knows a call.
const UNDERSTOOD: [Code; 4] =
    [Code::NotFound, Code::InvalidArgument, Code::FailedPrecondition, Code::PermissionDenied];

/// What a request needs of the server. A call shows each. A server has the earlier ones too.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Feature {
    Words,
    Scaling,
    Ranking,
    Pages,
    WholePages,
}

/// The feature level of [`Feature::Pages`].
const PAGES_LEVEL: u32 = 16;

/// That of [`Feature::WholePages`].
const WHOLE_PAGES_LEVEL: u32 = 18;

impl Feature {
    /// Says what to do about a server that lacks the call.
    pub(crate) fn explained(self, status: Status) -> Status {
        if status.code() != Code::Unimplemented {
            return status;
        }
        let lacking = match self {
            Self::Words => "text indexes or sparse columns",
            Self::Scaling => "shard keys, splits or modes of replication",
            Self::Ranking => {
                "models, lists of vectors, `dimensions`, formulas, diversity, examples, typos or prefixes"
            }
            Self::Pages => {
                "totals, facets, orders, snippets, rerankers, `replace`, synonyms, stop words or models of several columns"
            }
            Self::WholePages => "`count_groups` or `min_max`",
        };
        Status::unimplemented(format!("the server knows no {lacking}; upgrade it"))
    }
}

impl Client {
    /// Sends a change of a collection's declaration. A probe for the feature goes first, to the
    /// same node.
    pub(crate) async fn declare<Q, A>(
        &self,
        path: &'static str,
        message: Q,
        (collection, needed): (&str, Option<Feature>),
    ) -> Result<A>
    where
        Q: prost::Message + Clone + 'static,
        A: prost::Message + Default + 'static,
    {
        let send = |link: Link, request| async move {
            if let Some(feature) = needed {
                self.require(link.clone(), collection, feature).await?;
            }
            link.unary(path, request).await
        };
        self.call(message, send).await
    }

    /// Sends a request. One with a later feature goes only to a node that has shown that it knows it.
    pub(crate) async fn ask<Q, A>(
        &self,
        link: Link,
        (path, request): (&'static str, Request<Q>),
        (collection, needed): (&str, Option<Feature>),
    ) -> Result<Response<A>, Status>
    where
        Q: prost::Message + 'static,
        A: prost::Message + Default + 'static,
    {
        if let Some(feature) =
            needed.filter(|feature| link.shown.load(Ordering::Relaxed) <= *feature as u8)
        {
            Box::pin(self.require(link.clone(), collection, feature)).await?;
            link.shown.fetch_max(feature as u8 + 1, Ordering::Relaxed);
        }
        link.unary(path, request).await
    }

    async fn require(&self, link: Link, collection: &str, feature: Feature) -> Result<(), Status> {
        match self.probe(link, collection, feature).await {
            Err(status) if !UNDERSTOOD.contains(&status.code()) => Err(feature.explained(status)),
            Ok(()) | Err(_) => Ok(()),
        }
    }

    async fn probe(&self, link: Link, collection: &str, feature: Feature) -> Result<(), Status> {
        let (database, collection) = (self.database(), collection.to_owned());
        match feature {
            Feature::Words => {
                let probe = proto::AnalyzeRequest { database, collection, ..Default::default() };
                link.search().analyze(self.request(probe)).await.map(drop)
            }
            Feature::Ranking | Feature::Pages | Feature::WholePages => {
                let probe = proto::ListModelsRequest { database, collection };
                let level = link
                    .collections()
                    .list_models(self.request(probe))
                    .await?
                    .into_inner()
                    .feature_level;
                if feature == Feature::Pages && level < PAGES_LEVEL
                    || feature == Feature::WholePages && level < WHOLE_PAGES_LEVEL
                {
                    Err(Status::unimplemented(""))
                } else {
                    Ok(())
                }
            }
            Feature::Scaling => {
                // The limit is refused, so nothing is read and no majority is needed.
                let (limit, options, after) = (u32::MAX, None, None);
                let probe =
                    proto::ListTenantsRequest { database, collection, options, limit, after };
                link.rows().list_tenants(self.request(probe)).await.map(drop)
            }
        }
    }
}
