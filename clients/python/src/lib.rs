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

    /// Python's `Cutting`.
    #[derive(pyo3::FromPyObject)]
    struct Cutting {
        tokens: usize,
        overlap: usize,
        is_markdown: bool,
        has_table_heads: bool,
        has_pages: bool,
    }

    /// The id, heading, text and start of each chunk. Without `count`, tokens are estimated.
    #[pyo3::pyfunction]
    #[pyo3(signature = (name, title, text, cutting, count))]
    fn chunks(
        name: &str,
        title: &str,
        text: &str,
        cutting: Cutting,
        count: Option<&pyo3::Bound<'_, pyo3::PyAny>>,
    ) -> pyo3::PyResult<Vec<(String, String, String, usize)>> {
        use pyo3::types::PyAnyMethods as _;
        let mut chunker = vicinal_client::Chunker::new(cutting.tokens);
        chunker.overlap = cutting.overlap;
        chunker.is_markdown = cutting.is_markdown;
        chunker.has_table_heads = cutting.has_table_heads;
        chunker.has_pages = cutting.has_pages;
        let count = |text: &str| match count {
            Some(count) => count.call1((text,))?.extract(),
            None => Ok(vicinal_client::estimated_tokens(text)),
        };
        let chunks = chunker.cut_titled(name, title, text, count)?.into_iter();
        Ok(chunks.map(|chunk| (chunk.id, chunk.heading, chunk.text, chunk.start)).collect())
    }

    #[pymodule_export]
    const VERSION: &str = env!("CARGO_PKG_VERSION");
}
