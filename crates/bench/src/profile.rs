//! `vicinal bench profile`: prints statistics of the vectors in a file.

use crate::ann::stored;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use vicinal_client::{ElementType, Metric};
use vicinal_files::{Role, VectorFile};
use vicinal_index::profile;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::{parse_element, parse_metric};
use vicinal_terminal::output::{self, Align, Grid};
use vicinal_types::{Cancel, Spread, VectorProfile, VectorType};

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal bench profile --base base.npy --metric cosine
  vicinal bench profile --base base.npy --metric l2 --element u8 --json

The command looks at up to 4,096 rows. Distances are Euclidean, between the vectors as they are
stored: for cosine, at unit length.

Indexes work well on vectors with a low intrinsic dimension, a high contrast and clusters. A
contrast near 1 means that all rows are about equally far apart. Code errors are shares of a
row's squared distance from the mean of all rows.";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The file of rows, in any format that `vicinal import` reads.
    #[arg(long, value_name = "FILE")]
    base: PathBuf,

    /// How vectors are compared.
    #[arg(long, value_parser = parse_metric, value_name = "l2|ip|cosine|hamming|jaccard")]
    metric: Metric,

    /// How the rows are stored.
    #[arg(long, value_parser = parse_element, default_value = "f32", value_name = "f32|f16|bf16|i8|u8|binary")]
    element: ElementType,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(args: &Args) -> Result<(), Failure> {
    let base = VectorFile::open(&args.base, Role::Rows, None)?.read()?;
    let vectors = stored(&args.base, &base, args.element, args.metric)?;
    drop(base);
    let found = profile(&vectors, &Cancel::never());
    let found = found.map_err(|stopped| Failure::new(stopped.to_string()))?;
    let dim = vectors.vector_type().dim();
    if args.json { output::json(&in_json(&found, dim)) } else { table(&found, dim) }
}

/// Rows of a file that are kept for its profile.
const SAMPLE_ROWS: u64 = 8_192;

/// What a part of a file's vectors tells about all.
#[derive(Clone, Copy, Debug)]
pub struct Sample {
    /// The rows of the file.
    pub rows: u64,
    /// The type that they are stored in.
    pub vector: VectorType,
    /// Their statistics.
    pub profile: VectorProfile,
}

impl Sample {
    /// Reads evenly spaced rows. Without an element type, they get that of an import.
    ///
    /// # Errors
    /// If the file has no such vectors.
    pub fn read(
        path: &Path,
        role: Role<'_>,
        element: Option<ElementType>,
        metric: Metric,
    ) -> Result<Self, Failure> {
        let mut file = VectorFile::open(path, role, None)?;
        let (rows, element) = (file.count()?, element.unwrap_or(file.element(metric)));
        let some =
            file.read_some(usize::MAX, &mut |row| row.is_multiple_of(rows.div_ceil(SAMPLE_ROWS)))?;
        let vectors = stored(path, &some, element, metric)?;
        let profile = profile(&vectors, &Cancel::never())
            .map_err(|stopped| Failure::new(stopped.to_string()))?;
        Ok(Self { rows, vector: vectors.vector_type(), profile })
    }
}

fn in_json(found: &VectorProfile, dim: usize) -> Value {
    let spread = |of: Spread| json!({"least": of.least, "mean": of.mean, "greatest": of.greatest});
    json!({
        "rows": found.rows,
        "dim": dim,
        "sampled": found.sampled,
        "duplicates": found.duplicates,
        "zeros": found.zeros,
        "norms": spread(found.norms),
        "deviations": spread(found.deviations),
        "correlation": found.correlation,
        "effective_dims": found.effective_dims,
        "intrinsic_dim": found.neighborhood.map(|near| near.intrinsic_dim),
        "contrast": found.neighborhood.map(|near| near.contrast),
        "clustering": found.neighborhood.map(|near| near.clustering),
        "code_errors": found.codes.map(|codes| json!({
            "sq8": codes.sq8,
            "sq4": codes.sq4,
            "rabitq1": codes.rabitq1,
            "rabitq4": codes.rabitq4,
        })),
    })
}

fn table(found: &VectorProfile, dim: usize) -> Result<(), Failure> {
    let percent = |part: f32| format!("{:.2} %", part * 100.0);
    let spread = |of: Spread| format!("{:.4}, from {:.4} to {:.4}", of.mean, of.least, of.greatest);
    let rows = output::count(u64::from(found.rows));
    let sampled = output::count(u64::from(found.sampled));
    let mut lines = vec![
        ("rows × dimensions", format!("{rows} × {dim}")),
        ("looked at", format!("{sampled} rows")),
        ("equal to an earlier one of these", percent(found.duplicates)),
        ("numbers that are zero", percent(found.zeros)),
        ("length", spread(found.norms)),
        ("deviation of a dimension", spread(found.deviations)),
        ("correlation of dimensions", format!("{:.3}", found.correlation)),
        ("effective dimensions", format!("{:.1}", found.effective_dims)),
    ];
    if let Some(near) = found.neighborhood {
        lines.extend([
            ("intrinsic dimension around a row", format!("{:.1}", near.intrinsic_dim)),
            ("contrast: all / nearest distance", format!("{:.2}", near.contrast)),
            ("clustering, 0.5 to 1", format!("{:.3}", near.clustering)),
        ]);
    }
    if let Some(codes) = found.codes {
        lines.extend([
            ("error of sq8", percent(codes.sq8)),
            ("error of sq4", percent(codes.sq4)),
            ("error of rabitq, 1 bit", percent(codes.rabitq1)),
            ("error of rabitq, 4 bits", percent(codes.rabitq4)),
        ]);
    }
    let mut grid = Grid::new(&[("vectors", Align::Left), ("", Align::Left)]);
    lines.into_iter().for_each(|(what, value)| grid.row([what.to_owned(), value]));
    grid.print()
}
