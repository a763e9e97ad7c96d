//! How the values of scalar columns are spread.

use serde_json::{Value, json};
use vicinal_client::proto::{DescribeCollectionResponse, ValueSpread};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

pub(super) fn spread_json(spread: &ValueSpread) -> Value {
    let common = spread.common.iter().map(|of| json!([of.value, of.rows]));
    json!({
        "nulls": spread.nulls,
        "quarters": spread.quarters,
        "common": common.collect::<Vec<_>>(),
    })
}

/// Prints the value distributions of the largest segment. --json also has the other segments.
pub(super) fn print(described: &DescribeCollectionResponse) -> Result<(), Failure> {
    let largest = described.segments.iter().max_by_key(|segment| segment.rows);
    let spreads = largest.into_iter().flat_map(|segment| {
        let name = format!("{}.{}", segment.shard, segment.segment);
        segment
            .indexes
            .iter()
            .filter_map(move |index| Some((name.clone(), index, index.spread.as_ref()?)))
    });
    let mut spreads = spreads.peekable();
    if spreads.peek().is_none() {
        return Ok(());
    }
    output::line("")?;
    let mut grid = Grid::new(&[
        ("segment", Align::Right),
        ("column", Align::Left),
        ("nulls", Align::Right),
        ("least", Align::Left),
        ("median", Align::Left),
        ("greatest", Align::Left),
        ("most common", Align::Left),
    ])
    .whole(&["column"]);
    for (segment, index, spread) in spreads {
        let quarter = |at: usize| spread.quarters.get(at).cloned().unwrap_or_default();
        let common =
            spread.common.iter().map(|of| format!("{} ({})", of.value, output::count(of.rows)));
        grid.row([
            segment,
            index.column.clone(),
            output::count(spread.nulls),
            quarter(0),
            quarter(2),
            quarter(4),
            common.collect::<Vec<_>>().join(", "),
        ]);
    }
    grid.print()
}
