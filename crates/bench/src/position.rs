//! A position in a picture.

/// Pixels from the left and from the top.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Position {
    pub(crate) x: f64,
    pub(crate) y: f64,
}
