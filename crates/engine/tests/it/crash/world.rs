//! The model of the database's contents, which every crash is compared with.

use super::change::{Change, Filter, extra_value};
use super::step::Step;
use crate::blocking::Blocking as _;
use crate::fixture::{DIM, vector};
use arrow_array::Array as _;
use arrow_array::cast::AsArray as _;
use arrow_array::types::Int64Type;
use std::collections::BTreeMap;
use vicinal_engine::{Engine, Missing, WriteOutcome};
use vicinal_types::{Cancel, Ids, Result, RowBatch, Schema, VectorInput};

/// Collections and aliases, with every value of every row.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct World {
    pub(crate) collections: BTreeMap<String, Collection>,
    pub(crate) aliases: BTreeMap<String, String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Collection {
    /// Columns added to those of the declaration, with their defaults.
    pub(crate) extras: BTreeMap<String, i64>,
    pub(crate) rows: BTreeMap<i64, Row>,
}

/// The form decides the values of the declared columns.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Row {
    pub(crate) form: i64,
    pub(crate) extras: BTreeMap<String, i64>,
}

/// An outcome without its positions, which the model does not know.
pub(crate) fn counts(outcome: &WriteOutcome) -> WriteOutcome {
    WriteOutcome { positions: Vec::new(), copies: None, first_slots: None, ..outcome.clone() }
}

impl World {
    /// Applies a step. `snapshots` holds the contents of each snapshot taken, and of each drop.
    pub(crate) fn apply(
        &mut self,
        step: &Step,
        snapshots: &mut BTreeMap<&'static str, Collection>,
    ) {
        match step {
            Step::Create(name) => {
                self.collections.entry((*name).to_owned()).or_default();
            }
            Step::Drop(name) => {
                snapshots.extend(self.collections.remove(*name).map(|dropped| (*name, dropped)));
                self.aliases.retain(|_, collection| collection != name);
            }
            Step::AddColumn(name, column, default) => {
                let collection = self.collection(name);
                collection.extras.insert((*column).to_owned(), *default);
                for row in collection.rows.values_mut() {
                    row.extras.insert((*column).to_owned(), *default);
                }
            }
            Step::DropColumn(name, column) => {
                let collection = self.collection(name);
                collection.extras.remove(*column);
                for row in collection.rows.values_mut() {
                    row.extras.remove(*column);
                }
            }
            Step::SetAlias(alias, name) => {
                self.aliases.insert((*alias).to_owned(), (*name).to_owned());
            }
            Step::DropAlias(alias) => {
                self.aliases.remove(*alias);
            }
            Step::Write { to, change, .. } => drop(self.collection(to).apply(change)),
            Step::Pin(of, name) => {
                snapshots.insert(name, self.collection(of).clone());
            }
            Step::Restore(name, to) => {
                self.collections.insert((*to).to_owned(), snapshots[name].clone());
            }
            Step::Clone(of, to) => {
                drop(self.collections.insert((*to).to_owned(), self.collections[*of].clone()))
            }
            Step::Undrop(name) => {
                drop(self.collections.insert((*name).to_owned(), snapshots[name].clone()))
            }
            Step::Flush(_)
            | Step::Compact(_)
            | Step::Erase(_)
            | Step::Reindex(..)
            | Step::Retier(..)
            | Step::Pass(..)
            | Step::Keep(_)
            | Step::Restart(_) => {}
        }
    }

    pub(crate) fn collection(&mut self, name: &str) -> &mut Collection {
        self.collections.get_mut(name).expect("scripts use collections that are there")
    }

    /// Reads everything there is; checks that all columns of a row are of one
    /// form, and that count, scroll and search agree.
    pub(crate) fn read(engine: &Engine) -> Result<Self> {
        let mut collections = BTreeMap::new();
        for summary in engine.list_collections("")? {
            collections.insert(summary.name.clone(), Collection::read(engine, &summary.name)?);
        }
        let aliases = engine.list_aliases("")?.into_iter().collect();
        Ok(Self { collections, aliases })
    }
}

impl Collection {
    /// Applies a write, and returns the outcome that the engine must give.
    pub(crate) fn apply(&mut self, change: &Change) -> WriteOutcome {
        let (before, mut outcome) = (self.rows.len() as u64, WriteOutcome::default());
        match change {
            Change::Insert(ids, form) => return self.put(ids, *form, |_, old| old.is_none()),
            Change::Upsert(ids, form) => return self.put(ids, *form, |_, _| true),
            Change::UpsertIf(ids, form, filter, missing) => {
                return self.put(ids, *form, |id, old| {
                    old.map_or(*missing == Missing::Insert, |old| filter.passes(id, old.form))
                });
            }
            Change::Delete(ids) => ids.iter().for_each(|id| drop(self.rows.remove(id))),
            Change::DeleteWhere(filter) => {
                self.rows.retain(|id, row| !filter.passes(*id, row.form))
            }
            Change::Update(ids, form, filter) => return self.update(ids, *form, filter.as_ref()),
            Change::ClearWord(ids) => {
                let missing = (0..).zip(ids).filter(|(_, id)| !self.rows.contains_key(id));
                outcome.left_out = missing.map(|(place, _)| place).collect();
                outcome.replaced = (ids.len() - outcome.left_out.len()) as u64;
            }
            Change::UpdateWhere(filter, column, value) => {
                let rows = self.rows.range_mut(filter.ids.clone());
                for (_, row) in rows.filter(|(id, row)| filter.passes(**id, row.form)) {
                    row.extras.insert(column.clone(), *value);
                    outcome.replaced += 1;
                }
            }
        }
        WriteOutcome { deleted: before - self.rows.len() as u64, ..outcome }
    }

    /// Writes whole rows. `is_written` gets each id and its present row.
    fn put(
        &mut self,
        ids: &[i64],
        form: i64,
        is_written: impl Fn(i64, Option<&Row>) -> bool,
    ) -> WriteOutcome {
        let mut outcome = WriteOutcome::default();
        for (place, &id) in (0..).zip(ids) {
            if !is_written(id, self.rows.get(&id)) {
                outcome.left_out.push(place);
                continue;
            }
            let extras = self.extras.keys().map(|name| (name.clone(), extra_value(id, form)));
            match self.rows.insert(id, Row { form, extras: extras.collect() }) {
                Some(_) => outcome.replaced += 1,
                None => outcome.inserted += 1,
            }
        }
        outcome
    }

    fn update(&mut self, ids: &[i64], form: i64, filter: Option<&Filter>) -> WriteOutcome {
        let mut outcome = WriteOutcome::default();
        for (place, id) in (0..).zip(ids) {
            match self.rows.get_mut(id) {
                Some(row) if filter.is_none_or(|filter| filter.passes(*id, row.form)) => {
                    row.form = form;
                    outcome.replaced += 1;
                }
                Some(_) | None => outcome.left_out.push(place),
            }
        }
        outcome
    }

    pub(crate) fn read(engine: &Engine, name: &str) -> Result<Self> {
        let info = engine.collection("", name)?;
        let schema = &info.spec.schema;
        let mut found = Self::default();
        for (column, _, _) in schema.scalars().filter(|(column, ..)| column.id.0 > 3) {
            let Some(vicinal_types::ScalarValue::Int(default)) = column.default else {
                panic!("added columns have defaults");
            };
            found.extras.insert(column.name.clone(), default);
        }
        let (mut cursor, columns) = (Vec::new(), ["**".to_owned()]);
        loop {
            let page = engine.scroll("", name, &cursor, 50, &columns, &Cancel::never())?;
            for (id, row) in rows_of(&page.rows, schema) {
                let before = found.rows.insert(id, row);
                assert!(before.is_none(), "id {id} of {name} has two rows");
            }
            match page.next {
                Some(next) => cursor = next,
                None => break,
            }
        }
        let count = engine.count("", name)?;
        assert_eq!(count, found.rows.len() as u64, "count and scroll of {name} agree");
        if let Some((&id, row)) = found.rows.iter().next() {
            let query = VectorInput::Floats(vector(id, row.form).to_vec());
            let search = vicinal_engine::Search::new(query, 1);
            let answer = engine.search_blocking("", name, search, Cancel::never())?;
            assert_eq!(answer.results[0].rows.ids, Ids::Int(vec![id]), "{name} finds its row");
        }
        Ok(found)
    }
}

/// The rows of a page. A row whose columns are of different forms is torn.
pub(crate) fn rows_of(page: &RowBatch, schema: &Schema) -> Vec<(i64, Row)> {
    let Ids::Int(ids) = &page.ids else { panic!("integer ids") };
    let VectorInput::Packed { bytes, .. } = &page.vectors[0].1 else { panic!("packed vectors") };
    let floats: Vec<f32> = bytes.as_chunks().0.iter().map(|x| f32::from_le_bytes(*x)).collect();
    let of = |name: &str| {
        let id = schema.column(name).expect("a column of the schema").id;
        let found = page.scalars.iter().find(|(column, _)| *column == id);
        &found.expect("a column of the answer").1
    };
    let row = |(at, &id): (usize, &i64)| {
        let form = of("number").as_primitive::<Int64Type>().value(at) - id * 10;
        let words = of("word").as_string::<i32>();
        let word = (!words.is_null(at)).then(|| words.value(at).to_owned());
        assert_eq!(word, (id % 3 != 0).then(|| format!("word {id}.{form}")), "word of {id}");
        assert_eq!(floats[at * DIM..][..DIM], vector(id, form), "vector of {id}");
        let extras = schema.scalars().filter(|(column, ..)| column.id.0 > 3);
        let extras = extras.map(|(column, ..)| {
            (column.name.clone(), of(&column.name).as_primitive::<Int64Type>().value(at))
        });
        (id, Row { form, extras: extras.collect() })
    };
    ids.iter().enumerate().map(row).collect()
}
