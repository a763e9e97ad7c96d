//! One figure of every group.

use super::{Figure, Function};
use arrow_array::cast::AsArray as _;
use arrow_array::types::{
    ArrowPrimitiveType, Float32Type, Float64Type, Int8Type, Int16Type, Int32Type, Int64Type,
};
use arrow_array::{Array as _, ArrayRef};
use vicinal_types::{Error, Result, ScalarType, ScalarValue};

/// A figure of every group, by the group's number.
pub(super) enum Tally {
    Count(Vec<u64>),
    Ints { end: End, values: Vec<Option<i64>>, batch: Vec<Option<i64>> },
    Floats { end: End, values: Vec<Option<f64>>, batch: Vec<Option<f64>> },
    Texts { end: End, values: Vec<Option<String>>, bytes: usize },
    IntSums { result: SumResult, sums: Vec<(i128, u64)>, batch: Vec<Option<i64>> },
    FloatSums { result: SumResult, sums: Vec<FloatSum>, batch: Vec<Option<f64>> },
}

/// The sum of some floats.
#[derive(Clone, Copy, Default)]
pub(super) struct FloatSum {
    sum: f64,
    /// The sum in units of [`UNIT`]. It stays finite if the plain sum overflows but the mean does
    /// not.
    units: f64,
    count: u64,
}

/// Greater than any row count, so a sum of finite floats in this unit cannot overflow.
const UNIT: f64 = 18_446_744_073_709_551_616.0;

impl FloatSum {
    fn add(&mut self, value: f64) {
        self.sum += value;
        self.units += value / UNIT;
        self.count += 1;
    }

    fn join(&mut self, other: Self) {
        self.sum += other.sum;
        self.units += other.units;
        self.count += other.count;
        if self.sum.is_nan() {
            // The two sums overflowed in opposite directions.
            self.sum = self.units * UNIT;
        }
    }

    fn mean(self) -> f64 {
        let count = nearest(i128::from(self.count));
        if self.sum.is_finite() { self.sum / count } else { self.units / count * UNIT }
    }
}

/// Whether to keep the minimum or the maximum.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum End {
    Least,
    Greatest,
}

/// Whether to report the sum or the average.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SumResult {
    Sum,
    Average,
}

impl End {
    fn offer<T: PartialOrd + Clone>(self, there: &mut Option<T>, value: &T) {
        if self.takes(there.as_ref(), value) {
            *there = Some(value.clone());
        }
    }

    /// Whether a value replaces the current one.
    fn takes<T: PartialOrd>(self, there: Option<&T>, value: &T) -> bool {
        there.is_none_or(|there| match self {
            Self::Least => value < there,
            Self::Greatest => value > there,
        })
    }
}

impl Tally {
    /// # Errors
    /// `Invalid` if the function does not apply to this type.
    pub(super) fn new(figure: &Figure, scalar: ScalarType) -> Result<Self> {
        let tally = match (figure.function, Kind::of(scalar)) {
            (Function::Count, _) => Self::Count(Vec::new()),
            (Function::Min, Kind::Int | Kind::Time) => Self::ints(End::Least),
            (Function::Max, Kind::Int | Kind::Time) => Self::ints(End::Greatest),
            (Function::Min, Kind::Float) => Self::floats(End::Least),
            (Function::Max, Kind::Float) => Self::floats(End::Greatest),
            (Function::Min, Kind::Text) => Self::texts(End::Least),
            (Function::Max, Kind::Text) => Self::texts(End::Greatest),
            (Function::Sum, Kind::Int) => Self::int_sums(SumResult::Sum),
            (Function::Avg, Kind::Int) => Self::int_sums(SumResult::Average),
            (Function::Sum, Kind::Float) => Self::float_sums(SumResult::Sum),
            (Function::Avg, Kind::Float) => Self::float_sums(SumResult::Average),
            (Function::Min | Function::Max, Kind::Other)
            | (Function::Sum | Function::Avg, Kind::Time | Kind::Text | Kind::Other) => {
                let (function, name) = (figure.function.name(), &figure.column);
                return Err(Error::invalid(format!(
                    "{function} of column `{name}`: {scalar} values have none; sum and avg are of numbers, min and max of numbers, timestamps and strings"
                )));
            }
        };
        Ok(tally)
    }

    fn ints(end: End) -> Self {
        Self::Ints { end, values: Vec::new(), batch: Vec::new() }
    }

    fn floats(end: End) -> Self {
        Self::Floats { end, values: Vec::new(), batch: Vec::new() }
    }

    fn texts(end: End) -> Self {
        Self::Texts { end, values: Vec::new(), bytes: 0 }
    }

    fn int_sums(result: SumResult) -> Self {
        Self::IntSums { result, sums: Vec::new(), batch: Vec::new() }
    }

    fn float_sums(result: SumResult) -> Self {
        Self::FloatSums { result, sums: Vec::new(), batch: Vec::new() }
    }

    /// Makes room for `groups` groups.
    pub(super) fn make_room(&mut self, groups: usize) {
        match self {
            Self::Count(counts) => counts.resize(groups, 0),
            Self::Ints { values, .. } => values.resize(groups, None),
            Self::Floats { values, .. } => values.resize(groups, None),
            Self::Texts { values, .. } => values.resize(groups, None),
            Self::IntSums { sums, .. } => sums.resize(groups, (0, 0)),
            Self::FloatSums { sums, .. } => sums.resize(groups, FloatSum::default()),
        }
    }

    /// The memory for each group, without its text.
    pub(super) fn group_bytes(&self) -> usize {
        match self {
            Self::Count(_) => size_of::<u64>(),
            Self::Ints { .. } | Self::Floats { .. } => size_of::<Option<i64>>(),
            Self::Texts { .. } => size_of::<Option<String>>(),
            Self::IntSums { .. } => size_of::<(i128, u64)>(),
            Self::FloatSums { .. } => size_of::<FloatSum>(),
        }
    }

    /// Bytes of texts.
    pub(super) fn bytes(&self) -> usize {
        match self {
            Self::Texts { bytes, .. } => *bytes,
            Self::Count(_)
            | Self::Ints { .. }
            | Self::Floats { .. }
            | Self::IntSums { .. }
            | Self::FloatSums { .. } => 0,
        }
    }

    /// Adds the values at the given positions of an array to their groups.
    pub(super) fn add(
        &mut self,
        scalar: ScalarType,
        array: &ArrayRef,
        places: &[u32],
        groups: &[u32],
    ) {
        let groups = groups.iter().map(|group| *group as usize);
        match self {
            Self::Count(counts) => {
                let valid = places.iter().map(|place| u64::from(array.is_valid(*place as usize)));
                groups.zip(valid).for_each(|(group, valid)| counts[group] += valid);
            }
            Self::Ints { end, values, batch } => {
                ints(scalar, array, places, batch);
                extremes(*end, values, groups, batch);
            }
            Self::Floats { end, values, batch } => {
                floats(scalar, array, places, batch);
                extremes(*end, values, groups, batch);
            }
            Self::Texts { end, values, bytes } => {
                for (group, text) in groups.zip(texts(array, places)) {
                    let there = &mut values[group];
                    let Some(text) = text else { continue };
                    let takes = there.as_deref().is_none_or(|there| end.takes(Some(&there), &text));
                    if takes {
                        *bytes = *bytes + text.len() - there.as_ref().map_or(0, String::len);
                        *there = Some(text.to_owned());
                    }
                }
            }
            Self::IntSums { sums, batch, .. } => {
                ints(scalar, array, places, batch);
                for (group, value) in groups.zip(batch) {
                    if let Some(value) = value {
                        sums[group].0 += i128::from(*value);
                        sums[group].1 += 1;
                    }
                }
            }
            Self::FloatSums { sums, batch, .. } => {
                floats(scalar, array, places, batch);
                for (group, value) in groups.zip(batch) {
                    if let Some(value) = value {
                        sums[group].add(*value);
                    }
                }
            }
        }
    }

    /// What a part contributes to the figure of a group. Sums come unrounded, with their count.
    pub(super) fn share(&self, group: usize) -> Option<ScalarValue> {
        use ScalarValue::{Array, Float, Int};
        match self {
            Self::Count(_) | Self::Ints { .. } | Self::Floats { .. } | Self::Texts { .. } => {
                self.value(group)
            }
            Self::IntSums { sums, .. } => {
                let (sum, count) = sums[group];
                #[expect(clippy::cast_possible_truncation, reason = "the two halves of the sum")]
                let (high, low) = ((sum >> 64) as i64, sum as i64);
                Some(Array(vec![Int(high), Int(low), Int(count.cast_signed())]))
            }
            Self::FloatSums { sums, .. } => {
                let FloatSum { sum, units, count } = sums[group];
                Some(Array(vec![Float(sum), Float(units), Int(count.cast_signed())]))
            }
        }
    }

    /// Adds the [share](Self::share) of a part. Returns `None` if it belongs to another figure.
    pub(super) fn add_share(&mut self, group: usize, share: &ScalarValue) -> Option<()> {
        use ScalarValue::{Array, Float, Int, Text};
        match (self, share) {
            (Self::Count(counts), Int(count)) => counts[group] += u64::try_from(*count).ok()?,
            (Self::Ints { end, values, .. }, Int(value)) => end.offer(&mut values[group], value),
            (Self::Floats { end, values, .. }, Float(value)) => {
                end.offer(&mut values[group], value)
            }
            (Self::Texts { end, values, .. }, Text(value)) => end.offer(&mut values[group], value),
            (Self::IntSums { sums, .. }, Array(items)) => {
                let [Int(high), Int(low), Int(count)] = items[..] else { return None };
                let sum = (i128::from(high) << 64) | i128::from(low.cast_unsigned());
                sums[group].0 = sums[group].0.checked_add(sum)?;
                sums[group].1 += u64::try_from(count).ok()?;
            }
            (Self::FloatSums { sums, .. }, Array(items)) => {
                let [Float(sum), Float(units), Int(count)] = items[..] else { return None };
                sums[group].join(FloatSum { sum, units, count: u64::try_from(count).ok()? });
            }
            _ => return None,
        }
        Some(())
    }

    /// The figure of a group; none if none of its rows has a value.
    pub(super) fn value(&self, group: usize) -> Option<ScalarValue> {
        match self {
            Self::Count(counts) => {
                Some(ScalarValue::Int(i64::try_from(counts[group]).unwrap_or(i64::MAX)))
            }
            Self::Ints { values, .. } => values[group].map(ScalarValue::Int),
            Self::Floats { values, .. } => values[group].map(ScalarValue::Float),
            Self::Texts { values, .. } => values[group].clone().map(ScalarValue::Text),
            Self::IntSums { result, sums, .. } => {
                let (sum, count) = sums[group];
                (count > 0).then(|| match (result, i64::try_from(sum)) {
                    (SumResult::Sum, Ok(sum)) => ScalarValue::Int(sum),
                    (SumResult::Sum, Err(_)) => ScalarValue::Float(nearest(sum)),
                    (SumResult::Average, _) => {
                        ScalarValue::Float(nearest(sum) / nearest(i128::from(count)))
                    }
                })
            }
            Self::FloatSums { result, sums, .. } => {
                let of_group = sums[group];
                (of_group.count > 0).then(|| match result {
                    SumResult::Sum => ScalarValue::Float(of_group.sum),
                    SumResult::Average => ScalarValue::Float(of_group.mean()),
                })
            }
        }
    }
}

/// The kind of a column's values, which decides the functions that apply.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Int,
    Time,
    Float,
    Text,
    Other,
}

impl Kind {
    fn of(scalar: ScalarType) -> Self {
        match scalar {
            ScalarType::Int8 | ScalarType::Int16 | ScalarType::Int32 | ScalarType::Int64 => {
                Self::Int
            }
            ScalarType::Timestamp => Self::Time,
            ScalarType::Float32 | ScalarType::Float64 => Self::Float,
            ScalarType::String => Self::Text,
            ScalarType::Bool | ScalarType::Json | ScalarType::Array(_) => Self::Other,
        }
    }
}

fn extremes<T: PartialOrd + Copy>(
    end: End,
    values: &mut [Option<T>],
    groups: impl Iterator<Item = usize>,
    batch: &[Option<T>],
) {
    for (group, value) in groups.zip(batch) {
        let there = &mut values[group];
        if value.is_some_and(|value| end.takes(there.as_ref(), &value)) {
            *there = *value;
        }
    }
}

#[expect(clippy::cast_precision_loss, reason = "rounding is what floats do")]
fn nearest(value: i128) -> f64 {
    value as f64
}

/// Values of bools, integers or timestamps.
pub(super) fn ints(
    scalar: ScalarType,
    array: &ArrayRef,
    places: &[u32],
    out: &mut Vec<Option<i64>>,
) {
    out.clear();
    match scalar {
        ScalarType::Bool => {
            let values = array.as_boolean();
            out.extend(places.iter().map(|place| {
                let place = *place as usize;
                values.is_valid(place).then(|| i64::from(values.value(place)))
            }));
        }
        ScalarType::Int8 => primitives::<Int8Type, _>(array, places, out),
        ScalarType::Int16 => primitives::<Int16Type, _>(array, places, out),
        ScalarType::Int32 => primitives::<Int32Type, _>(array, places, out),
        ScalarType::Int64 | ScalarType::Timestamp => {
            primitives::<Int64Type, _>(array, places, out);
        }
        ScalarType::Float32
        | ScalarType::Float64
        | ScalarType::String
        | ScalarType::Json
        | ScalarType::Array(_) => unreachable!("{scalar} values are no integers"),
    }
}

/// Values of floats.
pub(super) fn floats(
    scalar: ScalarType,
    array: &ArrayRef,
    places: &[u32],
    out: &mut Vec<Option<f64>>,
) {
    out.clear();
    match scalar {
        ScalarType::Float32 => primitives::<Float32Type, _>(array, places, out),
        ScalarType::Float64 => primitives::<Float64Type, _>(array, places, out),
        ScalarType::Bool
        | ScalarType::Int8
        | ScalarType::Int16
        | ScalarType::Int32
        | ScalarType::Int64
        | ScalarType::String
        | ScalarType::Timestamp
        | ScalarType::Json
        | ScalarType::Array(_) => unreachable!("{scalar} values are no floats"),
    }
}

fn primitives<T: ArrowPrimitiveType, V: From<T::Native>>(
    array: &ArrayRef,
    places: &[u32],
    out: &mut Vec<Option<V>>,
) {
    let values = array.as_primitive::<T>();
    out.extend(places.iter().map(|place| {
        let place = *place as usize;
        values.is_valid(place).then(|| V::from(values.value(place)))
    }));
}

/// Values of strings.
pub(super) fn texts<'a>(
    array: &'a ArrayRef,
    places: &'a [u32],
) -> impl Iterator<Item = Option<&'a str>> {
    let values = array.as_string::<i32>();
    places.iter().map(|place| {
        let place = *place as usize;
        values.is_valid(place).then(|| values.value(place))
    })
}
