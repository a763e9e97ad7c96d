//! The sections of a graph of records. Integers are little-endian.
//!
//! [`section::HEADER`]:
//!
//! | offset | bytes | field                                                       |
//! |-------:|------:|-------------------------------------------------------------|
//! |      0 |     4 | index kind, 3                                               |
//! |      4 |     4 | rows                                                        |
//! |      8 |     4 | vertices                                                    |
//! |     12 |     4 | `m`                                                         |
//! |     16 |     4 | `ef_construction`                                           |
//! |     20 |     4 | own vectors: 0 as rows, 1 binary16, 2 bfloat16, 3 packed    |
//! |     24 |     8 | `seed`, which also decides the rotation                     |
//!
//! [`section::GRAPH_RECORDS`]: the record of every vertex, see
//! [`Layout`](super::records::Layout). Their contents are checked only when a search uses them,
//! because they are the bulk of an index and need not be in memory.
//!
//! [`section::GRAPH_ORDER`]: the row of every vertex.
//!
//! [`section::GRAPH_MEAN`]: the origin of the estimates, a float a dimension.
//!
//! [`section::GRAPH_LANDMARKS`]: blocks of 32 landmarks, records without a vector.
//!
//! [`section::GRAPH_CONTRAST`]: the spread and the usual [contrast](super::contrast), two floats.
//! Releases before 0.11.0 neither write nor read it. Without it, all queries get the same effort.
//!
//! [`section::GRAPH_LISTS`]: the header of its [lists](super::lists), if it has any. It and their
//! other sections are those of an IVF of version 1, and carry the graph's version.
//!
//! [`section::HNSW_DUPLICATES`]: as in HNSW.
//!
//! [`section::HNSW_CODES`], [`section::HNSW_CENTRE`]: 1-bit codes of all rows, as in HNSW.
//!
//! Version 2 has the layout of version 1. Its factors carry pulls, and the copies of a vertex may
//! be twins instead of equal rows.
//!
//! Version 3 is the compact graph. In place of own vectors its header names the bits of first codes: 0
//! two, 1 four, 2 eight. Its records are those of
//! [shared codes](super::shared). Its landmarks are a word for each vertex. In place of 1-bit codes
//! it has [`section::GRAPH_CODES`], and [`section::GRAPH_REGIONS`] with a float a dimension for each
//! centre. It may have [`section::GRAPH_HANDICAP`], one float. Without it, [hubs](super::hubs) get none.
//!
//! Version 4 is version 2 with [short terms](super::short). Its own vectors may be packed codes of
//! eight bits around the mean. Rows that these cannot tell apart still get version 2.

use super::body::{Body, Inlined};
use super::code_scan::ScanCodes;
use super::contrast::Contrast;
use super::landmarks::Landmarks;
use super::origin::{Origin, rotated_dim};
use super::packed::Packer;
use super::records::{Layout, degree};
use super::regions::Regions;
use super::shared::{Shape, Shared};
use super::stored::Own;
use super::walk::GraphId;
use super::{Graph, check, stored};
use crate::duplicates::{Duplicates, read_duplicates};
use crate::format::{Form, Read, damaged, section, words};
use crate::graph::codes::BitCodes;
use crate::ivf::Ivf;
use crate::words::Words;
use crate::{IndexError, OnDisk, Section, Vectors};
use bytes::Bytes;
use std::ops::Range;
use vicinal_distance::{Comparer, PackedBits, kernels};
use vicinal_types::{Bitmap, ElementType, GraphCodes, GraphParams, VectorType};

const KIND: Range<usize> = 0..4;
const ROWS: Range<usize> = KIND.end..KIND.end + 4;
const VERTICES: Range<usize> = ROWS.end..ROWS.end + 4;
const M: Range<usize> = VERTICES.end..VERTICES.end + 4;
const EF_CONSTRUCTION: Range<usize> = M.end..M.end + 4;
const ELEMENT: Range<usize> = EF_CONSTRUCTION.end..EF_CONSTRUCTION.end + 4;
const SEED: Range<usize> = ELEMENT.end..ELEMENT.end + 8;
const HEADER_BYTES: usize = SEED.end;
const _: () = assert!(HEADER_BYTES == 32, "the table above says so");

const COMPACT_VERSION: u16 = 3;
const SHORT_VERSION: u16 = 4;

/// The number of packed own vectors.
const PACKED: u32 = 3;

pub(super) fn encode(graph: &Graph) -> Vec<Section> {
    let (version, landmarks) = match &graph.body {
        Body::Inlined(of) if of.layout.is_short => (SHORT_VERSION, of.landmarks.bytes()),
        Body::Inlined(of) => (1 + u16::from(of.layout.has_pulls), of.landmarks.bytes()),
        Body::Shared(of) => (COMPACT_VERSION, of.landmarks.bytes()),
    };
    let mut parts = vec![
        (section::HEADER, Bytes::from(header(graph))),
        (section::GRAPH_RECORDS, graph.records.clone()),
        (section::GRAPH_ORDER, graph.order.bytes().clone()),
        (section::GRAPH_MEAN, graph.origin.mean.bytes().clone()),
        (section::GRAPH_LANDMARKS, landmarks.clone()),
        (section::HNSW_DUPLICATES, graph.duplicates.words().bytes().clone()),
    ];
    if let ScanCodes::Bits(codes) = &graph.codes {
        parts.push((section::HNSW_CODES, codes.words().bytes().clone()));
        parts.push((section::HNSW_CENTRE, codes.centre().bytes().clone()));
    }
    if let Body::Shared(shared) = &graph.body {
        parts.push((section::GRAPH_CODES, shared.codes.clone()));
        parts.push((section::GRAPH_REGIONS, shared.packer.regions.words().bytes().clone()));
        if shared.handicap > 0.0 {
            let handicap = Words::from_floats(&[shared.handicap]);
            parts.push((section::GRAPH_HANDICAP, handicap.bytes().clone()));
        }
    }
    for (kind, _, bytes) in graph.lists.iter().flat_map(Ivf::sections) {
        parts.push((if kind == section::HEADER { section::GRAPH_LISTS } else { kind }, bytes));
    }
    let Contrast { spread, usual } = graph.contrast;
    let contrast = (section::GRAPH_CONTRAST, Words::from_floats(&[spread, usual]).bytes().clone());
    let contrast = (usual > 0.0).then_some(contrast);
    parts.into_iter().chain(contrast).map(|(section, bytes)| (section, version, bytes)).collect()
}

fn header(graph: &Graph) -> Vec<u8> {
    let mut header = vec![0; HEADER_BYTES];
    let mut put = |at: Range<usize>, word: u32| header[at].copy_from_slice(&word.to_le_bytes());
    put(KIND, Form::Graph.number());
    put(ROWS, graph.rows);
    #[expect(clippy::cast_possible_truncation, reason = "a segment's rows fit 32 bits")]
    put(VERTICES, graph.order.get().len() as u32);
    put(M, graph.params.m);
    put(EF_CONSTRUCTION, graph.params.ef_construction);
    put(
        ELEMENT,
        match &graph.body {
            Body::Inlined(Inlined { own: Own::Plain(of), rows, .. }) => {
                element(of.vector_type(), *rows)
            }
            Body::Inlined(Inlined { own: Own::Packed(_), .. }) => PACKED,
            Body::Shared(of) => (of.shape.bits[0] as u32).ilog2() - 1,
        },
    );
    header[SEED].copy_from_slice(&graph.params.seed.to_le_bytes());
    header
}

/// The number of the type of the vectors in records.
fn element(stored: VectorType, kind: VectorType) -> u32 {
    match stored.element() {
        element if element == kind.element() => 0,
        ElementType::F16 => 1,
        ElementType::F32
        | ElementType::Bf16
        | ElementType::I8
        | ElementType::U8
        | ElementType::Binary => 2,
    }
}

/// The type of the vectors in records, by its number.
fn stored_type(element: u32, kind: VectorType) -> Result<VectorType, String> {
    match (element, kind.element()) {
        (_, ElementType::Binary) => Err("binary vectors have no such graph".to_owned()),
        (0 | PACKED, _) => Ok(kind),
        (1, ElementType::F32) => Ok(stored::with_element(kind, ElementType::F16)),
        (2, ElementType::F32) => Ok(stored::with_element(kind, ElementType::Bf16)),
        (element, kind) => Err(format!("element type {element} is not for {kind} vectors")),
    }
}

fn first_bits(number: u32) -> Result<PackedBits, IndexError> {
    let bits = [PackedBits::Two, PackedBits::Four, PackedBits::Eight].get(number as usize);
    bits.copied()
        .ok_or_else(|| damaged(section::HEADER, format!("no first codes are of kind {number}")))
}

pub(super) fn decode(
    version: u16,
    header: &[u8],
    read: &mut Read<'_>,
    vectors: &Vectors,
) -> Result<Graph, IndexError> {
    let Ok(header) = <&[u8; HEADER_BYTES]>::try_from(header) else {
        let reason = format!("it has {} bytes, not {HEADER_BYTES}", header.len());
        return Err(damaged(section::HEADER, reason));
    };
    let kind = vectors.vector_type();
    let (rows, vertices) = (word(header, ROWS), word(header, VERTICES));
    if rows != vectors.len() || vertices > rows || (vertices == 0) != (rows == 0) {
        let reason = format!("{vertices} vertices of {rows} rows are not {}", vectors.len());
        return Err(damaged(section::HEADER, reason));
    }
    let seed = header[SEED].iter().rev().fold(0, |seed, &byte| seed << 8 | u64::from(byte));
    let (m, ef_construction) = (word(header, M), word(header, EF_CONSTRUCTION));
    let codes = if version == COMPACT_VERSION { GraphCodes::Compact } else { GraphCodes::Inlined };
    let params = GraphParams { m, ef_construction, seed, codes };
    check(params).map_err(|error| damaged(section::HEADER, error.to_string()))?;
    let element = word(header, ELEMENT);
    let stored = stored_type(if codes.are_inlined() { element } else { 0 }, kind);
    let stored = stored.map_err(|reason| damaged(section::HEADER, reason))?;
    let duplicates = read_duplicates(read, rows)?;
    let order = words(section::GRAPH_ORDER, read, Some(vertices as usize))?;
    check_order(order.get(), rows, &duplicates)?;
    let mean = words(section::GRAPH_MEAN, read, Some(kind.dim()))?;
    let origin = Origin::at(mean, vectors, seed);
    let (body, codes) = if codes.are_inlined() {
        let (own, layout) = own_and_layout((version, element), (kind, stored), params, &origin);
        (inlined(read, (kind, own), layout)?, ScanCodes::Bits(bit_codes(read, vectors, seed)?))
    } else {
        if duplicates.vertices_of_all(rows).into_iter().any(|row| duplicates.is_duplicate(row)) {
            return Err(damaged(section::HNSW_DUPLICATES, "a copy has copies".into()));
        }
        let shape = Shape::new(rotated_dim(kind), degree(params), first_bits(element)?);
        let body = shared(read, (kind, &origin), shape, vertices)?;
        (body, ScanCodes::shared(order.get(), &duplicates, rows))
    };
    let records =
        words(section::GRAPH_RECORDS, read, Some(body.record_bytes() / 4 * vertices as usize))?;
    let (records, on_disk) = (records.bytes().clone(), OnDisk::default());
    let (contrast, lists) = (contrast(read)?, lists(read, vectors)?);
    Ok(Graph {
        id: GraphId::unused(),
        params,
        rows,
        body,
        origin,
        contrast,
        records,
        on_disk,
        order,
        duplicates,
        codes,
        lists,
    })
}

/// How the records of an inlined graph hold their vectors, and the rest.
fn own_and_layout(
    (version, element): (u16, u32),
    (kind, stored): (VectorType, VectorType),
    params: GraphParams,
    origin: &Origin,
) -> (Own, Layout) {
    let own = match element {
        PACKED => Own::Packed(Packer::around_mean(kind, origin)),
        _ => Own::Plain(Comparer::new(stored, kernels())),
    };
    let layout = Layout::new(own.bytes(), rotated_dim(kind), degree(params));
    let layout = if version == SHORT_VERSION { layout.shortened() } else { layout };
    (own, Layout { has_pulls: version >= 2, ..layout })
}

fn lists(read: &mut Read<'_>, vectors: &Vectors) -> Result<Option<Ivf>, IndexError> {
    match read(section::GRAPH_LISTS) {
        Err(IndexError::Missing { .. }) => Ok(None),
        header => Ivf::open(&header?, read, vectors).map(Some),
    }
}

fn inlined(
    read: &mut Read<'_>,
    (rows, own): (VectorType, Own),
    layout: Layout,
) -> Result<Body, IndexError> {
    let landmarks = Words::new(read(section::GRAPH_LANDMARKS)?)
        .and_then(|words| Landmarks::new(words.bytes().clone(), rotated_dim(rows)))
        .ok_or_else(|| damaged(section::GRAPH_LANDMARKS, "it has no whole blocks".into()))?;
    Ok(Body::Inlined(Inlined { rows, own, layout, landmarks }))
}

fn bit_codes(read: &mut Read<'_>, vectors: &Vectors, seed: u64) -> Result<BitCodes, IndexError> {
    let (kind, rows) = (vectors.vector_type(), vectors.len());
    let centre = words(section::HNSW_CENTRE, read, Some(kind.dim()))?;
    let codes = words(section::HNSW_CODES, read, None)?;
    BitCodes::open(kind, seed, rows, centre, codes).ok_or_else(|| {
        damaged(section::HNSW_CODES, format!("they are not the 1-bit codes of {rows} rows"))
    })
}

fn shared(
    read: &mut Read<'_>,
    (kind, origin): (VectorType, &Origin),
    shape: Shape,
    vertices: u32,
) -> Result<Body, IndexError> {
    let landmarks = words(section::GRAPH_LANDMARKS, read, None)?;
    if landmarks.get().iter().any(|vertex| *vertex >= vertices) {
        return Err(damaged(section::GRAPH_LANDMARKS, "one of them is no vertex".into()));
    }
    let regions = Regions::new(words(section::GRAPH_REGIONS, read, None)?, kind.dim())
        .ok_or_else(|| damaged(section::GRAPH_REGIONS, "it has no whole centres".into()))?;
    let codes = words(section::GRAPH_CODES, read, Some(shape.code_bytes / 4 * vertices as usize))?;
    let packer = Packer::new(kind, origin, regions);
    Ok(Body::Shared(Shared {
        shape,
        packer,
        codes: codes.bytes().clone(),
        landmarks,
        handicap: handicap(read)?,
    }))
}

fn handicap(read: &mut Read<'_>) -> Result<f32, IndexError> {
    let words = match words(section::GRAPH_HANDICAP, read, Some(1)) {
        Err(IndexError::Missing { .. }) => return Ok(0.0),
        words => words?,
    };
    let handicap = words.floats().first().filter(|part| (0.0..=1.0).contains(*part));
    handicap.copied().ok_or_else(|| damaged(section::GRAPH_HANDICAP, "it is not 0 to 1".into()))
}

fn contrast(read: &mut Read<'_>) -> Result<Contrast, IndexError> {
    let words = match words(section::GRAPH_CONTRAST, read, Some(2)) {
        Err(IndexError::Missing { .. }) => return Ok(Contrast::default()),
        words => words?,
    };
    match *words.floats() {
        [spread, usual] if spread.is_finite() && usual.is_finite() => {
            Ok(Contrast { spread, usual })
        }
        _ => Err(damaged(section::GRAPH_CONTRAST, "its numbers are not finite".into())),
    }
}

fn word(header: &[u8; HEADER_BYTES], at: Range<usize>) -> u32 {
    header[at].iter().rev().fold(0, |word, &byte| word << 8 | u32::from(byte))
}

/// Checks that every row except copies has exactly one vertex.
fn check_order(order: &[u32], rows: u32, duplicates: &Duplicates) -> Result<(), IndexError> {
    let mut seen = Bitmap::new(rows as usize);
    let is_right = order.len() + duplicates.len() == rows as usize
        && order.iter().all(|&row| row < rows && !duplicates.is_duplicate(row) && seen.insert(row));
    if is_right {
        return Ok(());
    }
    Err(damaged(section::GRAPH_ORDER, "it does not name every row that is no copy once".into()))
}
