//! Values that are read at the moment of a scrape.
//!
//! They do not go through the recorder. It would keep the series of a dropped collection, and its
//! counters take no fractions.

use crate::table::{self, Metric};
use metrics::{Key, Label};
use metrics_exporter_prometheus::LabelSet;
use metrics_exporter_prometheus::formatting::{
    write_help_line, write_metric_line, write_type_line,
};
use std::collections::BTreeMap;
use std::fmt::Display;

/// The labels of a sample, by name.
type Labels<'a> = &'a [(&'static str, &'a dyn Display)];

/// The samples of one scrape.
#[derive(Default)]
pub struct Scrape {
    families: BTreeMap<&'static str, Family>,
}

/// The samples of one metric.
struct Family {
    metric: &'static Metric,
    samples: Vec<Sample>,
}

/// One line. Those of a histogram have a suffix, and its buckets a bound.
struct Sample {
    key: Key,
    part: (Option<&'static str>, Option<String>),
    value: f64,
}

impl Scrape {
    /// Adds a sample.
    ///
    /// # Panics
    /// If the table of metrics lacks the name or one of the labels.
    pub fn add(&mut self, name: &'static str, labels: Labels<'_>, value: f64) {
        self.push(name, labels, (None, None), value);
    }

    /// Adds a histogram. `counts` has the values up to each of the `bounds`, and then those above.
    pub fn histogram(
        &mut self,
        name: &'static str,
        labels: Labels<'_>,
        (bounds, counts): (&[f64], &[u64]),
        sum: f64,
    ) {
        let (bounds, mut count) = (bounds.iter().map(f64::to_string).chain(["+Inf".to_owned()]), 0);
        for (bound, own) in bounds.zip(counts) {
            count += own;
            self.push(name, labels, (Some("bucket"), Some(bound)), count as f64);
        }
        self.push(name, labels, (Some("sum"), None), sum);
        self.push(name, labels, (Some("count"), None), count as f64);
    }

    fn push(
        &mut self,
        name: &'static str,
        labels: Labels<'_>,
        part: (Option<&'static str>, Option<String>),
        value: f64,
    ) {
        let new = || Family { metric: table::find(name), samples: Vec::new() };
        let Family { metric, samples } = self.families.entry(name).or_insert_with(new);
        let label = |(key, value): &(&'static str, &dyn Display)| {
            assert!(metric.labels().any(|known| known == *key), "{name} has no label {key}");
            Label::new(*key, value.to_string())
        };
        let key = Key::from_parts(name, labels.iter().map(label).collect::<Vec<_>>());
        samples.push(Sample { key, part, value });
    }

    /// Like [`add`](Self::add), for a whole number.
    pub fn count(&mut self, name: &'static str, labels: Labels<'_>, value: u64) {
        self.add(name, labels, value as f64);
    }

    /// Appends the samples in Prometheus' text form.
    pub fn write(&self, text: &mut String) {
        for (name, Family { metric, samples }) in &self.families {
            write_help_line(text, name, None, None, metric.help);
            write_type_line(text, name, None, None, metric.kind.name());
            for Sample { key, part: (suffix, bound), value } in samples {
                let labels = LabelSet::from_key_and_global(key, &Default::default());
                let bound = bound.as_ref().map(|bound| ("le", bound));
                write_metric_line(text, name, *suffix, &labels, bound, value, None);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn samples_of_a_metric_stand_together_under_its_help() {
        let (mut scrape, mut text) = (Scrape::default(), String::new());
        scrape.count("vicinal_memory_bytes", &[("component", &"a \"b\"")], 1 << 40);
        scrape.add("vicinal_process_cpu_seconds_total", &[], 0.25);
        scrape.count("vicinal_memory_bytes", &[("component", &"c")], 0);
        scrape.write(&mut text);
        let expected = [
            "# HELP vicinal_memory_bytes Accounted memory by component.",
            "# TYPE vicinal_memory_bytes gauge",
            r#"vicinal_memory_bytes{component="a \"b\""} 1099511627776"#,
            r#"vicinal_memory_bytes{component="c"} 0"#,
            "# HELP vicinal_process_cpu_seconds_total CPU time, user and system.",
            "# TYPE vicinal_process_cpu_seconds_total counter",
            "vicinal_process_cpu_seconds_total 0.25",
        ];
        assert_eq!(text.lines().collect::<Vec<_>>(), expected);
    }
}
