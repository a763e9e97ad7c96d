//! Arrow's tensors of fixed shape, which are flat lists with their shape in the field's metadata.

use crate::options::ReadOptions;
use crate::values::cell::Cell;
use arrow_schema::Field;
use serde_json::Value;

/// How the list of a row is cut into vectors.
#[derive(Clone, Copy)]
pub(super) struct Tensor {
    dim: usize,
    /// Whether the axes are stored in another order than they are meant.
    is_permuted: bool,
}

impl Tensor {
    /// None if the field has one vector a row. `--vector` takes any tensor as one, and a tensor of
    /// more than two axes could be a picture, so it needs `--multi`.
    pub(super) fn of(field: &Field, options: &ReadOptions) -> Option<Self> {
        let text = field.extension_type_metadata();
        let text = text.filter(|_| field.extension_type_name() == Some("arrow.fixed_shape_tensor"));
        let metadata = vicinal_types::parse_json(text?).ok()?;
        let numbers = |key: &str| -> Option<Vec<u64>> {
            metadata[key].as_array()?.iter().map(Value::as_u64).collect()
        };
        let shape = numbers("shape")?;
        let (dim, outer) = shape.split_last()?;
        let is_wanted = options.multi.contains(field.name())
            || outer.len() == 1 && !options.arrays.contains(field.name());
        let dim = usize::try_from(*dim).ok().filter(|dim| *dim > 0)?;
        let is_permuted = numbers("permutation").is_some_and(|axes| !axes.is_sorted());
        (is_wanted && outer.iter().any(|len| *len > 1)).then_some(Self { dim, is_permuted })
    }

    pub(super) fn cell(self, flat: Cell<'_>) -> Cell<'_> {
        let broken = |reason: &str| Cell::Broken(reason.to_owned());
        if flat.is_null() {
            flat
        } else if self.is_permuted {
            broken("the tensor's axes are permuted; write it from np.ascontiguousarray(array)")
        } else if let Cell::Numbers(number, bytes) = flat {
            Cell::Lists(number, bytes.chunks(self.dim.saturating_mul(number.bytes())).collect())
        } else {
            broken("the tensor has nulls, or values that are no numbers")
        }
    }
}
