//! Vectors, their element types and metrics.

use vicinal_api::v1;
use vicinal_engine::Collection;
use vicinal_types::{Effort, ElementType, Error, Metric, Result, VectorInput, VectorType};

/// The column that receives the vectors, for error messages.
#[derive(Clone, Copy)]
pub(super) struct DenseColumn<'a> {
    /// The collection's name.
    pub collection: &'a str,
    /// The vector column's name.
    pub column: &'a str,
    /// The column's type.
    pub kind: VectorType,
}

/// Vectors whose bytes are whole elements of a fitting type.
pub(super) struct Parsed {
    pub input: VectorInput,
    /// Elements of all vectors together.
    pub elements: usize,
}

impl<'a> DenseColumn<'a> {
    /// The dense column of that name, or the default one.
    pub(super) fn of(collection: &'a Collection, name: &str) -> Result<Self> {
        let (column, kind) = collection.spec.schema.vector_column(name)?;
        Ok(Self { collection: &collection.spec.name, column: &column.name, kind })
    }

    /// The effort for a request that sets none.
    pub(super) fn default_effort(self, collection: &Collection) -> Effort {
        Effort::MinRecall(collection.spec.index(self.column).min_recall.get())
    }

    /// Parses any number of vectors.
    pub(super) fn parse(self, vectors: v1::Vectors) -> Result<Parsed> {
        let given = v1::ElementType::read(vectors.element)?;
        match vectors.data {
            Some(v1::vectors::Data::Packed(bytes)) => {
                let element = given.unwrap_or(self.kind.element());
                self.check_element(element)?;
                let elements = whole_elements(element, bytes.len()).ok_or_else(|| {
                    let (at, len) = (self.name(), bytes.len());
                    Error::invalid(format!(
                        "{at}: {len} packed bytes are not whole {element} elements"
                    ))
                })?;
                Ok(Parsed { input: VectorInput::Packed { element, bytes }, elements })
            }
            Some(v1::vectors::Data::Floats(_)) if self.kind.element() == ElementType::Binary => {
                let at = self.name();
                Err(Error::invalid(format!(
                    "{at} holds binary vectors, which have no floats; use `packed`"
                )))
            }
            Some(v1::vectors::Data::Sparse(_)) => Err(Error::invalid(format!(
                "{} holds dense vectors, the request has sparse ones",
                self.name()
            ))),
            Some(v1::vectors::Data::Multi(_)) => Err(Error::invalid(format!(
                "{} holds one vector a row, the request has lists of them",
                self.name()
            ))),
            Some(v1::vectors::Data::Floats(floats)) => {
                let elements = floats.values.len();
                Ok(Parsed { input: VectorInput::Floats(floats.values), elements })
            }
            None => {
                let at = self.name();
                Err(Error::invalid(format!("{at}: there are no vectors; set `packed` or `floats`")))
            }
        }
    }

    /// Parses exactly `rows` vectors.
    pub(super) fn parse_rows(self, vectors: v1::Vectors, rows: usize) -> Result<VectorInput> {
        let Parsed { input, elements } = self.parse(vectors)?;
        let dim = self.kind.dim();
        if Some(elements) == rows.checked_mul(dim) {
            return Ok(input);
        }
        let at = self.name();
        Err(Error::invalid(if rows > 0 && elements.is_multiple_of(rows) && elements > 0 {
            let found = elements / rows;
            format!("vector has {found} dimensions, {at} takes {dim}")
        } else {
            format!(
                "{elements} elements are not {rows} vectors of the {dim} dimensions that {at} takes"
            )
        }))
    }

    fn check_element(self, element: ElementType) -> Result<()> {
        let own = self.kind.element();
        let is_rounded =
            element == ElementType::F32 && matches!(own, ElementType::F16 | ElementType::Bf16);
        if element == own || is_rounded {
            return Ok(());
        }
        let at = self.name();
        Err(Error::invalid(format!("packed vectors are {element}, {at} takes {own}")))
    }

    pub(super) fn name(self) -> String {
        format!("column `{}` of collection `{}`", self.column, self.collection)
    }
}

/// The number of elements in `bytes` bytes, if it is whole.
fn whole_elements(element: ElementType, bytes: usize) -> Option<usize> {
    match element {
        ElementType::Binary => bytes.checked_mul(8),
        ElementType::F32
        | ElementType::F16
        | ElementType::Bf16
        | ElementType::I8
        | ElementType::U8 => {
            let element_bytes = element.row_bytes(1);
            bytes.is_multiple_of(element_bytes).then_some(bytes / element_bytes)
        }
    }
}

/// Converts vectors for a response.
pub(super) fn vectors_out(input: VectorInput) -> v1::Vectors {
    match input {
        VectorInput::Packed { element, bytes } => v1::Vectors {
            data: Some(v1::vectors::Data::Packed(bytes)),
            element: v1::ElementType::from(element).into(),
        },
        VectorInput::Floats(values) => v1::Vectors {
            data: Some(v1::vectors::Data::Floats(v1::FloatValues { values })),
            element: v1::ElementType::F32.into(),
        },
    }
}

/// The metric of a declared column, which must name one.
pub(super) fn metric_in(column: &str, number: i32) -> Result<Metric> {
    v1::Metric::read(number)?.ok_or_else(|| {
        Error::invalid(format!(
            "vector column `{column}` names no metric; use L2, INNER_PRODUCT, COSINE, HAMMING or JACCARD"
        ))
    })
}
