//! Why an index could not be made.

use vicinal_types::{ElementType, Error, ErrorKind, HnswCodes, Stopped};

/// Why an index could not be built or opened.
#[derive(Debug, thiserror::Error)]
pub enum IndexError {
    /// The bytes are not whole vectors.
    #[error("{bytes} bytes are not whole vectors of {row_bytes} bytes each")]
    PartialVector {
        /// Bytes given.
        bytes: usize,
        /// Bytes of one vector.
        row_bytes: usize,
    },
    /// More rows than a segment may have.
    #[error(
        "{rows} rows are more than the {max} that one segment may have; cut them into segments"
    )]
    TooManyRows {
        /// Rows given.
        rows: usize,
        /// The limit.
        max: usize,
    },
    /// A build parameter out of its bounds.
    #[error("index parameter {name} is {value}, which is not between {min} and {max}")]
    Parameter {
        /// The parameter.
        name: &'static str,
        /// Its value.
        value: u32,
        /// Its smallest value.
        min: u32,
        /// Its largest value.
        max: u32,
    },
    /// Codes that such vectors cannot have.
    #[error("codes {codes} do not go with {element} vectors; use none")]
    Codes {
        /// The codes asked for.
        codes: HnswCodes,
        /// The vectors' element type.
        element: ElementType,
    },
    /// More memory than the system has.
    #[error(
        "{bytes} bytes for an index are more memory than the system has free; build smaller segments"
    )]
    NoMemory {
        /// Bytes asked for.
        bytes: usize,
    },
    /// Lists or FLAT codes were requested for binary vectors, which have no means.
    #[error("binary vectors have neither centroids nor codes; use HNSW or FLAT without codes")]
    BinaryLists,
    /// The precomputed nearest rows belong to other vectors.
    #[error("nearest rows of {found} rows do not go with {rows} vectors; find them anew")]
    NearRows {
        /// Number of rows with precomputed neighbours.
        found: usize,
        /// Vectors given.
        rows: u32,
    },
    /// The precomputed centroids belong to other lists.
    #[error(
        "centroids of {found} floats do not go with {expected} of these lists; train them anew"
    )]
    Centroids {
        /// Floats given.
        found: usize,
        /// Floats that the lists have.
        expected: usize,
    },
    /// A stored section could not be read.
    #[error("index section {section} could not be read")]
    Unreadable {
        /// The section's kind.
        section: u32,
        /// The underlying error.
        #[source]
        source: Error,
    },
    /// A section that the index needs is not there.
    #[error("the index has no section {section}")]
    Missing {
        /// The section's kind.
        section: u32,
    },
    /// A section of a version that this build does not know.
    #[error(
        "index section {section} has format version {found}, this build reads {supported}; rebuild the index or run a newer build"
    )]
    Version {
        /// The section's kind.
        section: u32,
        /// The version found.
        found: u16,
        /// The version known.
        supported: u16,
    },
    /// A section whose content contradicts itself or the vectors.
    #[error("index section {section} is damaged: {reason}; rebuild the index")]
    Damaged {
        /// The section's kind.
        section: u32,
        /// A description of the damage.
        reason: String,
    },
    /// A foreign engine that this build does not have.
    #[error(
        "this build does not have the engine {engine}; build it with `--features {engine}`, or declare the index with another engine"
    )]
    EngineMissing {
        /// The engine.
        engine: &'static str,
    },
    /// Vectors or parameters that a foreign engine does not take.
    #[error("the engine {engine} does not take {what}; {way_out}")]
    EngineRefuses {
        /// The engine.
        engine: &'static str,
        /// The unsupported input.
        what: String,
        /// The suggested alternative.
        way_out: &'static str,
    },
    /// A foreign engine failed.
    #[error("the engine {engine} could not {task}: {reason}")]
    EngineFailed {
        /// The engine.
        engine: &'static str,
        /// The operation that failed.
        task: &'static str,
        /// The engine's error message.
        reason: String,
    },
    /// The work was stopped.
    #[error(transparent)]
    Stopped(#[from] Stopped),
}

/// Why a search failed.
#[derive(Debug, thiserror::Error)]
pub enum SearchError {
    /// It was stopped.
    #[error(transparent)]
    Stopped(#[from] Stopped),
    /// A foreign engine failed; a scan of the rows still answers.
    #[error(transparent)]
    Engine(IndexError),
}

/// Refuses a parameter outside its bounds.
pub(crate) fn check_parameter(
    name: &'static str,
    value: u32,
    min: u32,
    max: u32,
) -> Result<(), IndexError> {
    if (min..=max).contains(&value) {
        return Ok(());
    }
    Err(IndexError::Parameter { name, value, min, max })
}

impl From<SearchError> for Error {
    fn from(error: SearchError) -> Self {
        match error {
            SearchError::Stopped(stopped) => stopped.into(),
            SearchError::Engine(error) => error.into(),
        }
    }
}

impl From<IndexError> for Error {
    fn from(error: IndexError) -> Self {
        match error {
            IndexError::PartialVector { .. }
            | IndexError::TooManyRows { .. }
            | IndexError::Parameter { .. }
            | IndexError::BinaryLists
            | IndexError::NearRows { .. }
            | IndexError::Centroids { .. }
            | IndexError::Codes { .. }
            | IndexError::EngineRefuses { .. } => Self::invalid(error.to_string()),
            IndexError::EngineMissing { .. } | IndexError::EngineFailed { .. } => {
                Self::unavailable(error.to_string())
            }
            IndexError::Unreadable { ref source, .. } => {
                Self::new(source.kind(), format!("{error}: {source}"))
            }
            IndexError::Missing { .. }
            | IndexError::Version { .. }
            | IndexError::Damaged { .. } => Self::corrupt(error.to_string()),
            IndexError::NoMemory { .. } => Self::new(ErrorKind::Exhausted, error.to_string()),
            IndexError::Stopped(stopped) => stopped.into(),
        }
    }
}
