//! Random histories with erasures: no byte stays, and the others keep their past and their feed.

use super::{HISTORIES, History, STEPS, TENANTS};
use crate::blocking::wait_for;
use crate::crash::past::erasure;
use crate::fixture::moment;
use crate::history::files_with;
use crate::tenants::rig::NAME;
use rand::prelude::*;
use vicinal_cluster_tests::share_of;
use vicinal_engine::{
    Changed, Changes, Erasure, ErasureScope, FeedStart, FeedVersions, Get, RowNames, Slip, Undo,
    Write,
};
use vicinal_types::{Cancel, Ids, VectorInput};

/// No step writes this id.
const SECRET_ID: i64 = 99;

impl History {
    fn secret_ids(&self) -> Ids {
        self.shape.ids([SECRET_ID].into_iter())
    }

    /// Gives the first tenant a row with a vector that no other has. Returns its bytes.
    fn plant(&mut self) -> Vec<u8> {
        let vector = [self.random.random::<f32>(), self.random.random()];
        let mut rows = self.shape.rows(&[(0, SECRET_ID)], 0);
        rows.vectors[0].1 = VectorInput::Floats(vector.into());
        self.write(&self.all(), Write::Upsert(rows.clone()), vec![(0, Write::Upsert(rows))]);
        vector.map(f32::to_le_bytes).concat()
    }

    /// The files and objects that have these bytes.
    fn holders(&self, bytes: &[u8]) -> Vec<String> {
        let mut objects = self.store.edit(|all| all.clone());
        objects.retain(|_, object| object.windows(bytes.len()).any(|some| some == bytes));
        objects.into_keys().chain(files_with(&self.disk, bytes)).collect()
    }

    fn rows_of(&self, tenant: i64) -> String {
        let get =
            Get { ids: self.shape.ids(0..100), columns: vec!["**".into()], partial_ok: false };
        let of = self.all().with_key(self.shape.key(tenant)).expect("a key");
        format!("{:?}", of.get(&get, &Cancel::never()).expect("rows").rows)
    }

    /// The rows that the feed has deleted since a moment. It must not give the secret one.
    fn deletes_since(&self, micros: u64, may_have_secret: bool) -> Vec<String> {
        let mut start = FeedStart::Since(micros);
        let mut deleted = Vec::new();
        loop {
            let versions = FeedVersions::All;
            let asked =
                Changes { start, versions, filter: None, columns: Vec::new(), bytes_max: 4_000 };
            let page =
                wait_for(|done| self.all().changes(asked, Cancel::never(), done)).expect("a page");
            for change in page.changes {
                match change.what {
                    Changed::Written(rows) => {
                        let is_secret = |at| rows.ids.get(at) == self.secret_ids().get(0);
                        assert!(may_have_secret || !(0..rows.ids.len()).any(is_secret));
                    }
                    Changed::Deleted(ids, keys) => {
                        let keys = keys.expect("a shard key");
                        deleted.extend((0..ids.len()).map(|at| {
                            format!("{} {} {}", change.micros, keys.get(at), ids.get(at))
                        }));
                    }
                }
            }
            if page.is_caught_up {
                deleted.sort();
                return deleted;
            }
            start = FeedStart::After(page.cursor);
        }
    }
}

#[test]
fn an_erasure_leaves_no_byte_and_spares_the_past_of_others() {
    let cancel = &Cancel::never();
    for seed in 0..share_of(HISTORIES / 2) {
        let mut history = (0..STEPS / 2).fold(History::new(seed), History::step);
        let then = Vec::from_iter((0..TENANTS).map(|tenant| history.rows_of(tenant)));
        let micros = moment();
        let secret = history.plant();
        let mut history = (STEPS / 2..STEPS).fold(history, History::step);
        let key = history.shape.key(0);
        let ids = history.secret_ids();
        let own = history.all().with_key(key.clone()).expect("a key");
        own.write_blocking(Write::Delete(ids.clone()), None).expect("a delete");
        // The model has the row too.
        history.engine.drop_collection("", "own0", None).expect("a drop");
        history.engine.erase(&erasure("own0"), cancel).expect("an erasure");
        let deletes = history.deletes_since(micros, true);
        assert!(!deletes.is_empty() && !history.holders(&secret).is_empty(), "seed {seed}");

        let is_of_row = history.random.random();
        let row = ErasureScope::of_rows(RowNames::new(&ids, Some(&key)).iter());
        let only = if is_of_row { row } else { ErasureScope::default() };
        let asked = Erasure { key: Some(key), only, ..erasure(NAME) };
        history.engine.erase(&asked, cancel).expect("an erasure");
        assert_eq!(history.holders(&secret), [""; 0], "seed {seed}");
        if seed.is_multiple_of(3) {
            history.split();
        }
        assert_eq!(history.deletes_since(micros, false), deletes, "seed {seed}");

        let mut expected = then;
        let undo = Undo { slip: Slip::Since(micros), filter: None, dry_run: false };
        assert!(history.all().undo(&undo, cancel).expect("an undo").erased_micros.is_some());
        if !is_of_row {
            expected[0] = history.rows_of(0);
        }
        let rows = Vec::from_iter((0..TENANTS).map(|tenant| history.rows_of(tenant)));
        assert_eq!(rows, expected, "seed {seed}");
    }
}
