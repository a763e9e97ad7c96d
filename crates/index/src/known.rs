//! Results from elsewhere that save a build some of its work.

use crate::Former;
use crate::graph::inlined::Hints;
use crate::near_rows::NearRows;
use vicinal_types::IndexParams;

/// What is known before a build.
#[derive(Clone, Debug, Default)]
pub enum Known<'a> {
    /// The build finds everything out.
    #[default]
    Nothing,
    /// The centroids of an index of lists.
    Centroids(Vec<f32>),
    /// The nearest rows of every row of a graph.
    Near(NearRows),
    /// Graphs that rows of a new one were in.
    Formers(Vec<Former<'a>>),
}

impl<'a> Known<'a> {
    /// What graphs know that `rows` rows were in; nothing if that is of no use to an index
    /// with these parameters.
    pub fn of(formers: Vec<Former<'a>>, params: &IndexParams, rows: u32) -> Self {
        let IndexParams::Graph(params) = params else { return Self::Nothing };
        let pays = Former::pay(&formers, *params, rows);
        if pays { Self::Formers(formers) } else { Self::Nothing }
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
