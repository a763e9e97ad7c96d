//! Runs a simulation over a range of seeds. One seed decides everything in a run.
//!
//! | variable               | meaning                                                      |
//! |------------------------|--------------------------------------------------------------|
//! | `VICINAL_SIM_SEED`     | the first seed; 0 without it                                 |
//! | `VICINAL_SIM_SEEDS`    | how many seeds                                               |
//! | `VICINAL_SEEDS_ONE_IN` | if their number is not given, one in so many of the usual    |
//! | `VICINAL_SIM_MINUTES`  | no seed is begun after so many minutes                       |
//! | `VICINAL_SIM_FINDINGS` | no seed is begun after so many findings; 1 without it        |
//! | `VICINAL_SIM_THREADS`  | seeds at once; one a core if the seeds are given, and else 1 |
//! | `VICINAL_SIM_TRACE`    | if set, every note of a run is printed                       |
//!
//! The simulation of several nodes is the test `it` of this package. That of the engine is among
//! the engine's tests.

mod known;
mod sweep;
mod trace;

pub use sweep::{check_repeats, find_planted, first_finding, seeds_one_in, share_of, sweep};
pub use trace::Trace;
