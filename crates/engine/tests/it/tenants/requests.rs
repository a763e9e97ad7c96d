//! Keys in requests: refusals, row rules, the shards that are reached, and scopes.

use super::answers::{self, count, dense, exact, ranked, text, tree};
use super::rig::{PLAIN, engine, insert, listed, names, under};
use crate::blocking::wait_for;
use crate::fixture::filter;
use arrow_array::{Int64Array, StringArray};
use std::sync::Arc;
use vicinal_engine::{
    CollectionHandle, Count, FuseMethod, Get, ListTenants, Selection, Stage, StageKind, Update,
    Write,
};
use vicinal_filter::Value;
use vicinal_types::{
    Cancel, Column, ColumnId, ErrorKind, Ids, Result, ScalarType, Schema, TenantKey, Ttl,
};

fn get(of: &CollectionHandle, id: i64) -> Result<usize> {
    let get = Get { ids: Ids::Int(vec![id]), columns: Vec::new(), partial_ok: false };
    Ok(of.get(&get, &Cancel::never())?.rows.ids.len())
}

fn set(rows: Selection, column: u32) -> Write {
    let scalars = vec![(ColumnId(column), Arc::new(StringArray::from(vec!["new"])) as _)];
    Write::Update(Update { rows, vectors: Vec::new(), null_vectors: Vec::new(), scalars })
}

#[track_caller]
fn check_refused<T>(outcome: Result<T>, expected: &str) {
    let error = outcome.err().expect("a refusal");
    assert!(error.kind() == ErrorKind::Invalid && error.to_string().contains(expected), "{error}");
}

#[test]
fn wrong_and_missing_keys_are_refused() {
    let (engine, all) = engine(PLAIN.spec(3, 100));
    let (write, one) = (|write| all.write_blocking(write, None), || Ids::Int(vec![1]));
    check_refused(get(&all, 1), "set `key` in a get by ids");
    check_refused(write(Write::Delete(one())), "set `key` in a delete by ids");
    check_refused(write(set(Selection::Ids(one()), 3)), "set `key` in an update by ids");
    check_refused(get(&under(&all, "tenant in ['a', 'b']"), 1), "set `key`");
    check_refused(write(set(Selection::Where(filter("true")), 2)), "cannot set the shard key");
    check_refused(
        all.clone().with_key(TenantKey::Int(1)),
        "holds strings, and the key is an integer",
    );
    check_refused(all.clone().with_key(TenantKey::Str(String::new())), "the key has 0 bytes");
    check_refused(
        write(Write::Insert(PLAIN.rows(&[(1, 7), (2, 7), (1, 7)], 0))),
        "in rows 0 and 2",
    );
    let counted = |filter| {
        let asked = Count { filter: Some(filter), partial_ok: false };
        wait_for(|done| all.count(&asked, Cancel::never(), done))
    };
    check_refused(counted(filter("tenant = 'a' and nothing = 1")), "tenant = 'a' and nothing");
    let mut unused = filter("tenant = 'a'");
    unused.parameters.insert("spare".into(), Value::Int(1));
    check_refused(counted(unused), "spare");

    engine.create_collection("", PLAIN.own_spec("plain"), None).expect("a declaration");
    let plain = engine.collection("", "plain").expect("it is there");
    check_refused(plain.clone().with_key(PLAIN.key(1)), "has no shard key");
    let asked = ListTenants { limit: 1, ..ListTenants::default() };
    check_refused(wait_for(|done| plain.tenants(asked, Cancel::never(), done)), "has no shard key");
    engine.close();
}

#[test]
fn a_row_rule_gives_the_key_and_hides_other_tenants() {
    let (engine, all) = engine(PLAIN.spec(3, 100));
    insert(&all, &names(&[2, 5]));
    let own = under(&all, &PLAIN.is(0));
    assert_eq!([1, 4].map(|id| get(&own, id).expect("a get")), [1, 0]);
    assert_eq!(listed(&own, 5), [(PLAIN.key(0), 2)]);
    assert_eq!(listed(&under(&all, "id < 1"), 1), [(PLAIN.key(0), 1), (PLAIN.key(1), 1)]);
    // The other tenant's id 4 is free.
    insert(&own, &[(0, 4)]);

    let other = own.clone().with_key(PLAIN.key(1)).expect("a key");
    assert_eq!(get(&other, 1).expect("a get"), 0);
    let drop = Write::DeleteWhere(all.filter_of_tenant(&PLAIN.key(1)).expect("a key"));
    for write in [Write::Delete(Ids::Int(vec![1])), set(Selection::Ids(Ids::Int(vec![1])), 3), drop]
    {
        let outcome = other.write_blocking(write, None).expect("a write");
        assert_eq!((outcome.deleted, outcome.replaced), (0, 0));
    }
    let denied = own.write_blocking(Write::Upsert(PLAIN.rows(&[(1, 1)], 0)), None);
    assert_eq!(denied.expect_err("another tenant").kind(), ErrorKind::Denied);
    assert_eq!(count(&own, Some(filter(&PLAIN.is(1)))), 0);
    assert_eq!(listed(&all, 5), [(PLAIN.key(0), 3), (PLAIN.key(1), 5)]);
    engine.close();
}

#[test]
fn a_write_that_fixes_the_key_reaches_only_its_shard() {
    let (engine, all) = engine(PLAIN.spec(8, 1_000));
    insert(&all, &names(&[3; 100]));
    let shards = all.shards_for(Some(&filter(&PLAIN.is(5)))).expect("it is there").expect("a key");
    let keyed = all.clone().with_key(PLAIN.key(5)).expect("a key");
    let by_filter = set(Selection::IdsIf(Ids::Int(vec![1]), filter(&PLAIN.is(5))), 3);
    for (to, write) in [(&all, by_filter), (&keyed, Write::DeleteWhere(filter("id = 2")))] {
        let outcome = to.write_blocking(write, None).expect("a write");
        assert_eq!(Vec::from_iter(outcome.positions.iter().map(|(shard, _)| *shard)), shards);
        assert_eq!(outcome.deleted + outcome.replaced, 1);
    }
    assert_eq!(
        all.shards_for(Some(&filter("tenant > 'a' or tenant = 'a'"))).expect("it is there"),
        None
    );
    // So many keys get no windows.
    let many = Vec::from_iter((0..80).map(|tenant| PLAIN.key(tenant).to_string())).join(", ");
    for is_sealed in [false, true] {
        assert_eq!(count(&all, Some(filter(&format!("tenant in [{many}]")))), 239, "{is_sealed}");
        all.flush(false, &Cancel::never()).expect("a flush");
    }
    engine.close();
}

#[test]
fn a_scope_may_count_the_words_of_other_tenants() {
    let (engine, all) = engine(PLAIN.spec(3, 1_000));
    engine.create_collection("", PLAIN.own_spec("plain"), None).expect("a declaration");
    let plain = engine.collection("", "plain").expect("it is there");
    for collection in [&all, &plain] {
        insert(collection, &Vec::from_iter((0..200).map(|id| (id % 10, id))));
        collection.flush(true, &Cancel::never()).expect("a flush");
    }
    let scores = |of, scope: Option<&str>| {
        ranked(of, text("w1 w2", scope.map(filter)), exact(5, Some(filter(&PLAIN.is(3))))).scores
    };
    assert_eq!(scores(&all, Some("true")), scores(&plain, None));
    assert_eq!(scores(&all, None), scores(&plain, Some(&PLAIN.is(3))));
    assert_ne!(scores(&all, None), scores(&plain, None));
    engine.close();
}

#[test]
fn parts_rank_rows_of_the_same_id_like_one_node() {
    let (engine, all) = engine(PLAIN.spec(3, 1_000));
    insert(&all, &names(&[6; 12]));
    let fused = Stage::new(StageKind::Fuse(FuseMethod::MinMax), vec![text("w1 w2", None), dense()]);
    let top = Stage { inputs: vec![fused], ..text("w1 w3 w5", None) };
    let (asked, shards) =
        (tree(top.clone(), exact(30, None)), all.describe().expect("shards").shards);
    let mut rounds = all.rounds(asked.clone()).expect("a search");
    while let Some(tasks) = rounds.ask().expect("a round") {
        let replies = Vec::from_iter(shards.iter().map(|shard| {
            let part = all.clone().part(&[shard.shard]);
            let answer =
                wait_for(|done| part.search_trees(asked.clone(), &tasks, Cancel::never(), done));
            answer.expect("a reply").reply
        }));
        rounds.hear(&Vec::from_iter(replies.iter().map(Vec::as_slice))).expect("replies");
    }
    let (merged, whole) =
        (rounds.finish().expect("an answer").found, ranked(&all, top, exact(30, None)));
    assert_eq!(format!("{:?}", merged.results[0]), format!("{whole:?}"));
    assert_eq!(whole.keys.map(|keys| keys.len()), Some(30));
    engine.close();
}

#[test]
fn a_tenant_whose_rows_have_expired_is_not_listed() {
    let mut spec = PLAIN.spec(1, 1_000);
    let until = Column::scalar(ColumnId(7), "until", ScalarType::Timestamp, true);
    let columns = [spec.schema.columns(), &[until]].concat();
    spec.schema =
        Schema::with_texts(PLAIN.id, columns, spec.schema.texts().to_vec()).expect("a schema");
    spec.ttl = Some(Ttl { column: "until".into() });
    let (engine, all) = engine(spec);
    let mut rows = PLAIN.rows(&[(0, 1), (1, 1), (1, 2)], 0);
    rows.scalars.push((ColumnId(7), Arc::new(Int64Array::from(vec![Some(5), Some(5), None]))));
    all.write_blocking(Write::Insert(rows), None).expect("a write");
    for is_sealed in [false, true] {
        assert_eq!(listed(&all, 5), [(PLAIN.key(1), 1)], "{is_sealed}");
        assert_eq!(
            answers::search(&all, exact(5, Some(filter(&PLAIN.is(1))))).rows.ids,
            Ids::Int(vec![2])
        );
        all.flush(false, &Cancel::never()).expect("a flush");
    }
    engine.close();
}
