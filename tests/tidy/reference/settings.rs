//! The page of settings, from the comments of `configs/vicinal.yaml`.

use super::{head, prose};

const INTRODUCTION: &str = "
Every setting of a server, with its default. [Configuration](../operating.md#configuration) says how to set them.
";

/// A table for each section. A comment's example, behind an empty line of it, is left out.
pub(crate) fn page(yaml: &str) -> String {
    let mut page = head("Settings", "configs/vicinal.yaml") + INTRODUCTION;
    let (mut comment, mut keys) = (Vec::new(), Vec::new());
    for line in yaml.lines() {
        let text = line.trim_start();
        if let Some(words) = text.strip_prefix('#') {
            comment.push(words.trim());
            continue;
        }
        let meaning = prose(comment.split(|line| line.is_empty()).next().unwrap_or_default());
        comment.clear();
        let Some((key, default)) = text.split_once(':') else { continue };
        keys.truncate((line.len() - text.len()) / 2);
        keys.push(key);
        let (name, default) = (keys.join("."), default.trim());
        page += &if keys.len() == 1 && !default.is_empty() {
            format!("\n## {name}\n\n{meaning} Default: `{default}`.\n")
        } else if keys.len() == 1 {
            format!("\n## {name}\n\n{meaning}\n\n| setting | default | meaning |\n|---|---|---|\n")
        } else if default.is_empty() {
            format!("| `{name}` | | {meaning} |\n")
        } else {
            format!("| `{name}` | `{default}` | {meaning} |\n")
        };
    }
    page
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nested_setting_has_its_whole_name() {
        let yaml = "# A.\na:\n  # B.\n  b:\n    # C\n    # too.\n    c: x:1\n  # D.\n  d: 2\n";
        let rows = "| `a.b` | | B. |\n| `a.b.c` | `x:1` | C too. |\n| `a.d` | `2` | D. |\n";
        assert!(page(yaml).ends_with(rows), "{}", page(yaml));
    }
}
