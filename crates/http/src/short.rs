//! The table of the short paths, which take and return rows as plain objects.
//!
//! A body is read in parts. Each part is a struct whose fields are some of the body's keys, and
//! whose comments describe them in OpenAPI.

mod aggregates;
mod asked;
mod changes;
mod collections;
mod declaration;
mod declared;
mod hits;
mod options;
mod reads;
mod searches;
mod stages;
mod tenants;
mod writes;

pub(crate) use asked::Target;

use crate::passage::{Errand, Passage, RetryKey};
use crate::reply::Work;
use asked::Asked;
use declaration::Declaration;
use http::HeaderMap;
use options::{Encoded, Filtered, Keyed, Reading, Writing};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use searches::Options;
use std::sync::Arc;
use vicinal_gate::Rpc;
use vicinal_types::Result;

/// The path of a collection. Those of verbs go on from it.
const COLLECTION: &str = "/v1/collections/{collection}";

/// Makes the schema of a part or of an answer.
pub(crate) type Describe = fn(&mut SchemaGenerator) -> Schema;

/// A short path with one method.
pub(crate) struct Route {
    pub(crate) name: &'static str,
    pub(crate) method: &'static str,
    reach: Reach,
    rpc: &'static str,
    pub(crate) about: &'static str,
    pub(crate) parts: &'static [Describe],
    pub(crate) answer: Describe,
    begin: fn(Asked, &[u8]) -> Result<Work>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Reach {
    Database,
    Collection,
    Verb,
}

macro_rules! routes {
    ($(
        #[doc = $about:literal]
        $method:ident $reach:ident $rpc:literal
        $module:ident::$name:ident($($part:ident: $kind:ty),*) -> $answer:ty;
    )+) => {
        &[$(Route {
            name: stringify!($name),
            method: stringify!($method),
            reach: Reach::$reach,
            rpc: $rpc,
            about: $about.trim_ascii(),
            parts: &[$(<$kind>::json_schema),*],
            answer: <$answer>::json_schema,
            begin: |asked, text| {
                let keys = &mut asked.keys(text)?;
                $(let $part = keys.take::<$kind>();)*
                // A mistyped key explains a missing one.
                keys.end()?;
                Ok(Box::pin($module::$name(asked, $($part?),*)))
            },
        }),+]
    };
}

pub(crate) static ROUTES: &[Route] = routes! {
    /// Lists the collections of a database.
    GET Database "Collections.ListCollections"
    collections::list() -> collections::Listed;
    /// Creates a collection. The declaration needs `collection`.
    POST Database "Collections.CreateCollection"
    collections::create(declaration: Declaration, writing: Writing) -> collections::Created;
    /// Creates a collection, or changes it to match the declaration.
    PUT Collection "Collections.ApplyCollection"
    collections::apply(declaration: Declaration, writing: Writing) -> collections::Applied;
    /// Returns a collection's declaration, and the state of its segments and indexes.
    GET Collection "Collections.DescribeCollection"
    collections::describe() -> collections::Described;
    /// Drops a collection with its rows.
    DELETE Collection "Collections.DropCollection"
    collections::drop(writing: Writing) -> collections::Dropped;
    /// Adds rows. Those whose ids exist are skipped.
    POST Verb "Rows.Insert"
    writes::insert(rows: writes::Rows, writing: Writing) -> writes::Inserted;
    /// Adds rows, or replaces the whole rows of the same ids.
    POST Verb "Rows.Upsert"
    writes::upsert(rows: writes::Rows, how: writes::Upsert, expected: writes::Expected, writing: Writing)
        -> writes::Upserted;
    /// Sets some columns of the given rows, or of all that pass a filter.
    POST Verb "Rows.Update"
    writes::update(update: writes::Update, keyed: Keyed, filtered: Filtered, expected: writes::Expected, writing: Writing)
        -> writes::Updated;
    /// Deletes rows by their ids or by a filter.
    POST Verb "Rows.Delete"
    writes::delete(delete: writes::Delete, keyed: Keyed, filtered: Filtered, expected: writes::Expected, writing: Writing)
        -> writes::Deleted;
    /// Seals the growing segments.
    POST Verb "Rows.Flush"
    writes::flush(flush: writes::Flush) -> writes::Flushed;
    /// Reads rows by their ids. Ids that do not exist are left out.
    POST Verb "Rows.Get"
    reads::get(get: reads::Get, keyed: Keyed, shown: reads::Shown, encoded: Encoded, reading: Reading)
        -> reads::Got<'_>;
    /// Reads the rows that pass a filter, page by page.
    POST Verb "Rows.Scroll"
    reads::scroll(
        scroll: reads::Scroll, shown: reads::Shown, keyed: Keyed, filtered: Filtered,
        encoded: Encoded, reading: Reading
    ) -> reads::Scrolled<'_>;
    /// Counts the rows that pass a filter.
    POST Verb "Rows.Count"
    reads::count(keyed: Keyed, filtered: Filtered, reading: Reading) -> reads::Counted;
    /// Streams the rows as they were when the request began.
    POST Verb "Rows.Export"
    reads::export(keyed: Keyed, filtered: Filtered, encoded: Encoded, reading: Reading)
        -> reads::Line<'_>;
    /// Reads a page of the rows that were written and deleted after a cursor or a moment.
    POST Verb "History.Changes"
    changes::changes(feed: changes::Feed, keyed: Keyed, filtered: Filtered, encoded: Encoded)
        -> changes::Changed<'_>;
    /// Groups rows, and computes counts, minimums, maximums, sums and means.
    POST Verb "Rows.Aggregate"
    aggregates::aggregate(
        aggregate: aggregates::Aggregate, keyed: Keyed, filtered: Filtered, reading: Reading
    ) -> aggregates::Aggregated<'_>;
    /// Lists the tenants of a collection with a shard key, page by page.
    POST Verb "Rows.ListTenants"
    tenants::tenants(page: tenants::TenantPage, reading: Reading) -> tenants::Tenants;
    /// Deletes all rows of one tenant, atomically.
    POST Verb "Rows.DropTenant"
    tenants::drop_tenant(tenant: tenants::DropTenant, writing: Writing) -> writes::Deleted;
    /// Finds the rows nearest to words, to a vector or to another row.
    POST Verb "Search.Search"
    searches::search(
        sought: searches::Sought, options: Options, filtered: Filtered, encoded: Encoded,
        reading: Reading
    ) -> hits::Found<'_>;
    /// Makes many searches with the same options.
    POST Verb "Search.SearchBatch"
    searches::search_batch(
        batch: searches::Batch, options: Options, filtered: Filtered, encoded: Encoded,
        reading: Reading
    ) -> hits::FoundBatch<'_>;
    /// Shows the plan of a search, and the ways that are not taken.
    POST Verb "Search.Explain"
    searches::explain(
        sought: searches::Sought, how: searches::Explain, options: Options, filtered: Filtered,
        reading: Reading
    ) -> searches::Explained;
    /// Shows the words that a text index makes of a text.
    POST Verb "Search.Analyze"
    searches::analyze(analyze: searches::Analyze) -> searches::Analyzed;
};

impl Route {
    /// The routes of a path, each with the name of the collection as the path spells it.
    pub(crate) fn at(path: &str) -> impl Iterator<Item = (&'static Self, &str)> {
        let rest = path.strip_prefix("/v1/collections");
        ROUTES.iter().filter_map(move |route| {
            let name = match route.reach {
                Reach::Database => return rest?.is_empty().then_some((route, "")),
                Reach::Collection => rest?,
                Reach::Verb => rest?.strip_suffix(route.name)?.strip_suffix('/')?,
            };
            let name =
                name.strip_prefix('/').filter(|name| !name.is_empty() && !name.contains('/'));
            Some((route, name?))
        })
    }

    pub(crate) fn named(name: &str) -> &'static Self {
        ROUTES.iter().find(|route| route.name == name).expect("a route of the table")
    }

    pub(crate) fn verbs() -> impl Iterator<Item = &'static str> {
        ROUTES.iter().filter(|route| route.reach == Reach::Verb).map(|route| route.name)
    }

    /// Its path in the spelling of OpenAPI.
    pub(crate) fn path(&self) -> String {
        match self.reach {
            Reach::Database => "/v1/collections".to_owned(),
            Reach::Collection => COLLECTION.to_owned(),
            Reach::Verb => format!("{COLLECTION}/{}", self.name),
        }
    }

    pub(crate) fn names_collection(&self) -> bool {
        self.reach != Reach::Database
    }

    /// Whether it takes `dry_run` and `drop_columns`.
    pub(crate) fn applies(&self) -> bool {
        self.name == "apply"
    }

    /// Whether its body may be JSON Lines.
    pub(crate) fn takes_rows(&self) -> bool {
        matches!(self.name, "insert" | "upsert" | "update")
    }

    pub(crate) fn rpc(&self) -> Rpc {
        Rpc::named(self.rpc).expect("an RPC of the gate's table")
    }

    pub(crate) fn errand(
        &'static self,
        passage: &Passage,
        target: Target,
        headers: &HeaderMap,
    ) -> Result<Errand> {
        let (handlers, bytes_max) = (Arc::clone(&passage.handlers), passage.message_bytes);
        let key = RetryKey::of(headers)?;
        let begin = move |call, text: bytes::Bytes| {
            let request_id = key.request_id(&call, &[&target.database, &target.collection]);
            let asked = Asked { handlers, call, target, request_id, bytes_max, bytes: text.len() };
            (self.begin)(asked, &text)
        };
        Ok(Errand { rpc: self.rpc(), is_dynamic: false, begin: Box::new(begin) })
    }
}
