//! The page of calls, from `proto/` and the table of rights.
//!
//! The files of `proto/` have one statement a line and no nested types, so their lines are enough.
//! Any other line stops the test.

use super::{head, prose};

const INTRODUCTION: &str = "
The gRPC package `vicinal.v1`: first its services, then its messages and enums.
[Getting started](../start.md#over-grpc) shows a first call.

A [right](../access.md#roles-and-rights) is needed on the request's database or collection, unless it says \"on `*`\".
";

/// A service, a message or an enum.
struct Block<'a> {
    kind: &'a str,
    name: &'a str,
    comment: String,
    rows: Vec<String>,
}

/// `rights` is the text of the file that has the table of RPCs.
pub(crate) fn page<'a>(protos: impl Iterator<Item = &'a str>, rights: &str) -> String {
    let mut blocks: Vec<_> = protos.flat_map(|proto| blocks(proto, rights)).collect();
    blocks.sort_by_key(|block| (block.kind != "service", block.name));
    let mut page = head("Calls", "proto/ and the table of rights") + INTRODUCTION + "\n";
    let services = blocks.iter().filter(|block| block.kind == "service");
    let links = services.map(|of| format!("[{}](#service-{})", of.name, of.name.to_lowercase()));
    page += &(links.collect::<Vec<_>>().join(" · ") + "\n");
    for Block { kind, name, comment, rows } in blocks {
        let (title, columns) = match kind {
            "service" => ("Service ", "| call | request | answer | right | meaning |"),
            "message" => ("", "| field | number | type | meaning |"),
            _ => ("", "| value | number | meaning |"),
        };
        page += &format!("\n## {title}{name}\n\n");
        if !comment.is_empty() {
            page += &format!("{comment}\n\n");
        }
        let rule = "|---".repeat(columns.matches('|').count() - 1);
        page += &match rows.concat() {
            rows if rows.is_empty() => "It has no fields.\n".to_owned(),
            rows => format!("{columns}\n{rule}|\n{rows}"),
        };
    }
    page
}

fn blocks<'a>(proto: &'a str, rights: &str) -> Vec<Block<'a>> {
    let (mut blocks, mut comment, mut oneof) = (Vec::<Block>::new(), Vec::new(), None);
    for line in proto.lines().map(str::trim) {
        if let Some(words) = line.strip_prefix("//") {
            comment.push(words.trim());
            continue;
        }
        let meaning = prose(&std::mem::take(&mut comment));
        let words: Vec<_> =
            line.split(|c| " (),;<>".contains(c)).filter(|w| !w.is_empty()).collect();
        let row = match words[..] {
            [] | ["syntax" | "package" | "import" | "reserved", ..] => continue,
            [kind @ ("service" | "message" | "enum"), name, "{" | "{}"] => {
                blocks.push(Block { kind, name, comment: meaning, rows: Vec::new() });
                continue;
            }
            ["}"] => {
                oneof = None;
                continue;
            }
            ["oneof", name, "{"] => {
                oneof = Some(name);
                format!("one of `{name}` | | | {meaning}")
            }
            ["rpc", name, request, "returns", ref answer @ ..] => {
                let service = blocks.last().expect("a call is in a service").name;
                let right = right(rights, &format!("\"{service}.{name}\""));
                format!(
                    "`{name}` | {} | {} | {right} | {meaning}",
                    linked(&[request]),
                    linked(answer)
                )
            }
            [name, "=", number] => format!("`{name}` | {number} | {meaning}"),
            [ref kind @ .., name, "=", number] => {
                let mark = if oneof.is_some() { "↳ " } else { "" };
                format!("{mark}`{name}` | {number} | {} | {meaning}", linked(kind))
            }
            _ => panic!("the reference of calls cannot show this line of proto/: {line}"),
        };
        let block = blocks.last_mut().expect("a row is in a block");
        block.rows.push(format!("| {} |\n", row.trim_end()));
    }
    blocks
}

/// The words of a type, with links to ours.
fn linked(words: &[&str]) -> String {
    let link = |word: &&str| match word.starts_with(char::is_uppercase) {
        true => format!("[{word}](#{})", word.to_lowercase()),
        false => (*word).to_owned(),
    };
    match words {
        ["map", key, value] => format!("map from {key} to {}", link(value)),
        _ => words.iter().map(link).collect::<Vec<_>>().join(" "),
    }
}

/// What the row of the table asks for that has this quoted name.
fn right(rights: &str, name: &str) -> String {
    let need = rights.lines().find_map(|line| {
        let inside = |need| Some(line.split_once(need)?.1.split_once(')')?.0.to_lowercase());
        let on_all = || inside("OnEverything(").map(|right| right + " on `*`");
        let signed_in = || line.contains("SignIn").then(|| "any credentials".to_owned());
        line.contains(name).then(|| inside("OnObject(").or_else(on_all).or_else(signed_in))?
    });
    need.unwrap_or_else(|| panic!("the table of rights has no row for {name}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn call_has_its_right_and_field_its_comment() {
        let proto = "service S {\n  // Asks.\n  rpc Ask(A) returns (stream A);\n}\n\
                     message A {\n  // By name.\n  map<string, A> all = 2;\n  reserved 1;\n}\n";
        let page = page([proto].into_iter(), "stream(\"S.Ask\", OnEverything(Admin), Reads),");
        assert!(page.contains("| `Ask` | [A](#a) | stream [A](#a) | admin on `*` | Asks. |\n"));
        assert!(page.ends_with("| `all` | 2 | map from string to [A](#a) | By name. |\n"));
    }
}
