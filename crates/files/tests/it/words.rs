//! Sparse vectors, and files that have only texts.

use crate::four::table;
use crate::outcome::{Outcome, file, read_with, refused, text};
use arrow_array::builder::{Float32Builder, Int32Builder, MapBuilder};
use std::sync::Arc;
use vicinal_client::{ScalarType, SparseVector};
use vicinal_files::{Choices, FileError, ReadOptions, TextChoice, VectorChoice, parse_sparse};

fn with_sparse(bytes: impl AsRef<[u8]>) -> Outcome {
    let sparse = vec![VectorChoice { from: "s".to_owned(), name: None }];
    read_with(file(bytes).path(), ReadOptions::default(), &Choices { sparse, ..Choices::default() })
        .expect("it is read")
}

fn with_text(bytes: &str) -> Result<Outcome, FileError> {
    let text = TextChoice { columns: vec![("The Title".to_owned(), 1)], language: None };
    read_with(file(bytes).path(), ReadOptions::default(), &Choices { text, ..Choices::default() })
}

#[test]
fn every_form_gives_the_same_sparse_vector() {
    for form in [
        r#"{"90": -2, "7": 0.5, "8": 0, "9": null}"#,
        "{7: np.float32(0.5), np.int64(90): -2.0}",
        "7:0.5 90:-2e0",
        "7:.5,90:-2,",
        r#"{"values": [0.5, -2], "size": 100, "indices": [7, 90]}"#,
        "SparseEmbedding(values=array([ 0.5, -2. ]), indices=array([ 7, 90], dtype=int32))",
        "[[7.0,0.5],[90,-2]]",
        "[\n [\n 7,\n 0.5\n ],\n [ 90, -2 ]\n]",
        "[(7, 0.5), (90, -2)]",
        "{8:0.5,91:-2}/91",
    ] {
        assert_eq!(parse_sparse(form), Ok([(7, 0.5), (90, -2.0)].into()), "{form}");
    }
    for empty in ["{}", "[]", "{}/5", r#"{"indices":[],"values":[]}"#] {
        assert_eq!(parse_sparse(empty), Ok(SparseVector::default()), "{empty}");
    }
}

#[test]
fn a_wrong_sparse_vector_gets_its_reason() {
    let long: String = (0..16_385).map(|index| format!("{index}:1 ")).collect();
    for (form, reason) in [
        ("[1, 2]", "no sparse vector"),
        ("{1: 2", "no sparse vector"),
        ("1:0,5", "no sparse vector"),
        ("{'dog': 1}", "index `dog`"),
        ("4294967296:1", "from 0 to 4294967295"),
        ("{0:1}/5", "from 1 to 5"),
        ("1:1e39", "no finite number"),
        ("1:1,1:0", "index 1 comes twice"),
        ("indices=[1, 2], values=[1]", "2 indexes and 1 values"),
        (&long, "takes 16384"),
    ] {
        let error = parse_sparse(form).expect_err(form);
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn sparse_vectors_are_read_only_on_request() {
    let lines = "{\"id\":1,\"vector\":[1,2],\"s\":{\"7\":0.5}}\n{\"id\":2,\"vector\":[1,2]}\n";
    assert_eq!(text(lines).layout.scalars[0].scalar, ScalarType::Json);
    let mut maps = MapBuilder::new(None, Int32Builder::new(), Float32Builder::new());
    maps.keys().append_value(7);
    maps.values().append_value(0.5);
    for is_valid in [true, false, true, true] {
        maps.append(is_valid).unwrap();
    }
    let csv = with_sparse("id,s\n1,{8:0.5}/9\n2,\n3,what\n");
    assert_eq!(csv.bad.len(), 1);
    for read in [csv, with_sparse(lines), with_sparse(table(vec![("s", Arc::new(maps.finish()))]))]
    {
        assert_eq!([0, 1].map(|row| read.rows.sparse("s", row)), [Some(&[(7, 0.5)].into()), None]);
    }
}

#[test]
fn a_file_of_texts_needs_no_vectors_but_broken_ones_are_not_passed_over() {
    refused("id,title\n1,a\n2,b\n", "--text COLUMN");
    let read = with_text("id,The Title,years\n1,1984,\"[1, 2]\"\n2,2001,\"[3, 4]\"\n").unwrap();
    assert!(read.layout.vectors.is_empty());
    assert_eq!(read.rows.text(&read.layout.text.columns[0].0, 0), Some("1984"));
    let broken = with_text("id,The Title,embedding\n1,a,[0.1 ... 0.2]\n2,b,[0.1 ... 0.3]\n");
    assert!(broken.unwrap_err().to_string().contains("--leave-out embedding"));
}
