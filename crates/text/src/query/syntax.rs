//! Cuts the text of a query into items. No character is an error: what fits no rule is a part of the words.
//!
//! ```text
//! items = { item | item OR item | item AND item | NOT item }     OR binds tighter than AND
//! item  = [ + | - ] [ column: ] ( words | "words" [ ~slop ] | ( items ) )
//! ```

use std::ops::Range;
use vicinal_types::limits::QUERY_BRACKETS_MAX;

/// Word processors and phones replace the plain one.
const QUOTES: [char; 7] = ['"', '“', '”', '„', '«', '»', '＂'];

pub(super) struct Item {
    pub(super) sign: Sign,
    /// The number of the column that it is for.
    pub(super) column: Option<usize>,
    pub(super) body: Body,
}

/// Whether an item is optional, required or excluded.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Sign {
    None,
    Plus,
    Minus,
}

/// Ranges are bytes of the query's text.
pub(super) enum Body {
    Words(Range<usize>),
    /// With its slop.
    Quoted(Range<usize>, u32),
    /// Items with `OR` between them.
    Either(Vec<Item>),
    Brackets(Vec<Item>),
}

struct Parser<'a> {
    text: &'a str,
    at: usize,
    columns: &'a [&'a str],
    /// Without them there are only signs, quotes and stars.
    has_operators: bool,
}

pub(super) fn parse(text: &str, columns: &[&str], has_operators: bool) -> Vec<Item> {
    Parser { text, at: 0, columns, has_operators }.items(0)
}

impl<'a> Parser<'a> {
    fn rest(&self) -> &'a str {
        &self.text[self.at..]
    }

    /// Reads up to the bracket that closes this level.
    fn items(&mut self, level: usize) -> Vec<Item> {
        let (mut items, mut may_have_sign) = (Vec::new(), true);
        loop {
            self.at = self.text.len() - self.rest().trim_start().len();
            if self.rest().is_empty() || level > 0 && self.skip(')') {
                return self.flattened(self.connected(items));
            }
            items.push(self.item(level, may_have_sign));
            may_have_sign = self.rest().starts_with(char::is_whitespace);
        }
    }

    fn skip(&mut self, sign: char) -> bool {
        let is_there = self.rest().starts_with(sign);
        self.at += usize::from(is_there);
        is_there
    }

    fn begins_item(&self, text: &str) -> bool {
        let is_later =
            |it: char| self.has_operators && (it == '(' || it >= '\u{2300}' && !it.is_whitespace());
        text.starts_with(|it: char| {
            it.is_alphanumeric() || it == '_' || QUOTES.contains(&it) || is_later(it)
        })
    }

    fn item(&mut self, level: usize, may_have_sign: bool) -> Item {
        let is_signed = may_have_sign
            && self.rest().strip_prefix(['+', '-']).is_some_and(|it| self.begins_item(it));
        let mut sign = match is_signed {
            true if self.skip('-') => Sign::Minus,
            true if self.skip('+') => Sign::Plus,
            _ => Sign::None,
        };
        let column = self.column();
        let body = if self.has_operators && level < QUERY_BRACKETS_MAX && self.skip('(') {
            Body::Brackets(self.items(level + 1))
        } else if let Some(quoted) = self.quoted() {
            sign = if sign == Sign::None { Sign::Plus } else { sign };
            quoted
        } else {
            Body::Words(self.bare(level))
        };
        Item { sign, column, body }
    }

    fn column(&mut self) -> Option<usize> {
        let rest = self.rest();
        let is_named = |name: &&str| {
            rest.split_at_checked(name.len()).is_some_and(|(start, after)| {
                start.eq_ignore_ascii_case(name)
                    && after.strip_prefix(':').is_some_and(|it| self.begins_item(it))
            })
        };
        let column = self.columns.iter().position(is_named).filter(|_| self.has_operators)?;
        self.at += self.columns[column].len() + 1;
        Some(column)
    }

    fn quoted(&mut self) -> Option<Body> {
        let is_inch =
            self.has_operators && self.text[..self.at].ends_with(|it: char| it.is_ascii_digit());
        let within = self.rest().strip_prefix(QUOTES).filter(|_| !is_inch)?;
        let (words, after) = within.split_once(QUOTES)?;
        let start = self.text.len() - within.len();
        self.at = self.text.len() - after.len();
        let number = after.strip_prefix('~').filter(|_| self.has_operators).unwrap_or_default();
        let digits = number.bytes().take_while(u8::is_ascii_digit).count();
        self.at += digits + usize::from(digits > 0);
        let slop = if digits > 0 { number[..digits].parse().unwrap_or(u32::MAX) } else { 0 };
        Some(Body::Quoted(start..start + words.len(), slop))
    }

    /// Takes at least one character, and what follows it up to a space, a quote or the end of the brackets.
    fn bare(&mut self, level: usize) -> Range<usize> {
        let (start, mut open) = (self.at, 0_usize);
        let mut is_end = |(at, letter): &(usize, char)| {
            let closes = *letter == ')' && open == 0 && level > 0;
            open = if *letter == ')' {
                open.saturating_sub(1)
            } else {
                open + usize::from(*letter == '(')
            };
            *at > 0 && (closes || letter.is_whitespace() || QUOTES.contains(letter))
        };
        self.at = self
            .rest()
            .char_indices()
            .find(|it| is_end(it))
            .map_or(self.text.len(), |(at, _)| start + at);
        start..self.at
    }

    fn operator(&self, item: &Item) -> Option<&'a str> {
        let words = item.bare_words().filter(|_| self.has_operators)?;
        Some(&self.text[words]).filter(|word| ["OR", "AND", "NOT"].contains(word))
    }

    /// Applies the operators. One that lacks an operand is a word.
    fn connected(&self, items: Vec<Item>) -> Vec<Item> {
        let (mut all, mut items) = (Vec::<Item>::new(), items.into_iter().peekable());
        let is_wanted = |item: &Item| item.sign != Sign::Minus && self.operator(item).is_none();
        while let Some(item) = items.next() {
            let operator = self.operator(&item);
            if operator == Some("NOT")
                && let Some(next) = items.next_if(is_wanted)
            {
                all.push(Item { sign: Sign::Minus, ..next });
            } else if operator == Some("OR")
                && items.peek().is_some_and(is_wanted)
                && let Some(last) = all.pop_if(|last| is_wanted(last))
            {
                all.extend(items.next().map(|next| last.or(next)));
            } else if let (Some("AND"), Some(last), Some(next)) =
                (operator, all.last_mut(), items.peek_mut())
            {
                [last, next]
                    .into_iter()
                    .filter(|item| is_wanted(item))
                    .for_each(|item| item.sign = Sign::Plus);
            } else {
                all.push(item);
            }
        }
        all
    }

    /// Opens the brackets that change nothing. Joins bare words, since a synonym may have several.
    fn flattened(&self, items: Vec<Item>) -> Vec<Item> {
        let opened = items.into_iter().flat_map(|item| match item {
            Item { sign: Sign::None, column: None, body: Body::Brackets(inner) } => inner,
            item => vec![item],
        });
        let mut all = Vec::from_iter(opened);
        all.dedup_by(|next, last| {
            let both = last.bare_words().zip(next.bare_words());
            let both =
                both.filter(|(last, next)| self.text[last.end..next.start].trim().is_empty());
            both.map(|(first, second)| last.body = Body::Words(first.start..second.end)).is_some()
        });
        all
    }
}

impl Item {
    fn bare_words(&self) -> Option<Range<usize>> {
        let Self { sign: Sign::None, column: None, body: Body::Words(words) } = self else {
            return None;
        };
        Some(words.clone())
    }

    /// One of both is required if one was.
    fn or(self, other: Self) -> Self {
        let sign = if self.sign == Sign::Plus { Sign::Plus } else { other.sign };
        let mut all = if let Body::Either(all) = self.body { all } else { vec![self] };
        all.push(other);
        Self { sign, column: None, body: Body::Either(all) }
    }
}
