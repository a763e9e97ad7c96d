//! Collections that get the same writes, and ways to search them.

use crate::fixture::filter;
use std::sync::Arc;

use rand::prelude::*;
use vicinal_engine::{
    CollectionHandle, Engine, Reading, Search, Stage, StageKind, Terms, TreeAnswer, TreeSearch,
    Write,
};
use vicinal_storage::{Bug, SimDisk, SimObjects};
use vicinal_types::{Cancel, CollectionSpec, Ids, Result, Tier, VectorInput};

use super::corpus::{self, Docs};
use crate::blocking::wait_for;
use crate::fixture;

/// Of one shard, of three, and of two that are far.
pub(super) const NAMES: [&str; 3] = ["one", "three", "far"];

pub(super) struct Rig {
    pub(super) engine: Engine,
    pub(super) disk: SimDisk,
    pub(super) store: SimObjects,
    pub(super) random: SmallRng,
    /// The rows that can be found.
    pub(super) docs: Docs,
    has_ttl: bool,
}

pub(super) fn open(disk: &SimDisk, store: &SimObjects) -> Engine {
    let mut options = fixture::options(Arc::new(disk.clone()));
    options.tiering.objects = Some(Arc::new(store.clone()));
    options.search_threads = 2;
    Engine::open(options).expect("a start")
}

impl Rig {
    /// Rows expire if the seed is odd.
    pub(super) fn new(seed: u64, bug: Option<Bug>) -> Self {
        let (disk, store, has_ttl) = (SimDisk::new(seed), SimObjects::new(seed), seed % 2 == 1);
        disk.plant(bug);
        let engine = open(&disk, &store);
        for (name, shards) in NAMES.into_iter().zip([1, 3, 2]) {
            let mut spec: CollectionSpec = corpus::spec(name, shards, has_ttl);
            spec.tiering.tier = if name == "far" { Tier::Far } else { Tier::Near };
            engine.create_collection("", spec, None).expect("a declaration");
        }
        Self {
            engine,
            disk,
            store,
            random: SmallRng::seed_from_u64(seed),
            docs: Docs::new(),
            has_ttl,
        }
    }

    /// With sealed rows, deleted ones, and some in memory.
    pub(super) fn filled() -> Self {
        let mut rig = Self::new(2, None);
        rig.upsert(600);
        rig.flush();
        rig.upsert(200);
        rig.delete(400);
        rig
    }

    pub(super) fn named(&self, name: &str) -> CollectionHandle {
        self.engine.collection("", name).expect("a collection")
    }

    pub(super) fn write(&self, write: &Write) {
        for name in NAMES {
            self.named(name).write_blocking(write.clone(), None).expect("a write");
        }
    }

    pub(super) fn upsert(&mut self, count: usize) {
        let random = &mut self.random;
        let docs: Docs =
            (0..count).map(|_| (random.random_range(0..5_000), corpus::doc(random))).collect();
        self.write(&Write::Upsert(corpus::rows(&docs)));
        self.docs.extend(docs);
        self.docs.retain(|_, doc| !(self.has_ttl && doc.is_expired));
    }

    pub(super) fn delete(&mut self, count: i64) {
        let first = self.random.random_range(0..2_000);
        let ids = Vec::from_iter((0..count).map(|nth| first + 7 * nth));
        self.docs.retain(|id, _| ids.binary_search(id).is_err());
        self.write(&Write::Delete(Ids::Int(ids)));
    }

    pub(super) fn flush(&self) {
        for name in NAMES {
            fixture::flush_collection(&self.engine, name);
        }
    }

    pub(super) fn restart(self, meanwhile: impl FnOnce(&SimDisk)) -> Self {
        self.engine.close();
        drop(self.engine);
        meanwhile(&self.disk);
        Self { engine: open(&self.disk, &self.store), ..self }
    }
}

pub(super) fn under(of: CollectionHandle, rule: &str) -> CollectionHandle {
    of.on_terms(Terms { rule: Some(Arc::new(filter(rule))), ..Terms::default() })
}

pub(crate) fn text(text: &str) -> Stage {
    let kind = StageKind::Text {
        index: String::new(),
        text: text.into(),
        reading: Reading::default(),
        words_min: 1,
        percent_min: 0,
        scope: None,
    };
    Stage::new(kind, Vec::new())
}

pub(crate) fn best(top: Stage, k: usize) -> TreeSearch {
    TreeSearch {
        trees: vec![top],
        common: Search::new(VectorInput::Floats(Vec::new()), k),
        highlight: false,
        explain: None,
        page: vicinal_engine::ResultPage::default(),
    }
}

pub(crate) fn search(of: &CollectionHandle, search: &TreeSearch) -> Result<TreeAnswer> {
    wait_for(|done| of.search_trees(search.clone(), &[], Cancel::never(), done))
}

/// Searches as a cluster does, with each shard on a node of its own.
pub(super) fn by_parts(
    of: &CollectionHandle,
    search: &TreeSearch,
    mut before_round: impl FnMut(),
) -> TreeAnswer {
    let (shards, mut rounds) =
        (of.describe().expect("shards").shards, of.rounds(search.clone()).expect("a search"));
    while let Some(tasks) = rounds.ask().expect("a round") {
        before_round();
        let answers = Vec::from_iter(shards.iter().map(|shard| {
            let part = of.clone().part(&[shard.shard]);
            wait_for(|done| part.search_trees(search.clone(), &tasks, Cancel::never(), done))
                .expect("a reply")
        }));
        rounds.hear(&Vec::from_iter(answers.iter().map(|of| &of.reply[..]))).expect("replies");
    }
    rounds.finish().expect("an answer")
}

/// The ids and scores of the first tree.
pub(crate) fn hits(answer: &TreeAnswer) -> Vec<(i64, f32)> {
    let Ids::Int(ids) = &answer.found.results[0].rows.ids else { panic!("integer ids") };
    ids.iter().copied().zip(answer.found.results[0].scores.iter().copied()).collect()
}

pub(super) fn found(of: &CollectionHandle, asked: &TreeSearch) -> Vec<(i64, f32)> {
    hits(&search(of, asked).expect("an answer"))
}
