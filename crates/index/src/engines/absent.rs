//! A stub for the faiss engine in builds without the feature `faiss`. It cannot be constructed.

use crate::{Found, IndexError, Progress, Search, SearchError, Section, Vectors};
use bytes::Bytes;
use vicinal_types::{Cancel, FaissParams};

/// A faiss index. This build lacks faiss, so the type has no values.
#[derive(Clone, Debug)]
pub enum Faiss {}

impl Faiss {
    pub(crate) fn build(
        _: FaissParams,
        _: &Vectors,
        _: &rayon::ThreadPool,
        _: &Progress,
        _: &Cancel,
    ) -> Result<Self, IndexError> {
        Err(IndexError::EngineMissing { engine: "faiss" })
    }

    pub(crate) fn search(
        &self,
        _: &Vectors,
        _: &[u8],
        _: &Search<'_>,
        _: &Cancel,
    ) -> Result<Found, SearchError> {
        match *self {}
    }

    pub(crate) fn sections(&self) -> Vec<Section> {
        match *self {}
    }

    pub(crate) fn open(
        _: &[u8],
        _: &mut dyn FnMut(u32) -> Result<Bytes, IndexError>,
        _: &Vectors,
    ) -> Result<Self, IndexError> {
        Err(IndexError::EngineMissing { engine: "faiss" })
    }

    pub(crate) fn bytes(&self) -> usize {
        match *self {}
    }

    pub(crate) fn params(&self) -> FaissParams {
        match *self {}
    }
}
