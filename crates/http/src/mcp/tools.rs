//! The table of the tools. Each is a short path with fewer keys, and with small answers.

use super::describing::describe;
use super::fitting::{Fit, fitted, shortened};
use super::inside::{Inside, ToolError};
use super::lenient::{Completed, as_type, complete, is_empty};
use crate::json::{KEYS_MAX, entries, is_null, items, raw, read, unknown};
use crate::openapi::{body_schema, inline_schemas};
use crate::reply::to_json;
use crate::short::{Route, Target};
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::sync::LazyLock;
use vicinal_types::Error;

/// The rows of an answer that asks for no number.
const ROWS: u32 = 10;

/// More rows would hardly fit into an answer.
const ROWS_MAX: u32 = 100;

/// The arguments that a tool needs, if it takes them.
const REQUIRED: [&str; 3] = ["collection", "ids", "rows"];

const FILTERS: &str = "A filter reads like SQL: `price < 10 and category in ['a', 'b']`, `title like '%rain%'`, \
`contains(tags, 'new')`, `created > now() - interval '7 days'`, `title ilike 'rain%'`, \
`geo_distance(lat, lon, 52.52, 13.40) < 500` in metres.";

const FORMULAS: &str = "A number to rank the rows found by, highest first. It reads `score` and columns: \
`score + 0.1 * ln(1 + stars)`, `score * decay(created, now(), interval '30 days')`. Write `-score` where lower is nearer.";

pub(super) struct Tool {
    pub(super) name: &'static str,
    about: &'static str,
    work: Work,
    /// The keys of the route that it takes.
    keys: &'static [&'static str],
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Work {
    List,
    Describe,
    Doctor,
    /// The route of the tool's name.
    Read,
    Write,
}

type Arguments = BTreeMap<String, Box<RawValue>>;

const SEARCH: &[&str] = &[
    "about",
    "text",
    "id",
    "like",
    "unlike",
    "key",
    "k",
    "columns",
    "filter",
    "parameters",
    "all_words",
    "syntax",
    "typos",
    "formula",
    "diverse",
    "vector_column",
    "text_index",
    "offset",
    "group_by",
    "group_size",
    "min_recall",
    "exact",
    "total",
    "facets",
    "count_groups",
    "order_by",
    "snippets",
    "rerank",
];

const TOOLS: [Tool; 12] = [
    Tool {
        name: "list_collections",
        about: "Lists the collections that you may read, with their numbers of rows.",
        work: Work::List,
        keys: &[],
    },
    Tool {
        name: "describe_collection",
        about: "Shows a collection's columns, their common values, how it can be searched, and an example filter.",
        work: Work::Describe,
        keys: &[],
    },
    Tool {
        name: "search",
        about: "Finds the rows that are nearest in meaning to a question (`about`), best match words (`text`), or are most like other rows (`id`, `like`). `text` can be combined with one of the others. describe_collection says in `search_by` which of them a collection takes.",
        work: Work::Read,
        keys: SEARCH,
    },
    Tool {
        name: "get",
        about: "Reads rows by their ids.",
        work: Work::Read,
        keys: &["ids", "key", "columns"],
    },
    Tool {
        name: "scroll",
        about: "Lists the rows that pass a filter, page by page, sorted if you like.",
        work: Work::Read,
        keys: &[
            "key",
            "filter",
            "parameters",
            "columns",
            "limit",
            "cursor",
            "order_by",
            "descending",
        ],
    },
    Tool {
        name: "count",
        about: "Counts the rows that pass a filter.",
        work: Work::Read,
        keys: &["key", "filter", "parameters"],
    },
    Tool {
        name: "aggregate",
        about: "Groups rows, and computes counts, minimums, maximums, sums and means.",
        work: Work::Read,
        keys: &["key", "figures", "group_by", "filter", "parameters", "order", "reversed", "limit"],
    },
    Tool {
        name: "tenants",
        about: "Lists the tenants of a collection with a shard key, and their numbers of rows.",
        work: Work::Read,
        keys: &["limit", "after"],
    },
    Tool {
        name: "explain",
        about: "Shows how a search is run. With `why`, it says why a row is found or not.",
        work: Work::Read,
        keys: &[
            "about",
            "text",
            "id",
            "like",
            "unlike",
            "key",
            "k",
            "filter",
            "parameters",
            "all_words",
            "syntax",
            "typos",
            "formula",
            "diverse",
            "vector_column",
            "text_index",
            "analyze",
            "why",
        ],
    },
    Tool {
        name: "doctor",
        about: "Says what is wrong or slow in the server, and what to do. It needs an admin's key.",
        work: Work::Doctor,
        keys: &[],
    },
    Tool {
        name: "upsert",
        about: "Adds rows, or replaces the whole rows of the same ids. Leave out `id` to add a new row: the answer has its id in `new_ids`. A row needs a value in each column that is not nullable and has no default. Leave out a vector column with `embedded_from`: the server makes its vector from that text.",
        work: Work::Write,
        keys: &["rows"],
    },
    Tool {
        name: "delete",
        about: "Deletes rows by their ids.",
        work: Work::Write,
        keys: &["ids", "key"],
    },
];

impl Tool {
    pub(super) fn all(has_writes: bool) -> impl Iterator<Item = &'static Self> {
        TOOLS.iter().filter(move |tool| has_writes || tool.work != Work::Write)
    }

    /// The keys that name where it works.
    fn places(&self) -> &'static [&'static str] {
        match self.work {
            Work::Doctor => &[],
            Work::List => &["database"],
            Work::Describe | Work::Read | Work::Write => &["collection", "database"],
        }
    }

    /// Its entry in `tools/list`.
    pub(super) fn described(&self) -> Value {
        let mut properties = Map::new();
        for &place in self.places() {
            let about = if place == "database" {
                "Default: `default`."
            } else {
                "A name from list_collections."
            };
            properties.insert(place.to_owned(), json!({ "type": "string", "description": about }));
        }
        if !self.keys.is_empty() {
            let mut body = body_schema(Route::named(self.name), &mut inline_schemas());
            let schema =
                |key: &&str| ((*key).to_owned(), for_agents(key, body["properties"][key].take()));
            properties.extend(self.keys.iter().map(schema));
        }
        let required = REQUIRED.into_iter().filter(|key| properties.contains_key(*key));
        let (required, writes) = (Value::from_iter(required), self.work == Work::Write);
        json!({
            "name": self.name,
            "description": self.about,
            "inputSchema": { "type": "object", "properties": properties, "required": required, "additionalProperties": false },
            "annotations": { "readOnlyHint": !writes, "destructiveHint": writes, "idempotentHint": self.name != "upsert", "openWorldHint": false },
        })
    }

    /// The text of the answer, or the failure.
    pub(super) async fn call(
        &self,
        given: Option<&RawValue>,
        inside: &Inside,
    ) -> Result<String, ToolError> {
        let (target, mut arguments) = self.arguments(given)?;
        let Completed { new_ids, documents } = match arguments.get_mut("rows") {
            Some(rows) => complete(rows, inside, &target).await?,
            None => Completed::default(),
        };
        let text = match self.work {
            Work::List => inside.ask("list", &target, Vec::new()).await?,
            Work::Doctor => inside.call("Admin.Findings").await?,
            Work::Describe => return Ok(fitted(Fit::whole(describe(inside, &target).await?))?),
            Work::Read | Work::Write => inside.ask(self.name, &target, to_json(&arguments)).await?,
        };
        // A write is done by now, even if its answer cannot be shown.
        let is_written = matches!(self.work, Work::Write);
        let unfit = move |message: String| {
            let error = Error::invalid(message);
            ToolError::from(if is_written { error.in_doubt() } else { error })
        };
        let mut fit = shortened(&text).map_err(unfit)?;
        if !new_ids.is_empty() {
            fit.add("new_ids", new_ids.into());
        }
        if !documents.is_empty() {
            let names = Vec::from_iter(documents).join("`, `");
            fit.add(
                "note",
                format!("texts that spell JSON were stored as documents in `{names}`").into(),
            );
        }
        // A page must end where its cursor goes on, so a long one is asked for again.
        while self.name == "scroll" && !fit.is_small() && fit.row_count() > 1 {
            let limit = fit.row_count() / 2;
            arguments.insert("limit".to_owned(), raw(&limit));
            fit = shortened(&inside.ask(self.name, &target, to_json(&arguments)).await?)?;
            fit.note(format!("only {limit} rows fit into an answer; `next` goes on after them"));
        }
        fitted(fit).map_err(unfit)
    }

    /// The type that `tools/list` names for an argument, unless it has several.
    fn type_of(&self, key: &str) -> &'static str {
        static ALL: LazyLock<BTreeMap<&str, Value>> =
            LazyLock::new(|| TOOLS.iter().map(|tool| (tool.name, tool.described())).collect());
        ALL[self.name]["inputSchema"]["properties"][key]["type"].as_str().unwrap_or_default()
    }

    fn arguments(&self, given: Option<&RawValue>) -> Result<(Target, Arguments), String> {
        let given = given.map(|all| entries(all, KEYS_MAX)).transpose()?.unwrap_or_default();
        let (mut target, mut arguments) = (Target::default(), Arguments::new());
        let known = [self.places(), self.keys].concat();
        for (key, value) in given.into_iter().filter(|(_, value)| !is_null(value)) {
            let placed = |reason| format!("{key}: {reason}");
            let typed = as_type(value, self.type_of(&key));
            let value = &*typed;
            let is_optional = self.work != Work::Write && !REQUIRED.contains(&key.as_ref());
            match key.as_ref() {
                other if !known.contains(&other) => return Err(unknown("argument", other, &known)),
                other if is_optional && is_empty(value) && other != "text" => {}
                "collection" => target.collection = read(value).map_err(placed)?,
                "database" => target.database = read(value).map_err(placed)?,
                // The search says when it may have no hits.
                "k" if read(value).is_ok_and(|count: u32| count == 0) => {
                    arguments.insert("k".to_owned(), typed.into_owned());
                }
                "k" | "limit" | "group_size"
                    if !read(value).is_ok_and(|count: u32| (1..=ROWS_MAX).contains(&count)) =>
                {
                    return Err(placed(format!("give an integer from 1 to {ROWS_MAX}")));
                }
                other => {
                    if other == "ids" {
                        items(value, ROWS_MAX as usize).map_err(placed)?;
                    }
                    arguments.insert(other.to_owned(), typed.into_owned());
                }
            }
        }
        if known.contains(&"collection") && target.collection.is_empty() {
            return Err("`collection` is missing; list_collections names them".to_owned());
        }
        let sought = ["about", "text", "id", "like"];
        // Alone, an empty text matches all rows, for `order_by` and `facets`.
        if sought.iter().filter(|key| arguments.contains_key(**key)).count() > 1 {
            arguments.retain(|key, value| key != "text" || !is_empty(value));
        }
        let mut asked = sought.iter().chain(&["total", "facets", "count_groups", "order_by"]);
        if known.contains(&"text") && !asked.any(|key| arguments.contains_key(*key)) {
            return Err(
                "give words as `text`, a question as `about`, or rows as `id` or `like`".to_owned()
            );
        }
        for (key, default) in [("limit", raw(&ROWS)), ("columns", raw(&["*"]))] {
            if known.contains(&key) {
                arguments.entry(key.to_owned()).or_insert(default);
            }
        }
        Ok((target, arguments))
    }
}

/// The schema of a key without what does not hold here, and without what some models' APIs refuse.
fn for_agents(key: &str, mut schema: Value) -> Value {
    let described = |mut schema: Value, about: &str| {
        schema["description"] = about.into();
        schema
    };
    let count = json!({ "type": "integer", "minimum": 1, "maximum": ROWS_MAX });
    match key {
        "facets" => described(
            json!({ "type": "array", "items": { "type": "string" } }),
            "Count all matches by these columns, paths such as `meta.brand`, or units such as `month(created)`. `min_max(price)` gives the least and the greatest value.",
        ),
        "k" => described(
            json!({ "type": "integer", "minimum": 0, "maximum": ROWS_MAX }),
            &format!(
                "How many to return. Default: {ROWS}. With `total` or `facets`, 0 gives only the counts."
            ),
        ),
        "limit" => described(count, &format!("How many to return. Default: {ROWS}.")),
        "filter" => described(json!({ "type": "string" }), FILTERS),
        "text" => {
            described(json!({ "type": "string" }), "Words to rank by. Plain words work best.")
        }
        "about" => described(
            json!({ "type": "string" }),
            "A question or a sentence, to find rows by their meaning.",
        ),
        "like" | "unlike" => described(
            json!({ "type": "array", "items": { "type": ["string", "integer"] } }),
            &format!("The ids of rows that the hits should be {key}. They are not among the hits."),
        ),
        "formula" => described(json!({ "type": "string" }), FORMULAS),
        "diverse" => described(
            json!({ "type": "number", "minimum": 0, "maximum": 1 }),
            "How much the hits should differ from each other. 0.5 avoids near duplicates.",
        ),
        "parameters" => {
            described(json!({ "type": "object" }), "The values of `{names}` in the filter.")
        }
        "rows" => described(
            json!({ "type": "array", "items": { "type": "object" } }),
            "Objects with the columns, and with `id` unless the server shall make one.",
        ),
        "columns" => {
            let names = json!({ "type": "array", "items": { "type": "string" } });
            described(names, "The columns to return. Default: all but the vectors.")
        }
        _ => {
            if let Some(Value::Array(kinds)) = schema.get_mut("type") {
                kinds.retain(|kind| kind != "null");
                if let [only] = &kinds[..] {
                    schema["type"] = only.clone();
                }
            }
            if let Some(keys) = schema.as_object_mut() {
                keys.retain(|key, _| key != "format" && key != "default");
            }
            schema
        }
    }
}
