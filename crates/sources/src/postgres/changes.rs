//! From the messages of `pgoutput` to the keys that have changed.
//!
//! The log lacks large values that an update left alone, so values are always selected from the table.

use super::keys::{Key, Keys};
use crate::error::{Error, Result};
use bytes::Buf as _;
use pg_walstream::{LogicalReplicationMessage as Message, LogicalReplicationParser, TupleData};
use std::collections::{BTreeSet, HashMap, VecDeque};

/// Beyond so many bytes of keys, which are about 250,000 short ones, all rows are compared instead.
/// To stop reading would hold up a shutdown of Postgres.
const KEYS_BYTES_MAX: usize = 32 << 20;

/// What a key takes beside its texts.
const KEY_BYTES: usize = 128;

/// Of more transactions, only the last are awaited.
const TRANSACTIONS_MAX: usize = 1 << 18;

/// The next changes of a slot.
#[derive(Default)]
pub struct Changes {
    /// The rows that were written or deleted.
    pub keys: BTreeSet<Key>,
    /// Whether other rows have changed too, which it cannot list.
    pub has_unlisted: bool,
    /// With the earlier ones, these are all up to this place in the log. 0 if it has not moved.
    pub end: u64,
    pub(super) transactions: VecDeque<i64>,
    /// The parts of further keys, which Postgres must convert from its encoding.
    pub(super) unconverted: BTreeSet<Vec<Vec<u8>>>,
    bytes: usize,
}

/// How the log spells a table's keys. It is read in the database's own encoding.
#[derive(Clone)]
pub(super) struct Spelling {
    pub(super) keys: Keys,
    /// The names of their parts.
    pub(super) names: Vec<Vec<u8>>,
    pub(super) is_utf8: bool,
}

enum Logged {
    Key(Key),
    Unconverted(Vec<Vec<u8>>),
}

pub(super) struct Decoder {
    parser: LogicalReplicationParser,
    spelling: Spelling,
    /// Where the parts of the key stand in each partition. None if the log lacks one.
    places: HashMap<u32, Option<Vec<usize>>>,
    transaction: i64,
}

impl Changes {
    /// None stands for a row that has no key in the log.
    fn add(&mut self, transaction: i64, key: Option<Logged>) {
        if self.transactions.back() != Some(&transaction) {
            self.transactions.drain(..self.transactions.len().saturating_sub(TRANSACTIONS_MAX));
            self.transactions.push_back(transaction);
        }
        let Some(key) = key.filter(|_| self.bytes < KEYS_BYTES_MAX) else {
            self.has_unlisted = true;
            return;
        };
        let (bytes, is_new) = match key {
            Logged::Key(key) => {
                (key.id.len() + key.tenant.as_ref().map_or(0, String::len), self.keys.insert(key))
            }
            Logged::Unconverted(parts) => {
                (parts.iter().map(Vec::len).sum(), self.unconverted.insert(parts))
            }
        };
        if is_new {
            self.bytes += KEY_BYTES + bytes;
        }
    }
}

impl Decoder {
    pub(super) fn new(spelling: Spelling) -> Self {
        let parser = LogicalReplicationParser::with_protocol_version(1);
        Self { parser, spelling, places: HashMap::new(), transaction: 0 }
    }

    /// Version 1 of the protocol sends only transactions that are committed.
    #[expect(clippy::wildcard_enum_match_arm, reason = "the others change no row")]
    pub(super) fn decode(&mut self, message: &[u8], changes: &mut Changes) -> Result<()> {
        // These have names, which the parser takes only in UTF-8. Types and origins change no row.
        match message {
            [b'R', table @ ..] => {
                let cut = || Error::new("Postgres has sent only a part of a table's description");
                return self.note_table(table).ok_or_else(cut);
            }
            [b'Y' | b'O', ..] => return Ok(()),
            _ => {}
        }
        match self.parser.parse_wal_message(message).map_err(Error::new)?.message {
            Message::Begin { xid, .. } => self.transaction = xid.into(),
            Message::Commit { end_lsn, .. } => changes.end = changes.end.max(end_lsn),
            Message::Insert { relation_id, tuple }
            | Message::Delete { relation_id, old_tuple: tuple, .. }
            | Message::Update { relation_id, old_tuple: None, new_tuple: tuple, .. } => {
                changes.add(self.transaction, self.key(relation_id, &[&tuple]));
            }
            Message::Update { relation_id, old_tuple: Some(old), new_tuple, .. } => {
                changes.add(self.transaction, self.key(relation_id, &[&old]));
                // A part that is stored out of line and unchanged stands only in the old tuple.
                changes.add(self.transaction, self.key(relation_id, &[&new_tuple, &old]));
            }
            // It changes the table's shape, which must show before its place counts as done.
            Message::Truncate { .. } => changes.transactions.push_back(self.transaction),
            _ => {}
        }
        Ok(())
    }

    /// None if the message is cut off.
    fn note_table(&mut self, mut message: &[u8]) -> Option<()> {
        let table = message.try_get_u32().ok()?;
        let (_schema, _name) = (take_name(&mut message)?, take_name(&mut message)?);
        let _identity = message.try_get_u8().ok()?;
        let mut key_names = Vec::new();
        for _ in 0..message.try_get_u16().ok()? {
            let is_key = message.try_get_u8().ok()? & 1 == 1;
            key_names.push(is_key.then_some(take_name(&mut message)?));
            let _type_and_modifier = message.try_get_u64().ok()?;
        }
        let place = |name: &Vec<u8>| key_names.iter().position(|of| *of == Some(&name[..]));
        self.places.insert(table, self.spelling.names.iter().map(place).collect());
        Some(())
    }

    /// Each part is that of the first tuple which has it.
    fn key(&self, table: u32, tuples: &[&TupleData]) -> Option<Logged> {
        let part = |at: &usize| {
            tuples
                .iter()
                .find_map(|tuple| Some(tuple.get_column(*at).filter(|of| of.is_text())?.as_bytes()))
        };
        let parts: Option<Vec<_>> = self.places.get(&table)?.as_ref()?.iter().map(part).collect();
        let parts = parts?;
        let texts = parts.iter().map(|part| {
            str::from_utf8(part).ok().filter(|text| self.spelling.is_utf8 || text.is_ascii())
        });
        Some(match texts.collect::<Option<Vec<_>>>() {
            Some(texts) => Logged::Key(self.spelling.keys.key(texts)),
            None => Logged::Unconverted(parts.into_iter().map(<[u8]>::to_vec).collect()),
        })
    }
}

fn take_name<'a>(message: &mut &'a [u8]) -> Option<&'a [u8]> {
    let (name, rest) = message.split_at(message.iter().position(|byte| *byte == 0)?);
    *message = &rest[1..];
    Some(name)
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::postgres::keys::tests::keys;

    /// Table 1 with the key columns `text` and `int8`.
    const TABLE: &[u8] =
        b"R\0\0\0\x01s\0t\0d\0\x02\x01text\0\0\0\0\x19\0\0\0\0\x01int8\0\0\0\0\x14\0\0\0\0";
    const UPDATE: &[u8] = b"U\0\0\0\x01K\0\x02t\0\0\0\x01at\0\0\0\x011N\0\x02ut\0\0\0\x012";

    pub(in crate::postgres) fn decoder(key: &[&str]) -> Decoder {
        let names = key.iter().map(|name| name.as_bytes().to_vec()).collect();
        Decoder::new(Spelling { keys: keys(key, None), names, is_utf8: true })
    }

    fn decoded(key: &[&str]) -> Changes {
        let mut decoder = decoder(key);
        let mut changes = Changes::default();
        [TABLE, UPDATE].iter().for_each(|message| decoder.decode(message, &mut changes).unwrap());
        assert!(decoder.decode(&UPDATE[..12], &mut changes).is_err());
        assert!(decoder.decode(&TABLE[..20], &mut changes).is_err());
        changes
    }

    #[test]
    fn a_changed_key_names_both_rows_and_an_unknown_one_all() {
        let changes = decoded(&["int8", "text"]);
        assert!(changes.keys.iter().map(|key| &key.id).eq(["1/a", "2/a"]) && !changes.has_unlisted);
        assert!(decoded(&["uuid"]).has_unlisted);
    }

    #[test]
    fn keys_are_listed_up_to_their_bytes() {
        let mut changes = Changes::default();
        for number in 0..40 {
            let key = Key { id: number.to_string(), tenant: Some("x".repeat(1 << 20)) };
            changes.add(1, Some(Logged::Key(key)));
        }
        assert!(changes.keys.len() == 32 && changes.has_unlisted && changes.transactions == [1]);
    }
}
