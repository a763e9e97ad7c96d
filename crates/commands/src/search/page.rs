//! The total, the facets and the order of a search.

use serde_json::json;
use vicinal_client::{
    Collection, Facet, FacetCounts, FacetValue, Matches, OneTree, ScalarType, ScalarValue, Search,
    Value, proto, scalar_type,
};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::filter::FilterArgs;
use vicinal_terminal::output::{self, Align, Grid};

const PAGE: &str = "A page of results";

#[derive(Debug, clap::Args)]
pub(super) struct PageArgs {
    /// Count all matches.
    #[arg(long, help_heading = PAGE)]
    total: bool,

    /// Count the matches by a column or a JSON path, by `month(created)`, or by ranges as in `price:10,50`.
    /// `min_max(price)` gives the least and the greatest value. May be repeated.
    #[arg(long, value_name = "COLUMN[:BOUNDS]", value_parser = facet, help_heading = PAGE)]
    facet: Vec<Facet>,

    /// The most values of a facet. Default: 10.
    #[arg(long, value_name = "N", requires = "facet", help_heading = PAGE)]
    facet_limit: Option<u32>,

    /// Let the total and the facets count the groups of --group-by, and not rows.
    #[arg(long, requires = "group_by", help_heading = PAGE)]
    count_groups: bool,

    /// Order all matches by this key, such as price, -published or score. May be repeated. An empty --text then
    /// matches all rows.
    #[arg(long, value_name = "KEY", allow_hyphen_values = true, group = "parameterised", help_heading = PAGE)]
    pub(super) order_by: Vec<String>,
}

fn facet(text: &str) -> Result<Facet, String> {
    let (column, bounds) =
        text.split_once(':').map_or((text, None), |(column, bounds)| (column, Some(bounds)));
    let by = vicinal_forms::facet_column(column).map_err(|error| error.to_string())?;
    let bound = |text: &str| {
        let number =
            text.parse().map(ScalarValue::Int).or_else(|_| text.parse().map(ScalarValue::Float));
        number.unwrap_or_else(|_| ScalarValue::Text(text.to_owned()))
    };
    let bounds = bounds.into_iter().flat_map(|bounds| bounds.split(',')).map(str::trim).map(bound);
    let unit = proto::TimeUnit::try_from(by.time_unit).unwrap_or_default();
    let facet = Facet::new(by.column).time_unit(unit).ranges(bounds);
    Ok(if by.min_max { facet.min_max() } else { facet })
}

impl PageArgs {
    pub(super) fn add_to(
        &self,
        mut search: Search<OneTree>,
        filter: &FilterArgs,
    ) -> Result<Search<OneTree>, Failure> {
        search = if self.total { search.total() } else { search };
        search = if self.count_groups { search.count_groups() } else { search };
        search = self.facet.iter().fold(search, |search, facet| {
            search.facet(facet.clone().limit(self.facet_limit.unwrap_or(0)))
        });
        self.order_by
            .iter()
            .try_fold(search, |search, key| Ok(search.order_by(filter.expression(key)?)))
    }
}

/// Prints the counts behind the hits.
pub(super) async fn print(
    matches: &Matches,
    collection: &Collection,
    form: output::Form,
) -> Result<(), Failure> {
    let has_facets = !matches.facets.is_empty();
    let columns = if has_facets {
        collection.describe().await?.spec.unwrap_or_default().columns
    } else {
        Vec::new()
    };
    let is_time = |facet: &FacetCounts| {
        let scalar =
            columns.iter().find(|column| column.name == facet.column).and_then(scalar_type);
        scalar.is_some_and(|of| of.item().map_or(of, |item| item.scalar()) == ScalarType::Timestamp)
    };
    if form == output::Form::Json {
        let facets =
            Vec::from_iter(matches.facets.iter().map(|facet| facet_json(facet, is_time(facet))));
        return output::json(
            &json!({ "total": matches.total, "total_is_bounded": matches.is_bounded, "facets": facets }),
        );
    }
    let bounded =
        if matches.is_bounded { "; a vector matches only the rows within its depth" } else { "" };
    output::line(format_args!("\n{} matches{bounded}", output::count(matches.total)))?;
    for facet in &matches.facets {
        let cell = |value| output::cell(&typed(value, is_time(facet)));
        if let Some(ends) = facet.min_max() {
            let [least, greatest] = ends.map(cell);
            output::line(format_args!("\n{}: from {least} to {greatest}", facet.column))?;
            continue;
        }
        let mut grid = Grid::new(&[(&facet.column, Align::Left), ("matches", Align::Right)]);
        for of in &facet.values {
            let name = match of.range() {
                None => cell(of.value()),
                Some([Value::Null, upper]) => format!("below {}", cell(upper)),
                Some([lower, Value::Null]) => format!("from {}", cell(lower)),
                Some([lower, upper]) => format!("{} to {}", cell(lower), cell(upper)),
            };
            grid.row([name, output::count(of.rows)]);
        }
        output::line("")?;
        grid.print()?;
        if let more @ 1.. = facet.value_count.saturating_sub(facet.values.len() as u64) {
            output::line(format_args!("and {} more values", output::count(more)))?;
        }
    }
    Ok(())
}

fn facet_json(facet: &FacetCounts, is_time: bool) -> serde_json::Value {
    let value = |of: &FacetValue| match of.range() {
        Some(ends) => {
            json!({ "range": ends.map(|end| output::value_json(&typed(end, is_time))), "count": of.rows })
        }
        None => {
            json!({ "value": output::value_json(&typed(of.value(), is_time)), "count": of.rows })
        }
    };
    let mut counts = json!({ "column": facet.column, "values": Vec::from_iter(facet.values.iter().map(value)), "value_count": facet.value_count });
    for (key, end) in ["min", "max"].into_iter().zip(facet.min_max().into_iter().flatten()) {
        counts[key] = output::value_json(&typed(end, is_time));
    }
    counts
}

fn typed(value: Value<'_>, is_time: bool) -> Value<'_> {
    if let (Value::Int(micros), true) = (&value, is_time) {
        Value::Timestamp(*micros)
    } else {
        value
    }
}
