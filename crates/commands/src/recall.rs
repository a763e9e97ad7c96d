//! The recall that a server expects, in words.

use vicinal_client::proto::{ExpectedRecall, RecallGrounds};

/// Describes a server's expected recall in one clause.
pub(crate) fn told(recall: &ExpectedRecall) -> String {
    let ExpectedRecall { mean, at_least, queries, .. } = recall;
    let grounds = match recall.grounds() {
        RecallGrounds::Exact => return "recall 1: all rows that pass are compared".to_owned(),
        RecallGrounds::Queries => format!("estimated from {queries} real queries"),
        RecallGrounds::Rows => format!("estimated with {queries} stored rows as test queries"),
        RecallGrounds::Codes => "by the errors of codes".to_owned(),
        RecallGrounds::Nothing | RecallGrounds::Unspecified => {
            return format!(
                "expected recall about {mean:.2}, not measured on searches like this one"
            );
        }
    };
    format!("mean recall about {mean:.3}, at least {at_least:.3}, {grounds}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_recall_rests_on_is_told() {
        let check = |grounds: RecallGrounds, expected: &str| {
            let grounds = grounds.into();
            let recall = ExpectedRecall { mean: 0.97, at_least: 0.95, grounds, queries: 256 };
            assert!(told(&recall).ends_with(expected), "{}", told(&recall));
        };
        check(
            RecallGrounds::Rows,
            "at least 0.950, estimated with 256 stored rows as test queries",
        );
        check(RecallGrounds::Queries, "estimated from 256 real queries");
        check(RecallGrounds::Codes, "by the errors of codes");
        check(RecallGrounds::Nothing, "about 0.97, not measured on searches like this one");
        check(RecallGrounds::Exact, "recall 1: all rows that pass are compared");
    }
}
