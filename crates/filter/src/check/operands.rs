//! The types of values, columns and functions.

use super::Checker;
use crate::error::{FilterError, suggestion};
use crate::json::{Path, Step};
use crate::plan::operand::{Arithmetic, ColumnRef, Computed, Kind, Operand};
use crate::time::TimeUnit;
use crate::tree::{Node, NodeKind, Operator};
use crate::value::Value;
use vicinal_types::{ColumnType, IdType, ScalarType, Schema};

/// Columns that an error lists.
const LISTED_MAX: usize = 8;

/// The memory of an operand, with its share of the test that it stands in.
const OPERAND_BYTES: usize = 128;

const NO_LIST: &str =
    "a list stands behind `in`, in contains_any and contains_all, or for an array";

impl<'a> Checker<'a> {
    /// A node that stands for a value.
    pub(super) fn operand(&mut self, node: &'a Node) -> Result<Operand, FilterError> {
        let operand = self.uncharged(node)?;
        let text_bytes =
            if let Operand::Constant(Value::Text(text)) = &operand { text.len() } else { 0 };
        self.charge(node, OPERAND_BYTES + text_bytes).map(|()| operand)
    }

    fn uncharged(&mut self, node: &'a Node) -> Result<Operand, FilterError> {
        match node.kind() {
            NodeKind::Column(name) => self.named(name, node),
            NodeKind::Value(value) => self.constant(value, node),
            NodeKind::Parameter(name) => {
                let value = self.parameter(name, node)?;
                self.constant(value, node)
            }
            NodeKind::Call(operator, operands) => self.call(*operator, operands, node),
        }
    }

    fn constant(&self, value: &Value, node: &Node) -> Result<Operand, FilterError> {
        match value {
            Value::List(_) => self.fail(node.span.clone(), NO_LIST),
            Value::Float(float) if !float.is_finite() => {
                self.fail(node.span.clone(), format!("{float} is no finite number"))
            }
            Value::Bool(_)
            | Value::Int(_)
            | Value::Float(_)
            | Value::Text(_)
            | Value::Timestamp(_)
            | Value::Interval(_) => Ok(Operand::Constant(value.clone())),
        }
    }

    /// The value that is given for a parameter.
    pub(super) fn parameter(
        &mut self,
        name: &'a str,
        node: &Node,
    ) -> Result<&'a Value, FilterError> {
        self.used.insert(name);
        let given = self.parameters;
        given.get(name).map_or_else(
            || {
                let near = suggestion(name, given.keys().map(String::as_str));
                let what = format!("no value is given for parameter {{{name}}}{near}");
                self.fail(node.span.clone(), what)
            },
            Ok,
        )
    }

    /// What a name stands for: an item, a score or a column, in this order.
    fn named(&mut self, name: &str, node: &Node) -> Result<Operand, FilterError> {
        if let Some(item) = self.named_item(name, node)? {
            return Ok(item);
        }
        if let Some(at) = self.scores.and_then(|names| names.iter().position(|own| *own == name)) {
            self.scores_read.push(at);
            return Ok(Operand::computed(Kind::Float, Computed::Score(at)));
        }
        let is_prefixed = self.scores.is_some() && self.schema.column(name).is_none();
        let name = name.strip_prefix("row.").filter(|_| is_prefixed).unwrap_or(name);
        let column = self.column(name, node)?;
        self.check_beside_item(node, &column)?;
        Ok(column)
    }

    fn column(&self, name: &str, node: &Node) -> Result<Operand, FilterError> {
        if name == Schema::ID_NAME {
            let scalar = match self.schema.id_type() {
                IdType::Int64 => ScalarType::Int64,
                IdType::String => ScalarType::String,
            };
            return Ok(Operand::Column(ColumnRef::Id, scalar));
        }
        let Some(column) = self.schema.column(name) else {
            return self.fail(node.span.clone(), self.no_column(name));
        };
        let is_formula = self.scores.is_some();
        let is_dense = matches!(column.kind, ColumnType::Vector(_));
        if is_formula && (is_dense || column.has_listed_vectors()) {
            let what = format!("`{name}` holds vectors; a formula reads the score of their stage");
            return self.fail(node.span.clone(), what);
        }
        if let Err(error) = column.check_near(if is_formula { "a formula" } else { "a filter" }) {
            return self.fail(node.span.clone(), error.to_string());
        }
        match column.kind {
            ColumnType::Scalar { .. } if column.multi.is_some() => self.fail(
                node.span.clone(),
                format!(
                    "`{name}` holds lists of vectors; a filter can only ask whether it `is null`"
                ),
            ),
            ColumnType::Scalar { .. } if column.sparse.is_some() => self.fail(
                node.span.clone(),
                format!(
                    "`{name}` holds sparse vectors; a filter can only ask whether it `is null`"
                ),
            ),
            ColumnType::Scalar { scalar, .. } => {
                Ok(Operand::Column(ColumnRef::Column(column.id), scalar))
            }
            ColumnType::Vector(_) if column.vector.nullable => self.fail(
                node.span.clone(),
                format!("`{name}` is a vector column; a filter can only ask whether it `is null`"),
            ),
            ColumnType::Vector(_) => self.fail(
                node.span.clone(),
                format!("`{name}` is a vector column; a filter reads scalar columns only"),
            ),
        }
    }

    fn no_column(&self, name: &str) -> String {
        let what = match self.scores {
            Some(scores) if !scores.is_empty() => {
                format!("`{name}` is no column, and none of the scores `{}`", scores.join("`, `"))
            }
            Some(_) | None => format!("there is no column `{name}`"),
        };
        if let Some((column, path)) = name.split_once('.')
            && let Some(found) = self.schema.column(column)
            && matches!(found.kind, ColumnType::Scalar { scalar: ScalarType::Json, .. })
        {
            return format!("{what}; a json column is read by json_get({column}, '$.{path}')");
        }
        let names = || {
            let scalars = self.schema.scalars().filter(|(column, ..)| !column.has_listed_vectors());
            let scalars = scalars.map(|(column, ..)| column.name.as_str());
            std::iter::once(Schema::ID_NAME).chain(scalars)
        };
        let near = suggestion(name, names());
        if !near.is_empty() {
            return format!("{what}{near}");
        }
        let listed: Vec<&str> = names().take(LISTED_MAX).collect();
        let more = if names().count() > LISTED_MAX { " and more" } else { "" };
        format!("{what}; there are `{}`{more}, and strings stand in quotes", listed.join("`, `"))
    }

    fn call(
        &mut self,
        operator: Operator,
        operands: &'a [Node],
        node: &'a Node,
    ) -> Result<Operand, FilterError> {
        match (operator, operands) {
            (Operator::Now, []) => Ok(Operand::Constant(Value::Timestamp(self.now))),
            (Operator::Length, [operand]) => self.length(operand),
            (Operator::DateTrunc, [unit, operand]) => self.date_trunc(unit, operand),
            (Operator::JsonGet, [column, path]) => self.json_get(column, path),
            (Operator::Item, [whole, place]) => self.item_at(whole, place),
            (Operator::BitAnd, [a, b]) => self.arithmetic(Arithmetic::BitAnd, a, b, node),
            (Operator::BitOr, [a, b]) => self.arithmetic(Arithmetic::BitOr, a, b, node),
            (Operator::BitXor, [a, b]) => self.arithmetic(Arithmetic::BitXor, a, b, node),
            (Operator::ShiftLeft, [a, b]) => self.arithmetic(Arithmetic::ShiftLeft, a, b, node),
            (Operator::ShiftRight, [a, b]) => self.arithmetic(Arithmetic::ShiftRight, a, b, node),
            (Operator::Negate, [operand]) => self.negate(operand),
            (Operator::Add, [left, right]) => self.arithmetic(Arithmetic::Add, left, right, node),
            (Operator::Subtract, [left, right]) => {
                self.arithmetic(Arithmetic::Subtract, left, right, node)
            }
            (Operator::Multiply, [left, right]) => {
                self.arithmetic(Arithmetic::Multiply, left, right, node)
            }
            (Operator::Divide, [left, right]) => {
                self.arithmetic(Arithmetic::Divide, left, right, node)
            }
            (Operator::Remainder, [left, right]) => {
                self.arithmetic(Arithmetic::Remainder, left, right, node)
            }
            (Operator::List, _) => self.fail(node.span.clone(), NO_LIST),
            _ => self.function(operator, operands)?.map_or_else(|| self.no_value(node), Ok),
        }
    }

    fn no_value(&self, node: &Node) -> Result<Operand, FilterError> {
        let hint = match self.scores {
            Some(_) => "write if(condition, 1, 0)",
            None => "conditions are joined by and, or and not",
        };
        self.fail(node.span.clone(), format!("a condition is no value; {hint}"))
    }

    fn negate(&mut self, node: &'a Node) -> Result<Operand, FilterError> {
        let operand = self.operand(node)?;
        let (kind, zero) = match operand.kind() {
            Kind::Int => (Kind::Int, Value::Int(0)),
            Kind::Float => (Kind::Float, Value::Float(0.0)),
            Kind::Json => (Kind::Json, Value::Int(0)),
            Kind::Interval => (Kind::Interval, Value::Interval(0)),
            Kind::Bool | Kind::Text | Kind::Timestamp | Kind::Document | Kind::Array => {
                let what = format!("`-` takes a number, not {}", self.describe(node, &operand));
                return self.fail(node.span.clone(), what);
            }
        };
        Ok(Operand::arithmetic(Arithmetic::Subtract, kind, Operand::Constant(zero), operand))
    }

    fn arithmetic(
        &mut self,
        operator: Arithmetic,
        left: &'a Node,
        right: &'a Node,
        node: &Node,
    ) -> Result<Operand, FilterError> {
        let (a, b) = (self.operand(left)?, self.operand(right)?);
        if let Some(kind) = operator.kind(a.kind(), b.kind()) {
            return Ok(Operand::arithmetic(operator, kind, a, b));
        }

        let what = format!(
            "there is no arithmetic of {} and {}",
            self.describe(left, &a),
            self.describe(right, &b)
        );
        self.fail(node.span.clone(), what)
    }

    fn length(&mut self, node: &'a Node) -> Result<Operand, FilterError> {
        let operand = self.operand(node)?;
        match (&operand, operand.kind()) {
            (Operand::Constant(Value::Text(text)), _) => {
                let count = i64::try_from(text.chars().count()).unwrap_or(i64::MAX);
                Ok(Operand::Constant(Value::Int(count)))
            }
            (_, Kind::Text | Kind::Array | Kind::Json) => Ok(Operand::Length(Box::new(operand))),
            _ => {
                let found = self.describe(node, &operand);
                self.fail(
                    node.span.clone(),
                    format!("length() takes a string or array, not {found}"),
                )
            }
        }
    }

    fn date_trunc(&mut self, unit: &'a Node, node: &'a Node) -> Result<Operand, FilterError> {
        let name = self.text(unit, "the unit")?;
        let units = || TimeUnit::ALL.iter().map(|(name, _)| *name);
        let found = TimeUnit::ALL.iter().find(|(own, _)| own.eq_ignore_ascii_case(&name));
        let Some((_, found)) = found else {
            let near = suggestion(&name, units());
            let all: Vec<_> = units().collect();
            let what = format!("there is no unit '{name}'{near} The units are {}", all.join(", "));
            return self.fail(unit.span.clone(), what);
        };
        let operand = self.operand(node)?;
        if operand.kind() != Kind::Timestamp {
            let what =
                format!("date_trunc() takes a timestamp, not {}", self.describe(node, &operand));
            return self.fail(node.span.clone(), what);
        }
        if let Operand::Constant(Value::Timestamp(micros)) = operand {
            let start = found.truncate(micros).map(Value::Timestamp);
            return Ok(start.map_or(Operand::Unknown(Kind::Timestamp), Operand::Constant));
        }
        if matches!(operand, Operand::Unknown(_)) {
            return Ok(operand);
        }
        Ok(Operand::Truncate(*found, Box::new(operand)))
    }

    fn json_get(&mut self, node: &'a Node, path: &'a Node) -> Result<Operand, FilterError> {
        let operand = self.operand(node)?;
        if !matches!(operand, Operand::Column(_, ScalarType::Json)) && !is_in_item(&operand) {
            let what =
                format!("json_get() takes a json column, not {}", self.describe(node, &operand));
            return self.fail(node.span.clone(), what);
        }
        let spelled = self.text(path, "a path into json")?;
        let found = Path::parse(&spelled).and_then(|path| deeper(operand, path.steps));
        found.or_else(|what| self.fail(path.span.clone(), what))
    }

    /// An item of an array column, or one more step into JSON.
    fn item_at(&mut self, whole: &'a Node, place: &'a Node) -> Result<Operand, FilterError> {
        let (operand, at) = (self.operand(whole)?, self.operand(place)?);
        let step = if let Operand::Constant(Value::Int(index)) = at {
            usize::try_from(index).ok().map(Step::Index)
        } else if let Operand::Constant(Value::Text(key)) = at {
            Some(Step::Key(key))
        } else {
            None
        };
        let is_json = is_in_item(&operand)
            || matches!(operand, Operand::Column(_, ScalarType::Json) | Operand::Json(..));
        match (operand, step) {
            (Operand::Column(column, ScalarType::Array(item)), Some(Step::Index(index))) => {
                Ok(Operand::Item(column, item, index))
            }
            (operand, Some(step)) if is_json => {
                deeper(operand, vec![step]).or_else(|what| self.fail(place.span.clone(), what))
            }
            (operand, _) if is_json || operand.kind() == Kind::Array => {
                let what = "an item is named by a constant: a place from 0, or in json also a key";
                self.fail(place.span.clone(), what)
            }
            (operand, _) => {
                let found = self.describe(whole, &operand);
                self.fail(whole.span.clone(), format!("item() takes an array or json, not {found}"))
            }
        }
    }

    /// Describes a node for messages: its name, if any, and its type.
    pub(super) fn describe(&self, node: &Node, operand: &Operand) -> String {
        match (node.kind(), operand) {
            (NodeKind::Column(name), Operand::Column(_, scalar)) => {
                format!("column `{name}` ({scalar})")
            }
            (NodeKind::Parameter(name), _) => {
                format!("parameter {{{name}}}, which is {}", operand.kind().name())
            }
            _ => operand.kind().name().to_owned(),
        }
    }
}

fn is_in_item(operand: &Operand) -> bool {
    matches!(operand.as_computed(), Some(Computed::InItem(_)))
}

/// The value some steps further into a JSON column, or into the item of a JSON array.
fn deeper(operand: Operand, steps: Vec<Step>) -> Result<Operand, String> {
    let longer =
        |mut path: Path| steps.into_iter().try_for_each(|step| path.push(step)).map(|()| path);
    if let Some(Computed::InItem(path)) = operand.as_computed() {
        return Ok(Operand::computed(Kind::Json, Computed::InItem(longer(path.clone())?)));
    }
    if let Operand::Column(column, _) = operand {
        return Ok(Operand::Json(column, longer(Path::default())?));
    }
    let Operand::Json(column, path) = operand else { return Ok(Operand::Unknown(Kind::Json)) };
    Ok(Operand::Json(column, longer(path)?))
}
