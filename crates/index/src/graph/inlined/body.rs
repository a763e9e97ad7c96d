//! The part of a graph that depends on its codes, and making it from the finished links.

use super::encode::Encoder;
use super::landmarks::{COUNT_MAX, Landmarks};
use super::links::Targets;
use super::origin::Origin;
use super::packed::Packer;
use super::places::places_of;
use super::probes::Probes;
use super::records::{Layout, degree};
use super::regions::Regions;
use super::shared::{Shape, Shared, first_bits};
use super::stored::{self, Own};
use crate::hot::Hot;
use crate::words::Words;
use crate::{IndexError, Search, Vectors};
use bytes::Bytes;
use vicinal_types::{Cancel, GraphCodes, GraphParams, VectorType};

/// Random landmarks over shared codes, where each costs as much as a neighbour.
const SHARED_LANDMARKS: usize = 128;

/// How the records of a graph are read.
#[derive(Clone, Debug)]
pub(super) enum Body {
    Inlined(Inlined),
    Shared(Shared),
}

/// All that a walk over inlined codes needs beside the records.
#[derive(Clone, Debug)]
pub(super) struct Inlined {
    /// The type of the rows.
    pub(super) rows: VectorType,
    pub(super) own: Own,
    pub(super) layout: Layout,
    pub(super) landmarks: Landmarks,
}

/// A graph that has its links, and no codes yet.
pub(super) struct Linked<'a> {
    pub(super) vectors: &'a Vectors,
    /// The row of every vertex.
    pub(super) rows: &'a [u32],
    pub(super) targets: Targets,
    pub(super) landmarks: Vec<u32>,
    pub(super) origin: &'a Origin,
    pub(super) probes: &'a Probes,
    /// Only shared codes have them.
    pub(super) regions: Option<&'a Regions>,
}

impl Body {
    /// How many random landmarks a graph gets at most.
    pub(super) fn landmarks(codes: GraphCodes) -> usize {
        if codes.are_inlined() { COUNT_MAX } else { SHARED_LANDMARKS }
    }

    /// Codes the rows, on the pool it is called in. Also returns the records.
    pub(super) fn encode(
        params: GraphParams,
        linked: Linked<'_>,
        cancel: &Cancel,
    ) -> Result<(Self, Bytes), IndexError> {
        cancel.check()?;
        match linked.regions {
            None => linked.inlined(params, cancel),
            Some(regions) => linked.shared(params, regions.clone(), cancel),
        }
    }

    /// How many results of a walk are kept to find the `needed` nearest. Unless their keys are
    /// exact, also the margin for comparing them again.
    pub(super) fn compared_again(
        &self,
        search: &Search<'_>,
        needed: usize,
    ) -> (usize, Option<f32>) {
        match self {
            Self::Inlined(Inlined { own: Own::Plain(of), rows, .. })
                if of.vector_type() == *rows =>
            {
                (needed, None)
            }
            Self::Inlined(Inlined { own: Own::Plain(_), .. }) => {
                (stored::reranked(search.k), Some(stored::ERROR_MARGIN))
            }
            Self::Inlined(Inlined { own: Own::Packed(_), .. }) | Self::Shared(_) => {
                (search.k + search.effort.max(needed), Some(stored::PACKED_MARGIN))
            }
        }
    }

    pub(super) fn record_bytes(&self) -> usize {
        match self {
            Self::Inlined(inlined) => inlined.layout.bytes,
            Self::Shared(shared) => shared.shape.record_bytes,
        }
    }

    /// Bytes that it holds.
    pub(super) fn bytes(&self) -> usize {
        match self {
            Self::Inlined(inlined) => inlined.landmarks.bytes().len(),
            Self::Shared(Shared { codes, landmarks, packer, .. }) => {
                codes.len() + landmarks.bytes().len() + packer.regions.words().bytes().len()
            }
        }
    }
}

impl Linked<'_> {
    fn inlined(self, params: GraphParams, cancel: &Cancel) -> Result<(Body, Bytes), IndexError> {
        let Self { vectors, rows, origin, probes, .. } = self;
        let packer = stored::fine_packer(vectors, probes, origin);
        let own = Own::choose(vectors, probes, packer.as_ref());
        let encoder = Encoder::new((vectors, rows), origin, packer.as_ref())?;
        let layout = Layout::new(own.bytes(), encoder.dim, degree(params));
        // Rows that need more than a byte a dimension also need all digits of their terms.
        let layout = if packer.is_some() { layout.shortened() } else { layout };
        let mut records = Hot::zeroed(layout.bytes * rows.len())?;
        encoder.records((&layout, &own), &self.targets, records.bytes_mut(), cancel)?;
        let landmarks = Landmarks::encode(&encoder, &self.landmarks);
        let inlined = Inlined { rows: vectors.vector_type(), own, layout, landmarks };
        Ok((Body::Inlined(inlined), records.freeze()))
    }

    fn shared(
        self,
        params: GraphParams,
        regions: Regions,
        cancel: &Cancel,
    ) -> Result<(Body, Bytes), IndexError> {
        let Self { vectors, rows, targets, mut landmarks, origin, probes, .. } = self;
        // A walk that leaves out the only landmark needs another.
        if landmarks.len() == 1 && rows.len() > 1 {
            landmarks.push(1);
        }
        let packer = Packer::new(vectors.vector_type(), origin, regions);
        let bits = first_bits(vectors, probes, (&packer, origin));
        let (shape, places) =
            (Shape::new(packer.dim(), degree(params), bits), places_of(rows, vectors.len()));
        let [codes, records] = shape.encode(&packer, (vectors, &places), &targets, cancel)?;
        let landmarks = Words::aligned(landmarks.len(), landmarks.into_iter());
        Ok((Body::Shared(Shared { shape, packer, codes, landmarks, handicap: 0.0 }), records))
    }
}
