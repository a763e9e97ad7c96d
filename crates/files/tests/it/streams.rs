//! Files that are longer than every buffer, pipes, and damaged bytes.

use crate::outcome::{file, import, read, text};
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use std::io::{Cursor, Read as _};
use std::path::Path;
use vicinal_client::Rows;
use vicinal_files::{Choices, ReadOptions, Source};

const LETTERS: [char; 14] =
    ['a', 'é', '🦀', '"', '\'', '\\', ',', ';', '\t', '\n', '\r', ' ', '[', '}'];

/// Random rows, and the same as CSV, JSON Lines and one JSON document.
fn written(count: i64, random: &mut SmallRng) -> (Rows, [String; 3]) {
    let (mut csv, mut objects) = (String::from("id,text,number,vector\r\n"), Vec::new());
    let (mut texts, mut numbers, mut floats) = (Vec::new(), Vec::new(), Vec::new());
    for id in 0..count {
        let text: String = (0..random.random_range(0..100))
            .map(|_| LETTERS[random.random_range(0..LETTERS.len())])
            .collect();
        let number = f64::from_bits(random.random_range(0..f64::MAX.to_bits()));
        let vector = [0; 3].map(|_| -f32::from_bits(random.random_range(0..1e18_f32.to_bits())));
        csv += &format!("{id},\"{}\",{number:?},\"{vector:?}\"\r\n", text.replace('"', "\"\""));
        let quoted = serde_json::Value::from(&*text);
        objects.push(format!(
            r#"{{"id":{id},"text":{quoted},"number":{number:?},"vector":{vector:?}}}"#
        ));
        texts.push(text);
        numbers.push(number);
        floats.extend(vector);
    }
    let rows = Rows::new(Vec::from_iter(0..count))
        .vectors("vector", floats)
        .column("text", texts)
        .column("number", numbers);
    (rows, [csv, objects.join("\n"), format!(r#"{{"rows": [{}]}}"#, objects.join(","))])
}

#[test]
fn random_rows_come_back_to_the_last_bit() {
    for (seed, count) in (0..30).map(|seed| (seed, 3)).chain([(30, 8_000)]) {
        let (rows, files) = written(count, &mut SmallRng::seed_from_u64(seed));
        for content in files {
            assert!(text(&content).rows == rows, "seed {seed}: {content:.500}");
        }
    }
}

#[test]
fn damaged_text_gives_rows_or_a_message_without_control_characters() {
    for seed in 0..300 {
        let mut random = SmallRng::seed_from_u64(seed);
        for content in written(3, &mut random).1 {
            let mut bytes = content.into_bytes();
            for _ in 0..3 {
                let at = random.random_range(0..bytes.len());
                bytes[at] = b"\"\\,:[]{}\n\x1b\xff0"[random.random_range(0..12)];
            }
            bytes.truncate(random.random_range(0..2 * bytes.len()));
            let said = match read(file(bytes).path()) {
                Ok(outcome) => outcome.bad.concat() + &outcome.notes.replace('\n', ""),
                Err(error) => error.to_string(),
            };
            assert!(!said.contains(char::is_control), "seed {seed}: {said:?}");
        }
    }
}

#[test]
fn a_pipe_has_the_types_of_its_first_rows_and_a_file_those_of_all() {
    let row = |count: &str| {
        format!("{{\"count\": {count}, \"vector\": [1, 2], \"pad\": \"{:200}\"}}\n", "x")
    };
    let content = row("1").repeat(14_000) + &row("0.5") + &row("1, \"late\": 2") + &row("3");
    assert!(text(&content).column("count").ends_with("|1|0.5|1|3"));
    let pipe = Source::of_stream(
        Path::new("pipe"),
        Box::new(Cursor::new(content)),
        ReadOptions::default(),
    );
    let outcome = import(pipe.unwrap(), &Choices::default()).unwrap();
    assert!(outcome.rows.len() == 14_001 && outcome.ids().ends_with("13999 14002"));
    assert!(outcome.bad[0].starts_with("pipe: row 14000 (line 14001), id 14000: column `count`"));
    assert!(outcome.bad[1].contains("column `late`: the first rows of the pipe did not have it"));
}

#[test]
fn an_endless_row_is_refused() {
    let endless = Cursor::new("id,vector\n1,[1 2]\n2,\"").chain(std::io::repeat(b'a'));
    let pipe = Source::of_stream(Path::new("pipe"), Box::new(endless), ReadOptions::default());
    let error = import(pipe.unwrap(), &Choices::default()).unwrap_err().to_string();
    assert!(error.contains("line 3 has more than 32 MiB"), "{error}");
}
