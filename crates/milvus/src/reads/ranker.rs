//! Joins the hits of several searches, with the scores that Milvus gives them.
//!
//! Our own fusion lacks weights of raw scores, inner radiuses and Milvus' scores of groups, and takes
//! fewer searches. So each search is answered by itself, and the sums are made here, in `f32` as there.

use super::find::Found;
use super::groups::Groups;
use super::options::Window;
use super::rows::{IDS, Key};
use super::sub_search::Scale;
use super::walk::Hits;
use crate::failure::{Failure, Outcome};
use crate::pairs;
use crate::proto::common::KeyValuePair;
use crate::proto::schema::{FunctionScore, FunctionType};
use serde_json::Value as Json;
use std::collections::HashMap;
use std::f32::consts::PI;

const RRF_K: f32 = 60.0;

/// The constant of RRF is below this.
const RRF_K_END: f32 = 16_384.0;

pub(super) struct Ranker {
    method: Method,
    /// Of each search.
    scales: Vec<Scale>,
    pub(super) window: Window,
    scorer: Scorer,
    /// The place of the shard key among the columns. Tenants may have the same ids.
    pub(super) tenant: Option<usize>,
    /// If it is known that it reads only the first columns: how many.
    pub(super) column_count: Option<usize>,
}

enum Method {
    Rrf(f32),
    Weighted { weights: Vec<f32>, is_normed: bool },
}

/// How the rows of a group give its score.
#[derive(Clone, Copy)]
enum Scorer {
    Best,
    Sum,
    Mean,
}

/// A row with its sum.
struct Ranked {
    name: (Key, Key),
    score: f32,
    /// Its place among the hits of all searches.
    hit: usize,
}

impl Ranker {
    /// Reads the ranker from a function, or else from `strategy` and `params`.
    pub(super) fn new(
        function: Option<&FunctionScore>,
        params: &[KeyValuePair],
        scales: Vec<Scale>,
        window: Window,
    ) -> Outcome<Self> {
        let method = match function.map_or(&[][..], |score| &score.functions) {
            [] => Method::of_strategy(params)?,
            [function] if function.r#type() != FunctionType::Rerank => {
                return Err(Failure::invalid(format!("{} is not rerank function", function.name)));
            }
            [function] => {
                let get = |key| pairs::get(&function.params, key).map(str::to_owned);
                Method::new(&get("reranker").unwrap_or_default().to_ascii_lowercase(), get)?
            }
            [..] => return Err(Failure::unimplemented("several rankers in one search")),
        };
        if let Method::Weighted { weights, .. } = &method
            && weights.len() != scales.len()
        {
            return Err(Failure::invalid(format!(
                "the length of weights param mismatch with ann search requests: {} for {}",
                weights.len(),
                scales.len()
            )));
        }
        let scorer = match pairs::get(params, "rank_group_scorer").unwrap_or_default() {
            "" | "max" => Scorer::Best,
            "sum" => Scorer::Sum,
            "avg" => Scorer::Mean,
            other => {
                return Err(Failure::invalid(format!(
                    "input group scorer type: {other} is not supported"
                )));
            }
        };
        Ok(Self { method, scales, window, scorer, tenant: None, column_count: None })
    }

    /// Joins the answers of the searches, which have the same number of queries.
    pub(super) fn rank(&self, answers: Vec<Found>, groups: Option<&Groups>) -> Outcome<Found> {
        let (mut all, mut starts, mut counts) = (Hits::default(), Vec::new(), Vec::new());
        for answer in answers {
            starts.push(all.scores.len());
            counts.push(answer.counts);
            all.append(answer.hits)?;
        }
        let (mut found, mut picked, mut scores) = (Found::default(), Vec::new(), Vec::new());
        for query in 0..counts[0].len() {
            let (mut places, mut ranked) = (HashMap::new(), Vec::new());
            for (search, (start, counts)) in starts.iter_mut().zip(&counts).enumerate() {
                for (rank, hit) in (*start..*start + counts[query]).enumerate() {
                    let tenant = self.tenant.map_or(Key::Null, |place| all.rows.key(place, hit));
                    let name = (all.rows.key(IDS, hit), tenant);
                    let at = *places.entry(name.clone()).or_insert(ranked.len());
                    if at == ranked.len() {
                        ranked.push(Ranked { name, score: 0.0, hit });
                    }
                    ranked[at].score += self.share(search, rank + 1, all.scores[hit]);
                }
                *start += counts[query];
            }
            ranked.sort_by(|a, b| {
                self.merit(b.score)
                    .total_cmp(&self.merit(a.score))
                    .then_with(|| a.name.cmp(&b.name))
            });
            let ranked = match groups {
                Some(groups) => self.grouped(ranked, groups, &all)?,
                None => self.cut(ranked).collect(),
            };
            found.counts.push(ranked.len());
            picked.extend(ranked.iter().map(|row| row.hit));
            scores.extend(ranked.iter().map(|row| row.score));
        }
        found.hits = Hits { scores, ..all.pick(&picked) };
        Ok(found)
    }

    /// What a hit of one search adds to the score of its row.
    fn share(&self, search: usize, rank: usize, score: f32) -> f32 {
        let (weights, is_normed) = match &self.method {
            Method::Rrf(k) => return 1.0 / (k + rank as f32),
            Method::Weighted { weights, is_normed } => (weights, *is_normed),
        };
        weights[search]
            * match self.scales[search] {
                Scale::Distance if !self.is_of_distances() => 1.0 - 2.0 * score.atan() / PI,
                Scale::Cosine if is_normed => (1.0 + score) / 2.0,
                Scale::Product if is_normed => 0.5 + score.atan() / PI,
                Scale::Words if is_normed => 2.0 * score.atan() / PI,
                Scale::Distance | Scale::Cosine | Scale::Product | Scale::Words => score,
            }
    }

    /// Whether the sums are of raw distances, so that the least is the best.
    fn is_of_distances(&self) -> bool {
        matches!(self.method, Method::Weighted { is_normed: false, .. })
            && self.scales.iter().all(|scale| *scale == Scale::Distance)
    }

    fn merit(&self, score: f32) -> f32 {
        if self.is_of_distances() { -score } else { score }
    }

    fn cut<T>(&self, all: Vec<T>) -> impl Iterator<Item = T> {
        all.into_iter().skip(self.window.offset as usize).take(self.window.limit as usize)
    }

    /// The best rows of the best groups. Among equal groups, the larger comes first.
    fn grouped(&self, ranked: Vec<Ranked>, by: &Groups, all: &Hits) -> Outcome<Vec<Ranked>> {
        let (mut places, mut groups) = (HashMap::new(), Vec::<Vec<Ranked>>::new());
        for row in ranked {
            let at = *places.entry(by.key(&all.rows, row.hit)?).or_insert(groups.len());
            match groups.get_mut(at) {
                Some(group) if group.len() < by.size as usize => group.push(row),
                Some(_) => {}
                None => groups.push(vec![row]),
            }
        }
        let merit = |group: &[Ranked]| {
            let sum = || group.iter().map(|row| row.score).sum::<f32>();
            self.merit(match self.scorer {
                Scorer::Best => group[0].score,
                Scorer::Sum => sum(),
                Scorer::Mean => sum() / group.len() as f32,
            })
        };
        groups.sort_by(|a, b| {
            merit(b)
                .total_cmp(&merit(a))
                .then(b.len().cmp(&a.len()))
                .then_with(|| a[0].name.cmp(&b[0].name))
        });
        Ok(self.cut(groups).flatten().collect())
    }
}

impl Method {
    fn of_strategy(params: &[KeyValuePair]) -> Outcome<Self> {
        let Some(name) = pairs::get(params, "strategy") else { return Ok(Self::Rrf(RRF_K)) };
        let json = pairs::get(params, "params")
            .ok_or_else(|| Failure::invalid("params not found in rank_params"))?;
        let json = vicinal_types::parse_json(json).map_err(|error| {
            Failure::invalid(format!("Parse rerank params failed, err: {error}"))
        })?;
        Self::new(name, |key| json.get(key).map(Json::to_string))
    }

    fn new(name: &str, get: impl Fn(&'static str) -> Option<String>) -> Outcome<Self> {
        match name {
            "rrf" => match get("k").map_or(Ok(RRF_K), |k| k.parse()) {
                Ok(k) if k > 0.0 && k < RRF_K_END => Ok(Self::Rrf(k)),
                Ok(_) => Err(Failure::invalid(format!(
                    "The rank params k should be in range (0, {RRF_K_END})"
                ))),
                Err(_) => Err(Failure::invalid("The type of rank param k should be float")),
            },
            "weighted" => {
                let weights =
                    get("weights").ok_or_else(|| Failure::invalid("weights not found"))?;
                let weights: Vec<f32> = serde_json::from_str(&weights).map_err(|_| {
                    Failure::invalid("The weights param should be an array of numbers")
                })?;
                if weights.iter().any(|weight| !(0.0..=1.0).contains(weight)) {
                    return Err(Failure::invalid("rank param weight should be in range [0, 1]"));
                }
                let is_normed = get("norm_score").map_or(Some(false), |text| pairs::flag(&text));
                let is_normed = is_normed
                    .ok_or_else(|| Failure::invalid("norm_score must be true or false"))?;
                Ok(Self::Weighted { weights, is_normed })
            }
            "decay" | "boost" | "model" => {
                Err(Failure::unimplemented(format!("the ranker {name}")))
            }
            _ => Err(Failure::invalid(format!(
                "unsupported rank type {name}; there are rrf and weighted"
            ))),
        }
    }
}
