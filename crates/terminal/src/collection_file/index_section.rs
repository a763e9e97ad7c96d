//! Changes a column's index in a collection's YAML file. The rest of the file is left untouched to
//! preserve comments.

use super::CollectionFile;
use crate::failure::Failure;
use std::io::Write as _;
use std::path::Path;
use vicinal_api::v1;
use vicinal_client::{index_spec, proto};
use vicinal_types::IndexSpec;

/// The declared index of a described or exported column, with what `truncated` says of it.
///
/// # Errors
/// If it has parameters that this program does not know.
pub fn of_column(
    column: &proto::VectorColumn,
    truncated: &[proto::IndexDimensions],
) -> Result<IndexSpec, Failure> {
    let own = truncated.iter().find(|of| of.column == column.name);
    Ok(IndexSpec { dimensions: own.map_or(0, |of| of.dimensions), ..index_spec(column)?.into() })
}

/// Writes an index into the section of its column.
///
/// # Errors
/// If the file's layout cannot be edited line by line. The file is then unchanged, and the message
/// says what to write into it.
pub fn write(path: &Path, column: &str, index: IndexSpec) -> Result<(), Failure> {
    let text = std::fs::read_to_string(path).map_err(|error| Failure::file(path, error))?;
    let changed = changed(&text, column, index).ok_or_else(|| {
        let section = flow(index);
        Failure::file(
            path,
            format!("cannot be changed by line; write `index: {section}` below vector `{column}`"),
        )
    })?;
    replace(path, &changed).map_err(|error| Failure::file(path, error))
}

/// Replaces a file's text atomically.
fn replace(path: &Path, text: &str) -> std::io::Result<()> {
    // Resolve symbolic links, so that the link itself is kept.
    let path = path.canonicalize()?;
    let folder = path.parent().unwrap_or(Path::new("."));
    let mut file = tempfile::NamedTempFile::new_in(folder)?;
    file.write_all(text.as_bytes())?;
    file.as_file().set_permissions(path.metadata()?.permissions())?;
    file.as_file().sync_all()?;
    file.persist(&path)?;
    Ok(())
}

/// The text with the index replaced; `None` if the result does not parse as expected.
fn changed(text: &str, column: &str, index: IndexSpec) -> Option<String> {
    let mut expected = CollectionFile::parse(text).ok()?;
    let vector = expected.message.vectors.iter_mut().find(|vector| vector.name == column)?;
    vector.index = Some(v1::IndexSpec { dimensions: Some(index.dimensions), ..index.into() });
    let lines: Vec<_> = text.lines().collect();
    let item = item_of(&lines, column)?;
    let mut changed = with_index(&lines, &item, index).join("\n");
    if text.ends_with('\n') {
        changed.push('\n');
    }
    (CollectionFile::parse(&changed).ok()? == expected).then_some(changed)
}

/// Lines of a column's declaration, and how far its keys are indented.
struct Item {
    first: usize,
    end: usize,
    indent: usize,
}

fn indent(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

fn says_nothing(line: &str) -> bool {
    line.trim().is_empty() || line.trim_start().starts_with('#')
}

/// The end of the lines after `first` that are indented by at least `least`, excluding trailing
/// blank and comment lines.
fn end_of_block(lines: &[&str], first: usize, least: usize) -> usize {
    let behind = lines.iter().enumerate().skip(first + 1);
    let inside = behind.take_while(|(_, line)| says_nothing(line) || indent(line) >= least);
    inside.filter(|(_, line)| !says_nothing(line)).last().map_or(first + 1, |(at, _)| at + 1)
}

/// The item of `vectors:` with that name.
fn item_of(lines: &[&str], column: &str) -> Option<Item> {
    let vectors = lines.iter().position(|line| line.starts_with("vectors:"))?;
    let starts = (vectors + 1..lines.len()).take_while(|at| {
        let line = lines[*at];
        says_nothing(line) || indent(line) > 0 || line.starts_with('-')
    });
    let mut starts = starts.filter(|at| lines[*at].trim_start().starts_with("- "));
    starts.find_map(|first| {
        let dash = indent(lines[first]);
        let keys = &lines[first][dash + 1..];
        let indent = dash + 1 + indent(keys);
        let end = end_of_block(lines, first, indent);
        let is_name = |line: &&str| {
            let value = line.trim_start().trim_start_matches("- ").trim_start();
            let value = value.strip_prefix("name:").map(|value| value.split(" #").next());
            value.flatten().is_some_and(|value| value.trim().trim_matches(['"', '\'']) == column)
        };
        lines[first..end].iter().any(is_name).then_some(Item { first, end, indent })
    })
}

/// The lines with the parameters of `index` in the item.
fn with_index(lines: &[&str], item: &Item, index: IndexSpec) -> Vec<String> {
    let is_index = |at: &usize| {
        let line = lines[*at];
        indent(line) == item.indent && line.trim_start().starts_with("index:")
    };
    let mut changed: Vec<String> = lines.iter().map(|line| (*line).to_owned()).collect();
    let margin = " ".repeat(item.indent);
    let Some(at) = (item.first..item.end).find(is_index) else {
        changed.insert(item.end, format!("{margin}index: {}", flow(index)));
        return changed;
    };
    let (value, comment) = split_comment(lines[at].trim_start().trim_start_matches("index:"));
    if !value.trim().is_empty() {
        changed[at] = format!("{margin}index: {}{comment}", flow(index));
        return changed;
    }
    let end = end_of_block(lines, at, item.indent + 1);
    let mut missing = declared(index);
    let mut last = at;
    for place in at + 1..end {
        let Some((key, value)) =
            lines[place].split_once(':').filter(|_| !says_nothing(lines[place]))
        else {
            continue;
        };
        last = place;
        let fields = index.fields();
        if let Some((_, new)) = fields.iter().find(|(name, _)| *name == key.trim()) {
            missing.retain(|(name, _)| *name != key.trim());
            changed[place] = format!("{key}: {new}{}", split_comment(value).1);
        }
    }
    let inner = if last > at { indent(lines[last]) } else { item.indent + 2 };
    let margin = " ".repeat(inner);
    let added = missing.into_iter().map(|(name, value)| format!("{margin}{name}: {value}"));
    changed.splice(last + 1..last + 1, added);
    changed
}

/// Splits a value from its trailing comment. The space between them goes with the comment.
fn split_comment(text: &str) -> (&str, &str) {
    let end = text.find(" #").map_or(text.len(), |at| text[..at].trim_end().len());
    text.split_at(end)
}

/// The kind, and the parameters that are not the default.
fn declared(index: IndexSpec) -> Vec<(&'static str, String)> {
    let defaults = IndexSpec::default().fields();
    let fields = index.fields().into_iter().zip(defaults);
    fields
        .filter(|((name, value), (_, default))| *name == "kind" || value != default)
        .map(|(field, _)| field)
        .collect()
}

/// The declared parameters as one line of YAML.
fn flow(index: IndexSpec) -> String {
    let fields = declared(index).into_iter().map(|(name, value)| format!("{name}: {value}"));
    format!("{{ {} }}", fields.collect::<Vec<_>>().join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_client::{IndexCodes, IndexKind};

    fn index() -> IndexSpec {
        IndexSpec { kind: IndexKind::Hnsw, codes: IndexCodes::Sq8, m: 24, ..IndexSpec::default() }
    }

    /// The lines of the new text that are not in the old one.
    fn differing(text: &str, changed: &str) -> Vec<String> {
        let old: Vec<_> = text.lines().collect();
        let new = changed.lines().filter(|line| !old.contains(line));
        new.map(|line| line.trim().to_owned()).collect()
    }

    #[test]
    fn only_the_values_of_the_index_change() {
        let text = include_str!("../../../../configs/collection.yaml");
        let changed = changed(text, "vector", index()).expect("it can be changed");
        assert_eq!(differing(text, &changed), ["kind: HNSW", "codes: sq8", "m: 24"]);
        assert_eq!(changed.lines().count(), text.lines().count());
    }

    #[test]
    fn an_index_is_added_where_none_is_declared() {
        let check = |entry: &str, expected: &[&str]| {
            let head = "collection: words # mine\nvectors:\n  - name: a\n    dimension: 3\n    metric: l2\n";
            let text =
                format!("{head}  - name: 'b' # the other\n{entry}\n# the end\ncolumns: []\n");
            let changed = changed(&text, "b", index()).expect("it can be changed");
            assert_eq!(differing(&text, &changed), expected, "{changed}");
            let file = CollectionFile::parse(&changed).expect("it parses");
            assert_eq!(
                ["a", "b"].map(|name| file.vector(Some(name)).expect("there").2),
                [None, Some(index())]
            );
        };
        let all = "index: { kind: HNSW, codes: sq8, m: 24 }";
        check("    dimension: 3\n    metric: l2\n", &[all]);
        check(
            "    index: { m: 8 } # old\n    dimension: 3\n    metric: l2",
            &[&format!("{all} # old")],
        );
        check(
            "    dimension: 3\n    index:\n      # Links.\n      m: 8 # few\n    metric: l2",
            &["m: 24 # few", "kind: HNSW", "codes: sq8"],
        );
    }

    #[test]
    fn what_cannot_be_changed_by_line_stays_with_a_way_out() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("words.yaml");
        let text = "collection: words\nvectors: [{ name: a, dimension: 3, metric: l2 }]\n";
        #[expect(clippy::disallowed_methods, reason = "a test's input, not data")]
        std::fs::write(&path, text).expect("written");
        let reason = write(&path, "a", index()).expect_err("one line").to_string();
        assert!(reason.contains("write `index: { kind: HNSW, codes: sq8, m: 24 }`"), "{reason}");
        assert_eq!(std::fs::read_to_string(&path).expect("it is there"), text);
    }

    #[test]
    fn a_file_is_replaced_and_keeps_who_may_read_it() {
        use std::os::unix::fs::PermissionsExt as _;
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("words.yaml");
        let text = "collection: words\nvectors:\n  - name: a\n    dimension: 3\n    metric: l2\n";
        #[expect(clippy::disallowed_methods, reason = "a test's input, not data")]
        std::fs::write(&path, text).expect("written");
        let mode = std::fs::Permissions::from_mode(0o640);
        std::fs::set_permissions(&path, mode).expect("it is ours");
        write(&path, "a", index()).expect("it can be changed");
        let changed = std::fs::read_to_string(&path).expect("it is there");
        assert_eq!(changed, format!("{text}    index: {{ kind: HNSW, codes: sq8, m: 24 }}\n"));
        let mode = path.metadata().expect("it is there").permissions().mode();
        assert_eq!(mode & 0o777, 0o640);
        assert_eq!(std::fs::read_dir(dir.path()).expect("a directory").count(), 1);
    }
}
