//! Charges the classes of a pattern before the library expands them.
//!
//! The library bounds only the compiled pattern. Before that it copies a table for each `\w` or `\pL`,
//! and under `(?i)` it looks up every character of a class: 11 ms for `[\x00-\x{10FFFF}]`.

use crate::allowance::Allowance;
use regex_syntax::ast::{self, Ast, ClassSetItem, Flag, Span, Visitor};
use regex_syntax::hir::{Class, HirKind};

/// Copying and joining one range of a table takes as long as looking up so many characters.
const CHARACTERS_PER_RANGE: usize = 8;

const ALL_CHARACTERS: usize = char::MAX as usize + 1;

struct Charger<'a> {
    pattern: &'a str,
    allowance: &'a mut Allowance,
    /// Whether the flag was set anywhere before, wherever its group ends.
    ignores_case: bool,
    /// The brackets around the current item. Each of them may look up its characters.
    depth: usize,
}

/// # Errors
/// The message of the limit.
pub(super) fn charge(pattern: &str, ast: &Ast, allowance: &mut Allowance) -> Result<(), String> {
    ast::visit(ast, Charger { pattern, allowance, ignores_case: false, depth: 0 })
}

impl Charger<'_> {
    /// Charges a class that has a name. `\P` is looked up before it is negated, and `\W` after.
    fn named(&mut self, span: &Span, lookups: usize) -> Result<(), String> {
        // The translation of the whole pattern reports a name that does not exist.
        let Ok(hir) = regex_syntax::parse(&self.pattern[span.start.offset..span.end.offset]) else {
            return Ok(());
        };
        let HirKind::Class(Class::Unicode(class)) = hir.kind() else { return Ok(()) };
        self.allowance.take_characters(class.ranges().len() * CHARACTERS_PER_RANGE)?;
        self.looked_up(class.ranges().iter().map(|range| range.len()).sum::<usize>() * lookups)
    }

    fn unicode(&mut self, class: &ast::ClassUnicode) -> Result<(), String> {
        if class.is_negated() {
            self.looked_up(ALL_CHARACTERS)?;
        }
        self.named(&class.span, self.depth.max(1))
    }

    fn looked_up(&mut self, characters: usize) -> Result<(), String> {
        self.allowance.take_characters(if self.ignores_case { characters } else { 0 })
    }

    fn note(&mut self, flags: &ast::Flags) {
        self.ignores_case |= flags.flag_state(Flag::CaseInsensitive) == Some(true);
    }
}

impl Visitor for Charger<'_> {
    type Output = ();
    type Err = String;

    fn finish(self) -> Result<(), String> {
        Ok(())
    }

    fn visit_pre(&mut self, ast: &Ast) -> Result<(), String> {
        self.depth = 0;
        match ast {
            Ast::Flags(set) => self.note(&set.flags),
            Ast::Group(group) => group.flags().into_iter().for_each(|flags| self.note(flags)),
            Ast::ClassUnicode(class) => self.unicode(class)?,
            Ast::ClassPerl(class) => self.named(&class.span, 0)?,
            Ast::ClassBracketed(_) => self.depth = 1,
            Ast::Empty(_)
            | Ast::Literal(_)
            | Ast::Dot(_)
            | Ast::Assertion(_)
            | Ast::Repetition(_)
            | Ast::Alternation(_)
            | Ast::Concat(_) => {}
        }
        Ok(())
    }

    fn visit_class_set_item_pre(&mut self, item: &ClassSetItem) -> Result<(), String> {
        match item {
            ClassSetItem::Range(range) => {
                self.looked_up((range.end.c as usize + 1 - range.start.c as usize) * self.depth)
            }
            ClassSetItem::Unicode(class) => self.unicode(class),
            ClassSetItem::Perl(class) => self.named(&class.span, self.depth),
            ClassSetItem::Ascii(class) if class.negated => {
                self.looked_up(ALL_CHARACTERS * self.depth)
            }
            ClassSetItem::Bracketed(class) => {
                self.depth += 1;
                self.looked_up(if class.negated { ALL_CHARACTERS * (self.depth - 1) } else { 0 })
            }
            ClassSetItem::Empty(_)
            | ClassSetItem::Literal(_)
            | ClassSetItem::Ascii(_)
            | ClassSetItem::Union(_) => Ok(()),
        }
    }

    fn visit_class_set_item_post(&mut self, item: &ClassSetItem) -> Result<(), String> {
        self.depth -= usize::from(matches!(item, ClassSetItem::Bracketed(_)));
        Ok(())
    }
}
