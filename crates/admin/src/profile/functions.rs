//! The stacks of a profile by name, and the functions that take the most.

use serde_json::{Value, json};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use vicinal_client::proto::{ProfileKind, ProfileStack, ProfileSummary, SampledProfile};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

/// Longer names are shown without their type arguments, which can fill a screen.
const NAME_BYTES_MAX: usize = 100;

/// What the values of a profile count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Measure {
    Micros,
    Bytes,
}

/// Samples with the same callers.
pub(super) struct Stack<'a> {
    pub thread: &'a str,
    /// From the outermost caller inwards.
    pub functions: Vec<&'a str>,
    pub value: u64,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Function<'a> {
    name: &'a str,
    /// The value of the stacks that end in it.
    own: u64,
    /// The value of the stacks that have it anywhere.
    total: u64,
}

impl Measure {
    pub(super) fn of(summary: &ProfileSummary) -> Self {
        if summary.kind() == ProfileKind::Heap { Self::Bytes } else { Self::Micros }
    }

    pub(super) fn kind(self) -> &'static str {
        match self {
            Self::Micros => "cpu",
            Self::Bytes => "heap",
        }
    }

    pub(super) fn unit(self) -> &'static str {
        match self {
            Self::Micros => "us",
            Self::Bytes => "bytes",
        }
    }

    pub(super) fn text(self, value: u64) -> String {
        match self {
            Self::Micros => format!("{:.2} s", value as f64 / 1e6),
            Self::Bytes => output::bytes(value),
        }
    }
}

impl Stack<'_> {
    pub(super) fn json(&self) -> Value {
        json!({ "thread": self.thread, "functions": self.functions, "value": self.value })
    }
}

impl Function<'_> {
    pub(super) fn json(&self) -> Value {
        json!({ "name": self.name, "own": self.own, "total": self.total })
    }
}

pub(super) fn stacks<'a>(profile: &'a SampledProfile) -> Result<Vec<Stack<'a>>, Failure> {
    let name = |place: &u32| profile.functions.get(*place as usize).map(String::as_str);
    let named = |stack: &'a ProfileStack| {
        let functions = stack.functions.iter().map(name).collect::<Option<_>>()?;
        Some(Stack { thread: &stack.thread, functions, value: stack.value })
    };
    let stacks: Option<_> = profile.stacks.iter().map(named).collect();
    stacks.ok_or_else(|| Failure::new("the server's profile refers to a function that it lacks"))
}

/// All functions, by what they take themselves. What the standard library allocates counts for its
/// caller, or every heap would belong to `Vec`.
pub(super) fn ranked<'a>(stacks: &[Stack<'a>], measure: Measure) -> Vec<Function<'a>> {
    let mut sums = BTreeMap::<&str, (u64, u64)>::new();
    for stack in stacks {
        let mut outwards = stack.functions.iter().rev();
        let owner = outwards.find(|name| measure == Measure::Micros || !is_container(name));
        if let Some(owner) = owner.or(stack.functions.last()) {
            sums.entry(owner).or_default().0 += stack.value;
        }
        // A function that calls itself counts once.
        for name in stack.functions.iter().collect::<BTreeSet<_>>() {
            sums.entry(name).or_default().1 += stack.value;
        }
    }
    let functions = sums.into_iter().map(|(name, (own, total))| Function { name, own, total });
    let mut functions: Vec<_> = functions.filter(|function| function.own > 0).collect();
    functions.sort_by_key(|function| Reverse((function.own, function.total)));
    functions
}

pub(super) fn print(functions: &[Function<'_>], all: u64, measure: Measure) -> Result<(), Failure> {
    let mut grid = Grid::new(&[
        ("own", Align::Right),
        ("share", Align::Right),
        ("with callees", Align::Right),
        ("function", Align::Left),
    ]);
    for Function { name, own, total } in functions {
        grid.row([measure.text(*own), share(*own, all), share(*total, all), short(name)]);
    }
    grid.print()
}

pub(super) fn share(part: u64, all: u64) -> String {
    format!("{:.1} %", 100.0 * part as f64 / all.max(1) as f64)
}

/// A function's name as people read it.
pub(super) fn short(name: &str) -> String {
    if name.len() <= NAME_BYTES_MAX {
        return name.to_owned();
    }
    let (mut short, mut depth, mut before) = (String::new(), 0, ' ');
    for letter in name.chars() {
        match letter {
            '<' if depth > 0 || before.is_alphanumeric() => depth += 1,
            // The arrow of a function's type is `->` or `.>`.
            '>' if depth > 0 && !matches!(before, '-' | '.') => depth -= 1,
            _ if depth == 0 => short.push(letter),
            _ => {}
        }
        before = letter;
    }
    short
}

fn is_container(name: &str) -> bool {
    // A method of a slice or of any type, as in `<[V] as alloc::…`, belongs to its trait.
    let of_trait = name.split_once(" as ").filter(|(of, _)| !of.contains("::"));
    let path = of_trait.map_or(name, |(_, path)| path).trim_start_matches('<');
    ["alloc::", "core::", "std::", "hashbrown::"].iter().any(|start| path.starts_with(start))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_names_lose_their_type_arguments() {
        let long = format!("<a::B<fn(C<{}>) .> D> as e::F<G>>::poll", "x".repeat(NAME_BYTES_MAX));
        assert_eq!(short(&long), "<a::B as e::F>::poll");
        assert_eq!(short("drop_in_place<a::B>"), "drop_in_place<a::B>");
    }

    #[test]
    fn recursion_counts_once_and_memory_belongs_to_the_caller_of_a_container() {
        let stacks = [(vec!["a", "b", "b"], 5), (vec!["a", "alloc::grow"], 2), (vec!["a"], 1)]
            .map(|(functions, value)| Stack { thread: "", functions, value });
        let check = |measure, expected: &[(&str, u64, u64)]| {
            let found = ranked(&stacks, measure).into_iter().map(|it| (it.name, it.own, it.total));
            assert_eq!(found.collect::<Vec<_>>(), expected);
        };
        check(Measure::Micros, &[("b", 5, 5), ("alloc::grow", 2, 2), ("a", 1, 8)]);
        check(Measure::Bytes, &[("b", 5, 5), ("a", 3, 8)]);
        assert!(is_container("<[V] as alloc::slice::Concat<T>>::concat"));
        assert!(!is_container("<vicinal_types::Ids as core::clone::Clone>::clone"));
    }
}
