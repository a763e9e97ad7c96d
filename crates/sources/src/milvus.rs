//! Moves a collection of Milvus through our door for Milvus, so that its programs still work.
//!
//! The source's iterator gives the keys in order. Rows are fetched only for the keys that we lack, so
//! a second run goes on where the first one ended.

mod calls;

use crate::address::Address;
use crate::error::{Error, Result};
use crate::pages::{FIRST_ROWS, next_rows};
use crate::proto::{api, common, schema};
use calls::{Link, Side, call};
use prost::Message as _;
use schema::field_data::Field;
use schema::scalar_field::Data;
use schema::vector_field::Data as Vectors;
use std::collections::HashSet;
use vicinal_client::Client;

/// The property that lets rows bring their keys, although these are automatic.
const OWN_KEYS: &str = "allow_insert_auto_id";

/// The keys of a page of the iterator.
const PAGE_KEYS: usize = 8_192;

/// A collection on its way.
pub struct Move {
    from: Side,
    to: Side,
    schema: schema::CollectionSchema,
    key: String,
    /// Whether [`OWN_KEYS`] is set only for the import.
    lends_keys: bool,
    /// Only the empty name, if a partition key decides.
    partitions: Vec<String>,
}

impl Move {
    /// Declares what our side lacks of the collection, its partitions and its indexes.
    ///
    /// # Errors
    /// Those of both servers, such as a type that Vicinal lacks.
    pub fn prepare(address: &Address, client: Client, [database, name]: [&str; 2]) -> Result<Self> {
        let (from, link) = (Side::connect(address)?, Link::Vicinal(Box::new(client)));
        let to = Side { link, database: database.to_owned(), collection: name.to_owned() };
        let theirs = call!(from, DescribeCollectionRequest {} => DescribeCollectionResponse)?;
        // A source that is not loaded fails here, and leaves nothing behind.
        count(&from)?;
        let schema = declared(theirs.schema.unwrap_or_default(), name);
        let key = schema.fields.iter().find(|field| field.is_primary_key);
        let key = key.ok_or_else(|| Error::new(format!("{address} has no primary key")))?;
        let lends_keys = (key.auto_id || schema.auto_id)
            && !theirs
                .properties
                .iter()
                .any(|of| of.key == OWN_KEYS && of.value.eq_ignore_ascii_case("true"));
        let is_keyed = schema.fields.iter().any(|field| field.is_partition_key);
        if !call!(to, HasCollectionRequest {} => BoolResponse)?.value {
            call!(
                to,
                CreateCollectionRequest {
                    schema: schema.encode_to_vec(),
                    shards_num: theirs.shards_num,
                    consistency_level: theirs.consistency_level,
                    properties: theirs.properties,
                    num_partitions: if is_keyed { theirs.num_partitions } else { 0 }
                }
            )?;
        }
        let mut partitions = vec![String::new()];
        if !is_keyed {
            let ours =
                call!(to, ShowPartitionsRequest {} => ShowPartitionsResponse)?.partition_names;
            partitions =
                call!(from, ShowPartitionsRequest {} => ShowPartitionsResponse)?.partition_names;
            for name in partitions.iter().filter(|name| !ours.contains(name)) {
                call!(to, CreatePartitionRequest { partition_name: name.clone() })?;
            }
        }
        // One that can be read has its indexes, which may be the user's own.
        if count(&to).is_err() {
            for index in
                call!(from, DescribeIndexRequest {} => DescribeIndexResponse)?.index_descriptions
            {
                let api::IndexDescription { field_name, index_name, params, .. } = index;
                call!(to, CreateIndexRequest { field_name, index_name, extra_params: params })?;
            }
        }
        call!(to, LoadCollectionRequest {})?;
        Ok(Self { key: key.name.clone(), from, to, schema, lends_keys, partitions })
    }

    /// The rows of the source.
    ///
    /// # Errors
    /// Those of Milvus.
    pub fn count(&self) -> Result<u64> {
        count(&self.from)
    }

    /// Copies the rows that we lack, or all. It reports how many were new and how many were there.
    ///
    /// # Errors
    /// Those of both servers.
    pub fn copy(&self, replaces: bool, report: &mut dyn FnMut([usize; 2])) -> Result<()> {
        if self.lends_keys {
            call!(self.to, AlterCollectionRequest { properties: vec![pair(OWN_KEYS, "true")] })?;
        }
        let mut rows = FIRST_ROWS;
        for partition in &self.partitions {
            let mut keys = self.keys(&self.from, partition, String::new())?;
            while let Some(last) = keys.last() {
                let behind = format!("{} > {last}", self.key);
                let mut there = HashSet::new();
                for keys in keys.chunks(1_024) {
                    there.extend(self.keys(&self.to, partition, self.among(keys))?);
                }
                report([0, there.len()]);
                keys.retain(|key| replaces || !there.contains(key));
                while !keys.is_empty() {
                    let next = Vec::from_iter(keys.drain(..rows.min(keys.len())));
                    let (written, bytes) = self.copy_rows(partition, &next)?;
                    rows = next_rows(next.len(), bytes);
                    report([written.iter().filter(|key| !there.contains(*key)).count(), 0]);
                }
                keys = self.keys(&self.from, partition, behind)?;
            }
        }
        if self.lends_keys {
            call!(self.to, AlterCollectionRequest { delete_keys: vec![OWN_KEYS.to_owned()] })?;
        }
        Ok(())
    }

    fn among(&self, keys: &[String]) -> String {
        format!("{} in [{}]", self.key, keys.join(","))
    }

    /// The first keys that pass, in order.
    fn keys(&self, side: &Side, partition: &str, expr: String) -> Result<Vec<String>> {
        let answer = call!(side, QueryRequest {
            expr,
            output_fields: vec![self.key.clone()],
            partition_names: listed(partition),
            query_params: vec![pair("limit", &PAGE_KEYS.to_string()), pair("iterator", "True")]
        } => QueryResults)?;
        Ok(literals(&answer.fields_data, &self.key))
    }

    /// Returns the keys that still had a row, and the bytes of these rows.
    fn copy_rows(&self, partition: &str, keys: &[String]) -> Result<(Vec<String>, usize)> {
        let (expr, partition_names) = (self.among(keys), listed(partition));
        let output_fields = vec!["*".to_owned()];
        let answer = call!(self.from, QueryRequest { expr, output_fields, partition_names } => QueryResults)?;
        let (bytes, mut fields_data) = (answer.encoded_len(), answer.fields_data);
        let computed = || self.schema.functions.iter().flat_map(|of| &of.output_field_names);
        fields_data.retain(|data| computed().all(|name| *name != data.field_name));
        fields_data.iter_mut().for_each(drop_fillers);
        let found = literals(&fields_data, &self.key);
        let (num_rows, partition_name) =
            (found.len().try_into().map_err(Error::new)?, partition.to_owned());
        if num_rows > 0 {
            call!(self.to, InsertRequest { fields_data, num_rows, partition_name } => MutationResult)?;
        }
        Ok((found, bytes))
    }
}

/// A described schema as a client would declare it.
fn declared(mut schema: schema::CollectionSchema, name: &str) -> schema::CollectionSchema {
    (schema.name, schema.db_name) = (name.to_owned(), String::new());
    schema.fields.retain(|field| !field.is_dynamic);
    // Milvus Lite does not keep the length of an array's strings.
    for field in &mut schema.fields {
        let has_strings =
            [field.data_type(), field.element_type()].contains(&schema::DataType::VarChar);
        if has_strings && field.type_params.iter().all(|of| of.key != "max_length") {
            field.type_params.push(pair("max_length", "65535"));
        }
    }
    schema
}

fn pair(key: &str, value: &str) -> common::KeyValuePair {
    common::KeyValuePair { key: key.to_owned(), value: value.to_owned() }
}

fn listed(partition: &str) -> Vec<String> {
    Vec::from_iter((!partition.is_empty()).then(|| partition.to_owned()))
}

fn count(side: &Side) -> Result<u64> {
    let output_fields = vec!["count(*)".to_owned()];
    let answer = call!(side, QueryRequest { output_fields } => QueryResults)?;
    literals(&answer.fields_data, "count(*)")
        .concat()
        .parse()
        .map_err(|_| Error::new("Milvus gave no count"))
}

/// The integers or strings of a field, as a filter spells them.
fn literals(fields: &[schema::FieldData], name: &str) -> Vec<String> {
    let field = fields.iter().find(|of| of.field_name == name).and_then(|of| of.field.as_ref());
    let Some(Field::Scalars(scalars)) = field else { return Vec::new() };
    let quoted = |text: &String| {
        let text = text.replace('\\', r"\\").replace('"', "\\\"");
        format!("\"{}\"", text.replace('\n', r"\n").replace('\r', r"\r"))
    };
    match &scalars.data {
        Some(Data::LongData(all)) => all.data.iter().map(i64::to_string).collect(),
        Some(Data::StringData(all)) => all.data.iter().map(quoted).collect(),
        _ => Vec::new(),
    }
}

/// An answer may have a filler for each null, and a write must have none.
fn drop_fillers(data: &mut schema::FieldData) {
    fn keep<T>(values: &mut Vec<T>, width: usize, valid: &[bool]) {
        if values.len() == valid.len() * width {
            let mut flags = valid.iter().flat_map(|is| std::iter::repeat_n(*is, width));
            values.retain(|_| flags.next() == Some(true));
        }
    }
    let outer = &data.valid_data;
    match &mut data.field {
        Some(Field::Scalars(schema::ScalarField { data: Some(values), valid_data })) => {
            let valid = if outer.is_empty() { &*valid_data } else { outer };
            match values {
                Data::BoolData(of) => keep(&mut of.data, 1, valid),
                Data::IntData(of) => keep(&mut of.data, 1, valid),
                Data::LongData(of) => keep(&mut of.data, 1, valid),
                Data::FloatData(of) => keep(&mut of.data, 1, valid),
                Data::DoubleData(of) => keep(&mut of.data, 1, valid),
                Data::StringData(of) => keep(&mut of.data, 1, valid),
                Data::BytesData(of) => keep(&mut of.data, 1, valid),
                Data::ArrayData(of) => keep(&mut of.data, 1, valid),
                Data::JsonData(of) => keep(&mut of.data, 1, valid),
                Data::TimestamptzData(of) => keep(&mut of.data, 1, valid),
            }
        }
        Some(Field::Vectors(schema::VectorField { dim, data: Some(values), valid_data })) => {
            let valid = if outer.is_empty() { &*valid_data } else { outer };
            let dim = usize::try_from(*dim).unwrap_or(0);
            match values {
                Vectors::FloatVector(of) => keep(&mut of.data, dim, valid),
                Vectors::BinaryVector(of) => keep(of, dim / 8, valid),
                Vectors::Float16Vector(of) | Vectors::Bfloat16Vector(of) => {
                    keep(of, dim * 2, valid)
                }
                Vectors::Int8Vector(of) => keep(of, dim, valid),
                Vectors::SparseFloatVector(of) => keep(&mut of.contents, 1, valid),
            }
        }
        _ => {}
    }
}
