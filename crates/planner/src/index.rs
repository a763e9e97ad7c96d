//! Chooses a segment's index, from its declaration or from forecasts.

pub(crate) mod choice;
pub(crate) mod declaration;
pub(crate) mod facts;
pub(crate) mod forecast;
pub(crate) mod hardness;
pub(crate) mod partial_index;
pub(crate) mod prior;
pub(crate) mod queries;
pub(crate) mod size;
