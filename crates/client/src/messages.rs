//! Lets our own commands pass messages of today's API through the client. Users never see those.

use crate::convert::current;
use crate::{CollectionSpec, Filter, Query, Vectors};
use vicinal_api::v1;

#[doc(hidden)]
impl From<v1::CollectionSpec> for CollectionSpec {
    fn from(message: v1::CollectionSpec) -> Self {
        Self { message }
    }
}

#[doc(hidden)]
impl From<CollectionSpec> for v1::CollectionSpec {
    fn from(spec: CollectionSpec) -> Self {
        spec.message
    }
}

#[doc(hidden)]
impl From<v1::Query> for Query {
    fn from(message: v1::Query) -> Self {
        Self { message: current(&message) }
    }
}

#[doc(hidden)]
impl From<Vectors> for v1::Vectors {
    fn from(vectors: Vectors) -> Self {
        current(&vectors.into_message())
    }
}

#[doc(hidden)]
impl From<Filter> for v1::Filter {
    fn from(filter: Filter) -> Self {
        current(&filter.into_message())
    }
}
