//! Vectors and values as people type and paste them.

use vicinal_files::{parse_value, parse_vector};
use vicinal_types::ScalarType;

#[test]
fn a_vector_is_read_as_programs_print_it() {
    for text in [
        "0.5,-2",
        "0.5, -2,",
        " [0.5, -2.0]\n",
        "(.5, -2)",
        "{0.5,-2}",
        "[[0.5, -2]]",
        "[ 5.e-01\n -2.e+00]",
        "0.5\t-2",
        "0,5; -2",
        "0,5 -2,0",
        "“0.5,\u{a0}−2”",
        "'[0.5,-2]'::vector",
        "array([ 0.5, -2. ], dtype=float32)",
        "tensor([[0.5, -2.0]], device='cuda:0')",
        "[np.float32(0.5), np.float32(-2.0)]",
    ] {
        assert_eq!(parse_vector(text), Ok(vec![0.5, -2.0]), "{text}");
    }
    assert_eq!(parse_vector("0,5"), Ok(vec![0.0, 5.0]));
    for wrong in ["", "[]", "1,,2", "[1, 2", "[[1, 2], [3, 4]]", "[1 ... 2]", "1,2,3;4", "a"] {
        assert!(parse_vector(wrong).is_err(), "{wrong}");
    }
}

#[test]
fn a_refused_value_says_how_one_is_written() {
    for (text, scalar, words) in [
        ("1,5", ScalarType::Float64, "-1234.5"),
        ("", ScalarType::Int64, "not a number"),
        ("300", ScalarType::Int8, "between -128 and 127"),
        ("1893456000", ScalarType::Timestamp, "the unit of 1893456000 is not known"),
        ("20240131", ScalarType::Timestamp, "2026-01-31T12:00:00Z"),
        ("01/02/2024", ScalarType::Timestamp, "2024-02-01 or 2024-01-02"),
    ] {
        let error = parse_value(text, scalar).unwrap_err();
        assert!(error.contains(words), "{error}");
    }
}
