//! The partitions that a request names, as conditions on the hidden column.

use super::View;
use crate::failure::{Code, Failure, Outcome};
use crate::names;
use crate::notes::Partition;
use crate::proto::common::ErrorCode;
use vicinal_api::v1::{self, FilterOperator, expression, filter_value};

impl View {
    /// The names that Milvus would list.
    pub(crate) fn partition_names(&self) -> Vec<String> {
        self.notes.partition_names()
    }

    pub(crate) fn partition(&self, name: &str) -> Outcome<&Partition> {
        if let Some(found) = self.notes.partitions.iter().find(|partition| partition.name == name) {
            return Ok(found);
        }
        names::check_partition(name)?;
        Err(Failure::new(Code::PartitionMissing, format!("partition not found[partition={name}]")))
    }

    /// Checks that a read may go on, and returns the condition for its rows. Without names it reads
    /// the loaded partitions.
    pub(crate) fn read_partitions(&self, names: &[String]) -> Outcome<Option<v1::Expression>> {
        let partitions = &self.notes.partitions;
        let mut numbers = Vec::new();
        for name in names {
            self.check_nameable()?;
            let found = self.partition(name).map_err(|failure| {
                let is_missing = failure.code() == Code::PartitionMissing;
                let start = is_missing.then(|| format!("partition name {name} not found: "));
                failure.reworded(|reason| start.unwrap_or_default() + reason)
            })?;
            if !found.is_loaded && self.is_loaded() {
                let reason =
                    format!("partition not loaded[partition={}]", self.id_of(found.number));
                return Err(Failure::new(Code::PartitionNotLoaded, reason));
            }
            numbers.push(found.number);
        }
        if !self.is_loaded() {
            return Err(self.not_loaded());
        }
        if names.is_empty() {
            if partitions.iter().all(|partition| partition.is_loaded) {
                return Ok(None);
            }
            numbers.extend(
                partitions
                    .iter()
                    .filter(|partition| partition.is_loaded)
                    .map(|partition| partition.number),
            );
        }
        Ok(self.within(&numbers))
    }

    /// The number of the partition that a write goes to.
    pub(crate) fn written_partition(&self, name: &str) -> Outcome<i32> {
        if name.is_empty() {
            return Ok(0);
        }
        self.check_nameable()?;
        Ok(self.partition(name)?.number)
    }

    /// The condition for the rows of one partition, loaded or not. An empty name means all rows.
    pub(crate) fn deleted_partition(&self, name: &str) -> Outcome<Option<v1::Expression>> {
        if name.is_empty() {
            return Ok(None);
        }
        Ok(self.within(&[self.written_partition(name)?]))
    }

    pub(crate) fn not_loaded(&self) -> Failure {
        let reason = format!("collection not loaded[collection={}]", self.id());
        Failure::new(Code::CollectionNotLoaded, reason)
    }

    fn check_nameable(&self) -> Outcome<()> {
        if self.partition_key().is_none() {
            return Ok(());
        }
        let reason =
            "not support manually specifying the partition names if partition key mode is used";
        Err(Failure::new(Code::Unexpected, reason).with_old_code(ErrorCode::IllegalArgument))
    }

    /// The condition for the rows of these partitions. None while there has been only one.
    pub(crate) fn within(&self, numbers: &[i32]) -> Option<v1::Expression> {
        let node = |kind, operands| v1::Expression { kind: Some(kind), operands };
        let operator = |operator: FilterOperator| expression::Kind::Operator(operator.into());
        let constant = |number: &i32| {
            let value =
                v1::FilterValue { kind: Some(filter_value::Kind::IntValue((*number).into())) };
            node(expression::Kind::Value(value), Vec::new())
        };
        let column = node(expression::Kind::Column(self.partition_column.clone()?), Vec::new());
        let list = node(operator(FilterOperator::List), numbers.iter().map(constant).collect());
        Some(node(operator(FilterOperator::In), vec![column, list]))
    }
}
