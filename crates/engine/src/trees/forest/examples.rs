//! The examples of a recommendation. Its stage is a search of their column, whose vectors are
//! known only after the first round.

use std::collections::{BTreeMap, BTreeSet};

use vicinal_filter::{Expression, Node, Operator, Parameters, RowFilter, Value};
use vicinal_postings::SparseVector;
use vicinal_segment::{MultiQuery, RowName, vectors};
use vicinal_types::limits::{EXAMPLES_MAX, ROUND_VECTOR_BYTES_MAX};
use vicinal_types::{
    Column, ColumnType, Effort, ElementType, Error, IdType, Metric, Result, RowId, Schema,
    TenantKey, VectorInput, VectorType,
};

use crate::request::trees::{Example, Recommend, RecommendMethod, Stage, StageKind};
use crate::trees::format::{Packed, Queries};

/// Examples that passed validation.
pub(in crate::trees) struct Examples {
    pub(in crate::trees) column: Column,
    pub(in crate::trees) method: RecommendMethod,
    pub(in crate::trees) skips_missing: bool,
    pub(in crate::trees) positive: Vec<Given>,
    pub(in crate::trees) negative: Vec<Given>,
}

pub(in crate::trees) enum Given {
    Row(RowName),
    Vector(Packed),
}

impl Examples {
    /// Also returns the search that they give their vectors to.
    pub(super) fn new(schema: &Schema, asked: Recommend) -> Result<(Self, StageKind)> {
        let Recommend { column, positive, negative, method, key, skips_missing, effort } = asked;
        let column = match schema.column(&column).filter(|column| column.has_listed_vectors()) {
            Some(column) => column.clone(),
            None => schema.vector_column(&column)?.0.clone(),
        };
        let given = |example| match example {
            Example::Row(id) => Ok(Given::Row(RowName::new(id, key.clone()))),
            Example::Dense(vectors) if column.multi.is_some() => {
                let list = MultiQuery::new(schema, &column.name, &vectors)?;
                Ok(Given::Vector(Packed(list.list().vectors.to_vec().into())))
            }
            Example::Dense(vector) => dense(&column, &vector).map(Given::Vector),
            Example::Sparse(vector) => {
                schema.sparse_column(&column.name)?;
                Ok(Given::Vector(Packed::of_pairs(vector.pairs().iter().copied())))
            }
        };
        let positive = positive.into_iter().map(given).collect::<Result<_>>()?;
        let negative = negative.into_iter().map(given).collect::<Result<_>>()?;
        let examples = Self { column, method, skips_missing, positive, negative };
        examples.check(examples.positive.len(), examples.negative.len())?;
        let search = examples.search(effort);
        Ok((examples, search))
    }

    /// The examples that are rows, each once.
    pub(in crate::trees) fn rows(&self) -> BTreeSet<&RowName> {
        let all = self.positive.iter().chain(&self.negative);
        all.filter_map(|given| if let Given::Row(name) = given { Some(name) } else { None })
            .collect()
    }

    pub(super) fn len(&self) -> usize {
        self.positive.len() + self.negative.len()
    }

    /// The bytes of their vectors, or the least that they can be.
    pub(super) fn bytes(&self) -> usize {
        self.kind().or(self.column.multi).map_or(0, |kind| self.len() * kind.row_bytes())
    }

    /// The type of a column with one dense vector a row.
    pub(in crate::trees) fn kind(&self) -> Option<VectorType> {
        if let ColumnType::Vector(kind) = self.column.kind { Some(kind) } else { None }
    }

    /// What the parts search for, from the vectors of the examples that exist.
    pub(in crate::trees) fn queries(&self, all: Queries) -> Result<Queries> {
        let (positives, negatives) = (all.positive.len(), all.negative.len());
        if positives == 0 && (negatives == 0 || !self.positive.is_empty()) {
            return Ok(Queries::default());
        }
        self.check(positives, negatives)?;
        let (positives, negatives) = (positives as f64, negatives as f64);
        let mix = |(positive, negative): (f64, f64)| match self.method {
            RecommendMethod::Average if negatives > 0.0 => {
                2.0 * positive / positives - negative / negatives
            }
            RecommendMethod::Average | RecommendMethod::Sum | RecommendMethod::Best => {
                (positive - negative) / (positives - negatives).max(1.0)
            }
        };
        let one = match self.kind() {
            _ if self.method == RecommendMethod::Best => return Ok(all),
            Some(kind) => self.mixed_dense(kind, &all, mix)?,
            // MaxSim adds over the query's vectors, so joined lists give the sum of their scores.
            None if self.column.multi.is_some() => {
                Packed(all.positive.iter().flat_map(|list| list.0.iter().copied()).collect())
            }
            None => mixed_sparse(&all, mix)?,
        };
        Ok(Queries { positive: vec![one], negative: Vec::new() })
    }

    /// Whether the method can work with so many examples.
    fn check(&self, positives: usize, negatives: usize) -> Result<()> {
        let (is_sum, metric) =
            (self.method == RecommendMethod::Sum, self.kind().map(VectorType::metric));
        let is_product = matches!(metric, Some(Metric::InnerProduct | Metric::Cosine));
        let refusal = match metric {
            _ if positives + negatives == 0 => {
                "a recommendation has no examples; give ids or vectors"
            }
            _ if positives == 0 && !(is_sum && is_product) => {
                "a recommendation needs a positive example; only the method SUM does without, in a dense column with ip or cosine"
            }
            None if self.column.multi.is_some()
                && negatives > 0
                && self.method != RecommendMethod::Best =>
            {
                "lists of vectors cannot be subtracted; use the method BEST for negative examples"
            }
            Some(Metric::Hamming | Metric::Jaccard) if is_sum => {
                "the method SUM does not work on binary vectors; use AVERAGE or BEST"
            }
            Some(Metric::L2) if is_sum && positives <= negatives => {
                "with l2, the method SUM needs more positive examples than negative ones; use AVERAGE or BEST"
            }
            _ => return Ok(()),
        };
        Err(Error::invalid(refusal))
    }

    /// A search of the column for a vector that stands in for those to come.
    fn search(&self, effort: Effort) -> StageKind {
        /// Repeated, this byte is a valid vector of every element type and metric.
        const PLACEHOLDER: u8 = 0x3c;
        let name = self.column.name.clone();
        let Some(kind) = self.kind().or(self.column.multi) else {
            return StageKind::Sparse(name, SparseVector::default(), effort);
        };
        let bytes = vec![PLACEHOLDER; kind.row_bytes()].into();
        let search = if self.column.multi.is_some() { StageKind::Multi } else { StageKind::Dense };
        search(name, VectorInput::Packed { element: kind.element(), bytes }, effort)
    }

    #[expect(clippy::cast_possible_truncation, reason = "a query is rounded to its column's type")]
    fn mixed_dense(
        &self,
        kind: VectorType,
        all: &Queries,
        mix: impl Fn((f64, f64)) -> f64,
    ) -> Result<Packed> {
        let is_cosine = kind.metric() == Metric::Cosine;
        let sum = |side: &[Packed]| -> Result<Vec<f64>> {
            let mut sums = vec![0.0; kind.dim()];
            for vector in side {
                let floats = if is_cosine { vector.unit(kind)? } else { vector.floats(kind)? };
                sums.iter_mut().zip(floats).for_each(|(sum, x)| *sum += f64::from(x));
            }
            Ok(sums)
        };
        let sums = sum(&all.positive)?.into_iter().zip(sum(&all.negative)?);
        let mut mixed = Vec::from_iter(sums.map(|sums| mix(sums) as f32));
        if is_cosine && mixed.iter().all(|x| *x == 0.0) {
            return Err(Error::invalid(
                "the examples cancel each other, and cosine needs a direction; change them, or use the method BEST",
            ));
        }
        let (least, most) = match kind.element() {
            ElementType::F32 | ElementType::F16 | ElementType::Bf16 => {
                return dense(&self.column, &VectorInput::Floats(mixed));
            }
            ElementType::Binary => {
                let byte = |bits: &[f32]| {
                    bits.iter().rfold(0_u8, |byte, bit| byte << 1 | u8::from(*bit >= 0.5))
                };
                return Ok(Packed(mixed.chunks(8).map(byte).collect()));
            }
            ElementType::I8 => (-128.0, 127.0),
            ElementType::U8 => (0.0, 255.0),
        };
        mixed.iter_mut().for_each(|x| *x = x.round().clamp(least, most));
        dense(&self.column, &VectorInput::Floats(mixed))
    }
}

/// Refuses more vectors of examples than a round can carry.
pub(in crate::trees) fn check_example_bytes(bytes: usize) -> Result<()> {
    if bytes > ROUND_VECTOR_BYTES_MAX {
        return Err(Error::invalid(format!(
            "the vectors of all examples have more than {ROUND_VECTOR_BYTES_MAX} bytes; send fewer examples or queries at once"
        )));
    }
    Ok(())
}

/// Gives each recommendation of a tree the tenant of its ids. Returns a filter for all other rows,
/// if there are such ids.
pub(super) fn name_examples(
    schema: &Schema,
    top: &mut Stage,
    key_of: impl Fn(Option<TenantKey>) -> Result<Option<TenantKey>>,
) -> Result<Option<RowFilter>> {
    let (mut stages, mut tenants) = (vec![top], BTreeMap::<_, Vec<_>>::new());
    while let Some(Stage { kind, inputs, .. }) = stages.pop() {
        stages.extend(inputs);
        let StageKind::Recommend(asked) = kind else { continue };
        let ids = ids_of(schema, asked)?;
        if !ids.is_empty() || asked.key.is_some() {
            asked.key = key_of(asked.key.take())?;
        }
        if !ids.is_empty() {
            tenants.entry(asked.key.clone()).or_default().extend(ids);
        }
    }
    let (mut parameters, mut conditions) = (Parameters::new(), Vec::new());
    for (nth, (key, ids)) in tenants.into_iter().enumerate() {
        let mut is_among = |column: &str, name: String, values| {
            parameters.insert(name.clone(), Value::List(values));
            Node::call(Operator::In, vec![Node::column(column), Node::parameter(name)])
        };
        let mut is_example = is_among(Schema::ID_NAME, format!("examples_{nth}"), ids);
        if let Some((column, key)) = schema.shard_key().zip(key) {
            let key = match key {
                TenantKey::Int(key) => Value::Int(key),
                TenantKey::Str(key) => Value::Text(key),
            };
            let is_own = is_among(&column.name, format!("key_{nth}"), vec![key]);
            is_example = Node::call(Operator::And, vec![is_example, is_own]);
        }
        conditions.push(Node::call(Operator::Not, vec![is_example]));
    }
    let root = conditions.into_iter().reduce(|a, b| Node::call(Operator::And, vec![a, b]));
    Ok(root
        .map(Expression::new)
        .transpose()?
        .map(|expression| RowFilter { expression, parameters }))
}

/// The ids among the examples, as the values of a filter.
fn ids_of(schema: &Schema, asked: &Recommend) -> Result<Vec<Value>> {
    let (count, mut ids) = (asked.positive.len() + asked.negative.len(), Vec::new());
    if count > EXAMPLES_MAX {
        return Err(Error::invalid(format!(
            "{count} examples are more than the {EXAMPLES_MAX} of one recommendation"
        )));
    }
    for example in asked.positive.iter().chain(&asked.negative) {
        ids.push(match (example, schema.id_type()) {
            (Example::Row(RowId::Int(id)), IdType::Int64) => Value::Int(*id),
            (Example::Row(RowId::Str(id)), IdType::String) => Value::Text(id.clone()),
            (Example::Row(id), own) => {
                return Err(Error::invalid(format!("the example {id} is no {own} id")));
            }
            (Example::Dense(_) | Example::Sparse(_), _) => continue,
        });
    }
    Ok(ids)
}

/// Checks a vector, and brings it into the form of its column.
fn dense(column: &Column, vector: &VectorInput) -> Result<Packed> {
    let ColumnType::Vector(kind) = column.kind else {
        return Err(Error::invalid(format!(
            "column `{}` holds sparse vectors; give indexes with their values",
            column.name
        )));
    };
    Ok(Packed(vectors::encode(&column.name, kind, 1, vector)?.bytes))
}

#[expect(clippy::cast_possible_truncation, reason = "the values of a query are f32")]
fn mixed_sparse(all: &Queries, mix: impl Fn((f64, f64)) -> f64) -> Result<Packed> {
    let mut sums = BTreeMap::<u32, [f64; 2]>::new();
    for (side, vectors) in [&all.positive, &all.negative].into_iter().enumerate() {
        for (index, value) in vectors.iter().flat_map(Packed::pairs) {
            sums.entry(index).or_default()[side] += f64::from(value);
        }
    }
    let pairs = sums.into_iter().map(|(index, sums)| (index, mix(sums.into()) as f32));
    let vector = SparseVector::new(pairs.collect()).map_err(|_| {
        Error::invalid(format!(
            "the examples make a sparse vector of more than {} values, or one that overflows; give fewer, or use the method BEST",
            vicinal_types::limits::SPARSE_VALUES_MAX
        ))
    })?;
    Ok(Packed::of_pairs(vector.pairs().iter().copied()))
}
