//! Names of fields, and the paths behind them.

use super::Fault;
use super::terms::{Constant, Kind, Node, Operand, Term};
use super::tokens::{META, Token, Tokens};
use crate::proto::schema::DataType;
use crate::stand_ins;
use crate::view::{Field, View};
use vicinal_api::v1::FilterOperator as Operator;
use vicinal_types::Schema;
use vicinal_types::limits::JSON_DEPTH_MAX;

/// A step into an array or a JSON document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    Key(String),
    Place(u32),
}

/// Reads `name["a"][0]` outside of a filter. None if the text is anything else.
pub(crate) fn named_path(text: &str) -> Option<(&str, Vec<Step>)> {
    let mut tokens = Tokens::new(text).ok()?;
    let named = (tokens.name().ok()?, steps(&mut tokens).ok()?);
    (*tokens.peek() == Token::End).then_some(named)
}

/// Reads the steps in brackets that follow a name.
pub(super) fn steps(tokens: &mut Tokens<'_>) -> Result<Vec<Step>, Fault> {
    let mut steps = Vec::new();
    while tokens.skip("[")? {
        let at = tokens.place();
        let wrong = |what: &str| Fault::At(at, what.to_owned());
        steps.push(match tokens.take()? {
            Token::Text(key) => Step::Key(key),
            Token::Int(place) => {
                Step::Place(place.try_into().map_err(|_| wrong("no array has so many items"))?)
            }
            Token::Name(_) | Token::Float(_) | Token::Sign(_) | Token::End => {
                return Err(wrong("a json key stands in quotes, and a place is a number from 0"));
            }
        });
        tokens.expect("]")?;
        if steps.len() >= JSON_DEPTH_MAX {
            return Err(wrong(&format!("a path has fewer than {JSON_DEPTH_MAX} steps")));
        }
    }
    Ok(steps)
}

/// The declared field of a name.
pub(super) fn declared<'a>(view: &'a View, name: &str) -> Result<&'a Field, String> {
    view.field(name).ok_or_else(|| format!("field {name} not exist"))
}

/// The value of a field or of a dynamic key, after some steps.
pub(super) fn value(view: &View, name: &str, mut steps: Vec<Step>) -> Result<Term, String> {
    if let (None, Some(column)) = (view.field(name), &view.dynamic_column) {
        if name != META {
            steps.insert(0, Step::Key(name.to_owned()));
        }
        return json(column, steps);
    }
    let field = declared(view, name)?;
    if field.is_vector() && (!field.nullable || field.column.is_empty()) {
        return Err(format!("field {name} holds vectors, which a filter cannot read"));
    }
    let node = Node::Column(field.column.clone());
    match (Kind::of(field.data_type), &steps[..]) {
        (Kind::Json, _) => json(&field.column, steps),
        (Kind::Array, []) => Ok(Term::Value(Operand {
            node,
            data_type: DataType::Array,
            item_type: field.element_type,
        })),
        (_, []) => Ok(Term::value(field.data_type, node)),
        (Kind::Array, [place @ Step::Place(_)]) => {
            Ok(Term::value(field.element_type, item(node, place.clone())?))
        }
        (Kind::Array, _) => Err("can only access array field with integer index, once".to_owned()),
        _ => Err(format!(
            "{} data type not supported accessed with []",
            field.data_type.as_str_name()
        )),
    }
}

/// Has tests of the key heed long keys. Equality is that of the ids, so that rows are still looked up.
pub(super) fn reach_long_keys(view: &View, node: &mut Node) {
    match node {
        Node::Call { operator, operands, .. } => match (*operator, &mut operands[..]) {
            (
                Operator::Equal | Operator::NotEqual | Operator::In,
                [Node::Column(name), Node::Constant(keys)],
            ) if name == Schema::ID_NAME => shorten(keys),
            (_, operands) => operands.iter_mut().for_each(|part| reach_long_keys(view, part)),
        },
        Node::Column(name) if name == Schema::ID_NAME => {
            if let Some(column) = view.key_column.clone() {
                let operands = vec![Node::Column(column), node.clone()];
                *node = Node::Call { operator: Operator::Coalesce, operands, height: 2 };
            }
        }
        Node::Column(_) | Node::Constant(_) => {}
    }
}

fn shorten(keys: &mut Constant) {
    if let Constant::List(all) = keys {
        all.iter_mut().for_each(shorten);
    } else if let Constant::Text(key) = keys {
        stand_ins::shorten_key(key);
    }
}

fn json(column: &str, steps: Vec<Step>) -> Result<Term, String> {
    let (mut node, mut path) = (Node::Column(column.to_owned()), String::from("$"));
    let mut steps = steps.into_iter().peekable();
    while let Some(spelled) = steps.peek().and_then(spelled) {
        path.push_str(&spelled);
        steps.next();
    }
    if path.len() > 1 {
        node = Node::call(Operator::JsonGet, vec![node, Node::text(path)])?;
    }
    Ok(Term::value(DataType::Json, steps.try_fold(node, item)?))
}

/// A step as our paths write it. They have no escapes, so a key cannot have both kinds of quotes.
fn spelled(step: &Step) -> Option<String> {
    match step {
        Step::Place(place) => Some(format!("[{place}]")),
        Step::Key(key) => {
            let quote = ['"', '\''].into_iter().find(|quote| !key.contains(*quote))?;
            Some(format!("[{quote}{key}{quote}]"))
        }
    }
}

fn item(whole: Node, step: Step) -> Result<Node, String> {
    let step = match step {
        Step::Key(key) => Constant::Text(key),
        Step::Place(place) => Constant::Int(place.into()),
    };
    Node::call(Operator::Item, vec![whole, Node::Constant(step)])
}
