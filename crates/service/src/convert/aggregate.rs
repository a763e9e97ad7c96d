//! Aggregations and their groups.

use super::filter::filter_in;
use vicinal_api::v1;
use vicinal_engine::{Aggregate, Aggregated, Figure, Function, Group, GroupColumn, GroupOrder};
use vicinal_filter::TimeUnit;
use vicinal_types::{Error, Result, ScalarValue, limits};

/// The default limit on the groups returned.
const GROUPS_DEFAULT: u32 = 100;

/// Parses an aggregation. The engine checks it against the collection.
pub(crate) fn aggregate_in(request: v1::AggregateRequest) -> Result<Aggregate> {
    let (count, max) = (request.figures.len(), limits::FIGURES_MAX);
    if count > max {
        return Err(Error::invalid(format!(
            "{count} figures of each group are more than the limit of {max}; ask twice"
        )));
    }
    let group_column =
        |by: v1::GroupColumn| Ok(GroupColumn { column: by.column, unit: unit_in(by.time_unit)? });
    let group_by = request.group_by.into_iter().map(group_column).collect::<Result<_>>()?;
    let order = order_in(request.order, request.reversed)?;
    let limit = if request.limit == 0 { GROUPS_DEFAULT } else { request.limit };
    Ok(Aggregate {
        filter: request.filter.map(filter_in).transpose()?,
        group_by,
        figures: request.figures.into_iter().map(figure_in).collect::<Result<_>>()?,
        order,
        limit: limit as usize,
        partial_ok: request.options.is_some_and(|options| options.partial_ok),
    })
}

pub(super) fn order_in(number: i32, is_reversed: bool) -> Result<GroupOrder> {
    match (v1::GroupOrder::try_from(number), is_reversed) {
        (Ok(v1::GroupOrder::Unspecified | v1::GroupOrder::Count), false) => Ok(GroupOrder::Count),
        (Ok(v1::GroupOrder::Unspecified | v1::GroupOrder::Count), true) => {
            Ok(GroupOrder::ReversedCount)
        }
        (Ok(v1::GroupOrder::Key), false) => Ok(GroupOrder::Key),
        (Ok(v1::GroupOrder::Key), true) => Ok(GroupOrder::ReversedKey),
        (Err(_), _) => Err(Error::invalid(format!("{number} is no GroupOrder; use COUNT or KEY"))),
    }
}

pub(super) fn unit_in(number: i32) -> Result<Option<TimeUnit>> {
    let unit = v1::TimeUnit::try_from(number)
        .map_err(|_| Error::invalid(format!("{number} is no TimeUnit; use SECOND to YEAR")))?;
    Ok(match unit {
        v1::TimeUnit::Unspecified => None,
        v1::TimeUnit::Second => Some(TimeUnit::Second),
        v1::TimeUnit::Minute => Some(TimeUnit::Minute),
        v1::TimeUnit::Hour => Some(TimeUnit::Hour),
        v1::TimeUnit::Day => Some(TimeUnit::Day),
        v1::TimeUnit::Week => Some(TimeUnit::Week),
        v1::TimeUnit::Month => Some(TimeUnit::Month),
        v1::TimeUnit::Quarter => Some(TimeUnit::Quarter),
        v1::TimeUnit::Year => Some(TimeUnit::Year),
    })
}

fn figure_in(figure: v1::Figure) -> Result<Figure> {
    let function = match v1::Function::try_from(figure.function) {
        Ok(v1::Function::Count) => Function::Count,
        Ok(v1::Function::Min) => Function::Min,
        Ok(v1::Function::Max) => Function::Max,
        Ok(v1::Function::Sum) => Function::Sum,
        Ok(v1::Function::Avg) => Function::Avg,
        Ok(v1::Function::Unspecified) | Err(_) => {
            let (name, number) = (figure.column, figure.function);
            return Err(Error::invalid(format!(
                "the figure of column {name:?} names no function ({number}); use COUNT, MIN, MAX, SUM or AVG"
            )));
        }
    };
    Ok(Figure { function, column: figure.column })
}

/// Turns groups into their message.
pub(crate) fn aggregated_out(answer: Aggregated) -> v1::AggregateResponse {
    let Aggregated { rows, group_count, groups } = answer;
    let groups = groups.into_iter().map(group_out).collect();
    v1::AggregateResponse { rows, group_count, groups, ..Default::default() }
}

/// Parses the groups that another node has sent.
pub(crate) fn aggregated_in(answer: v1::AggregateResponse) -> Result<Aggregated> {
    let all = |values: Vec<v1::Value>| -> Result<Vec<_>> {
        let values = values.into_iter().map(v1::Value::read_nullable).collect::<Result<_, _>>();
        values.map_err(|reason| Error::internal(format!("in the groups of another node, {reason}")))
    };
    let group = |group: v1::Group| {
        Ok(Group { keys: all(group.keys)?, rows: group.rows, values: all(group.values)? })
    };
    let groups = answer.groups.into_iter().map(group).collect::<Result<_>>()?;
    Ok(Aggregated { rows: answer.rows, group_count: answer.group_count, groups })
}

/// The memory of the groups in a message.
pub(crate) fn aggregated_bytes(answer: &v1::AggregateResponse) -> usize {
    use v1::value::Kind;
    let inner = |value: &v1::Value| match &value.kind {
        Some(Kind::StringValue(text)) => text.len(),
        Some(Kind::ListValue(list)) => list.values.capacity() * size_of::<v1::Value>(),
        Some(Kind::BoolValue(_) | Kind::IntValue(_) | Kind::DoubleValue(_)) | None => 0,
    };
    let values = answer.groups.iter().flat_map(|group| group.keys.iter().chain(&group.values));
    size_of_val(&answer.groups[..])
        + values.map(|value| size_of_val(value) + inner(value)).sum::<usize>()
}

fn group_out(group: Group) -> v1::Group {
    let Group { keys, rows, values } = group;
    let value =
        |value: Option<ScalarValue>| value.map_or(v1::Value { kind: None }, v1::Value::from);
    let all = |values: Vec<_>| values.into_iter().map(value).collect();
    v1::Group { keys: all(keys), rows, values: all(values) }
}
