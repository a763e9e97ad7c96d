//! Documents as chunks. Python's tests run the same table of cases.

use proptest::prelude::*;
use serde_json::{Value, json};
use std::convert::Infallible;
use vicinal_client::{Chunk, Chunker, estimated_tokens};

fn cut(chunker: Chunker, title: &str, text: &str) -> Vec<Chunk> {
    let count = |text: &str| Ok::<_, Infallible>(estimated_tokens(text));
    let Ok(chunks) = chunker.cut_titled("name", title, text, count);
    chunks
}

#[test]
fn the_cases_of_the_table_give_their_chunks() {
    let cases = include_str!("../../../../tests/data/chunks.json");
    for case in serde_json::from_str::<Vec<Value>>(cases).unwrap() {
        let mut chunker = Chunker::new(case["tokens"].as_u64().unwrap_or(256).try_into().unwrap());
        chunker.has_pages = case["has_pages"] == true;
        chunker.is_markdown = !chunker.has_pages;
        let text = case["text"].as_str().unwrap().replace("{data}", &"iVBORw0+".repeat(25_000));
        let chunks = cut(chunker, case["title"].as_str().unwrap_or(""), &text);
        let found = Value::from_iter(chunks.iter().map(|chunk| json!([chunk.heading, chunk.text])));
        assert_eq!(found, case["chunks"], "{}", case["case"]);
    }
}

/// Each `w` becomes a word of its own.
const PARTS: [&str; 22] = [
    "w ",
    "w. ",
    "w w w w w w w w w w w w ",
    "\n",
    "\n\n",
    "\r\n",
    "\n# ",
    "\n## ",
    "\n#### ",
    " #",
    "\n---\n",
    "\n===\n",
    "\n```",
    "\n- ",
    "\n> ",
    "\n    ",
    "\n<div>",
    "\n\n| w | w |\n|-|-|\n",
    "| w | w |\n",
    "[w](w) ",
    "\n[w]: w\n",
    "![w](data:image/png;base64,{data}) ",
];

proptest! {
    #[test]
    fn every_word_lands_in_a_chunk_that_fits(
        parts in proptest::collection::vec(proptest::sample::select(&PARTS[..]), 0..60),
        tokens in 24_usize..120,
        title in "(Title)?",
    ) {
        let pattern = parts.concat();
        let words = Vec::from_iter((0..pattern.matches('w').count()).map(|at| format!("q{at}z")));
        let behind = words.iter().map(String::as_str).chain([""]);
        let text = String::from_iter(pattern.split('w').zip(behind).flat_map(<[_; 2]>::from));
        let text = text.replace("{data}", &"A".repeat(300));
        let chunks = cut(Chunker::new(tokens), &title, &text);
        for word in &words {
            let has_it = |chunk: &Chunk| chunk.text.contains(word) || chunk.heading.contains(word);
            prop_assert!(chunks.iter().any(has_it), "{word} of {text:?} is not in {chunks:#?}");
        }
        prop_assert!(chunks.is_sorted_by_key(|chunk| chunk.start));
        for Chunk { heading, text: own, start, .. } in &chunks {
            prop_assert!(text[*start..].starts_with(own) && !own.contains("AAAA"));
            let size = estimated_tokens(&format!("{heading}\n\n{own}"));
            prop_assert!(size <= tokens);
        }
    }
}
