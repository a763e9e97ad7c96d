//! JSON that is keyed by id, and JSON from embedding services.

use crate::four::{BY_ID, BY_WORD, NUMBERED, all, check, each, lines, named, vectors, with};
use crate::outcome::{refused, text};
use vicinal_files::{Arrangement, ReadOptions};

const TEXTS: &str = "string: lamp|desk|sofa|rug";

fn arranged(arrangement: Arrangement) -> ReadOptions {
    ReadOptions { arrangement: Some(arrangement), ..ReadOptions::default() }
}

#[test]
fn the_keys_of_an_object_of_vectors_are_the_ids() {
    let keyed = format!("{{{}}}", all(r#""<word>": [<vector>]"#));
    check(text(&keyed), BY_WORD).says("its key the id; --rows-as objects");
    check(text(keyed.replace(", \"", ",\r\n  \"")), BY_WORD);
    check(text(format!("{{{}}}", all(r#""<id>": [[<vector>]]"#))), BY_ID);
    check(text(lines(r#"{"<word>": [<vector>]}"#)), BY_WORD);
    let under = format!(r#"{{"model": "m", "embeddings": {keyed}}}"#);
    check(text(under), BY_WORD).says("not keyed by the same ids: `model`");
    let words = keyed.replace("lamp", "id").replace("desk", "vector");
    check(text(words), r#""id" "vector" "sofa" "rug""#);
    let one_row = with(&keyed, arranged(Arrangement::Objects)).unwrap();
    assert_eq!((one_row.rows.len(), one_row.layout.vectors.len()), (1, 4));
}

#[test]
fn named_vectors_of_rows_are_not_taken_for_ids() {
    for rows in [
        lines(r#"{"image": [<vector>], "text": [<vector>]}"#),
        lines(r#"{"vectors": {"image": [<vector>], "text": [<vector>]}}"#),
        r#"{"id": 1, "vector": {"image": [1, 2], "text": [3, 4]}}"#.to_owned(),
        r#"{"image_embedding": [1, 2], "text_embedding": [3, 4]}"#.to_owned(),
    ] {
        let outcome = text(&rows);
        assert_eq!((outcome.rows.len(), outcome.layout.vectors.len()), (rows.lines().count(), 2));
    }
}

#[test]
fn an_object_may_have_any_number_of_ids() {
    for count in [500, 9_000, 40_000] {
        let members: Vec<_> =
            (0..count).map(|at| format!(r#""doc {at}": {:?}"#, [0.125; 21])).collect();
        let outcome = text(format!("{{{}}}", members.join(", ")));
        assert_eq!((outcome.rows.len(), outcome.numbers().len()), (count, count * 21));
    }
}

#[test]
fn the_members_of_an_object_may_be_whole_rows() {
    let rows = all(r#""<word>": {"id": "<word>", "vector": [<vector>], "text": "<word>"}"#);
    assert_eq!(check(text(format!("{{{rows}}}")), BY_WORD).column("text"), TEXTS);
    let rows = all(r#""<word>": {"id": <id>, "vector": [<vector>]}"#);
    assert_eq!(check(text(format!("{{{rows}}}")), BY_ID).column("key"), TEXTS);
    check(text(format!("{{{}}}", all(r#""<id>": {"embedding": [<vector>]}"#))), BY_ID);
    let fetched = all(r#""<word>": {"id": "<word>", "values": [<vector>]}"#);
    check(text(format!(r#"{{"vectors": {{{fetched}}}, "namespace": ""}}"#)), BY_WORD);
}

#[test]
fn objects_with_the_same_keys_are_columns() {
    let embeddings = all(r#""<word>": [<vector>]"#);
    let store = |metadata: &str| {
        format!(
            r#"{{"embedding_dict": {{{embeddings}}}, "text_id_to_ref_doc_id": {{}}, "metadata_dict": {{{metadata}}}}}"#
        )
    };
    let outcome = check(text(store(r#""desk": {"page": 1}, "rug": {"page": 3}"#)), BY_WORD);
    assert_eq!(outcome.column("metadata"), r#"json: null|{"page": 1}|null|{"page": 3}"#);
    refused(store(r#""rug": {}, "desk": {}"#), "`metadata` has the key `desk` in another order");
    let columns = [("id", "<id>"), ("text", "\"<word>\""), ("embedding", "[<vector>]")];
    let columns =
        columns.map(|(name, it)| format!(r#""{name}": {{{}}}"#, all(&format!(r#""<row>": {it}"#))));
    assert_eq!(check(text(format!("{{{}}}", columns.join(","))), BY_ID).column("text"), TEXTS);
}

const RESULT: &str = r#"{"id": "batch_req_<id>", "custom_id": "<word>", "error": null, "response": {"status_code": 200, "body": {"object": "list", "data": [{"index": 0, "embedding": [<vector>]}]}}}"#;

#[test]
fn the_results_of_a_batch_have_the_ids_of_their_requests() {
    check(text(lines(RESULT)), BY_WORD);
    let failed = r#"{"custom_id": "bed", "response": null, "error": {"message": "too long"}}"#;
    let refusal = r#"{"custom_id": "cot", "response": {"body": {"error": {"message": "no"}}}}"#;
    let outcome = text(format!("{failed}\n{}{refusal}", lines(RESULT)));
    assert_eq!((&*outcome.ids(), outcome.bad.len()), (BY_WORD, 2));
    assert!(
        outcome.bad[0].ends_with("(line 1): the request `bed` failed: `too long`"),
        "{outcome:?}"
    );
    let data = all(r#"{"index": <row>, "embedding": [<vector>]}"#);
    let several = format!(r#"{{"custom_id": "a", "response": {{"body": {{"data": [{data}]}}}}}}"#);
    check(text(several), r#""a-0" "a-1" "a-2" "a-3""#);
    let whole = with(lines(RESULT), arranged(Arrangement::Objects)).unwrap();
    assert_eq!(whole.layout.vectors[0].name, "response.body.data.0.embedding");
    assert_eq!(whole.column("custom_id"), TEXTS);
}

#[test]
fn the_answers_of_services_are_no_single_row() {
    let (words, lists) = (all("\"<word>\""), all("[<vector>]"));
    for embeddings in [format!(r#"{{"float": [{lists}]}}"#), format!("[{lists}]")] {
        let cohere =
            format!(r#"{{"id": "5807ee2e", "texts": [{words}], "embeddings": {embeddings}}}"#);
        assert_eq!(check(text(cohere), NUMBERED).column("texts"), TEXTS);
    }
    let data = all(r#"{"index": <row>, "embedding": [<vector>]}"#);
    check(text(format!(r#"{{"id": "embd-1", "object": "list", "data": [{data}]}}"#)), NUMBERED);
    let matches = all(r#"{"id": "<word>", "score": 0.5, "values": [<vector>]}"#);
    check(text(format!(r#"{{"matches": [{matches}], "namespace": ""}}"#)), BY_WORD)
        .says("left out: `namespace`; --rows-in");
    check(text(lines(r#"{"id": <id>, "embedding": [[<vector>]]}"#)), BY_ID);
    assert_eq!(text(r#"{"id": 7, "embedding": [[1, 2]]}"#).ids(), "7");
}

#[test]
fn lists_of_another_length_are_left_out_with_a_note() {
    let (ids, lists) = (all("<id>"), all("[<vector>]"));
    let shaped =
        format!(r#"{{"shape": [4, 20], "tags": ["a"], "ids": [{ids}], "vectors": [{lists}]}}"#);
    check(text(shaped), BY_ID).says("one item for each row: `shape`, `tags`");
    let long = all(&format!("\"{}\"", "x".repeat(1 << 20)));
    check(
        text(format!(r#"{{"documents": [{long}], "ids": [{ids}], "embeddings": [{lists}]}}"#)),
        BY_ID,
    );
}

#[test]
fn vectors_are_found_inside_objects() {
    let nested = lines(
        r#"{"id": <id>, "box": [1, 2], "modelOutput": {"embedding": [<vector>], "tokens": <row>}}"#,
    );
    assert_eq!(check(text(&nested), BY_ID).column("modelOutput.tokens"), "int64: 0|1|2|3");
    check(text(lines(r#"{"id": <id>, "response": {"embedding": {"values": [<vector>]}}}"#)), BY_ID);
    let second = lines(r#"{"id": <id>, "out": [{"v": [1, 2]}, {"v": [<vector>]}]}"#);
    refused(&second, "--vector OUTER.INNER");
    check(named(&second, "out.1.v").unwrap(), BY_ID);
    let beside = lines(r#"{"id": <id>, "vector": [<vector>], "meta": {"embedding": [1, 2]}}"#);
    assert!(check(text(beside), BY_ID).column("meta").starts_with("json"));
}

#[test]
fn flags_say_where_the_rows_are() {
    let rows = all(r#"{"id": <id>, "vector": [<vector>]}"#);
    let two =
        format!(r#"{{"data": [{{"id": 1, "vector": [1, 2]}}], "more": {{"found": [{rows}]}}}}"#);
    let at = |path: &str| ReadOptions {
        rows_path: path.split('.').map(String::from).collect(),
        ..ReadOptions::default()
    };
    check(with(&two, at("more.found")).unwrap(), BY_ID);
    let error = with(&two, at("more.lost")).unwrap_err().to_string();
    assert!(error.ends_with("no key `lost` for --rows-in, but `found`"), "{error}");
    let suggestive = format!("{{{}}}", all(r#""vector <word>": [<vector>]"#));
    assert_eq!(with(suggestive, arranged(Arrangement::Keyed)).unwrap().rows.len(), 4);
    let columns = with(r#"{"a": [0.5, 1], "b": [2.5, 3]}"#, arranged(Arrangement::Columns));
    assert!(columns.unwrap_err().to_string().contains("among its columns: `a`, `b`"));
}

#[test]
fn vectors_are_read_as_javascript_and_people_write_them() {
    let typed = |(vector, id): (&Vec<f32>, i64)| {
        let members: Vec<_> =
            vector.iter().enumerate().map(|(at, x)| format!(r#""{at}": {x}"#)).collect();
        format!(r#"{{"id": {id}, "embedding": {{{}}}}}"#, members.join(", "))
    };
    let rows: Vec<_> = vectors().iter().zip(crate::four::IDS).map(typed).collect();
    check(text(rows.join("\n")), BY_ID);
    refused(rows.join("\n").replacen("\"7\"", "\"77\"", 1), "are not 0, 1, 2 and so on");
    for separator in [";", ",", "\t"] {
        let rows = each(&format!("<id>{separator}<vector>"), "|", "\n");
        check(text(format!("id{separator}vectors\n{rows}")), BY_ID);
    }
    let tags = each("<id>,<vector>,\"[<vector>]\"", "|", "\n");
    assert!(
        check(text(format!("id,tags,embedding\n{tags}")), BY_ID)
            .column("tags")
            .starts_with("string")
    );
    refused(
        "id,embedding\n1,<pending>\n",
        "column `embedding` has `<pending>` instead of a vector",
    );
}
