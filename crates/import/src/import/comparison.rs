//! Compares a file's rows with the collection's rows that have the same ids.

use super::options::CHUNK;
use futures_util::StreamExt as _;
use half::{bf16, f16};
use std::collections::BTreeMap;
use vicinal_client::{
    ArrayItem, Collection, ElementType, Ids, Metric, Rows, ScalarType, SparseVector, TenantKey,
    VectorType,
};
use vicinal_files::{Layout, MultiColumn, SparseColumn};

/// Rows of one lookup whose size the declaration does not tell. The longest sparse vectors of a
/// column then fill half a message.
const UNSIZED_ROWS_MAX: usize = 256;

/// A lookup names one tenant. So many are sent at once.
const CALLS_MAX: usize = 8;

/// The columns by which the rows of a collection are recognised.
pub(crate) struct StoredRows {
    pub(crate) collection: Collection,
    vectors: Vec<(String, VectorType)>,
    /// The columns in which a row that brought no vector has got one.
    embedded: Vec<String>,
    sparse: Vec<SparseColumn>,
    multi: Vec<MultiColumn>,
    /// The columns of strings, if there are no dense vectors. For a sync, all scalar columns.
    texts: Vec<String>,
    /// Whether the lengths of cosine vectors count.
    is_exact: bool,
    shard_key: Option<String>,
    /// Maximum rows per response.
    rows_max: usize,
    /// Rows of the collection before the import.
    pub(super) rows_before: u64,
}

/// The result of looking up rows.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Found {
    /// Rows whose ids exist.
    pub(super) there: usize,
    /// Indexes of the rows that exist with different vectors.
    pub(crate) others: Vec<usize>,
    /// Indexes of the rows that were not found.
    pub(crate) absent: Vec<usize>,
}

impl StoredRows {
    pub(super) fn new(collection: Collection, layout: &Layout, rows_before: u64) -> Self {
        let vectors: Vec<_> = layout.vectors.iter().map(|of| (of.name.clone(), of.kind)).collect();
        let kinds = [ScalarType::String, ScalarType::Array(ArrayItem::String)];
        let texts =
            layout.scalars.iter().filter(|of| vectors.is_empty() && kinds.contains(&of.scalar));
        let texts: Vec<_> = texts.map(|column| column.name.clone()).collect();
        let (sparse, multi) = (layout.sparse.clone(), layout.multi.clone());
        let is_sized = sparse.is_empty() && multi.is_empty() && texts.is_empty();
        let most = if is_sized { CHUNK.rows } else { UNSIZED_ROWS_MAX };
        let rows_max = CHUNK.bytes.div_ceil(layout.vector_bytes() + 8).min(most);
        let shard_key = layout.key.as_ref().map(|key| key.name.clone());
        Self {
            collection,
            embedded: layout.embedded.clone(),
            vectors,
            sparse,
            multi,
            is_exact: false,
            texts,
            shard_key,
            rows_max,
            rows_before,
        }
    }

    /// Compares all columns of a layout.
    pub(crate) fn exact(collection: Collection, layout: &Layout) -> Self {
        let texts = layout.scalars.iter().map(|column| column.name.clone()).collect();
        Self { texts, is_exact: true, ..Self::new(collection, layout, 0) }
    }

    /// What is compared, for messages.
    pub(super) fn noun(&self) -> &'static str {
        if self.texts.is_empty() { "vectors" } else { "values" }
    }

    /// A copy of the columns that are compared.
    pub(super) fn compared(&self, rows: &Rows) -> Rows {
        let mut copy = Rows::new(rows.ids().clone());
        let key = self.shard_key.iter().filter(|key| !self.texts.contains(key));
        for name in self.names().chain(key.map(String::as_str)) {
            if let Some(vectors) = rows.vector_column(name) {
                copy = copy.vectors(name, vectors.clone());
            } else if let Some(texts) = rows.scalar_column(name) {
                copy = copy.column(name, texts.clone());
            }
        }
        copy
    }

    /// Looks up the rows at `places`, which must be ascending.
    pub(crate) async fn find(
        &self,
        rows: &Rows,
        places: &[usize],
    ) -> vicinal_client::Result<Found> {
        let columns: Vec<_> = self.names().collect();
        let (mut found, mut tenants) = (Found::default(), BTreeMap::<_, Vec<_>>::new());
        for &place in places {
            tenants.entry(self.key(rows, place)).or_default().push(place);
        }
        let parts = tenants
            .iter()
            .flat_map(|(key, all)| all.chunks(self.rows_max).zip(std::iter::repeat(key)));
        let parts = Vec::from_iter(parts);
        let calls = Vec::from_iter(
            parts
                .iter()
                .map(|(places, key)| self.get(key.as_ref(), ids_at(rows.ids(), places), &columns)),
        );
        let mut answers =
            futures_util::stream::iter(calls).buffered(tenants.len().clamp(1, CALLS_MAX));
        for (places, _) in parts.clone() {
            let stored = answers.next().await.expect("each part has a call")?;
            // The answer keeps the order of the ids and omits missing ones.
            let mut at = 0;
            for &place in places {
                if at < stored.len() && stored.ids().get(at) == rows.ids().get(place) {
                    if !self.is_same((rows, place), (&stored, at)) {
                        found.others.push(place);
                    }
                    at += 1;
                } else {
                    found.absent.push(place);
                }
            }
            found.there += at;
        }
        found.others.sort_unstable();
        found.absent.sort_unstable();
        Ok(found)
    }

    async fn get(
        &self,
        key: Option<&TenantKey>,
        ids: Ids,
        columns: &[&str],
    ) -> vicinal_client::Result<Rows> {
        match key {
            Some(key) => self.collection.tenant(key.clone()).get(ids, columns).await,
            None => self.collection.get(ids, columns).await,
        }
    }

    fn key(&self, rows: &Rows, row: usize) -> Option<TenantKey> {
        rows.key_in(self.shard_key.as_deref()?, row)
    }

    fn names(&self) -> impl Iterator<Item = &str> {
        let vectors = self.vectors.iter().map(|(name, _)| name);
        let listed =
            self.sparse.iter().map(|of| &of.name).chain(self.multi.iter().map(|of| &of.name));
        vectors.chain(listed).chain(&self.texts).map(String::as_str)
    }

    fn is_same(&self, (given, row): (&Rows, usize), (stored, at): (&Rows, usize)) -> bool {
        let has_vector = |(name, kind): &(String, VectorType)| match (
            given.vector(name, row),
            stored.vector(name, at),
        ) {
            (Some(given), Some(stored)) => {
                given == stored
                    || is_stored_as(*kind, &given, &stored)
                        && (!self.is_exact || have_one_length(kind.element(), &given, &stored))
            }
            (None, Some(_)) => self.embedded.contains(name),
            (given, stored) => given == stored,
        };
        let has_sparse = |SparseColumn { name, element, .. }: &SparseColumn| {
            let given = given.sparse(name, row).map(|vector| sparse_as_stored(*element, vector));
            given.as_ref() == stored.sparse(name, at)
        };
        self.vectors.iter().all(has_vector)
            && self.sparse.iter().all(has_sparse)
            && self.multi.iter().all(|of| given.multi(&of.name, row) == stored.multi(&of.name, at))
            && self.texts.iter().all(|name| given.value(name, row) == stored.value(name, at))
    }
}

fn ids_at(ids: &Ids, places: &[usize]) -> Ids {
    match ids {
        Ids::Int(ids) => Ids::Int(places.iter().map(|at| ids[*at]).collect()),
        Ids::Str(ids) => Ids::Str(places.iter().map(|at| ids[*at].clone()).collect()),
    }
}

fn rounded(element: ElementType, value: f32) -> f32 {
    match element {
        ElementType::F16 => f16::from_f32(value).to_f32(),
        ElementType::Bf16 => bf16::from_f32(value).to_f32(),
        ElementType::F32 | ElementType::I8 | ElementType::U8 | ElementType::Binary => value,
    }
}

fn sparse_as_stored(element: ElementType, given: &SparseVector) -> SparseVector {
    let pairs = given.pairs().map(|(index, value)| (index, rounded(element, value)));
    pairs.filter(|(_, value)| *value != 0.0).collect()
}

/// Whether writing `given` to a column of this type would read back as `stored`.
fn is_stored_as(kind: VectorType, given: &[f32], stored: &[f32]) -> bool {
    if given.len() != stored.len() {
        return false;
    }
    if kind.metric() == Metric::Cosine {
        return have_one_direction(kind.element(), given, stored);
    }
    given.iter().zip(stored).all(|(given, stored)| rounded(kind.element(), *given) == *stored)
}

/// Whether two vectors differ by no more than a cosine column's rounding. Such a column stores a
/// unit vector and a length, and rounds before and after multiplying them. Lengths are not
/// compared, because vectors too long for 16-bit floats come back at unit length.
fn have_one_direction(element: ElementType, given: &[f32], stored: &[f32]) -> bool {
    let ((relative, least), given_length) = (precision(element), length(given));
    let scale = given_length / length(stored);

    let absolute = 2.0 * least * (given_length + 1.0);
    given.iter().zip(stored).all(|(given, stored)| {
        let (given, stored) = (f64::from(*given), f64::from(*stored) * scale);
        (given - stored).abs() <= relative * given.abs() + absolute
    })
}

fn have_one_length(element: ElementType, given: &[f32], stored: &[f32]) -> bool {
    let (relative, least) = precision(element);
    (length(given) - length(stored)).abs()
        <= relative * length(given) + 2.0 * least * given.len() as f64
}

/// The relative error of a cosine column, and half of its smallest positive number.
fn precision(element: ElementType) -> (f64, f64) {
    let (digits, least) = match element {
        ElementType::F16 => (11, 2.0_f64.powi(-25)),
        ElementType::Bf16 => (8, 0.0),
        ElementType::F32 | ElementType::I8 | ElementType::U8 | ElementType::Binary => (24, 0.0),
    };
    // Each element is rounded twice, and the lengths computed from them have the same error.
    (8.0 * 2.0_f64.powi(-digits), least)
}

fn length(vector: &[f32]) -> f64 {
    vector.iter().map(|x| f64::from(*x) * f64::from(*x)).sum::<f64>().sqrt()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(element: ElementType, metric: Metric, given: [f32; 2], stored: [f32; 2], same: bool) {
        let kind = VectorType::new(2, element, metric).expect("a right type");
        assert_eq!(is_stored_as(kind, &given, &stored), same, "{kind:?} {given:?} {stored:?}");
    }

    #[test]
    fn a_vector_is_known_as_its_column_rounds_it() {
        use ElementType::{Bf16, F16, F32, U8};
        use Metric::{Cosine, L2};
        check(F32, L2, [0.1, 0.2], [0.1, 0.2], true);
        check(F32, L2, [0.1, 0.2], [0.1, 0.200_000_02], false);
        check(F16, L2, [0.1, 0.2], [0.099_975_586, 0.199_951_17], true);
        check(F16, L2, [0.1, 0.2], [0.1, 0.2], false);
        check(Bf16, L2, [0.1, 0.2], [0.100_097_656, 0.200_195_31], true);
        check(U8, L2, [1.0, 255.0], [1.0, 255.0], true);
        check(F32, Cosine, [3.0, 4.0], [3.000_000_2, 4.0], true);
        check(F32, Cosine, [3.0, 4.0], [3.000_1, 4.0], false);
        check(F32, Cosine, [3.0, 4.0], [-3.0, -4.0], false);
        check(F16, Cosine, [0.34, 0.67], [0.339_84, 0.670_41], true);
        check(F16, Cosine, [0.34, 0.67], [0.35, 0.67], false);
        // Too long for the type: it comes back as the unit vector.
        check(F16, Cosine, [300_000.0, 400_000.0], [0.600_1, 0.799_8], true);
        check(Bf16, Cosine, [0.34, 0.67], [0.341_8, 0.667_97], true);
        check(Bf16, Cosine, [0.34, 0.67], [0.26, 0.61], false);
    }
}
