//! Pictures of vectors in two dimensions, in which near vectors get near points.
//!
//! The method is t-SNE. Each row is drawn towards its nearest rows by the column's metric, and all
//! rows push each other away. The neighbours are found by comparing all pairs, so the time grows
//! with the square of the rows. It is meant for samples of some thousand.
//!
//! The crate knows no files and no clocks, and works on the threads that it is given.
//!
//! # Invariants
//! * The same rows in the same order and the same seed give the same picture, on any number of
//!   threads. Other instruction sets round distances differently, and may give another.
//! * Every coordinate is between -1 and 1, whatever the finite values of the vectors.
//! * A row takes at most [`KEPT_DIM_MAX`] floats of memory, whatever its dimension.
//!
//! # Example
//! ```
//! use vicinal_projection::Sample;
//! use vicinal_types::{Cancel, ElementType, Metric, VectorType};
//!
//! let mut sample = Sample::new(VectorType::new(2, ElementType::U8, Metric::L2)?, 7);
//! sample.add_rows(&[0, 0, 1, 0, 200, 200]);
//! sample.add_queries(&[190, 190]);
//! let pool = rayon::ThreadPoolBuilder::new().build()?;
//! let picture = sample.draw(&pool, &Cancel::never())?;
//! assert_eq!((picture.rows.len(), picture.queries[0].nearest_row), (3, 2));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod affinities;
mod axes;
mod layout;
mod neighbours;
mod picture;
mod repulsion;
mod sample;
mod space;

pub use picture::{Picture, PlacedQuery, Point};
pub use sample::{KEPT_DIM_MAX, Sample};
