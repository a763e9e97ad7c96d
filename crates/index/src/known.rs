//! Results from elsewhere that save a build some of its work.

use crate::Former;
use crate::graph::inlined::Hints;
use crate::near_rows::NearRows;
use vicinal_types::IndexParams;

/// Results that are available before a build.
#[derive(Clone, Debug, Default)]
pub enum Known<'a> {
    /// The build computes everything itself.
    #[default]
    Nothing,
    /// The centroids of an index of lists.
    Centroids(Vec<f32>),
    /// The nearest rows of every row of a graph.
    Near(NearRows),
    /// Earlier graphs that held rows of the new one.
    Formers(Vec<Former<'a>>),
}

impl<'a> Known<'a> {
    /// Uses the earlier graphs for a new index of `rows` rows, unless they would not help an index
    /// with these parameters.
    pub fn of(mut formers: Vec<Former<'a>>, params: &IndexParams, rows: u32) -> Self {
        formers.retain(|former| former.dimensions == params.dimensions());
        let IndexParams::Graph(params) = params.inner() else { return Self::Nothing };
        let pays = Former::pay(&formers, params, rows);
        if pays { Self::Formers(formers) } else { Self::Nothing }
    }

    /// The rows that keep their place from the largest earlier graph. A build must find one for each other row.
    pub fn placed_rows(&self) -> usize {
        let Self::Formers(formers) = self else { return 0 };
        formers.iter().map(Former::known).max().unwrap_or(0)
    }

    pub(crate) fn hints(self) -> Hints<'a> {
        match self {
            Self::Near(near) => Hints { near: Some(near), formers: None },
            Self::Formers(formers) => Hints { near: None, formers: Some(formers) },
            Self::Nothing | Self::Centroids(_) => Hints { near: None, formers: None },
        }
    }

    pub(crate) fn centroids(self) -> Option<Vec<f32>> {
        match self {
            Self::Centroids(centroids) => Some(centroids),
            Self::Nothing | Self::Near(_) | Self::Formers(_) => None,
        }
    }
}
