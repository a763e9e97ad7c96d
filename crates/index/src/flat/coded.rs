//! FLAT over codes: every code is looked at, and the rows whose codes do not
//! rule them out are compared. Exact.
//!
//! The bounds of byte codes always hold. The bounds of 1-bit codes cover [`DEVIATIONS`] standard
//! deviations of a random rotation, so three in a million true neighbours are missed.
//!
//! [`section::HEADER`], little-endian:
//!
//! | offset | bytes | field                                                       |
//! |-------:|------:|-------------------------------------------------------------|
//! |      0 |     4 | index kind, 5: FLAT over codes                              |
//! |      4 |     4 | rows                                                        |
//! |      8 |     4 | codes: 1 bytes, 3 rotated                                   |
//! |     12 |    12 | bytes: lowest value, width of a level, longest row; else 0  |
//!
//! [`section::FLAT_CENTER`]: what codes are relative to, floats.
//!
//! [`section::FLAT_BLOCKS`]: the rows in order, see [`crate::codes::blocks`].

use crate::codes::blocks::{Blocks, LANES, block_count, check_rows};
use crate::codes::coded::{Certainty, Codec, Coded, CodedScratch, Part, Wanted, terms};
use crate::codes::encode::Encoder;
use crate::codes::floats;
use crate::codes::rabitq::Rabitq;
use crate::codes::scalar::{Range as ScalarRange, Scalar, check_range};
use crate::format::{Form, damaged, section, words};
use crate::pools::Memory;
use crate::scan::exact;
use crate::words::Words;
use crate::{Found, IndexError, Progress, Search, Section, Vectors, Work};
use bytes::Bytes;
use rayon::prelude::*;
use std::ops::Range;
use vicinal_types::{Bitmap, Cancel, ElementType, FlatCodes, Metric, Stopped, VectorType};

const KIND: Range<usize> = 0..4;
const ROWS: Range<usize> = KIND.end..KIND.end + 4;
const CODES: Range<usize> = ROWS.end..ROWS.end + 4;
const LO: Range<usize> = CODES.end..CODES.end + 4;
const STEP: Range<usize> = LO.end..LO.end + 4;
const NORM_MAX: Range<usize> = STEP.end..STEP.end + 4;
const HEADER_BYTES: usize = NORM_MAX.end;
const _: () = assert!(HEADER_BYTES == 24, "the table above says so");

/// Standard deviations within which a row is compared.
const DEVIATIONS: f32 = 4.5;

/// Standard deviations for rows that are scanned until they get an index. Fewer rows are compared,
/// and at worst one in a thousand true neighbours is missed. The index will miss more than that.
const DEVIATIONS_ALONE: f32 = 3.0;

/// The seed of the codes' rotation; any value would do.
const SEED: u64 = 0x666c_6174;

/// Rows sampled to compute the center.
const CENTER_ROWS: u32 = 65_536;

/// Blocks that a thread encodes at once, and that are scanned between two deadline checks.
const BLOCKS: usize = 64;

/// If fewer than one in this many rows are allowed, they are compared one by one.
const SPARSE: usize = 24;

/// Rows used as trial queries, to measure how many rows the codes fail to rule out.
const TRIED_ROWS: u32 = 4;

/// Reading this fraction of a file's pages one by one takes as long as reading the whole file
/// sequentially.
const SCATTERED_PART_MAX: f32 = 0.25;

/// The part on disk from which on the reads may decide. Rows that the codes always rule out, and
/// deleted ones, are the first that the system evicts.
const ON_DISK_MUCH: f32 = 0.5;

/// An index that looks at every row's code.
#[derive(Clone, Debug)]
pub struct FlatCoded {
    codes: FlatCodes,
    rows: u32,
    center: Words,
    coded: Coded,
    deviations: f32,
    /// The measured fraction of rows that a search compares, or 0 if not measured.
    compared: f32,
}

/// Scratch memory reused between searches.
#[derive(Debug, Default)]
pub(crate) struct FlatScratch {
    coded: CodedScratch,
}

impl FlatCoded {
    /// Encodes rows on the calling thread. Meant for rows that are scanned until they get an index.
    ///
    /// # Errors
    /// [`IndexError`] for binary vectors, or when `cancel` says to stop.
    pub fn alone(codes: FlatCodes, vectors: &Vectors, cancel: &Cancel) -> Result<Self, IndexError> {
        let coded = Self::build(codes, vectors, None, &Progress::default(), cancel)?;
        let coded = Self { deviations: DEVIATIONS_ALONE, ..coded };
        let search = Search::new(10, 10);
        let (mut own, mut pools, mut rivals) = Default::default();
        let mut scratch = Memory { own: &mut own, pools: &mut pools, rivals: &mut rivals };
        let (mut compared, mut all) = (0, 0);
        for row in floats::sample(vectors, TRIED_ROWS) {
            compared += coded
                .search_with(vectors, vectors.row(row), &search, &mut scratch, cancel)?
                .work
                .distances;
            all += u64::from(vectors.len());
        }
        Ok(Self { compared: compared as f32 / all.max(1) as f32, ..coded })
    }

    /// Whether codes made by [`alone`](Self::alone) are faster than comparing with all rows. They
    /// are slower if much is only on disk, and the remaining rows need many scattered reads.
    pub fn pays(&self, vectors: &Vectors) -> bool {
        let pages = self.compared * (1.0 + 4_096.0 / vectors.vector_type().row_bytes() as f32);
        vectors.on_disk().part() < ON_DISK_MUCH || pages < SCATTERED_PART_MAX
    }

    /// Codes rows on a pool, or by this thread.
    pub(crate) fn build(
        codes: FlatCodes,
        vectors: &Vectors,
        pool: Option<&rayon::ThreadPool>,
        progress: &Progress,
        cancel: &Cancel,
    ) -> Result<Self, IndexError> {
        check(vectors)?;
        let kind = vectors.vector_type();
        let center = match codes {
            FlatCodes::Rabitq if kind.metric() != Metric::InnerProduct => {
                floats::mean(vectors, CENTER_ROWS)
            }
            FlatCodes::Rabitq | FlatCodes::Sq8 => vec![0.0; kind.dim()],
        };
        let mut codec = codec(codes, kind, || ScalarRange::measure(vectors));
        let (blocks, norm_max) = encode(&codec, vectors, &center, pool, progress, cancel)?;
        if let Codec::Scalar(scalar) = &mut codec {
            scalar.set_norm_max(norm_max);
        }
        let center = Words::from_floats(&center);
        let (rows, coded) = (vectors.len(), Coded { codec, blocks });
        Ok(Self { codes, rows, center, coded, deviations: DEVIATIONS, compared: 0.0 })
    }

    /// Does the work of [`search`](Self::search).
    pub(crate) fn search_with(
        &self,
        vectors: &Vectors,
        query: &[u8],
        search: &Search<'_>,
        Memory { own: scratch, pools, .. }: &mut Memory<'_, FlatScratch>,
        cancel: &Cancel,
    ) -> Result<Found, Stopped> {
        assert_eq!(vectors.len(), self.rows, "an index is searched with its own vectors");
        let passing = search.allowed.map_or(self.rows as usize, Bitmap::count);
        let mut work = Work::default();
        let k = search.k.min(passing);
        if k > 0 && passing >= self.rows as usize / SPARSE {
            let mut values = pools.vector(vectors.vector_type().dim());
            floats::decode(vectors.vector_type().element(), query, &mut values);
            scratch.coded.begin(k);
            let certainty = Certainty::Always(self.deviations);
            let Search { allowed, within, .. } = *search;
            let wanted = Wanted { vectors, query, allowed, within, certainty, late: None };
            let looked = self.look(&wanted, &values, scratch, &mut work, cancel);
            pools.put_vector(values);
            search.cut(looked, &mut work)?;
            if work.is_cut {
                scratch.coded.compare(&wanted, &mut work);
            }
            if work.is_cut || scratch.coded.top.len() == k || within < f32::INFINITY {
                let mut neighbors = pools.results(k);
                scratch.coded.top.drain_into(&mut neighbors);
                return Ok(Found { neighbors, work });
            }
        }
        exact(vectors, query, &Search { k, ..*search }, pools, work, cancel)
    }

    /// Looks at all codes and compares the candidates.
    fn look(
        &self,
        wanted: &Wanted<'_>,
        values: &[f32],
        scratch: &mut FlatScratch,
        work: &mut Work,
        cancel: &Cancel,
    ) -> Result<(), Stopped> {
        self.coded.codec.prepare(values, self.center.floats(), &mut scratch.coded);
        let metric = wanted.vectors.vector_type().metric();
        let (base, reach) = terms(metric, values, self.center.floats());
        let mut rest = self.rows as usize;
        for start in (0..self.coded.blocks.len()).step_by(BLOCKS) {
            cancel.check()?;
            let blocks = start..(start + BLOCKS).min(self.coded.blocks.len());
            let rows = rest.min(blocks.len() * LANES);
            rest -= rows;
            let part = Part { blocks, rows, base, reach };
            self.coded.scan(&part, wanted, &mut scratch.coded, work);
        }
        scratch.coded.compare(wanted, work);
        Ok(())
    }

    /// Bytes of the codes.
    pub fn bytes(&self) -> usize {
        self.center.bytes().len()
            + self.coded.blocks.words().bytes().len()
            + self.coded.codec.bytes()
    }

    pub(crate) fn codes(&self) -> FlatCodes {
        self.codes
    }

    pub(crate) fn sections(&self) -> Vec<Section> {
        let (codes, range) = match &self.coded.codec {
            Codec::Scalar(scalar) => (1, scalar.range()),
            Codec::Rows | Codec::Product(_) | Codec::Rabitq(_) => {
                (3, ScalarRange { lo: 0.0, step: 0.0, norm_max: 0.0 })
            }
        };
        let mut header = [0; HEADER_BYTES];
        let words = [
            (KIND, Form::FlatCoded.number()),
            (ROWS, self.rows),
            (CODES, codes),
            (LO, range.lo.to_bits()),
            (STEP, range.step.to_bits()),
            (NORM_MAX, range.norm_max.to_bits()),
        ];
        for (at, word) in words {
            header[at].copy_from_slice(&word.to_le_bytes());
        }
        Form::FlatCoded.sections([
            (section::HEADER, Bytes::copy_from_slice(&header)),
            (section::FLAT_CENTER, self.center.bytes().clone()),
            (section::FLAT_BLOCKS, self.coded.blocks.words().bytes().clone()),
        ])
    }

    pub(crate) fn open(
        header: &[u8],
        read: &mut dyn FnMut(u32) -> Result<Bytes, IndexError>,
        vectors: &Vectors,
    ) -> Result<Self, IndexError> {
        let header: &[u8; HEADER_BYTES] = header.try_into().map_err(|_| {
            damaged(section::HEADER, format!("it has {} bytes, not {HEADER_BYTES}", header.len()))
        })?;
        let word =
            |at: Range<usize>| header[at].iter().rev().fold(0, |word, &b| word << 8 | u32::from(b));
        let rows = word(ROWS);
        if rows != vectors.len() {
            let reason = format!("it is about {rows} rows, the segment has {}", vectors.len());
            return Err(damaged(section::HEADER, reason));
        }
        check(vectors).map_err(|error| damaged(section::HEADER, error.to_string()))?;
        let float = |at| f32::from_bits(word(at));
        let range = ScalarRange { lo: float(LO), step: float(STEP), norm_max: float(NORM_MAX) };
        let codes = match word(CODES) {
            1 => FlatCodes::Sq8,
            3 => FlatCodes::Rabitq,
            other => {
                return Err(damaged(section::HEADER, format!("codes {other} are unknown")));
            }
        };
        let kind = vectors.vector_type();
        let range = if codes == FlatCodes::Sq8 { check_range(range)? } else { range };
        let codec = codec(codes, kind, || range);
        let center = words(section::FLAT_CENTER, read, Some(kind.dim()))?;
        let layout = codec.layout(kind.row_bytes());
        let count = block_count(rows as usize);
        let blocks = words(section::FLAT_BLOCKS, read, Some(count * layout.words()))?;
        let blocks = Blocks::new(blocks, layout).expect("as many words as the blocks take");
        check_rows(&blocks, std::iter::once(rows), rows, section::FLAT_BLOCKS)?;
        let coded = Coded { codec, blocks };
        Ok(Self { codes, rows, center, coded, deviations: DEVIATIONS, compared: 0.0 })
    }
}

fn check(vectors: &Vectors) -> Result<(), IndexError> {
    match vectors.vector_type().element() {
        ElementType::Binary => Err(IndexError::BinaryLists),
        ElementType::F32
        | ElementType::F16
        | ElementType::Bf16
        | ElementType::I8
        | ElementType::U8 => Ok(()),
    }
}

fn codec(codes: FlatCodes, kind: VectorType, range: impl FnOnce() -> ScalarRange) -> Codec {
    match codes {
        FlatCodes::Sq8 => Codec::Scalar(Scalar::new(kind, range())),
        FlatCodes::Rabitq => Codec::Rabitq(Rabitq::new(kind.dim(), 1, SEED)),
    }
}

/// The blocks of all rows, and the length of the longest decoded one.
fn encode(
    codec: &Codec,
    vectors: &Vectors,
    center: &[f32],
    pool: Option<&rayon::ThreadPool>,
    progress: &Progress,
    cancel: &Cancel,
) -> Result<(Blocks, f32), Stopped> {
    let layout = codec.layout(vectors.vector_type().row_bytes());
    let rows: Vec<u32> = (0..vectors.len()).collect();
    let mut done = Ok(0.0);
    let begin = || Encoder::new(codec, vectors);
    let encode =
        |encoder: &mut Encoder<'_>, (rows, words): (&[u32], &mut [u32])| -> Result<f32, Stopped> {
            cancel.check()?;
            encoder.list(rows, center, center, words);
            progress.add(rows.len() as u64);
            Ok(encoder.norm_max)
        };
    let (rows_at_once, words_at_once) = (BLOCKS * LANES, BLOCKS * layout.words());
    let words = Words::filled(block_count(rows.len()) * layout.words(), |words| {
        done = match pool {
            Some(pool) => pool.install(|| {
                let parts = rows.par_chunks(rows_at_once).zip(words.par_chunks_mut(words_at_once));
                parts.map_init(begin, encode).try_reduce(|| 0.0, |a, b| Ok(a.max(b)))
            }),
            None => {
                let mut encoder = begin();
                let mut parts = rows.chunks(rows_at_once).zip(words.chunks_mut(words_at_once));
                parts.try_fold(0.0, |longest: f32, part| {
                    Ok(longest.max(encode(&mut encoder, part)?))
                })
            }
        };
    });
    Ok((Blocks::new(words, layout).expect("as many words as the blocks take"), done?))
}
