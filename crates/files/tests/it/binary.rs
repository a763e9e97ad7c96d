//! The files that `samples.py` wrote with pyarrow, NumPy and h5py.

use crate::outcome::{Outcome, file, read, read_with, refused, sample};
use vicinal_files::{Choices, Format, ReadOptions, Role, VectorFile};
use vicinal_types::{ElementType, Metric, ScalarType};

const IDS: &str = "101 102 104 107 111 116";
const NUMBERED: &str = "0 1 2 3 4 5";
const TITLES: &str = "string: one|two|three|four|five|six";

fn open(name: &str) -> Outcome {
    read(&sample(name)).expect(name)
}

/// The file has the six vectors under these ids.
#[track_caller]
fn check(name: &str, ids: &str) -> Outcome {
    let outcome = open(name);
    assert_eq!(outcome.ids(), ids, "{name}: {:?}", outcome.bad);
    assert_eq!(outcome.numbers(), (1..=24_u8).map(f32::from).collect::<Vec<_>>(), "{name}");
    outcome
}

#[test]
fn tables_give_the_same_rows_in_every_form() {
    let parquet = "none snappy gzip lz4 zstd text-json text-numpy blob struct wide list-i1 list-u1 \
                   list-i8 list-f2 list-f8 id-id id-pk id-doc_id id-index_level_0 id-decimal id-float";
    let parquet = parquet.split(' ').chain(cfg!(feature = "brotli").then_some("brotli"));
    let others = [
        "packed.parquet.gz",
        "views.arrow",
        "lz4.feather",
        "stream.arrow",
        "stored.npz",
        "packed.npz",
    ];
    for name in parquet.map(|name| format!("{name}.parquet")).chain(others.map(String::from)) {
        assert_eq!(check(&name, IDS).column("title"), TITLES, "{name}");
        let nameless = file(std::fs::read(sample(&name)).unwrap());
        assert_eq!(read(nameless.path()).unwrap().ids(), IDS, "{name} without an ending");
    }
    assert!(open("id-uuid.parquet").ids().starts_with("\"00000000-0000-0000-0000-000000000065\""));
}

#[test]
fn arrays_of_every_number_type_are_numbered_rows() {
    for name in "i1 i2 i4 i8 u1 u2 u4 u8 f2 f4 f8 fortran-big-endian".split(' ') {
        check(&format!("{name}.npy"), NUMBERED);
    }
    for ending in ["FVECS", "bvecs", "ivecs", "fbin", "u8bin", "i8bin"] {
        check(&format!("bare.{ending}"), NUMBERED);
    }
    let elements =
        ["i1.npy", "u1.npy", "f2.npy"].map(|name| open(name).layout.vectors[0].kind.element());
    assert_eq!(elements, [ElementType::I8, ElementType::F32, ElementType::F16]);
    let query = VectorFile::open(&sample("query.npy"), Role::Queries, None).unwrap();
    assert_eq!(query.read().unwrap().row(0), [1.0, 2.0, 3.0, 4.0]);
    let bits = Choices {
        metric: Some(Metric::Jaccard),
        element: Some(ElementType::Binary),
        ..Choices::default()
    };
    let bits = read_with(&sample("u1.npy"), ReadOptions::default(), &bits).unwrap();
    assert_eq!(
        (bits.layout.vectors[0].kind.dim(), &bits.numbers()[7..10]),
        (32, &[0.0, 0.0, 1.0][..])
    );
}

#[cfg(feature = "hdf5")]
#[test]
fn a_file_of_ann_benchmarks_has_rows_queries_and_neighbours() {
    assert_eq!(check("ann.hdf5", NUMBERED).layout.vectors[0].kind.metric(), Metric::Cosine);
    let part = |role| VectorFile::open(&sample("ann.hdf5"), role, None).unwrap();
    assert_eq!(part(Role::Queries).read().unwrap().values[4..], [5.0, 6.0, 7.0, 8.0]);
    assert_eq!(part(Role::Neighbors).read_integers().unwrap().values, [0, (1 << 24) + 1, 1, 0]);
}

#[cfg(feature = "hdf5")]
#[test]
fn sound_hdf5_files_are_not_called_damaged_37() {
    for (name, words) in [
        ("latest", "`train`: the data layout of HDF5 2.0 is not supported; write the file again"),
        ("szip", "`train`: compression with szip is not supported"),
        ("virtual", "`train`: a virtual data set is not supported"),
        ("external", "`train`: storage in other files is not supported"),
    ] {
        refused(std::fs::read(sample(&format!("{name}.hdf5"))).unwrap(), words);
    }
    refused(&std::fs::read(sample("ann.hdf5")).unwrap()[..900], "is the file whole?");
    assert_eq!(
        check("link.hdf5", NUMBERED).layout.vectors.len(),
        1,
        "a soft link is no second array"
    );
}

/// A sample with the first occurrence of some bytes replaced.
fn changed(name: &str, from: &[u8], to: &[u8]) -> Vec<u8> {
    let mut bytes = std::fs::read(sample(name)).expect(name);
    let at = bytes.windows(from.len()).position(|window| window == from).expect("they are there");
    bytes[at..][..to.len()].copy_from_slice(to);
    bytes
}

#[test]
fn a_flipped_bit_in_a_page_with_a_checksum_is_found_37() {
    check("checksums.parquet", IDS);
    let flipped = changed("checksums.parquet", &17_f32.to_le_bytes(), &17.5_f32.to_le_bytes());
    refused(flipped, "a page does not match its checksum; is the file whole?");
}

#[test]
fn parquet_with_lzo_is_not_called_damaged_37() {
    // In the footer, the codec follows the name of a column.
    let lzo = changed("none.parquet", b"\x02id\x15\x00", b"\x02id\x15\x06");
    refused(lzo, "compression with LZO is not supported");
}

#[test]
fn folders_and_patterns_are_numbered_through_in_the_order_of_names() {
    for name in ["folder", "folder/part-*"] {
        assert_eq!(check(name, NUMBERED).column("title"), TITLES);
    }
    let join = |columns| {
        let options = ReadOptions { columns_from: Some(columns), ..ReadOptions::default() };
        read_with(&sample("f4.npy"), options, &Choices::default())
    };
    assert_eq!(join(sample("folder")).unwrap().column("title"), TITLES);
    assert_eq!(join(sample("none.parquet")).unwrap().ids(), IDS);
    let short = file("id\n1\n2\n");
    assert!(join(short.path().into()).unwrap_err().to_string().contains("fewer rows"));
}

#[test]
fn types_of_parquet_become_those_of_columns() {
    let outcome = check("types.parquet", IDS);
    for (name, first) in [
        ("valid_to", "timestamp: 253402214400000000"),
        ("ends", "array<timestamp>: [253402214400000000]"),
        ("metadata", r#"json: {"page":1,"tags":["a"]}"#),
        ("chunks", r#"json: [{"at":0.5}]"#),
        ("counts", r#"json: {"a":1}"#),
        ("price", "float64: 19.99"),
        ("city", "string: Köln"),
        ("score", "float64: null"),
        ("unsigned", "int64: 4294967295"),
        ("opens", "string: 09:30:00"),
        ("Titel_Grosse", "bool: true"),
    ] {
        assert_eq!(outcome.column(name).split('|').next(), Some(first));
    }
    outcome.says("loses digits as float64; --type huge=string");
    outcome.says("`picture` of the file is left out");
    outcome.says("`Titel Größe` is imported as `Titel_Grosse`");
    assert!(!outcome.notes.contains("`price`"), "{}", outcome.notes);
    let as_text =
        Choices { types: vec![("huge".into(), ScalarType::String)], ..Choices::default() };
    let outcome = read_with(&sample("types.parquet"), ReadOptions::default(), &as_text).unwrap();
    assert_eq!(outcome.rows.text("huge", 0), Some("1000000000000000000000000000001"));
}

#[test]
fn numbers_beyond_their_columns_are_bad_rows_and_do_not_wrap() {
    let outcome = open("beyond.parquet");
    assert_eq!(outcome.ids(), "101 102 111 116");
    assert_eq!(outcome.column("count"), "string: 0|18446744073709551615|0|0");
    assert_eq!(outcome.column("millis"), "timestamp: 1000|0|0|0");
    assert_eq!(outcome.column("day"), "timestamp: 86400000000|0|0|0");
    assert_eq!(outcome.column("nanos"), "timestamp: -1|-1|-1|-1");
}

#[test]
fn a_bad_row_is_named_with_file_row_and_id() {
    for (name, words) in [
        ("null-vector", "id 107: column `embedding`: the vector is missing"),
        ("box", "id 107: column `embedding`: the vector is missing"),
        ("nan-vector", "id 107: column `embedding`: the vector holds NaN"),
        ("short-vector", "id 107: column `embedding`: the vector has 1 numbers"),
        ("id-twice", "id 102: an earlier row has the same id"),
    ] {
        let outcome = open(&format!("{name}.parquet"));
        assert_eq!(
            (&*outcome.ids(), outcome.numbers().len()),
            ("101 102 104 111 116", 20),
            "{name}"
        );
        assert!(outcome.bad[0].contains(&format!("{name}.parquet: row 3, {words}")), "{outcome:?}");
    }
}

#[test]
fn coordinates_without_a_direction_are_an_array_under_cosine() {
    let cosine = Choices { metric: Some(Metric::Cosine), ..Choices::default() };
    let outcome =
        read_with(&sample("coordinates.parquet"), ReadOptions::default(), &cosine).unwrap();
    assert_eq!(outcome.ids(), IDS);
    assert!(outcome.column("location").starts_with("array<float64>"));
}

#[test]
fn files_that_are_cut_off_or_foreign_are_refused() {
    let bytes = |name| std::fs::read(sample(name)).unwrap();
    refused(bytes("object.npy"), "np.stack");
    refused(b"\x80\x04\x95\x10\0\0\0\0\0\0\0", "pickle");
    refused(bytes("bare.fbin"), "--format");
    refused("", "it is empty");
    for name in
        ["none.parquet", "packed.parquet.gz", "views.arrow", "stream.arrow", "f4.npy", "packed.npz"]
    {
        refused(&bytes(name)[..bytes(name).len() - 21], "is the file whole?");
    }
    for (name, format) in [("bare.fbin", Format::Fbin), ("bare.FVECS", Format::Fvecs)] {
        let options = ReadOptions { format: Some(format), ..ReadOptions::default() };
        let read =
            |bytes: &[u8]| read_with(file(bytes).path(), options.clone(), &Choices::default());
        assert_eq!(read(&bytes(name)).unwrap().ids(), NUMBERED);
        assert!(read(&bytes(name)[..99]).unwrap_err().to_string().contains("is the file whole?"));
    }
}

#[test]
fn damaged_offsets_are_an_error() {
    let bytes = std::fs::read(sample("views.arrow")).unwrap();
    let is_refused = |at: usize| {
        let mut bytes = bytes.clone();
        bytes[at] ^= 0x80;
        read(file(bytes).path())
            .is_err_and(|error| error.to_string().contains("is the file whole?"))
    };
    assert!((8..bytes.len()).step_by(8).filter(|at| is_refused(*at)).count() > 0);
}
