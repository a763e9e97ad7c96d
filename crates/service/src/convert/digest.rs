//! Hashes of what a request asks for. They tell a retry from another request with the same id.

use prost::Message;
use std::collections::BTreeMap;
use std::num::NonZeroU32;
use vicinal_api::v1;
use vicinal_api::v1::column_values::Values;
use vicinal_api::v1::vectors::Data;
use vicinal_types::RequestId;
use xxhash_rust::xxh3::{xxh3_64_with_seed, xxh3_128};

/// The hash of a write so far. There is none for a write without an id. Nodes of different releases
/// compare these, so a field that is not set must add nothing.
#[derive(Clone, Copy)]
pub(crate) struct Digest(Option<u64>);

impl Digest {
    /// With this, a write gets the outcome of whichever had its id before.
    pub(crate) const NONE: Self = Self(None);

    /// Begins with the kind of a write.
    pub(crate) fn of(kind: &str, options: Option<&v1::WriteOptions>) -> Self {
        Self(options.filter(|options| !options.request_id.is_empty()).map(|_| 0))
            .bytes(kind.as_bytes())
    }

    /// The same for a request that is hashed with or without an id.
    pub(crate) fn always(kind: &str) -> Self {
        Self(Some(0)).bytes(kind.as_bytes())
    }

    /// All bits of one that is [always](Self::always) made.
    pub(crate) fn value(self) -> u64 {
        self.0.expect("it is always made")
    }

    pub(crate) fn rows(self, rows: Option<&v1::RowBatch>) -> Self {
        rows.map_or(self, |rows| self.message(rows.ids.as_ref()).columns(&rows.columns))
    }

    pub(crate) fn columns(self, columns: &[v1::ColumnValues]) -> Self {
        columns.iter().fold(self, |digest, column| match &column.values {
            // These are most of the bytes, and need no copy.
            Some(Values::Vectors(v1::Vectors { data: Some(Data::Packed(bytes)), .. })) => {
                digest.bytes(column.name.as_bytes()).bytes(&column.nulls).bytes(bytes)
            }
            _ => digest.message(Some(column)),
        })
    }

    /// A map has no order, so the parameters are sorted.
    pub(crate) fn filter(self, filter: Option<&v1::Filter>) -> Self {
        let Some(filter) = filter.filter(|_| self.0.is_some()) else { return self };
        let form = v1::Filter { form: filter.form.clone(), ..Default::default() };
        let parameters = BTreeMap::from_iter(&filter.parameters).into_iter();
        parameters.fold(self.message(Some(&form)), |digest, (name, value)| {
            digest.bytes(name.as_bytes()).message(Some(value))
        })
    }

    pub(crate) fn message(self, message: Option<&impl Message>) -> Self {
        message
            .filter(|_| self.0.is_some())
            .map_or(self, |message| self.bytes(&message.encode_to_vec()))
    }

    pub(crate) fn texts(self, texts: &[String]) -> Self {
        texts.iter().fold(self, |digest, text| digest.bytes(text.as_bytes()))
    }

    pub(crate) fn finish(self) -> Option<NonZeroU32> {
        NonZeroU32::new(u32::try_from(self.0? >> 32).ok()?)
    }

    fn bytes(self, bytes: &[u8]) -> Self {
        Self(self.0.map(|seed| xxh3_64_with_seed(bytes, seed)))
    }
}

/// Ties the id of a change of the catalogue to its request, which comes without its options. Another
/// change with the same id is then a change of its own. Catalogues store the result.
pub(crate) fn bind_id(plain: RequestId, kind: &str, request: &impl Message) -> RequestId {
    let all = [plain.0.as_slice(), kind.as_bytes(), request.encode_to_vec().as_slice()].concat();
    RequestId(xxh3_128(&all).to_le_bytes())
}
