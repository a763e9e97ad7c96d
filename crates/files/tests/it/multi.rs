//! Columns with several vectors a row.

use crate::four::table;
use crate::outcome::{Outcome, file, read_with, refused, text};
use arrow_array::builder::{Float16Builder, ListBuilder};
use arrow_array::types::Float32Type;
use arrow_array::{Array as _, ArrayRef, FixedSizeListArray, RecordBatch};
use arrow_schema::{Field, Schema};
use half::f16;
use parquet::arrow::ArrowWriter;
use std::io::{Cursor, Write as _};
use std::sync::Arc;
use vicinal_client::{ElementType, Metric, ScalarType};
use vicinal_files::{Choices, ReadOptions, VectorChoice, parse_multi};
use zip::write::{SimpleFileOptions, ZipWriter};

type List = Vec<Vec<f32>>;

const DIM: usize = 16;

/// Four rows of 3, 1, 2 and no vectors, whose numbers every type of floats holds.
fn lists() -> Vec<List> {
    let mut numbers = (0..).map(|at: u16| (f32::from(at * 7 % 31) - 15.5) / 16.0);
    let mut list = |count| (0..count).map(|_| numbers.by_ref().take(DIM).collect()).collect();
    vec![list(3), list(1), list(2), list(0)]
}

fn stated(bytes: impl AsRef<[u8]>, name: &str, metric: Option<Metric>) -> Outcome {
    let multi = vec![VectorChoice { from: name.to_owned(), name: None }];
    let options = ReadOptions { multi: vec![name.to_owned()], ..ReadOptions::default() };
    read_with(file(bytes).path(), options, &Choices { multi, metric, ..Choices::default() })
        .expect("it is read")
}

fn found(read: &Outcome) -> Vec<Option<List>> {
    let [column] = &read.layout.multi[..] else { panic!("{read:?}") };
    (0..read.rows.len()).map(|row| read.rows.multi(&column.name, row)).collect()
}

#[track_caller]
fn check(read: &Outcome, element: ElementType) {
    assert_eq!(found(read), Vec::from_iter(lists().into_iter().map(Some)), "{:?}", read.bad);
    let kind = read.layout.multi[0].kind;
    assert_eq!((kind.dim(), kind.element(), kind.metric()), (DIM, element, Metric::InnerProduct));
}

/// A line for each row, from a form with `<id>` and `<list>`.
fn lines(form: &str) -> String {
    let line = |(id, list): (usize, &List)| {
        form.replace("<id>", &id.to_string()).replace("<list>", &format!("{list:?}")) + "\n"
    };
    lists().iter().enumerate().map(line).collect()
}

fn arrow(lists: &[List]) -> ArrayRef {
    let mut all = ListBuilder::new(ListBuilder::new(Float16Builder::new()));
    for list in lists {
        for vector in list {
            all.values().append_value(vector.iter().map(|x| Some(f16::from_f32(*x))));
        }
        all.append(true);
    }
    Arc::new(all.finish())
}

fn npy(shape: &[usize], is_fortran: bool, numbers: &[f32]) -> Vec<u8> {
    let order = if is_fortran { "True" } else { "False" };
    let shape = format!("{shape:?}").replace('[', "(").replace(']', ")");
    let header = format!("{{'descr': '<f4', 'fortran_order': {order}, 'shape': {shape}, }}\n");
    let len = u16::try_from(header.len()).expect("short").to_le_bytes();
    let numbers: Vec<u8> = numbers.iter().flat_map(|x| x.to_le_bytes()).collect();
    [b"\x93NUMPY\x01\x00", &len[..], header.as_bytes(), &numbers].concat()
}

/// The rows as an array of 4 × 3 × 16. Masking leaves negative zeros in the padding.
fn padded(is_fortran: bool) -> Vec<u8> {
    let lists = lists();
    let number = |at: usize| {
        let (row, vector, place) = if is_fortran {
            (at % 4, at / 4 % 3, at / 12)
        } else {
            (at / 48, at / 16 % 3, at % 16)
        };
        lists[row].get(vector).map_or(-0.0, |vector| vector[place])
    };
    npy(&[4, 3, DIM], is_fortran, &Vec::from_iter((0..4 * 3 * DIM).map(number)))
}

fn npz(arrays: &[(&str, Vec<u8>)]) -> Vec<u8> {
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    let stored = SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored);
    for (name, bytes) in arrays {
        archive.start_file(format!("{name}.npy"), stored).expect("memory");
        archive.write_all(bytes).expect("memory");
    }
    archive.finish().expect("memory").into_inner()
}

#[test]
fn every_form_gives_the_same_list() {
    for form in [
        "[[0.5,-2],[1e0,0]]",
        " [ [ 0.5 , -2 ] ,\n [ 1, 0 ], ] ",
        "[[ 0.5 -2. ]\n [ 1.   0. ]]",
        "array([[0.5, -2. ], [1., 0. ]], dtype=float32)",
        "[array([0.5, -2. ], dtype=float32), array([1., 0.], dtype=float32)]",
        "tensor([[0.5, -2.0], [1.0, 0.0]], device='cuda:0', dtype=torch.float16)",
        "{{0.5,-2},{1,0}}",
        r#"{"[0.5,-2]","[1,0]"}"#,
    ] {
        assert_eq!(parse_multi(form), Ok(vec![vec![0.5, -2.0], vec![1.0, 0.0]]), "{form}");
    }
    assert_eq!(parse_multi("[]"), Ok(Vec::new()));
    for (form, reason) in [
        ("[1, 2]", "two pairs of brackets"),
        ("[[1, 2], 3]", "no list of vectors"),
        ("[[1, 2], null]", "no list of vectors"),
        ("[[1, 2], [3, 4]", "no list of vectors"),
        ("[[1, 2]] [[3, 4]]", "no list of vectors"),
        ("[[[1, 2]]]", "no list of vectors"),
        (r#"{"a": [1, 2]}"#, "no list of vectors"),
        ("", "no list of vectors"),
        ("[[1, 2], [3]]", "vector 2 of the list has 1 numbers, the first has 2"),
        ("[[1, 2], [3, x]]", "vector 2 of the list: `x` is not a number"),
        ("[[1, 2], ..., [3, 4]]", "shortened"),
    ] {
        let error = parse_multi(form).expect_err(form);
        assert!(error.contains(reason), "{form}: {error}");
    }
}

#[test]
fn every_format_gives_the_same_rows_without_a_flag() {
    let pages = format!("{:?}", lists());
    for bytes in [
        lines(r#"{"id": <id>, "tokens": <list>}"#).into_bytes(),
        lines(r#"{"embeddings": <list>, "id": <id>}"#).into_bytes(),
        format!("id,tokens\n{}", lines("<id>,\"<list>\"")).into_bytes(),
        pages.into_bytes(),
        padded(false),
        padded(true),
        npz(&[("tokens", padded(true))]),
    ] {
        let read = text(bytes);
        check(&read, ElementType::F32);
        assert!(read.layout.vectors.is_empty() && read.layout.scalars.is_empty(), "{read:?}");
        read.says("several vectors a row are taken from");
    }
    check(&text(table(vec![("tokens", arrow(&lists()))])), ElementType::F16);
}

#[test]
fn other_lists_of_lists_stay_what_they_were() {
    let ids = format!("{:?}", [[7; DIM]; 2]);
    for (name, value) in
        [("polygon", "[[1.5,2],[3,4]]"), ("s_vec", "[[7,0.5],[9,1]]"), ("ids", &ids)]
    {
        let line = |id| format!("{{\"id\":{id},\"vector\":[[1,2]],\"{name}\":{value}}}\n");
        let read = text(line(1) + &line(2));
        assert_eq!((read.layout.multi.len(), read.numbers().len()), (0, 4), "{name}");
        assert_eq!(read.layout.scalars[0].scalar, ScalarType::Json, "{name}");
    }
    let dense = crate::four::lists(&crate::four::vectors());
    let both = file(table(vec![("vector", dense), ("tokens", arrow(&lists()))]));
    let kept = read_with(both.path(), ReadOptions::default(), &Choices::default());
    let kept = kept.expect("it is read");
    kept.says("--multi COLUMN makes them several vectors a row");
    let expected = format!("{:?}", lists()[0]).replace(' ', "");
    assert_eq!(kept.rows.text("tokens", 0), Some(&*expected));

    let archive = npz(&[("x", npy(&[4, 2], false, &[1.0; 8])), ("images", padded(false))]);
    text(&archive).says("only --multi imports it");
    check(&stated(&archive, "images", None), ElementType::F32);
}

#[test]
fn a_row_of_json_is_not_taken_for_a_page_of_vectors() {
    check(&stated(lines(r#"{"embedding": <list>}"#), "embedding", None), ElementType::F32);
    let one = stated(r#"{"id": 5, "embedding": [[1, 2], [3, 4]]}"#, "embedding", None);
    assert_eq!(
        (one.ids(), found(&one)),
        ("5".into(), vec![Some(vec![vec![1.0, 2.0], vec![3.0, 4.0]])])
    );
    // Its first line is longer than the start of the file that formats are told by.
    let list = format!("[{}]", vec![format!("[0.5,{}1,2]", " ".repeat(800_000)); 3].join(","));
    let long = text([1, 2].map(|id| format!("{{\"embedding\":{list},\"id\":{id}}}\n")).concat());
    assert_eq!((long.ids(), found(&long)[1].as_ref().map(Vec::len)), ("1 2".into(), Some(3)));
}

#[test]
fn a_line_with_any_value_of_its_own_is_one_row() {
    for (members, row_count) in [
        (r#""url": "u""#, 3),
        (r#""nr": 7, "model": "m""#, 3),
        (r#""metadata": {"a": 1}"#, 3),
        (r#""page_url": "u", "tags": ["a"]"#, 3),
        (r#""model": "m", "total_duration": 5, "prompt_eval_count": 2"#, 6),
        (r#""page": 1, "error": null"#, 6),
        (r#""url": "u", "chunks": ["a", "b"]"#, 6),
    ] {
        let line = format!("{{{members}, \"embeddings\": [[0.5, 1, 2], [3, 4, 5]]}}\n");
        assert_eq!(text(line.repeat(3)).rows.len(), row_count, "{members}");
    }
}

#[test]
fn a_wrong_list_is_a_bad_row_with_its_reason() {
    let many = format!("{:?}", vec![[1, 2]; 4_097]);
    for (list, reason) in [
        ("[[1, 2], [3]]", "vector 2 of the list has 1 numbers, the column takes 2; give all"),
        ("[1, 2]", "two pairs of brackets"),
        ("[[1, NaN]]", "vector 1 of the list: the vector holds NaN"),
        ("[[0, 0], [1e-20, 0]]", "vector 2 of the list: it is too near to zero to have a cosine"),
        (&many, "more than the 4096 vectors that a row takes; split it"),
    ] {
        let csv = format!("id,t\n1,\"[[1, 2], [3, 4]]\"\n2,\n3,\"{list}\"\n");
        let read = stated(csv, "t", Some(Metric::Cosine));
        assert_eq!(found(&read), [Some(vec![vec![1.0, 2.0], vec![3.0, 4.0]]), None]);
        let [bad] = &read.bad[..] else { panic!("{read:?}") };
        assert!(bad.contains("row 2") && bad.contains("`t`") && bad.contains(reason), "{bad}");
    }
    let mut ragged = lists();
    ragged[1].push(vec![1.0]);
    refused(table(vec![("t", arrow(&ragged))]), "vector 2 of the list has 1 numbers");
    refused("id,t\n1,\"[[1, 2], [3, 4]]\"\n2,\"[[1, 2], [3, 4]]\"\n", "import them with --multi t");
    refused("vector\n\"[1, 2]\"\n\"[3, 4]\"\n\"[[1, 2], [3, 4]]\"\n", "several vectors, where one");
    refused(npy(&[1, 4_097, 2], false, &[1.0; 8_194]), "4097 vectors, and take 1 to 4096");
    refused(npy(&[2, 2, 2, 2], false, &[1.0; 16]), "or to rows × vectors × dimensions");
}

/// The first vector of each list twice, as a tensor of 2 × 16 in Parquet.
fn tensors(metadata: &str) -> (Vec<u8>, Vec<Option<List>>) {
    let rows: Vec<List> =
        lists()[..3].iter().map(|list| vec![list[0].clone(), vec![0.5; DIM]]).collect();
    let flat = rows.iter().map(|row| Some(row.concat().into_iter().map(Some)));
    let array = FixedSizeListArray::from_iter_primitive::<Float32Type, _, _>(flat, 32);
    let notes = [
        ("ARROW:extension:name", "arrow.fixed_shape_tensor"),
        ("ARROW:extension:metadata", metadata),
    ];
    let field = Field::new("embedding", array.data_type().clone(), true)
        .with_metadata(notes.map(|(key, value)| (key.to_owned(), value.to_owned())));
    let batch = RecordBatch::try_new(Arc::new(Schema::new(vec![field])), vec![Arc::new(array)])
        .expect("a batch");
    let mut writer = ArrowWriter::try_new(Vec::new(), batch.schema(), None).expect("a writer");
    writer.write(&batch).expect("rows");
    (writer.into_inner().expect("a file"), rows.into_iter().map(Some).collect())
}

#[test]
fn a_tensor_of_arrow_keeps_its_shape() {
    let (bytes, rows) = tensors(r#"{"shape":[2,16]}"#);
    assert_eq!(found(&text(&bytes)), rows);
    assert_eq!(found(&stated(&bytes, "embedding", None)), rows);
    assert_eq!(text(tensors(r#"{"shape":[32]}"#).0).numbers().len(), 96);
    let (permuted, _) = tensors(r#"{"shape":[2,16],"permutation":[1,0]}"#);
    let read = read_with(file(permuted).path(), ReadOptions::default(), &Choices::default());
    assert!(read.is_err() || read.is_ok_and(|read| read.rows.is_empty()));
}

#[test]
fn json_is_cut_between_rows_and_not_between_their_vectors() {
    let pages =
        lists().into_iter().take(3).enumerate().map(|(at, list)| format!("\"p{at}\": {list:?}"));
    let read = text(format!("{{{}}}", pages.collect::<Vec<_>>().join(", ")));
    assert_eq!(found(&read), Vec::from_iter(lists().into_iter().take(3).map(Some)));
    assert!(read.ids().contains("p2"), "{}", read.ids());

    let read = text(lines(r#"{"nr": "d<id>", "words": "some text", "embeddings": <list>}"#));
    check(&read, ElementType::F32);
    assert_eq!(read.rows.text("words", 3), Some("some text"));
}

#[test]
fn padding_is_left_out_wherever_it_stands() {
    let (zero, one) = (vec![0.0, -0.0], vec![-1.0, 2.0]);
    let list = vec![zero.clone(), one.clone(), zero.clone(), one.clone(), zero];
    for (bytes, name) in [
        (crate::four::parquet(vec![("t", arrow(std::slice::from_ref(&list)))]), "t"),
        (format!("id,t\n1,\"{list:?}\"\n").into_bytes(), "t"),
        (npy(&[1, 5, 2], false, &list.concat()), "vector"),
    ] {
        for metric in [None, Some(Metric::Cosine)] {
            let read = stated(&bytes, name, metric);
            assert_eq!(found(&read), [Some(vec![one.clone(); 2])]);
            read.says("vectors of zeros within a row are padding");
        }
    }
}

#[test]
fn a_matrix_of_scipy_is_named() {
    let arrays = ["indices", "indptr", "format", "shape", "data"]
        .map(|name| (name, npy(&[1], false, &[1.0])));
    refused(npz(&arrays), "a sparse matrix of SciPy; write its rows as JSON Lines");
}
