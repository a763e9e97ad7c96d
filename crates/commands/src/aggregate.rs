//! `vicinal aggregate`.

use crate::reading::{ReadArgs, print_missing};
use serde_json::{Map, Value as Json};
use vicinal_client::proto::{CollectionSpec, Function, GroupOrder, TimeUnit};
use vicinal_client::{ArrayItem, Groups, ScalarType, Value, scalar_type};
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::filter::FilterArgs;
use vicinal_terminal::output::{self, Align, Grid};
use vicinal_terminal::tenant::KeyArgs;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal aggregate -c words --by category                      facets: how many rows of each value
  vicinal aggregate -c words --by category --figures avg:relations,max:relations
  vicinal aggregate -c words --figures min:price,sum:price --json
  vicinal aggregate -c logs --by at:day,level --order key -n 31";

/// The arguments of `vicinal aggregate`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    target: Target,

    /// Columns to group by: bools, integers, timestamps, strings or arrays of those types, or paths such as
    /// meta.brand. A row
    /// with an array counts once per distinct item. For timestamps, UNIT may be second, minute,
    /// hour, day, week, month, quarter or year. Default: one group of all rows.
    #[arg(long, value_delimiter = ',', value_name = "COLUMN[:UNIT]", value_parser = key)]
    by: Vec<Key>,

    /// Aggregates to compute for each group: count, min, max, sum or avg of a column.
    #[arg(long, value_delimiter = ',', value_name = "FUNCTION:COLUMN", value_parser = figure)]
    figures: Vec<Figure>,

    /// Sort groups by row count (largest first) or by key (smallest first).
    #[arg(long, value_enum, ignore_case = true, default_value_t = Order::Count, value_name = "count|key", hide_possible_values = true)]
    order: Order,

    /// Reverse that order: the fewest rows first, or the greatest key.
    #[arg(long)]
    reversed: bool,

    /// Number of groups to show.
    #[arg(short = 'n', long, default_value_t = 20, value_name = "N")]
    limit: u32,

    #[command(flatten)]
    key: KeyArgs,

    #[command(flatten)]
    filter: FilterArgs,

    #[command(flatten)]
    read: ReadArgs,

    /// Print JSON, one line per group.
    #[arg(long)]
    json: bool,
}

/// A column that rows are grouped by.
#[derive(Clone, Debug)]
struct Key {
    column: String,
    unit: TimeUnit,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Order {
    Count,
    Key,
}

/// A function of a column.
#[derive(Clone, Debug)]
struct Figure {
    /// `avg(price)`
    title: String,
    function: Function,
    column: String,
}

fn figure(text: &str) -> Result<Figure, String> {
    let wrong =
        || format!("{text:?} is not of the form FUNCTION:COLUMN, with count, min, max, sum or avg");
    let (name, column) = text.split_once(':').ok_or_else(wrong)?;
    let (name, column) = (name.trim().to_ascii_lowercase(), column.trim());
    let function = match name.as_str() {
        "count" => Function::Count,
        "min" => Function::Min,
        "max" => Function::Max,
        "sum" => Function::Sum,
        "avg" => Function::Avg,
        _ => return Err(wrong()),
    };
    Ok(Figure { title: format!("{name}({column})"), function, column: column.to_owned() })
}

fn key(text: &str) -> Result<Key, String> {
    let text = text.trim();
    let Some((column, unit)) = text.split_once(':') else {
        return Ok(Key { column: text.to_owned(), unit: TimeUnit::Unspecified });
    };
    let unit = match unit.trim().to_ascii_lowercase().as_str() {
        "second" => TimeUnit::Second,
        "minute" => TimeUnit::Minute,
        "hour" => TimeUnit::Hour,
        "day" => TimeUnit::Day,
        "week" => TimeUnit::Week,
        "month" => TimeUnit::Month,
        "quarter" => TimeUnit::Quarter,
        "year" => TimeUnit::Year,
        _ => return Err(format!("{unit:?} is no unit of time; use second to year")),
    };
    Ok(Key { column: column.to_owned(), unit })
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    block_on(async {
        let collection = args.read.connect(&args.target).await?;
        let order = match args.order {
            Order::Count => GroupOrder::Count,
            Order::Key => GroupOrder::Key,
        };
        let asked = collection.aggregate().order(order).limit(args.limit);
        let asked = if args.reversed { asked.reversed() } else { asked };
        let mut asked = asked.options(args.read.options());
        for Key { column, unit } in &args.by {
            asked = asked.group_by_time(column, *unit);
        }
        for figure in &args.figures {
            asked = asked.figure(figure.function, &figure.column);
        }
        if let Some(filter) = args.filter.within(args.key.ask(&collection).await?.as_ref())? {
            asked = asked.filter(filter);
        }
        let found = asked.send().await?;
        if args.json {
            print_json(args, &found)?
        } else {
            let spec = collection.describe().await?.spec.unwrap_or_default();
            print_table(args, &found, &spec)?
        }
        print_missing(&found.missing_rows, args.json.into())
    })
}

fn print_json(args: &Args, found: &Groups) -> Result<(), Failure> {
    for group in &found.groups {
        let mut line = Map::new();
        for (by, key) in args.by.iter().zip(group.keys()) {
            line.insert(by.column.clone(), output::value_json(&key));
        }
        line.insert("rows".into(), group.rows.into());
        for (figure, value) in args.figures.iter().zip(group.values()) {
            line.insert(figure.title.clone(), output::value_json(&value));
        }
        output::json(&Json::Object(line))?;
    }
    Ok(())
}

fn print_table(args: &Args, found: &Groups, spec: &CollectionSpec) -> Result<(), Failure> {
    let holds_times = |name: &str| {
        let column = spec.columns.iter().find(|column| column.name == name);
        matches!(
            column.and_then(scalar_type),
            Some(ScalarType::Timestamp | ScalarType::Array(ArrayItem::Timestamp))
        )
    };
    // Timestamps in keys and aggregates arrive as plain numbers.
    let cell = |value: &Value<'_>, is_time: bool| {
        let micros = if let Value::Int(micros) = value { is_time.then_some(*micros) } else { None };
        micros.map_or_else(|| output::cell(value), |at| output::cell(&Value::Timestamp(at)))
    };
    let keys_are_times: Vec<_> = args.by.iter().map(|by| holds_times(&by.column)).collect();
    let is_time = |figure: &Figure| {
        matches!(figure.function, Function::Min | Function::Max) && holds_times(&figure.column)
    };
    let figures_are_times: Vec<_> = args.figures.iter().map(is_time).collect();
    let keys = args.by.iter().map(|by| (by.column.as_str(), Align::Left));
    let figures = args.figures.iter().map(|figure| (figure.title.as_str(), Align::Right));
    let columns: Vec<_> = keys.chain([("rows", Align::Right)]).chain(figures).collect();
    let mut grid = Grid::new(&columns);
    for group in &found.groups {
        let keys = group.keys().zip(&keys_are_times).map(|(key, is_time)| cell(&key, *is_time));
        let cells = keys.chain([output::count(group.rows)]);
        let figures = group.values().zip(&figures_are_times);
        grid.row(cells.chain(figures.map(|(value, is_time)| cell(&value, *is_time))));
    }
    grid.print()?;
    let left = found.group_count.saturating_sub(found.groups.len() as u64);
    if left > 0 {
        output::note(format!("and {} more groups; -n shows more", output::count(left)));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_a_column_and_perhaps_a_unit_of_time() {
        let Key { column, unit } = key("at:week").expect("a key");
        assert_eq!((column.as_str(), unit), ("at", TimeUnit::Week));
        assert_eq!(key("level").expect("a key").unit, TimeUnit::Unspecified);
        assert!(key("at:fortnight").is_err_and(|error| error.contains("no unit of time")));
    }

    #[test]
    fn a_figure_is_a_function_of_a_column() {
        let Figure { function, column, .. } = figure("avg:price").expect("a figure");
        assert_eq!((function, column.as_str()), (Function::Avg, "price"));
        for wrong in ["price", "mean:price", "avg(price)", ""] {
            assert!(figure(wrong).is_err_and(|error| error.contains("FUNCTION:COLUMN")), "{wrong}");
        }
    }
}
