//! Finding the nearest rows of a collection.
//!
//! A search passes `request`, `dispatch`, `plan`, `run` and `answer`, in this order. A long search is
//! cut into `units`, which threads and GPUs do in a `shared_run`. The search of one segment is
//! [`Question::search`]. A view with far segments takes the way of `far`.

mod answer;
mod dispatch;
mod every_row;
mod explain;
mod far;
mod feedback;
mod gpu;
mod groups;
mod notes;
mod pages;
mod parts;
mod plan;
mod ranking;
mod request;
mod run;
mod shared_run;
mod shared_scans;
mod stage;
mod threads;
mod units;

pub(crate) use dispatch::Dispatcher;
pub(crate) use groups::Grouping;
pub use pages::merge_pages;
pub use parts::{PartHits, merge_hits};
pub(crate) use ranking::{GroupKey, Groups};
pub(crate) use request::check_window;
pub(crate) use shared_scans::WaitingScans;
pub(crate) use stage::DenseStage;
pub(crate) use threads::Threads;

use crate::catalogue::LiveCollection;
use crate::journal::Journal;
use crate::request::Search;
use crate::resources::Resources;
use bytes::Bytes;
use pages::Paging;
use std::ops::{Deref, Range};
use std::sync::Arc;
use vicinal_index::KeyRange;
use vicinal_segment::{AnswerRoom, Cohort, Question, SegmentPlan, View};
use vicinal_types::{Phase, TenantKey};

/// The shape of the answer.
enum Kind {
    /// The nearest rows of each query, perhaps within a radius. Only this kind has partial answers.
    Nearest,
    /// The nearest groups, and the nearest rows of each.
    Groups(Grouping),
    /// The next page of the nearest rows.
    Page(Paging),
}

/// A search that passed validation.
pub(crate) struct Request {
    resources: Arc<Resources>,
    live: Arc<LiveCollection>,
    view: Arc<View>,
    /// The tenants that the view is narrowed to.
    tenants: Option<Vec<TenantKey>>,
    /// Whether its hits come with their keys, if the collection has a shard key.
    shows_keys: bool,
    search: Search,
    kind: Kind,
    question: Question,
    /// The query vectors in stored form, one after another.
    queries: Bytes,
    room: AnswerRoom,
    /// Reads far values, once the search runs. None if all segments are near.
    fetcher: Option<Arc<vicinal_tier::Fetcher>>,
    pub(crate) journal: Option<Arc<Journal>>,
    /// Whether it is made from another search.
    is_derived: bool,
    /// The predicted time of its filter, once it is dispatched.
    filter_nanos: u64,
}

/// A request with a plan for every segment.
struct Plan {
    request: Request,
    /// One for each segment of the view.
    parts: Vec<SegmentPlan>,
    /// Predicted thread time of all queries.
    estimated_nanos: u64,
}

impl Request {
    /// Names the cohort of its caller.
    pub(crate) fn set_cohort(&mut self, cohort: Cohort) {
        self.question.cohort = cohort;
    }

    /// Ends a phase of the request.
    fn lap(&self, phase: Phase) {
        if let Some(journal) = &self.journal {
            journal.lap(phase);
        }
    }

    fn query_count(&self) -> usize {
        self.queries.len() / self.vector.row_bytes()
    }

    /// The vectors of some queries.
    fn vectors(&self, queries: &Range<usize>) -> &[u8] {
        let row_bytes = self.vector.row_bytes();
        &self.queries[queries.start * row_bytes..queries.end * row_bytes]
    }

    /// Whether it wants just the nearest `k` rows, without groups, pages or a radius.
    fn is_top_k(&self) -> bool {
        matches!(self.kind, Kind::Nearest) && self.keys == KeyRange::ALL
    }

    /// Another search for the nearest rows of the same view.
    fn derived(&self, search: Search, question: Question, queries: Bytes) -> Self {
        Self {
            resources: Arc::clone(&self.resources),
            live: Arc::clone(&self.live),
            view: Arc::clone(&self.view),
            tenants: self.tenants.clone(),
            shows_keys: self.shows_keys,
            search,
            kind: Kind::Nearest,
            question,
            queries,
            room: self.room.another(),
            fetcher: self.fetcher.clone(),
            journal: self.journal.clone(),
            is_derived: true,
            filter_nanos: 0,
        }
    }
}

impl Deref for Request {
    type Target = Question;

    fn deref(&self) -> &Question {
        &self.question
    }
}

impl Deref for Plan {
    type Target = Request;

    fn deref(&self) -> &Request {
        &self.request
    }
}
