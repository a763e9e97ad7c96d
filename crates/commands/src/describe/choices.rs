//! How the indexes of vector columns were chosen.

use serde_json::{Value, json};
use vicinal_client::proto::{
    DescribeCollectionResponse, IndexForecast, QueryMix, SegmentIndex, VectorProfile,
};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

/// Indexes shown per segment, including the chosen one. --json has all of them.
const SHOWN: usize = 4;

pub(super) fn forecast_json(forecast: &IndexForecast) -> Value {
    json!({
        "index": forecast.index,
        "effort": forecast.effort,
        "recall": forecast.recall,
        "latency_us": forecast.latency_us,
        "searches_per_s": forecast.searches_per_s,
        "memory_bytes": forecast.memory_bytes,
        "build_ms": forecast.build_ms,
    })
}

pub(super) fn profile_json(profile: &VectorProfile) -> Value {
    json!({
        "sampled": profile.sampled,
        "duplicates": profile.duplicates,
        "zeros": profile.zeros,
        "norm": profile.norm,
        "correlation": profile.correlation,
        "effective_dims": profile.effective_dims,
        "intrinsic_dim": profile.intrinsic_dim,
        "contrast": profile.contrast,
        "clustering": profile.clustering,
        "code_errors": profile.code_errors.as_ref().map(|errors| json!({
            "sq8": errors.sq8,
            "sq4": errors.sq4,
            "rabitq1": errors.rabitq1,
            "rabitq4": errors.rabitq4,
        })),
    })
}

pub(super) fn queries_json(queries: &QueryMix) -> Value {
    json!({
        "searches": queries.searches,
        "filtered": queries.filtered,
        "k": queries.k,
        "min_recall": queries.min_recall,
        "rows_written": queries.rows_written,
        "rows_replaced": queries.rows_replaced,
    })
}

/// Prints the query mix, the vector profiles and the forecasts by which indexes were chosen.
pub(super) fn print(described: &DescribeCollectionResponse) -> Result<(), Failure> {
    let indexes = described.segments.iter().flat_map(|segment| {
        let name = format!("{}.{}", segment.shard, segment.segment);
        segment.indexes.iter().map(move |index| (name.clone(), index))
    });
    let weighed: Vec<_> = indexes.filter(|(_, index)| !index.forecasts.is_empty()).collect();
    if weighed.is_empty() {
        return Ok(());
    }
    if let Some(queries) = described.queries.as_ref().filter(|queries| queries.searches > 0) {
        output::line("")?;
        output::labelled(
            "asked for  ",
            format_args!(
                "{} searches, {:.0} % with a filter, k {:.0}, recall {:.2}; {} rows written, {} replaced",
                output::count(queries.searches),
                queries.filtered * 100.0,
                queries.k,
                queries.min_recall,
                output::count(queries.rows_written),
                output::count(queries.rows_replaced),
            ),
        )?;
    }
    output::line("")?;
    print_profiles(&weighed)?;
    output::line("")?;
    print_forecasts(&weighed)
}

fn print_profiles(weighed: &[(String, &SegmentIndex)]) -> Result<(), Failure> {
    let numbers = ["intrinsic dim", "contrast", "clustering", "effective dims", "duplicates"];
    let texts = [("segment", Align::Right), ("column", Align::Left)];
    let columns: Vec<_> =
        texts.into_iter().chain(numbers.map(|name| (name, Align::Right))).collect();
    let mut grid = Grid::new(&columns).whole(&["column"]);
    for (segment, index) in weighed {
        let Some(profile) = &index.profile else { continue };
        grid.row([
            segment.clone(),
            index.column.clone(),
            format!("{:.1}", profile.intrinsic_dim),
            format!("{:.2}", profile.contrast),
            format!("{:.2}", profile.clustering),
            format!("{:.0}", profile.effective_dims),
            format!("{:.1} %", profile.duplicates * 100.0),
        ]);
    }
    grid.print()
}

fn print_forecasts(weighed: &[(String, &SegmentIndex)]) -> Result<(), Failure> {
    let mut grid = Grid::new(&[
        ("segment", Align::Right),
        ("column", Align::Left),
        ("chosen, then next best", Align::Left),
        ("effort", Align::Right),
        ("recall", Align::Right),
        ("latency", Align::Right),
        ("searches/s", Align::Right),
        ("memory", Align::Right),
        ("build", Align::Right),
    ])
    .whole(&["chosen, then next best"]);
    for (segment, index) in weighed {
        for (place, forecast) in index.forecasts.iter().take(SHOWN).enumerate() {
            let once = |text: &str| if place == 0 { text.to_owned() } else { String::new() };
            grid.row([
                once(segment),
                once(&index.column),
                forecast.index.clone(),
                output::count(forecast.effort.into()),
                format!("{:.2}", forecast.recall),
                format!("{:.0} µs", forecast.latency_us),
                output::count(forecast.searches_per_s),
                output::bytes(forecast.memory_bytes),
                format!("{:.1} s", forecast.build_ms as f64 / 1e3),
            ]);
        }
    }
    grid.print()
}
