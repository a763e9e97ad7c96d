//! Parses index descriptions such as `HNSW,m=16,codes=sq8`.

use serde_json::{Map, Value};
use vicinal_planner::{Hardness, IndexForecast, SegmentFacts, weigh_indexes};
use vicinal_types::{IndexParams, IndexSpec};

/// The default seed for builds.
const SEED: u64 = 1;

/// Short names of parameters.
const SHORT: [(&str, &str); 4] =
    [("bits", "pq_bits"), ("subvectors", "pq_subvectors"), ("efc", "ef_construction"), ("M", "m")];

/// An index as it is named on the command line: a declaration and a seed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct NamedIndex {
    spec: IndexSpec,
    seed: u64,
}

impl NamedIndex {
    /// The indexes that are measured on a sample before this one is chosen.
    pub(super) fn to_measure(self, facts: &SegmentFacts<'_>) -> Option<[IndexParams; 4]> {
        Hardness::to_measure(facts, &self.spec)
    }

    /// The index that a segment with these facts would get.
    pub(super) fn resolve(self, facts: &SegmentFacts<'_>) -> Result<IndexForecast, String> {
        self.spec.check(facts.vector).map_err(|error| format!("--index {}: {error}", self.spec))?;
        let chosen = weigh_indexes(facts, &self.spec).forecasts[0];
        Ok(IndexForecast { params: chosen.params.with_seed(self.seed), ..chosen })
    }
}

/// Parses a kind and its parameters, which are named as in configs/collection.yaml.
pub(super) fn parse(text: &str) -> Result<NamedIndex, String> {
    let mut parts = text.split(',').map(str::trim);
    let kind = parts.next().unwrap_or_default().to_ascii_uppercase();
    let mut fields = Map::from_iter([("kind".to_owned(), Value::from(kind))]);
    let mut seed = SEED;
    for part in parts {
        let (key, value) =
            part.split_once('=').ok_or_else(|| format!("`{part}` is not KEY=VALUE"))?;
        let key = SHORT.iter().find(|(short, _)| *short == key).map_or(key, |(_, long)| long);
        let number = value.parse::<u64>();
        if key == "seed" {
            seed = number.map_err(|_| format!("`{value}` is not a number that seed can be"))?;
            continue;
        }
        let value = match (number, value.parse::<f64>()) {
            (Ok(number), _) => Value::from(number),
            (Err(_), Ok(number)) => Value::from(number),
            (Err(_), Err(_)) => Value::from(value.to_ascii_lowercase()),
        };
        fields.insert(key.to_owned(), value);
    }
    let spec = serde_json::from_value(Value::Object(fields)).map_err(|error| error.to_string())?;
    Ok(NamedIndex { spec, seed })
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_client::{ElementType, Metric, VectorType};

    fn resolved(text: &str) -> Result<String, String> {
        let vector = VectorType::new(8, ElementType::F32, Metric::L2).expect("a right type");
        parse(text)?.resolve(&SegmentFacts::new(100_000, vector)).map(|of| of.params.to_string())
    }

    #[test]
    fn indexes_are_read_with_their_parameters() {
        let check = |text: &str, expected: &str| {
            assert_eq!(resolved(text).as_deref(), Ok(expected), "{text}");
        };
        check("FLAT", "FLAT");
        check("hnsw,codes=none", "HNSW m=16 ef_construction=128");
        check("HNSW,codes=none,efc=64,m=32,seed=9", "HNSW m=32 ef_construction=64");
        check("HNSW,engine=hnsw_rs,m=8", "hnsw_rs HNSW m=8 ef_construction=128");
        check("AUTO,flat_below_rows=200000", "FLAT");
        let faiss = "faiss IVF_PQ lists=64 pq_subvectors=4 pq_bits=4";
        check("IVF_PQ,engine=faiss,lists=64,bits=4", faiss);
    }

    #[test]
    fn mistakes_are_named() {
        let check = |text: &str, expected: &str| {
            let reason = resolved(text).expect_err("wrong");
            assert!(reason.contains(expected), "{reason}");
        };
        check("IVF", "unknown variant `IVF`");
        check("HNSW,m", "`m` is not KEY=VALUE");
        check("HNSW,m=x", "invalid type: string \"x\", expected u32");
        check("HNSW,seed=x", "`x` is not a number");
        check("HNSW,links=3", "unknown field `links`");
        check("HNSW,codes=sq9", "unknown variant `sq9`");
        check("HNSW,m=1", "m 1 is not between 2 and 256");
        check("IVF_PQ,engine=hnsw_rs", "engine hnsw_rs has no kind IVF_PQ");
    }
}
