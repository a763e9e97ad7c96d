//! `vicinal bench ann` and `bench table` on small files.

use super::{text, vicinal};
use std::path::Path;
use vicinal_storage::{Disk as _, FileDisk};

/// A NumPy array of bytes: rows in 50 clusters, some of them far out.
pub(super) fn write_rows(path: &Path, rows: usize, dim: usize) {
    let mut header =
        format!("{{'descr': '|u1', 'fortran_order': False, 'shape': ({rows}, {dim}), }}");
    let padded = (10 + header.len() + 1).next_multiple_of(64) - 10 - 1;
    header.push_str(&" ".repeat(padded - header.len()));
    header.push('\n');
    let mut bytes = b"\x93NUMPY\x01\x00".to_vec();
    bytes.extend(u16::try_from(header.len()).expect("a short header").to_le_bytes());
    bytes.extend(header.into_bytes());
    let mut random = 7_u64;
    let mut next = || {
        random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (random >> 33) as usize
    };
    for _ in 0..rows {
        let cluster = next() % 50;
        let value = |at: usize| (cluster * 37 + at * 11) % 200 + next() % 40;
        bytes.extend((0..dim).map(value).map(|value| u8::try_from(value).unwrap_or(255)));
    }
    #[expect(clippy::disallowed_methods, reason = "a test's input, not data")]
    std::fs::write(path, bytes).expect("written");
}

/// The number that a line of JSON has under a name.
fn number(line: &str, name: &str) -> f64 {
    let (_, rest) = line.split_once(&format!("\"{name}\":")).expect(name);
    let end = rest.find([',', '}']).expect("a field ends");
    rest[..end].parse().expect(name)
}

/// Takes the files of a folder out of the page cache.
fn evict(folder: &Path) {
    for name in FileDisk.list(folder).expect("a folder") {
        let file = std::fs::File::open(folder.join(name)).expect("a file");
        rustix::fs::fadvise(&file, 0, None, rustix::fs::Advice::DontNeed).expect("advice");
    }
}

#[test]
fn a_paged_graph_reads_a_page_for_a_vertex_and_a_table_tells_of_it() {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory");
    let base = dir.path().join("rows.npy");
    write_rows(&base, 4_000, 64);
    let (base, built) = (base.to_string_lossy(), dir.path().join("built"));
    let built = built.to_string_lossy();
    let ann = |more: &[&str]| {
        let common = ["bench", "ann", "--base", &base, "--hold-out", "50", "--metric", "l2"];
        let kept = ["--save", &built, "--load", &built, "--effort", "32", "--json"];
        let output = vicinal(&[&common[..], &kept, more].concat());
        assert!(output.status.success(), "{}", text(&output.stderr));
        text(&output.stdout).to_owned()
    };
    // Some pages of a file that was just written may not leave the memory.
    let warm = ann(&["--index", "HNSW,layout=paged,efc=64"]);
    evict(Path::new(&*built));
    let line = ann(&["--index", "HNSW,layout=paged,efc=64", "--cold"]);
    let figure = |name| number(&line, name);
    let (expanded, touched, read) = (figure("expanded"), figure("pages"), figure("pages_read"));
    assert!(figure("recall") >= 0.95 && touched <= expanded, "{line}");
    // Reading more pages than were touched means read-ahead. Far fewer means they were not evicted.
    assert!(read <= touched * 1.01 && read >= touched * 0.9, "{line}");
    assert!(!warm.contains("pages_read") && number(&warm, "pages") == touched, "{warm}");
    // Only a run that loads the graph maps it. The system may take pages away from a run that is
    // held up, but it adds none.
    let is_mapped = |_| {
        let loaded = ann(&["--index", "HNSW,layout=paged,efc=64"]);
        number(&loaded, "mapped_mb") * 1e6 >= number(&loaded, "index_bytes")
    };
    assert!((0..20).any(is_mapped), "the records are mapped");

    let lines = dir.path().join("lines.jsonl");
    let peer =
        r#"{"lib":"peer","data":"rows","queries":"hold-out","ef":1,"recall":0.99,"qps":0.5}"#;
    #[expect(clippy::disallowed_methods, reason = "a test's input, not data")]
    std::fs::write(&lines, format!("{warm}{peer}\n")).expect("written");
    let output = vicinal(&["bench", "table", &lines.to_string_lossy(), "--at", "0.9"]);
    let table = text(&output.stdout);
    let rows: Vec<_> =
        table.lines().map(|row| row.split_whitespace().collect::<Vec<_>>()).collect();
    assert_eq!(rows.len(), 3, "{table}");
    assert_eq!(rows[1][..4], ["rows", "hold-out", "vicinal", "HNSW"], "{table}");
    assert_eq!(rows[1].last(), Some(&"1.00"), "{table}");
    assert_eq!(rows[2][..3], ["rows", "hold-out", "peer"], "{table}");
    let ratio: f64 = rows[2].last().and_then(|cell| cell.parse().ok()).expect("a ratio");
    assert!(ratio > 10.0, "{table}");
}

#[test]
fn bits_are_compared_by_jaccard() {
    let dir = tempfile::tempdir().expect("a directory");
    let base = dir.path().join("bits.npy");
    write_rows(&base, 1_000, 16);
    let base = base.to_string_lossy();
    let common = ["bench", "ann", "--base", &base, "--hold-out", "20", "--json", "--metric"];
    let output = vicinal(&[&common[..], &["jaccard", "--element", "binary"]].concat());
    let line = text(&output.stdout);
    assert!(line.contains("\"dim\":128") && number(line, "recall") == 1.0, "{line}");
    let output = vicinal(&[&common[..], &["jaccard"]].concat());
    assert!(text(&output.stderr).contains("binary takes hamming or jaccard"));
}

#[test]
fn a_profile_tells_of_clusters_and_of_bytes() {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory");
    let base = dir.path().join("rows.npy");
    write_rows(&base, 3_000, 64);
    let base = base.to_string_lossy();
    let profile = |more: &[&str]| {
        let common = ["bench", "profile", "--base", &base, "--metric", "l2", "--element", "u8"];
        let output = vicinal(&[&common[..], more].concat());
        assert!(output.status.success(), "{}", text(&output.stderr));
        text(&output.stdout).to_owned()
    };
    let line = profile(&["--json"]);
    let figure = |name| number(&line, name);
    assert_eq!((figure("rows"), figure("dim"), figure("sampled")), (3_000.0, 64.0, 3_000.0));
    // 8-bit codes of bytes are lossless. 1-bit codes lose more than a third.
    assert!(figure("sq8") == 0.0 && figure("rabitq1") > 0.3, "{line}");
    assert!(figure("clustering") > 0.7 && figure("contrast") > 2.0, "{line}");
    let table = profile(&[]);
    assert!(table.contains("3,000 × 64") && table.contains("intrinsic dimension"), "{table}");
}

/// No device: one line that says so, and an exit code of its own.
#[test]
fn without_a_gpu_its_benchmark_ends_with_3() {
    let output = vicinal(&["bench", "gpu", "--sets", "1000x8", "--batches", "1", "--passes", "1"]);
    let stderr = text(&output.stderr);
    if Path::new("/dev/nvidia0").exists() {
        assert!(output.status.success(), "{stderr}");
        return;
    }
    assert_eq!(output.status.code(), Some(3), "{stderr}");
    assert_eq!(stderr.lines().count(), 1, "{stderr}");
    assert!(stderr.contains("CUDA driver"), "{stderr}");
    let wrong = vicinal(&["bench", "gpu", "--sets", "1000"]);
    assert_eq!(wrong.status.code(), Some(2), "{}", text(&wrong.stderr));
}
