//! Indexes: how they are chosen, built and measured.

mod changing;
mod choices;
mod extensions;
mod growing;
mod json_paths;
mod learning;
mod ledgers;
mod new_topics;
mod partial_index;
mod promises;
mod scalar_indexes;
mod successors;
mod trials;
mod truncated;
