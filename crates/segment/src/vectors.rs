//! Checks incoming vectors, converts them to the column's type, and normalises them.

mod originals;
pub(crate) mod units;

pub(crate) use originals::originals;

use bytes::Bytes;
use half::{bf16, f16};
use vicinal_types::{Bitmap, ElementType, Error, Metric, Result, VectorInput, VectorType};

/// Maximum vector length under L2 and inner product. It keeps the distance of any two vectors
/// finite.
const LENGTH_MAX: f64 = 9.2e18;

/// 2 to the power of 55. A vector of smaller numbers is within `LENGTH_MAX`, whatever its
/// dimensions.
const LARGE: f32 = 36_028_797_018_963_968.0;

/// Vectors as they are stored.
#[derive(Clone, Debug)]
pub struct Encoded {
    /// rows × row bytes, little-endian, in the column's element type.
    pub bytes: Bytes,
    /// Cosine: the length of each vector before it was brought to length 1.
    pub norms: Option<Vec<f32>>,
    /// The rows without a vector, if there are any. They hold placeholders.
    pub nulls: Option<Bitmap>,
}

impl Encoded {
    /// Some of the vectors, in the order given. There are `len` in all.
    #[must_use]
    pub fn take(&self, rows: &[u32], len: usize) -> Self {
        let row_bytes = self.bytes.len() / len;
        let mut bytes = Vec::with_capacity(rows.len() * row_bytes);
        for &row in rows {
            bytes.extend_from_slice(&self.bytes[row as usize * row_bytes..][..row_bytes]);
        }
        let norms = |all: &Vec<f32>| rows.iter().map(|row| all[*row as usize]).collect();
        let nulls = |all: &Bitmap| {
            let mut nulls = Bitmap::new(rows.len());
            for (at, _) in (0..).zip(rows).filter(|(_, row)| all.contains(**row)) {
                nulls.insert(at);
            }
            (nulls.count() > 0).then_some(nulls)
        };
        Self {
            bytes: bytes.into(),
            norms: self.norms.as_ref().map(norms),
            nulls: self.nulls.as_ref().and_then(nulls),
        }
    }
}

/// Checks `rows` vectors and brings them into the column's form.
///
/// # Errors
/// `Invalid` naming the column, the row and what is wrong with it.
pub fn encode(column: &str, kind: VectorType, rows: usize, input: &VectorInput) -> Result<Encoded> {
    let fault =
        |row: usize, what: String| Error::invalid(format!("vector {row} of `{column}` {what}"));
    let element = kind.element();
    let is_stored_form =
        matches!(input, VectorInput::Packed { element: given, .. } if *given == element);
    check_len(column, kind, rows, input)?;
    let dim = kind.dim();
    if let VectorInput::Packed { element: given, bytes } = input
        && is_stored_form
        && kind.metric() != Metric::Cosine
    {
        if has_large(*given, bytes) {
            check_numbers(kind, &widen(*given, bytes)).map_err(|(row, what)| fault(row, what))?;
        }
        return Ok(Encoded { bytes: bytes.clone(), norms: None, nulls: None });
    }
    let mut floats = to_floats(column, kind, input)?;
    check_numbers(kind, &floats).map_err(|(row, what)| fault(row, what))?;
    let norms = match kind.metric() {
        Metric::Cosine => {
            Some(normalise(&mut floats, dim).map_err(|(row, what)| fault(row, what))?)
        }
        Metric::L2 | Metric::InnerProduct | Metric::Hamming | Metric::Jaccard => None,
    };
    let bytes = from_floats(element, &floats)
        .map_err(|at| {
            let value = floats[at];
            fault(at / dim, format!("holds {value}, which {element} cannot hold"))
        })?
        .into();
    Ok(Encoded { bytes, norms, nulls: None })
}

/// Like [`encode`], but ignores the elements of the rows in `nulls`, which ranges over all rows.
///
/// # Errors
/// Those of [`encode`].
pub fn encode_with_nulls(
    column: &str,
    kind: VectorType,
    nulls: &Bitmap,
    input: &VectorInput,
) -> Result<Encoded> {
    /// Repeated, this byte is a valid vector of every element type and metric.
    const PLACEHOLDER: u8 = 0x3c;
    fn filled<T: Copy>(elements: &[T], nulls: &Bitmap, placeholder: T) -> Vec<T> {
        let (mut elements, width) = (elements.to_vec(), elements.len() / nulls.len().max(1));
        nulls.iter().for_each(|row| elements[row as usize * width..][..width].fill(placeholder));
        elements
    }
    let input = match input {
        VectorInput::Packed { element, bytes } => VectorInput::Packed {
            element: *element,
            bytes: filled(bytes, nulls, PLACEHOLDER).into(),
        },
        VectorInput::Floats(floats) => VectorInput::Floats(filled(floats, nulls, 1.0)),
    };
    Ok(Encoded { nulls: Some(nulls.clone()), ..encode(column, kind, nulls.len(), &input)? })
}

/// The original vectors of a cosine column, from unit vectors and lengths.
pub(crate) fn denormalise(element: ElementType, dim: usize, unit: &[u8], norms: &[f32]) -> Vec<u8> {
    // Convert a few rows at a time, to avoid a second copy of a large answer as floats.
    const ROWS: usize = 64;
    let mut out = Vec::with_capacity(unit.len());
    let blocks = unit.chunks(ROWS * element.row_bytes(dim)).zip(norms.chunks(ROWS));
    for (unit, norms) in blocks {
        let mut floats = widen(element, unit);
        for (row, norm) in floats.chunks_exact_mut(dim).zip(norms) {
            row.iter_mut().for_each(|x| *x *= norm);
        }
        match from_floats(element, &floats) {
            Ok(bytes) => out.extend(bytes),
            // A vector that was sent as f32 may be too long for f16. It keeps its direction.
            Err(_) if norms.len() == 1 => out.extend_from_slice(unit),
            Err(_) => {
                for (unit, norm) in unit.chunks(element.row_bytes(dim)).zip(norms) {
                    out.extend(denormalise(element, dim, unit, &[*norm]));
                }
            }
        }
    }
    out
}

fn check_len(column: &str, kind: VectorType, rows: usize, input: &VectorInput) -> Result<()> {
    let dim = kind.dim();
    let (given, unit) = match input {
        VectorInput::Packed { element, bytes } => (bytes.len(), element.row_bytes(dim)),
        VectorInput::Floats(floats) => (floats.len(), dim),
    };
    if given == rows * unit {
        return Ok(());
    }
    let element = match input {
        VectorInput::Packed { element, .. } => *element,
        VectorInput::Floats(_) => ElementType::F32,
    };
    let dims = match (input, rows) {
        (_, 0) => None,
        (VectorInput::Floats(_), _) => given.is_multiple_of(rows).then_some(given / rows),
        (VectorInput::Packed { .. }, _) => {
            let bits = given * 8 / rows;
            let element_bits = element.row_bytes(8);
            (given.is_multiple_of(rows) && bits.is_multiple_of(element_bits))
                .then_some(bits / element_bits)
        }
    };
    Err(Error::invalid(match dims {
        Some(dims) => {
            format!("vectors of {dims} dimensions were sent, column `{column}` takes {dim}")
        }
        None => {
            let needed = rows * unit;
            let units = if matches!(input, VectorInput::Floats(_)) { "floats" } else { "bytes" };
            format!(
                "column `{column}` needs {needed} {units} for {rows} vectors of {dim} dimensions, {given} were sent"
            )
        }
    }))
}

fn to_floats(column: &str, kind: VectorType, input: &VectorInput) -> Result<Vec<f32>> {
    let element = kind.element();
    let refuse = |given: &str| {
        Err(Error::invalid(format!(
            "column `{column}` holds {element} vectors and cannot take {given}; send packed {element}"
        )))
    };
    match input {
        VectorInput::Floats(_) if element == ElementType::Binary => refuse("floats"),
        VectorInput::Floats(floats) => Ok(floats.clone()),
        VectorInput::Packed { element: given, bytes } => {
            let is_rounding = *given == ElementType::F32
                && matches!(element, ElementType::F16 | ElementType::Bf16);
            if *given == element || is_rounding {
                Ok(widen(*given, bytes))
            } else {
                refuse(&format!("packed {given}"))
            }
        }
    }
}

/// The elements as floats; bits of binary vectors as 0 and 1.
pub fn widen(element: ElementType, bytes: &[u8]) -> Vec<f32> {
    match element {
        ElementType::F32 => bytes.as_chunks().0.iter().map(|b| f32::from_le_bytes(*b)).collect(),
        ElementType::F16 => {
            bytes.as_chunks().0.iter().map(|b| f16::from_le_bytes(*b).to_f32()).collect()
        }
        ElementType::Bf16 => {
            bytes.as_chunks().0.iter().map(|b| bf16::from_le_bytes(*b).to_f32()).collect()
        }
        ElementType::I8 => bytes.iter().map(|b| f32::from(b.cast_signed())).collect(),
        ElementType::U8 => bytes.iter().map(|b| f32::from(*b)).collect(),
        ElementType::Binary => {
            bytes.iter().flat_map(|b| (0..8).map(move |bit| f32::from(b >> bit & 1))).collect()
        }
    }
}

/// The floats in the element type, or the place of one that it cannot hold.
fn from_floats(element: ElementType, floats: &[f32]) -> Result<Vec<u8>, usize> {
    if element == ElementType::F32 {
        return Ok(Vec::from_iter(floats.iter().map(|x| x.to_le_bytes())).into_flattened());
    }
    let mut out = Vec::with_capacity(floats.len() * element.row_bytes(8) / 8);
    let whole = |at: usize, x: f32, low: f32, high: f32| {
        let fits = x.fract() == 0.0 && (low..=high).contains(&x);
        if fits { Ok(x) } else { Err(at) }
    };
    for (at, &x) in floats.iter().enumerate() {
        match element {
            ElementType::F32 => out.extend_from_slice(&x.to_le_bytes()),
            ElementType::F16 => {
                let half = f16::from_f32(x);
                if !half.is_finite() {
                    return Err(at);
                }
                out.extend_from_slice(&half.to_le_bytes());
            }
            ElementType::Bf16 => {
                let half = bf16::from_f32(x);
                if !half.is_finite() {
                    return Err(at);
                }
                out.extend_from_slice(&half.to_le_bytes());
            }
            #[expect(clippy::cast_possible_truncation, reason = "checked to be whole and in range")]
            ElementType::I8 => out.push((whole(at, x, -128.0, 127.0)? as i8).cast_unsigned()),
            #[expect(
                clippy::cast_possible_truncation,
                clippy::cast_sign_loss,
                reason = "checked to be whole and in range"
            )]
            ElementType::U8 => out.push(whole(at, x, 0.0, 255.0)? as u8),
            ElementType::Binary => return Err(at),
        }
    }
    Ok(out)
}

/// Scales each vector to length 1. Returns the original lengths, or a row and why its length is
/// unusable.
fn normalise(floats: &mut [f32], dim: usize) -> Result<Vec<f32>, (usize, String)> {
    let mut norms = Vec::with_capacity(floats.len() / dim);
    for (at, row) in floats.chunks_exact_mut(dim).enumerate() {
        let sum: f64 = row.iter().map(|x| f64::from(*x) * f64::from(*x)).sum();
        #[expect(clippy::cast_possible_truncation, reason = "rounding a length to f32 is meant")]
        let norm = sum.sqrt() as f32;
        if norm == 0.0 {
            return Err((at, "has length zero, for which cosine is not defined".into()));
        }
        if norm.is_infinite() {
            let (length, max) = (sum.sqrt(), f32::MAX);
            return Err((at, format!("has length {length:e}, and cosine takes {max:e} at most")));
        }
        if norm.is_normal() {
            row.iter_mut().for_each(|x| *x /= norm);
        } else {
            // Such a tiny length has too few significant digits to scale the vector to 1.
            #[expect(clippy::cast_possible_truncation, reason = "parts of the length are below 1")]
            row.iter_mut().for_each(|x| *x = (f64::from(*x) / sum.sqrt()) as f32);
        }
        norms.push(norm);
    }
    Ok(norms)
}

/// Refuses non-finite numbers, and vectors whose distances would be infinite and so
/// indistinguishable.
fn check_numbers(kind: VectorType, floats: &[f32]) -> Result<(), (usize, String)> {
    let is_large = |x: &f32| x.abs() >= LARGE || x.is_nan();
    for (at, row) in floats.chunks_exact(kind.dim()).enumerate() {
        if !row.iter().fold(false, |any, x| any | is_large(x)) {
            continue;
        }
        if row.iter().any(|x| !x.is_finite()) {
            return Err((at, "holds NaN or an infinity".into()));
        }
        let length = row.iter().map(|x| f64::from(*x).powi(2)).sum::<f64>().sqrt();
        let metric = kind.metric();
        if matches!(metric, Metric::L2 | Metric::InnerProduct) && length > LENGTH_MAX {
            return Err((
                at,
                format!("has length {length:e}, and {metric} takes {LENGTH_MAX:e} at most"),
            ));
        }
    }
    Ok(())
}

/// Whether some number is as large as [`LARGE`], an infinity or NaN. Whole blocks are judged
/// without a branch for each number, so that the compiler can use vector instructions.
fn has_large(element: ElementType, bytes: &[u8]) -> bool {
    fn any<T>(items: &[T], is_large: impl Fn(&T) -> bool + Copy) -> bool {
        items.chunks(1_024).any(|block| block.iter().fold(false, |any, item| any | is_large(item)))
    }
    // Without the sign bit, floats order like their bit patterns.
    match element {
        ElementType::F32 => {
            let large = LARGE.to_bits();
            any(bytes.as_chunks().0, |b| u32::from_le_bytes(*b) & 0x7fff_ffff >= large)
        }
        ElementType::Bf16 => {
            let large = bf16::from_f32(LARGE).to_bits();
            any(bytes.as_chunks().0, |b| u16::from_le_bytes(*b) & 0x7fff >= large)
        }
        ElementType::F16 => any(bytes.as_chunks().0, |b| u16::from_le_bytes(*b) & 0x7c00 == 0x7c00),
        ElementType::I8 | ElementType::U8 | ElementType::Binary => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::ErrorKind;

    fn kind(element: ElementType, metric: Metric) -> VectorType {
        VectorType::new(8, element, metric).expect("a right type")
    }

    fn refused(kind: VectorType, rows: usize, input: &VectorInput, expected: &str) {
        let error = encode("v", kind, rows, input).expect_err("wrong vectors");
        assert_eq!(error.kind(), ErrorKind::Invalid);
        assert!(error.to_string().contains(expected), "{error}");
    }

    #[test]
    fn wrong_vectors_are_refused_with_row_and_reason() {
        let l2 = kind(ElementType::F32, Metric::L2);
        let floats = |len: usize| VectorInput::Floats(vec![1.0; len]);
        refused(l2, 2, &floats(14), "vectors of 7 dimensions were sent, column `v` takes 8");
        refused(l2, 2, &floats(15), "needs 16 floats for 2 vectors");
        let packed = |x: f32| VectorInput::Packed {
            element: ElementType::F32,
            bytes: [1.0; 15].into_iter().chain([x]).flat_map(f32::to_le_bytes).collect(),
        };
        refused(l2, 2, &packed(f32::NAN), "vector 1 of `v` holds NaN");
        refused(l2, 2, &packed(f32::NEG_INFINITY), "vector 1 of `v` holds NaN or an infinity");
        refused(l2, 1, &packed(0.0), "vectors of 16 dimensions");
        refused(l2, 2, &packed(-9.3e18), "vector 1 of `v` has length 9.3");
        assert!(encode("v", l2, 2, &packed(9.1e18)).is_ok());
        let product = kind(ElementType::Bf16, Metric::InnerProduct);
        refused(product, 1, &VectorInput::Floats(vec![3e38; 8]), "and ip takes 9.2e18 at most");
        let bf16s = bf16::from_f32(1e19).to_le_bytes().repeat(8).into();
        let bf16s = VectorInput::Packed { element: ElementType::Bf16, bytes: bf16s };
        refused(product, 1, &bf16s, "has length 2.8");
        let f16 = kind(ElementType::F16, Metric::L2);
        refused(f16, 2, &packed(70_000.0), "holds 70000, which f16 cannot hold");
        let u8 = kind(ElementType::U8, Metric::L2);
        refused(u8, 1, &VectorInput::Floats(vec![256.0; 8]), "which u8 cannot hold");
        refused(u8, 2, &packed(1.0), "cannot take packed f32");
        let cosine = kind(ElementType::F32, Metric::Cosine);
        refused(cosine, 1, &VectorInput::Floats(vec![0.0; 8]), "has length zero");
        refused(cosine, 1, &VectorInput::Floats(vec![3e38; 8]), "has length 8.48");
        let binary = kind(ElementType::Binary, Metric::Hamming);
        refused(binary, 1, &floats(8), "cannot take floats");
    }

    #[test]
    fn cosine_vectors_come_back_with_their_length() {
        let cosine = kind(ElementType::F32, Metric::Cosine);
        let input = VectorInput::Floats((1..=16u8).map(f32::from).collect());
        let encoded = encode("v", cosine, 2, &input).expect("right vectors");
        let unit = widen(ElementType::F32, &encoded.bytes);
        let length: f32 = unit[8..].iter().map(|x| x * x).sum();
        assert!((length - 1.0).abs() < 1e-6);
        let norms = encoded.norms.expect("cosine keeps lengths");
        let back =
            widen(ElementType::F32, &denormalise(ElementType::F32, 8, &encoded.bytes, &norms));
        assert!(back.iter().zip(1u8..).all(|(x, n)| (x - f32::from(n)).abs() < 1e-4), "{back:?}");
    }

    /// Stored rows are compared with newly encoded queries. So a vector must encode to the same
    /// bytes in every version, or it no longer matches itself.
    #[test]
    fn cosine_vectors_are_stored_as_they_always_were() {
        let input = VectorInput::Floats((1..=8u8).map(|x| f32::from(x) / 3.0).collect());
        let stored = |element| {
            let encoded = encode("v", kind(element, Metric::Cosine), 1, &input);
            encoded.expect("a right vector").bytes.to_vec()
        };
        let hex = |bytes: Vec<u8>| bytes.iter().map(|b| format!("{b:02x}")).collect::<String>();
        assert_eq!(
            hex(stored(ElementType::F32)),
            "80638f3d80630f3e4015573e80638f3e603cb33e4015d73e20eefa3e80630f3f"
        );
        assert_eq!(hex(stored(ElementType::F16)), "7b2c7b30b9327b349a35b936d7377b38");
        assert_eq!(hex(stored(ElementType::Bf16)), "8f3d0f3e573e8f3eb33ed73efb3e0f3f");
    }

    #[test]
    fn the_shortest_vectors_are_brought_to_length_one() {
        for least in [f32::from_bits(1), f32::from_bits(5), f32::MIN_POSITIVE, 1e-30] {
            let input = VectorInput::Floats(vec![least; 8]);
            let encoded = encode("v", kind(ElementType::F32, Metric::Cosine), 1, &input);
            let unit = widen(ElementType::F32, &encoded.expect("it has a direction").bytes);
            let length: f32 = unit.iter().map(|x| x * x).sum();
            assert!((length - 1.0).abs() < 1e-6, "{least:e}: {length}");
        }
    }

    #[test]
    fn floats_become_every_element_type() {
        let floats: Vec<f32> = (0..8u8).map(f32::from).collect();
        for element in [
            ElementType::F32,
            ElementType::F16,
            ElementType::Bf16,
            ElementType::I8,
            ElementType::U8,
        ] {
            let encoded =
                encode("v", kind(element, Metric::L2), 1, &VectorInput::Floats(floats.clone()));
            assert_eq!(widen(element, &encoded.expect("small whole numbers").bytes), floats);
        }
    }

    #[test]
    fn a_vector_too_long_for_f16_does_not_change_its_neighbours() {
        let unit = from_floats(ElementType::F16, &[1.0, 0.0, 0.0, 1.0]).expect("small numbers");
        let bytes = denormalise(ElementType::F16, 2, &unit, &[3.0, 1e6]);
        assert_eq!(widen(ElementType::F16, &bytes), [3.0, 0.0, 0.0, 1.0]);
    }
}
