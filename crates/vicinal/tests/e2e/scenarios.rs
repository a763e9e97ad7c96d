//! Load scenarios and the benchmark of writes.
