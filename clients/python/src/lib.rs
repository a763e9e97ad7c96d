//! `vicinal._native`: the Rust client's connection, for the Python package.
//!
//! Requests and answers are dictionaries with the fields of `proto/`. The API that users see is
//! written in Python, and `vicinal/_native.pyi` describes this module to it.
//!
//! # Invariants
//! * No thread waits for the network while it holds the GIL.
//! * The runtime never takes the GIL, so it cannot hold up a fork or the interpreter's exit.
//! * A forked child neither uses nor drops the connections of its parent.

mod bell;
mod call;
mod codec;
mod connection;
mod error;
mod key_line;
mod message;
mod routing;
mod runtime;
mod shape;

#[pyo3::pymodule(gil_used = true)]
mod _native {
    #[pymodule_export]
    use crate::bell::Bell;
    #[pymodule_export]
    use crate::call::Call;
    #[pymodule_export]
    use crate::connection::{Connection, Stream, connect};
    #[pymodule_export]
    use crate::key_line::KeyLine;

    /// The name itself if a column may have it, else a similar one in ASCII.
    #[pyo3::pyfunction]
    fn column_name(wanted: &str) -> String {
        vicinal_client::column_name(wanted)
    }

    /// The id, heading, text and start of each chunk. Without `count`, tokens are estimated.
    #[pyo3::pyfunction]
    #[pyo3(signature = (name, text, sizes, is_markdown, count))]
    fn chunks(
        name: &str,
        text: &str,
        sizes: [usize; 2],
        is_markdown: bool,
        count: Option<&pyo3::Bound<'_, pyo3::PyAny>>,
    ) -> pyo3::PyResult<Vec<(String, String, String, usize)>> {
        use pyo3::types::PyAnyMethods as _;
        let mut chunker = vicinal_client::Chunker::new(sizes[0]);
        (chunker.overlap, chunker.is_markdown) = (sizes[1], is_markdown);
        let count = |text: &str| match count {
            Some(count) => count.call1((text,))?.extract(),
            None => Ok(vicinal_client::estimated_tokens(text)),
        };
        let chunks = chunker.cut(name, text, count)?.into_iter();
        Ok(chunks.map(|chunk| (chunk.id, chunk.heading, chunk.text, chunk.start)).collect())
    }

    #[pymodule_export]
    const VERSION: &str = env!("CARGO_PKG_VERSION");
}
