//! The pages of `docs/reference/` that are made from texts of the tree.

pub(crate) mod calls;
pub(crate) mod settings;

use crate::offence::Offence;

/// The command that writes these pages.
const UPDATE: &str = "UPDATE=1 make t CRATE=tests TEST=reference";

/// The first line in which a stored page differs from the one that was just made.
pub(crate) fn stale_page(path: &str, stored: &str, made: &str) -> Vec<Offence> {
    if stored == made {
        return Vec::new();
    }
    let equal = stored.lines().zip(made.lines()).take_while(|(one, other)| one == other).count();
    vec![Offence::new(path, equal + 1, format!("its source changed: run {UPDATE}"))]
}

/// The title of a page, and where it comes from.
fn head(title: &str, source: &str) -> String {
    format!("# {title}\n\n<!-- Made from {source} by `{UPDATE}`. -->\n")
}

/// The lines of a comment as one line of Markdown, which may stand in a table.
fn prose(comment: &[&str]) -> String {
    let (mut text, mut is_code) = (String::new(), false);
    for letter in comment.join(" ").chars() {
        is_code ^= letter == '`';
        if letter == '|' || (!is_code && "*<$".contains(letter)) {
            text.push('\\');
        }
        text.push(letter);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::offence::lines;

    #[test]
    fn stale_line_is_found() {
        assert!(stale_page("a.md", "a\nb\n", "a\nb\n").is_empty());
        assert_eq!(lines(&stale_page("a.md", "a\nb\n", "a\nc\n")), [2]);
        assert_eq!(lines(&stale_page("a.md", "a\n", "a\nb\n")), [2]);
    }

    #[test]
    fn comment_does_not_become_markup() {
        assert_eq!(prose(&["a < b,", "`*|` or *"]), r"a \< b, `*\|` or \*");
    }
}
