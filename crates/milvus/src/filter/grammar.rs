//! Orders the operators of a text, on two stacks and without recursion.
//!
//! Their strengths are Milvus', with two exceptions that only read more texts. `not` is weaker than
//! a comparison, as in SQL, and `like` is as strong as `in`.

use super::functions::{self, Function};
use super::templates::Templates;
use super::terms::{Constant, Node, Shift, Term};
use super::tokens::{Token, Tokens};
use super::{Fault, OPEN_MAX, OPERATORS_MAX, Scope, arithmetic, comparison, fields};
use vicinal_api::v1::FilterOperator as Operator;
use vicinal_types::limits::FILTER_WORD_TESTS_MAX;

/// How tightly an operator binds, the weakest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Strength {
    Or,
    And,
    Not,
    BitOr,
    BitXor,
    BitAnd,
    Equality,
    Order,
    In,
    Shift,
    Sum,
    Product,
    Sign,
    Power,
}

/// What an operator does with its operands.
#[derive(Clone, Copy, PartialEq)]
enum Action {
    Join(Operator),
    Compare(Operator),
    /// `a < b <= c`.
    Range(Operator, Operator),
    In,
    Like(Operator),
    Compute(&'static str, Operator),
    Power,
    Not,
    Exists,
    Sign(&'static str),
}

/// What a bracket holds.
#[derive(Clone, Copy, PartialEq)]
enum Bracket {
    Group,
    List,
    Call(Function),
}

/// Something that waits for its end.
#[derive(Clone, Copy)]
enum Open {
    Operator(Action, Strength),
    /// With the number of terms before it.
    Bracket(Bracket, usize),
}

struct Parser<'a> {
    scope: Scope<'a>,
    tokens: Tokens<'a>,
    templates: Templates<'a>,
    terms: Vec<Term>,
    /// Each with its byte in the text.
    open: Vec<(Open, usize)>,
    operator_count: usize,
    word_test_count: usize,
}

/// Reads a text that must be a condition.
pub(super) fn parse<'a>(scope: Scope<'a>, text: &'a str) -> Result<Node, Fault> {
    let mut parser = Parser {
        scope,
        tokens: Tokens::new(text)?,
        templates: Templates::new(scope.templates),
        terms: Vec::new(),
        open: Vec::new(),
        operator_count: 0,
        word_test_count: 0,
    };
    loop {
        while !parser.operand()? {}
        while parser.suffix()? {}
        if *parser.tokens.peek() == Token::End {
            break;
        }
        parser.infix()?;
    }
    parser.reduce(Strength::Or)?;
    if let Some((_, at)) = parser.open.last() {
        return Err(Fault::At(*at, "this bracket is not closed".to_owned()));
    }
    parser.pop().into_condition().map_err(|found| {
        Fault::At(
            0,
            format!("predicate is not a boolean expression: {text:.64}, data type: {found}"),
        )
    })
}

impl Parser<'_> {
    /// Reads a token where an operand begins. Says whether the operand is whole.
    fn operand(&mut self) -> Result<bool, Fault> {
        let at = self.tokens.place();
        let term = match (self.tokens.peek(), self.open.last()) {
            // A list may be empty, or end with a comma.
            (Token::Sign("]"), Some((Open::Bracket(Bracket::List, _), _)))
            | (Token::Sign(")"), Some((Open::Bracket(Bracket::Call(_), _), _))) => return Ok(true),
            (Token::Sign(sign @ ("(" | "[" | "!" | "+" | "-" | "~")), _) => {
                return self.opening(sign, at);
            }
            (Token::Sign("{"), _) => {
                self.tokens.take()?;
                let name = self.tokens.name()?;
                self.tokens.expect("}")?;
                self.templates.value(name).map(Term::constant)
            }
            (
                Token::Sign(_)
                | Token::End
                | Token::Name("and" | "AND" | "or" | "OR" | "in" | "IN" | "like" | "LIKE"),
                _,
            ) => {
                return Err(self.tokens.unexpected("a value"));
            }
            _ => match self.tokens.take()? {
                Token::Name(name) => return self.named(name, at),
                Token::Int(value) => i64::try_from(value)
                    .map(|value| Term::constant(Constant::Int(value)))
                    .map_err(|_| format!("int64 overflow: {value} is a value out of range")),
                Token::Float(value) => Ok(Term::constant(Constant::Float(value))),
                Token::Text(text) => Ok(Term::constant(Constant::Text(text))),
                Token::Sign(_) | Token::End => unreachable!("they were matched above"),
            },
        };
        self.push(term, at).map(|()| true)
    }

    /// Reads a bracket or a sign before an operand.
    fn opening(&mut self, sign: &'static str, at: usize) -> Result<bool, Fault> {
        self.tokens.take()?;
        let open = match (sign, self.tokens.peek()) {
            ("(", _) => Open::Bracket(Bracket::Group, self.terms.len()),
            ("[", _) => Open::Bracket(Bracket::List, self.terms.len()),
            ("!", _) => Open::Operator(Action::Not, Strength::Not),
            ("-", Token::Int(value)) if *value == i64::MIN.unsigned_abs() => {
                self.tokens.take()?;
                return self.push(Ok(Term::constant(Constant::Int(i64::MIN))), at).map(|()| true);
            }
            _ => Open::Operator(Action::Sign(sign), Strength::Sign),
        };
        self.wait(open, at).map(|()| false)
    }

    /// Reads an operand that begins with a name. Most keywords are names of fields as well.
    fn named(&mut self, name: &str, at: usize) -> Result<bool, Fault> {
        let is = |word| name.eq_ignore_ascii_case(word);
        let term = match (name, self.tokens.peek()) {
            ("not" | "NOT", _) => {
                return self.wait(Open::Operator(Action::Not, Strength::Not), at).map(|()| false);
            }
            ("exists" | "EXISTS", _) => {
                return self
                    .wait(Open::Operator(Action::Exists, Strength::Sign), at)
                    .map(|()| false);
            }
            ("true" | "True" | "TRUE" | "false" | "False" | "FALSE", _) => {
                Ok(Term::constant(Constant::Bool(is("true"))))
            }
            (_, Token::Sign("(")) => {
                return self.call(&name.to_ascii_lowercase(), at).map(|()| false);
            }
            (_, Token::Text(text)) if is("iso") || is("interval") => {
                let term = if is("iso") {
                    let micros =
                        self.scope.zone.parse(text).map_err(|failure| failure.reason().to_owned());
                    micros.map(|micros| Term::constant(Constant::Timestamp(micros)))
                } else {
                    Shift::parse(text).map(Term::Interval)
                };
                self.tokens.take()?;
                term
            }
            _ => fields::value(self.scope.view, name, fields::steps(&mut self.tokens)?),
        };
        self.push(term, at).map(|()| true)
    }

    /// Opens the call of a function.
    fn call(&mut self, name: &str, at: usize) -> Result<(), Fault> {
        let function = match Function::named(name) {
            Some(function) => function,
            None if Function::is_lacking(name) => {
                return Err(Fault::Lacking(format!("{name:.64}")));
            }
            None => return Err(Fault::At(at, format!("function {name} is not found"))),
        };
        self.tokens.take()?;
        self.wait(Open::Bracket(Bracket::Call(function), self.terms.len()), at)?;
        if matches!(function, Function::TextMatch | Function::PhraseMatch) {
            let index = functions::text_index(self.scope.view, self.tokens.name()?);
            self.push(index, at)?;
            self.tokens.expect(",")?;
        }
        Ok(())
    }

    /// Reads a closing bracket or a test for null, if one follows an operand.
    fn suffix(&mut self) -> Result<bool, Fault> {
        let at = self.tokens.place();
        if self.tokens.skip("is")? {
            let is_negated = self.tokens.skip("not")?;
            self.tokens.expect("null")?;
            self.reduce(Strength::In)?;
            self.count(at)?;
            let test = comparison::is_null(self.pop());
            self.push(if is_negated { test.and_then(Term::negated) } else { test }, at)?;
            return Ok(true);
        }
        let Token::Sign(sign @ (")" | "]")) = *self.tokens.peek() else { return Ok(false) };
        self.reduce(Strength::Or)?;
        let (term, at) = match (sign, self.open.pop()) {
            (")", Some((Open::Bracket(Bracket::Group, _), at))) => (Ok(self.pop()), at),
            ("]", Some((Open::Bracket(Bracket::List, first), at))) => {
                (Term::list(self.terms.drain(first..)), at)
            }
            (")", Some((Open::Bracket(Bracket::Call(function), first), at))) => {
                self.count(at)?;
                (self.called(function, first), at)
            }
            _ => return Err(self.tokens.unexpected("an operator")),
        };
        self.push(term, at)?;
        self.tokens.take().map(|_| true)
    }

    /// Applies a function to the terms from `first` on.
    fn called(&mut self, function: Function, first: usize) -> Result<Term, String> {
        let term = function.apply(self.scope, self.terms.split_off(first))?;
        if let Term::Condition(node) = &term {
            self.word_test_count += node.word_test_count();
        }
        if self.word_test_count > FILTER_WORD_TESTS_MAX {
            return Err(format!("it takes more than {FILTER_WORD_TESTS_MAX} tests for words"));
        }
        Ok(term)
    }

    /// Reads an operator or a comma between two operands.
    fn infix(&mut self) -> Result<(), Fault> {
        let at = self.tokens.place();
        if *self.tokens.peek() == Token::Sign(",") {
            return self.comma();
        }
        let is_negated = self.tokens.skip("not")?
            || self.tokens.skip("!")?
            || *self.tokens.peek() == Token::Sign("!~");
        let found = infix_of(self.tokens.peek())
            .filter(|(_, strength)| !is_negated || *strength == Strength::In);
        let (mut action, strength) = found.ok_or_else(|| self.tokens.unexpected("an operator"))?;
        self.tokens.take()?;
        if let (Action::Compare(second), Strength::Order) = (action, strength) {
            self.reduce(Strength::In)?;
            let is_rising = |operator| matches!(operator, Operator::Less | Operator::LessOrEqual);
            if let Some((Open::Operator(Action::Compare(first), Strength::Order), _)) =
                self.open.last().copied()
                && is_rising(first) == is_rising(second)
            {
                self.open.pop();
                action = Action::Range(first, second);
            }
        }
        self.reduce(strength)?;
        if is_negated {
            self.wait(Open::Operator(Action::Not, strength), at)?;
        }
        self.wait(Open::Operator(action, strength), at)
    }

    fn comma(&mut self) -> Result<(), Fault> {
        self.reduce(Strength::Or)?;
        let Some((Open::Bracket(bracket @ (Bracket::List | Bracket::Call(_)), _), _)) =
            self.open.last().copied()
        else {
            return Err(self.tokens.unexpected("an operator"));
        };
        self.tokens.take()?;
        if bracket == Bracket::Call(Function::TextMatch) {
            self.tokens.expect("minimum_should_match")?;
            self.tokens.expect("=")?;
        }
        Ok(())
    }

    /// Applies the waiting operators that are at least this strong.
    fn reduce(&mut self, least: Strength) -> Result<(), Fault> {
        while let Some((Open::Operator(action, strength), at)) = self.open.last().copied()
            && strength >= least
        {
            self.open.pop();
            let term = self.apply(action);
            // The signs of a list's numbers are no operators.
            if !matches!(&term, Ok(Term::Value(operand)) if operand.as_constant().is_some()) {
                self.count(at)?;
            }
            self.push(term, at)?;
        }
        Ok(())
    }

    fn apply(&mut self, action: Action) -> Result<Term, String> {
        let (zone, last) = (self.scope.zone, self.pop());
        match action {
            Action::Not => last.negated(),
            Action::Exists => comparison::exists(last),
            Action::Sign(sign) => arithmetic::signed(sign, last),
            Action::Join(operator) => self.pop().joined(operator, last),
            Action::Compare(operator) => comparison::compare(zone, operator, self.pop(), last),
            Action::In => comparison::is_in(zone, self.pop(), last),
            Action::Like(operator) => comparison::is_like(operator, self.pop(), last),
            Action::Compute(sign, operator) => arithmetic::apply(sign, operator, self.pop(), last),
            Action::Power => arithmetic::power(self.pop(), last),
            Action::Range(first, second) => {
                let middle = Term::Value(self.pop().into_operand("a range")?);
                let from = comparison::compare(zone, first, self.pop(), middle.clone())?;
                from.joined(Operator::And, comparison::compare(zone, second, middle, last)?)
            }
        }
    }

    fn pop(&mut self) -> Term {
        self.terms.pop().expect("operands and operators come in turn")
    }

    fn push(&mut self, term: Result<Term, String>, at: usize) -> Result<(), Fault> {
        self.terms.push(term.map_err(|what| Fault::At(at, what))?);
        Ok(())
    }

    fn wait(&mut self, open: Open, at: usize) -> Result<(), Fault> {
        if self.open.len() == OPEN_MAX {
            return Err(Fault::At(
                at,
                format!("it is nested more than {OPEN_MAX} brackets and operators deep"),
            ));
        }
        self.open.push((open, at));
        Ok(())
    }

    fn count(&mut self, at: usize) -> Result<(), Fault> {
        self.operator_count += 1;
        if self.operator_count > OPERATORS_MAX {
            return Err(Fault::At(at, format!("it has more than {OPERATORS_MAX} operators")));
        }
        Ok(())
    }
}

/// What a token means between two operands. No field can stand there, so words have any case.
fn infix_of(token: &Token<'_>) -> Option<(Action, Strength)> {
    let sign = match token {
        Token::Sign(sign) => *sign,
        Token::Name(name) => {
            ["and", "or", "in", "like"].into_iter().find(|word| name.eq_ignore_ascii_case(word))?
        }
        Token::Int(_) | Token::Float(_) | Token::Text(_) | Token::End => return None,
    };
    let compute = |operator, strength| (Action::Compute(sign, operator), strength);
    Some(match sign {
        "or" | "||" => (Action::Join(Operator::Or), Strength::Or),
        "and" | "&&" => (Action::Join(Operator::And), Strength::And),
        "|" => compute(Operator::BitOr, Strength::BitOr),
        "^" => compute(Operator::BitXor, Strength::BitXor),
        "&" => compute(Operator::BitAnd, Strength::BitAnd),
        "==" => (Action::Compare(Operator::Equal), Strength::Equality),
        "!=" => (Action::Compare(Operator::NotEqual), Strength::Equality),
        "<" => (Action::Compare(Operator::Less), Strength::Order),
        "<=" => (Action::Compare(Operator::LessOrEqual), Strength::Order),
        ">" => (Action::Compare(Operator::Greater), Strength::Order),
        ">=" => (Action::Compare(Operator::GreaterOrEqual), Strength::Order),
        "in" => (Action::In, Strength::In),
        "like" => (Action::Like(Operator::Like), Strength::In),
        "=~" | "!~" => (Action::Like(Operator::Matches), Strength::In),
        "<<" => compute(Operator::ShiftLeft, Strength::Shift),
        ">>" => compute(Operator::ShiftRight, Strength::Shift),
        "+" => compute(Operator::Add, Strength::Sum),
        "-" => compute(Operator::Subtract, Strength::Sum),
        "*" => compute(Operator::Multiply, Strength::Product),
        "/" => compute(Operator::Divide, Strength::Product),
        "%" => compute(Operator::Remainder, Strength::Product),
        "**" => (Action::Power, Strength::Power),
        _ => return None,
    })
}
