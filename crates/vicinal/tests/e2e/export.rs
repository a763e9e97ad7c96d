//! Exports: their files, and the collections that imports make of them.

pub(crate) mod everything;

use crate::process::{Server, Setup, names};
use vicinal_client::{
    Code, Collection, CollectionSpec, ElementType, Metric, Rows, ScalarType, Scalars, VectorType,
};
use vicinal_types::limits::EXPORTS_MAX;

/// Compares the collection `all` of a database with that of the default database.
async fn assert_same(server: &Server, database: &str) {
    let original = server.client().await.collection("all");
    let client = vicinal_client::Client::builder().database(database);
    let copy = client.connect(&server.address()).await.expect("it listens").collection("all");
    let declared =
        async |of: &Collection| of.describe().await.map(|of| (of.spec, of.rows)).expect("there");
    assert_eq!(declared(&copy).await, declared(&original).await, "{database}");
    let expected = original.get(everything::ids(), &["**"]).await.expect("rows");
    let found = copy.get(everything::ids(), &["**"]).await.expect("rows");
    assert_eq!(found.ids(), &everything::ids(), "{database}");
    // The printed form also tells -0.0 from 0.0.
    let difference = |name: &str| {
        let print = |rows: &Rows, row| format!("{name}, row {row}: {:?}", rows.value(name, row));
        (0..found.len())
            .map(|row| (print(&found, row), print(&expected, row)))
            .find(|(a, b)| a != b)
    };
    assert_eq!(
        expected.column_names().filter_map(difference).collect::<Vec<_>>(),
        [],
        "{database}"
    );
}

async fn check_round_trip(format: &str) {
    let directory = tempfile::tempdir().expect("a directory");
    let server = Setup::new(directory.path()).start();
    everything::create(&server).await;
    let path = |ending: &str| format!("{}/all.{ending}", directory.path().display());
    server.run(&["export", "-c", "all", &path(format), "--declaration", &path("yaml")]);
    if format != "parquet" {
        server.run(&["apply", "-f", &path("yaml"), "--database", format]);
    }
    server.run(&["import", "-c", "all", &path(format), "--database", format]);
    assert_same(&server, format).await;
    if format == "parquet" {
        server.run(&["export", "-c", "all", &path(format), "--overwrite", "--filter", "false"]);
        server.run(&["import", "-c", "empty", &path(format)]);
        assert_eq!(server.run(&["count", "-c", "empty"]).trim(), "0");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_type_comes_back_from_parquet() {
    check_round_trip("parquet").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_type_comes_back_from_csv() {
    check_round_trip("csv").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_type_comes_back_from_json_lines() {
    check_round_trip("jsonl").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_program_copies_a_collection_through_small_messages() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = Setup::new(directory.path()).start();
    everything::create(&server).await;
    server.stop();
    let server = Setup::new(directory.path()).with("LIMITS__MESSAGE_BYTES", 128 << 10).start();
    let other = vicinal_client::Client::builder().database("other");
    let other = other.connect(&server.address()).await.expect("it listens");
    let mut export = server.client().await.collection("all").export().await.expect("an export");
    other.create(export.declaration()).await.expect("a collection");
    let mut rows = export.next_page().await.expect("a page").expect("rows");
    while let Some(more) = export.next_page().await.expect("a page") {
        rows.append(more).expect("the same columns");
    }
    other.collection("all").insert(rows).await.expect("rows");
    assert_same(&server, "other").await;
}

/// `any_metric` stands only in the declaration itself, like every later key.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_key_that_no_answer_repeats_reaches_clients_and_files() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = Setup::new(directory.path()).start();
    let kind = VectorType::new(1, ElementType::F32, Metric::Cosine).expect("a type");
    let (client, column) =
        (server.client().await, vicinal_client::VectorSpec::new("v", kind).any_metric());
    client.create(CollectionSpec::new("c").vector_column(column)).await.expect("a collection");
    let declared = client.collection("c").declaration().await.expect("it is there");
    assert!(vicinal_api::v1::CollectionSpec::from(declared.clone()).vectors[0].any_metric());
    assert_eq!(client.collection("c").export().await.expect("an export").declaration(), declared);
    let path = format!("{}/c.parquet", directory.path().display());
    server.run(&["export", "-c", "c", &path]);
    server.run(&["import", "-c", "copy", &path]);
    let copy = client.collection("copy").declaration().await.expect("it is there");
    assert!(vicinal_api::v1::CollectionSpec::from(copy).vectors[0].any_metric());
}

async fn notes(server: &Server, texts: Vec<Option<String>>) -> Collection {
    let kind = VectorType::new(1, ElementType::F32, Metric::L2).expect("a type");
    let spec =
        CollectionSpec::new("notes").vector("v", kind).nullable_column("text", ScalarType::String);
    let client = server.client().await;
    client.create(spec).await.expect("a collection");
    let ids: Vec<i64> = (0..).take(texts.len()).collect();
    let rows = Rows::new(ids).vectors("v", vec![0.1; texts.len()]).column("text", texts);
    client.collection("notes").insert(rows).await.expect("rows");
    client.collection("notes")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_are_written_whole_or_not_at_all() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = Setup::new(directory.path()).start();
    notes(&server, vec![None, Some(String::new()), Some("=\"a\"".to_owned())]).await;
    let export = |more: &[&str]| server.run(&[&["export", "-c", "notes"], more].concat());
    let csv = "id,text,v\n0,,\"[0.1]\"\n1,\"\",\"[0.1]\"\n2,\"=\"\"a\"\"\",\"[0.1]\"\n";
    assert_eq!(export(&["-", "--format", "CSV"]), csv);
    assert_eq!(
        export(&["-", "--format", "spreadsheet-csv"]),
        format!("\u{feff}{}", csv.replace('=', "'="))
    );
    let line = export(&["-", "--format", "jsonl", "--filter", "text is null"]);
    assert_eq!(line, "{\"id\":0,\"text\":null,\"v\":[0.1]}\n");

    let folder = tempfile::tempdir().expect("a directory");
    let path = |name: &str| folder.path().join(name).display().to_string();
    assert!(export(&[&path("a.CSV"), "--json"]).contains("\"rows\":3"));
    let refused = |more: &[&str], expected: &str| {
        let output =
            server.command(&[&["export", "-c", "notes"], more].concat()).output().expect("it runs");
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && said.contains(expected), "{said}");
    };
    refused(&[&path("a.CSV")], "give --overwrite");
    refused(&[&path("a.CSV"), "--overwrite", "--filter", "txet = 1"], "no column `txet`");
    refused(&[&path("b.ods")], "or give --format");
    refused(&[&path("b.csv"), "--leave-out", "txet"], "no column `txet` to leave out");
    refused(&[&path("b.parquet"), "--leave-out", "text"], "choose another format");
    refused(&[&path("b/b.csv")], "its folder does not exist");
    refused(&[&path("b.csv"), "--declaration", &path("b.csv")], "give two files");
    assert_eq!(names(folder.path()), ["a.CSV"]);
    assert_eq!(std::fs::read_to_string(path("a.CSV")).expect("there"), csv);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn issue_90_csv_for_a_spreadsheet_begins_no_formula_at_any_cut() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = Setup::new(directory.path()).start();
    create_typed_row(&server).await;
    assert_eq!(
        server.run(&["export", "-c", "typed", "-", "--format", "spreadsheet-csv"]),
        concat!(
            "\u{feff}id,text,count,share,sold,fields,v\n",
            r#""'-1152921504606846977","01234;'=1+1;<",-7,0.1,true,"{""a"":"";'@b""}","[0.5,-1.0]""#,
            "\n"
        )
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn issue_90_a_workbook_keeps_texts_and_long_ids() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = Setup::new(directory.path()).start();
    create_typed_row(&server).await;
    let export = ["export", "-c", "typed", "-", "--format", "xlsx", "--leave-out", "fields"];
    let output = server.command(&export).output().expect("it runs");
    assert!(output.status.success(), "{output:?}");
    let mut archive = zip::ZipArchive::new(std::io::Cursor::new(output.stdout)).expect("a zip");
    let sheet = archive.by_name("xl/worksheets/sheet1.xml").expect("a sheet");
    let sheet = std::io::read_to_string(sheet).expect("XML");
    let row = concat!(
        r#"<c r="A2" s="1" t="inlineStr"><is><t xml:space="preserve">-1152921504606846977</t></is></c>"#,
        r#"<c r="B2" s="1" t="inlineStr"><is><t xml:space="preserve">01234;=1+1;&lt;</t></is></c>"#,
        r#"<c r="C2" s="2"><v>-7</v></c><c r="D2"><v>1e-1</v></c><c r="E2" t="b"><v>1</v></c>"#,
        r#"<c r="F2" s="1" t="inlineStr"><is><t xml:space="preserve">[0.5,-1.0]</t></is></c>"#,
        "</row></sheetData></worksheet>"
    );
    assert!(sheet.ends_with(row), "{sheet}");

    notes(&server, vec![None, Some("x".repeat(32_768))]).await;
    let folder = tempfile::tempdir().expect("a directory");
    let path = folder.path().join("notes.xlsx").display().to_string();
    let output = server.command(&["export", "-c", "notes", &path]).output().expect("it runs");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && said.contains("row `1` has 32768 letters"), "{said}");
    assert!(names(folder.path()).is_empty());
    server.run(&["export", "-c", "notes", &path, "--leave-out", "text"]);
    assert_eq!(names(folder.path()), ["notes.xlsx"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn issue_90_json_lines_give_a_new_collection_the_column_fields() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = Setup::new(directory.path()).start();
    create_typed_row(&server).await;
    let path = format!("{}/typed.jsonl", directory.path().display());
    server.run(&["export", "-c", "typed", &path]);
    server.run(&["import", "-c", "copy", &path]);
    let copy = server.run(&["export", "-c", "copy", "-", "--format", "jsonl"]);
    assert_eq!(copy, std::fs::read_to_string(path).expect("there"));
    let row: serde_json::Value = serde_json::from_str(&copy).expect("JSON");
    assert_eq!(row["fields"]["a"], ";@b");
}

async fn create_typed_row(server: &Server) {
    let kind = VectorType::new(2, ElementType::F32, Metric::L2).expect("a type");
    let spec = CollectionSpec::new("typed")
        .vector("v", kind)
        .nullable_column("text", ScalarType::String)
        .nullable_column("count", ScalarType::Int64)
        .nullable_column("share", ScalarType::Float32)
        .nullable_column("sold", ScalarType::Bool)
        .nullable_column("fields", ScalarType::Json);
    let rows = Rows::new(vec![-(1_i64 << 60) - 1])
        .vectors("v", vec![0.5_f32, -1.0])
        .column("text", vec![Some("01234;=1+1;<".to_owned())])
        .column("count", vec![Some(-7_i64)])
        .column("share", vec![Some(0.1_f32)])
        .column("sold", vec![Some(true)])
        .column("fields", Scalars::json(vec![Some(r#"{"a":";@b"}"#.to_owned())]));
    let client = server.client().await;
    client.create(spec).await.expect("a collection");
    client.collection("typed").insert(rows).await.expect("rows");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unread_exports_are_bounded_and_outlive_their_collection() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = Setup::new(directory.path()).start();
    // More than the buffers between server and client hold.
    let notes = notes(&server, vec![Some("x".repeat(60_000)); 700]).await;
    let mut exports = Vec::new();
    for _ in 0..EXPORTS_MAX {
        exports.push(server.client().await.collection("notes").export().await.expect("a place"));
    }
    assert_eq!(notes.export().await.expect_err("no place").code(), Code::ResourceExhausted);
    exports.truncate(1);
    crate::process::until("abandoned exports end", || {
        let export = ["export", "-c", "notes", "-", "--format", "csv", "--filter", "id = 0"];
        server.command(&export).output().expect("it runs").status.success().then_some(())
    });
    notes.drop_collection().await.expect("dropped");
    let mut count = 0;
    while let Some(rows) = exports[0].next_page().await.expect("a page") {
        assert!(rows.bytes() < 4 << 20);
        count += rows.len();
    }
    assert_eq!(count, 700);
}
