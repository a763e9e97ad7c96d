//! The columns of all files together. Fields of the same name are one column.

use crate::formats::Field;
use crate::names::{self, LONG_DIM_MIN, UNNAMED, suggests_vectors};
use crate::options::Side;
use crate::profile::{Kind, NUMBERS, Profile};
use std::collections::{BTreeMap, HashMap};
use vicinal_types::{ElementType, IdType, ScalarType};

/// A column with everything that is known of it.
pub(crate) struct Column {
    /// As far as all files agree on it.
    pub(crate) field: Field,
    pub(crate) side: Side,
    /// Its names in the files, if it was renamed.
    pub(crate) old_names: Vec<String>,
    pub(crate) profile: Profile,
    /// Whether the current pass reads it.
    pub(super) is_wanted: bool,
}

/// All columns, in the order in which they turned up.
pub(crate) struct Columns {
    pub(crate) all: Vec<Column>,
    by_name: HashMap<(Side, String), usize>,
    renames: Vec<(String, String)>,
}

impl Column {
    /// The type that a new collection gives it as a scalar column.
    pub(crate) fn scalar(&self) -> ScalarType {
        let Profile { values, has_unfit_list, .. } = &self.profile;
        match self.field.scalar {
            None => self.profile.scalar(),
            // Unsigned integers, of which some are beyond the signed ones.
            Some(ScalarType::Int64) if values.of(&[Kind::Float]) > 0 => ScalarType::String,
            Some(ScalarType::Array(_)) if *has_unfit_list || values.of(&[Kind::Document]) > 0 => {
                ScalarType::Json
            }
            Some(declared) => declared,
        }
    }

    pub(crate) fn id_type(&self) -> Option<IdType> {
        match self.field.scalar {
            Some(ScalarType::Float32 | ScalarType::Float64) => Some(IdType::Int64),
            Some(ScalarType::Timestamp) => None,
            Some(ScalarType::Int64) if self.profile.values.total() == 0 => Some(IdType::Int64),
            Some(_) | None => self.profile.id_type().filter(|_| self.field.foreign_type.is_none()),
        }
    }

    pub(crate) fn is_blob(&self) -> bool {
        self.profile.values.of(&[Kind::Blob]) > 0
    }

    /// The usual number of bytes of its values, if they are blobs or base64.
    pub(crate) fn packed_bytes(&self) -> Option<usize> {
        match self.profile.usual_length() {
            Some((len, _)) => self.is_blob().then_some(len),
            None => self.profile.base64_length(),
        }
    }

    /// Whether it is base64 of floats. Keys and hashes are often base64 of something else.
    pub(crate) fn is_base64_of_floats(&self) -> bool {
        let (profile, name) = (&self.profile, &self.field.name);
        let bytes_min = if suggests_vectors(name) { 8 } else { 4 * LONG_DIM_MIN };
        profile.base64_length().is_some_and(|len| len >= bytes_min)
            && profile.bytes.likely().is_some_and(|number| profile.bytes.fits(number))
    }

    /// Whether its name or the length of its inner lists shows that it holds several vectors a row.
    /// Pairs are more likely places or sparse vectors.
    pub(crate) fn is_surely_multi(&self) -> bool {
        let Some((len, share)) = self.profile.usual_multi_length() else { return false };
        let is_long = len >= LONG_DIM_MIN && self.profile.has_multi_floats;
        self.side == Side::Main
            && !self.field.is_document
            && share >= 0.5
            && (is_long || len > 2 && suggests_vectors(&self.field.name))
    }

    /// Whether its name or the length of its lists leaves no doubt that it holds vectors.
    pub(crate) fn is_surely_vectors(&self) -> bool {
        let Some((len, share)) = self.profile.usual_length() else { return false };
        let may_be_floats = !self.is_blob()
            && !self.profile.has_rare_vectors
            && !self.profile.items.are_all(&[Kind::Int, Kind::Text]);
        self.side == Side::Main
            && !self.field.is_document
            && (suggests_vectors(&self.field.name) && share >= 0.5
                || len >= LONG_DIM_MIN && share >= 0.8 && may_be_floats)
    }
}

impl Columns {
    pub(super) fn new(renames: Vec<(String, String)>) -> Self {
        Self { all: Vec::new(), by_name: HashMap::new(), renames }
    }

    /// The column of a file's field. It is added if it is new.
    pub(super) fn place(&mut self, field: &Field, side: Side) -> usize {
        let rename = self.renames.iter().find(|(old, _)| *old == field.name);
        let name = rename.map_or(&field.name, |(_, new)| new).replace(char::is_control, " ");
        let at = *self.by_name.entry((side, name.clone())).or_insert(self.all.len());
        if at == self.all.len() {
            let field = Field { name, ..field.clone() };
            self.all.push(Column {
                field,
                side,
                old_names: Vec::new(),
                profile: Profile::default(),
                is_wanted: true,
            });
        }
        let Column { field: known, old_names, .. } = &mut self.all[at];
        if rename.is_some() && !old_names.contains(&field.name) {
            old_names.push(field.name.clone());
        }
        known.is_document &= field.is_document;
        known.is_nullable |= field.is_nullable;
        known.scalar = known.scalar.filter(|scalar| Some(*scalar) == field.scalar);
        if known.element != field.element {
            known.element = Some(ElementType::F32);
        }
        at
    }

    pub(super) fn expect(&mut self, name: &str, side: Side) -> usize {
        self.place(&Field::untyped(name), side)
    }

    pub(super) fn select(&mut self, wanted: &[usize]) {
        self.all.iter_mut().for_each(|column| column.is_wanted = false);
        wanted.iter().for_each(|at| self.all[*at].is_wanted = true);
    }

    /// The longest series like `dim_0`, `dim_1`, … among some columns, if it holds numbers.
    pub(crate) fn series(&self, among: impl Iterator<Item = usize>) -> Option<Vec<usize>> {
        let values = |at: usize| &self.all[at].profile.values;
        let has_numbers = |at: usize| values(at).of(&NUMBERS) * 2 > values(at).total();
        let mut by_stem = BTreeMap::<_, Vec<_>>::new();
        for at in among.filter(|at| self.all[*at].side == Side::Main) {
            if let Some((stem, number)) = names::numbered(&self.all[at].field.name)
                && (stem != UNNAMED || has_numbers(at))
            {
                by_stem.entry(stem).or_default().push((number, at));
            }
        }
        let series = by_stem.into_iter().filter_map(|(stem, mut series)| {
            series.sort_unstable();
            // Without a header, integers in front of a text are ids. In front of floats they are too,
            // unless they repeat.
            if let [(1, first), (next, second), ..] = series[..]
                && stem == UNNAMED
                && values(first).are_all(&[Kind::Int])
                && (next > 2
                    || !values(second).are_all(&[Kind::Int])
                        && !self.all[first].profile.repeats_often())
            {
                series.remove(0);
            }
            let is_series = series.len() > 1
                && (stem == UNNAMED
                    || series[0].0 <= 1
                    || stem.is_empty() && series.len() >= LONG_DIM_MIN)
                && series.windows(2).all(|pair| pair[1].0 - pair[0].0 == 1)
                && series.iter().filter(|(_, at)| has_numbers(*at)).count() * 2 > series.len();
            is_series.then(|| series.into_iter().map(|(_, at)| at).collect::<Vec<_>>())
        });
        series.max_by_key(Vec::len)
    }
}
