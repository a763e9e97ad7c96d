//! Flags and flag values that several commands share.

use crate::failure::Failure;
use vicinal_client::proto::CollectionSpec;
use vicinal_client::{Effort, ElementType, Metric};

/// How hard to try: at most one of the three.
#[derive(Clone, Copy, Debug, clap::Args)]
#[group(multiple = false)]
pub struct EffortArgs {
    /// Candidates that indexes keep.
    #[arg(long, value_name = "N")]
    pub effort: Option<u32>,

    /// Mean recall that the server chooses the effort for; if nothing is said, what the column declares, or 0.95.
    #[arg(long, value_name = "RECALL")]
    pub min_recall: Option<f32>,

    /// Compare with every row.
    #[arg(long)]
    pub exact: bool,
}

impl EffortArgs {
    /// What was named, if anything.
    pub fn effort(self) -> Option<Effort> {
        match (self.effort, self.min_recall) {
            (Some(effort), _) => Some(Effort::Candidates(effort as usize)),
            (None, Some(recall)) => Some(Effort::MinRecall(recall)),
            (None, None) => self.exact.then_some(Effort::Exact),
        }
    }
}

/// The vector column of that name, or the default if the name is empty.
pub fn vector_column<'a>(spec: &'a CollectionSpec, name: &str) -> Result<&'a str, Failure> {
    let found = match (name, &spec.vectors[..]) {
        ("", _) => vicinal_client::default_vector(spec),
        (name, columns) => columns.iter().find(|column| column.name == name),
    };
    found.map(|column| column.name.as_str()).ok_or_else(|| {
        let names: Vec<_> = spec.vectors.iter().map(|column| column.name.as_str()).collect();
        let (name, names) = (&spec.name, names.join("`, `"));
        Failure::new(format!("say --vector-column: collection `{name}` has `{names}`"))
    })
}

/// A metric by its name.
pub fn parse_metric(text: &str) -> Result<Metric, String> {
    let known =
        [Metric::L2, Metric::InnerProduct, Metric::Cosine, Metric::Hamming, Metric::Jaccard];
    let found = known.into_iter().find(|metric| metric.name() == text);
    found.ok_or_else(|| "it is l2, ip, cosine, hamming or jaccard".to_owned())
}

/// An element type that a file's numbers go into.
pub fn parse_element(text: &str) -> Result<ElementType, String> {
    let known = [
        ElementType::F32,
        ElementType::F16,
        ElementType::Bf16,
        ElementType::U8,
        ElementType::Binary,
    ];
    let found = known.into_iter().find(|element| element.name() == text);
    found.ok_or_else(|| "it is f32, f16, bf16, u8 or binary".to_owned())
}
