//! The table of the ways, and the queries that lost most.

use super::measures::{margin, mean, of_answer};
use super::queries::Labelled;
use serde_json::{Value, json};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Form, Grid};

/// The queries that are listed for a way.
const WORST: usize = 5;

/// The answers of one way in one collection.
#[derive(Default)]
pub(super) struct Run {
    pub(super) name: String,
    pub(super) answers: Vec<Vec<String>>,
    pub(super) millis: Vec<f64>,
}

impl Run {
    /// Each labelled query with its measures.
    fn measures<'a>(&self, queries: &'a [Labelled], k: usize) -> Vec<(&'a Labelled, [f64; 3])> {
        let labelled =
            queries.iter().zip(&self.answers).filter(|(query, _)| !query.relevant.is_empty());
        labelled.map(|(query, hits)| (query, of_answer(hits, &query.relevant, k))).collect()
    }

    /// Its figures, beside those of the run that it is compared with.
    fn figures(&self, base: Option<&Self>, queries: &[Labelled], k: usize) -> Value {
        let (own, mut millis) = (self.measures(queries, k), self.millis.clone());
        millis.sort_by(f64::total_cmp);
        let [ndcg, recall, mrr] =
            [0, 1, 2].map(|at| mean(&Vec::from_iter(own.iter().map(|(_, all)| all[at]))));
        let mut all = json!({
            "way": self.name, "queries": queries.len(), "k": k, "ndcg": ndcg, "recall": recall, "mrr": mrr,
            "median_ms": millis[millis.len() / 2],
        });
        let Some(base) = base else { return all };
        let shared = |(own, other): (&Vec<String>, &Vec<String>)| match own.len().max(other.len()) {
            0 => 1.0,
            count => own.iter().filter(|id| other.contains(id)).count() as f64 / count as f64,
        };
        let overlaps = Vec::from_iter(self.answers.iter().zip(&base.answers).map(shared));
        let gains = own
            .iter()
            .zip(base.measures(queries, k))
            .map(|((query, own), (_, base))| (*query, own[0] - base[0]));
        let mut gains = Vec::from_iter(gains);
        let differences = Vec::from_iter(gains.iter().map(|(_, gain)| *gain));
        if gains.is_empty() {
            gains.extend(
                queries.iter().zip(&overlaps).map(|(query, overlap)| (query, overlap - 1.0)),
            );
        }
        gains.sort_by(|a, b| a.1.total_cmp(&b.1));
        let lost = gains.iter().take(WORST).filter(|(_, gain)| *gain < 0.0);
        all["lost_most"] = lost.map(|(query, gain)| json!({ "line": query.line, "text": query.text, "difference": gain })).collect();
        (all["difference"], all["margin"]) =
            (json!(mean(&differences)), json!(margin(&differences)));
        all["overlap"] = json!(mean(&overlaps));
        all
    }
}

/// With `against`, the runs come in pairs. Otherwise all are compared with the first.
pub(super) fn print(
    runs: &[Run],
    queries: &[Labelled],
    k: usize,
    against: Option<&str>,
    form: Form,
) -> Result<(), Failure> {
    let figures = |(at, run): (usize, &Run)| {
        let base = if against.is_some() { at / 2 * 2 } else { 0 };
        let mut all = run.figures((at != base).then(|| &runs[base]), queries, k);
        against.filter(|_| at != base).into_iter().for_each(|other| all["against"] = json!(other));
        all
    };
    let all = Vec::from_iter(runs.iter().enumerate().map(figures));
    if all.iter().all(|of| of["recall"] == 0.0) {
        output::note(
            "no hit is among the relevant ones; if the labels are no ids, name their column by --group-by",
        );
    }
    if form == Form::Json {
        return all.iter().try_for_each(output::json);
    }
    let heads = [&*format!("nDCG@{k}"), "recall", "MRR", "difference", "same hits", "ms"]
        .map(|head: &str| head.to_owned());
    let mut grid = Grid::new(&Vec::from_iter(
        [("way", Align::Left)].into_iter().chain(heads.iter().map(|head| (&**head, Align::Right))),
    ));
    for of in &all {
        let cell = |key: &str, digits: usize| {
            of[key].as_f64().map_or(String::new(), |number| format!("{number:.digits$}"))
        };
        let margin =
            of["margin"].as_f64().map_or(String::new(), |margin| format!(" ± {margin:.3}"));
        let difference = of["difference"]
            .as_f64()
            .map_or(String::new(), |number| format!("{number:+.3}{margin}"));
        grid.row([
            name(of),
            cell("ndcg", 3),
            cell("recall", 3),
            cell("mrr", 3),
            difference,
            cell("overlap", 2),
            cell("median_ms", 2),
        ]);
    }
    grid.print()?;
    let base = if against.is_some() { "the line above" } else { &runs[0].name };
    output::line(format_args!(
        "\n{} queries. A difference is that of nDCG from {base}, with its 95 % interval.",
        queries.len()
    ))?;
    print_losses(&all, against)
}

/// Whoever takes the best way wants to know its price.
fn print_losses(all: &[Value], against: Option<&str>) -> Result<(), Failure> {
    let merit = |of: &&Value| {
        of["difference"]
            .as_f64()
            .map(|gain| if against.is_some() { -gain } else { gain })
            .or(of["overlap"].as_f64().map(|same| -same))
    };
    let chosen = all
        .iter()
        .filter(|of| merit(of).is_some())
        .max_by(|a, b| merit(a).unwrap_or(0.0).total_cmp(&merit(b).unwrap_or(0.0)));
    let Some((of, lost @ [_, ..])) =
        chosen.and_then(|of| Some((of, &of["lost_most"].as_array()?[..])))
    else {
        return Ok(());
    };
    let title = format!("queries that lost most by {}", name(of));
    let mut grid =
        Grid::new(&[("line", Align::Right), ("difference", Align::Right), (&title, Align::Left)]);
    for query in lost {
        let text = output::harmless(query["text"].as_str().unwrap_or_default()).into_owned();
        grid.row([
            query["line"].to_string(),
            format!("{:+.3}", query["difference"].as_f64().unwrap_or(0.0)),
            text,
        ]);
    }
    output::line("")?;
    grid.print()
}

fn name(figures: &Value) -> String {
    let way = figures["way"].as_str().unwrap_or_default();
    figures["against"].as_str().map_or_else(|| way.to_owned(), |other| format!("{way} in {other}"))
}
