//! The continuous profiles of the last day, in memory.

use prost::Message as _;
use std::collections::VecDeque;
use vicinal_api::v1;
use vicinal_types::{Error, Result};

const AGE_US_MAX: u64 = 24 * 60 * 60 * 1_000_000;

/// Leaves 230 KB for each of a day's 144 profiles. If they are larger, the oldest go early.
const BYTES_MAX: usize = 32 << 20;

/// Profiles as encoded messages, which are several times smaller. The oldest comes first.
#[derive(Default)]
pub(super) struct Kept {
    profiles: VecDeque<(v1::ProfileSummary, Vec<u8>)>,
    last_id: u64,
}

impl Kept {
    pub(super) fn add(&mut self, mut profile: v1::SampledProfile) {
        self.last_id += 1;
        let summary = profile.summary.get_or_insert_default();
        summary.id = self.last_id;
        let summary = *summary;
        self.profiles.retain(|(old, _)| summary.ended_us.saturating_sub(old.ended_us) < AGE_US_MAX);
        self.profiles.push_back((summary, profile.encode_to_vec()));
        while self.bytes() > BYTES_MAX {
            self.profiles.pop_front();
        }
    }

    pub(super) fn bytes(&self) -> usize {
        self.profiles.iter().map(|(_, encoded)| encoded.len()).sum()
    }

    pub(super) fn list(&self) -> Vec<v1::ProfileSummary> {
        self.profiles.iter().map(|(summary, _)| *summary).collect()
    }

    pub(super) fn get(&self, id: u64) -> Result<v1::SampledProfile> {
        let found = self.profiles.iter().find(|(summary, _)| summary.id == id);
        let (_, encoded) = found.ok_or_else(|| {
            Error::not_found(format!(
                "this node keeps no profile {id}; `vicinal profile list` shows those that it has"
            ))
        })?;
        Ok(v1::SampledProfile::decode(&encoded[..]).expect("add() has encoded it"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Adds profiles of a size every ten minutes, and checks the first and last that stay.
    fn check(count: u64, bytes: usize, expected: std::ops::RangeInclusive<u64>) {
        let mut kept = Kept::default();
        for at in 0..count {
            let summary = v1::ProfileSummary { ended_us: at * 600_000_000, ..Default::default() };
            let (summary, pprof) = (Some(summary), vec![7; bytes]);
            kept.add(v1::SampledProfile { summary, pprof, ..Default::default() });
        }
        let ids: Vec<_> = kept.list().iter().map(|summary| summary.id).collect();
        assert_eq!(ids, Vec::from_iter(expected.clone()));
        assert_eq!(kept.get(*expected.start()).expect("it is listed").pprof.len(), bytes);
        assert!(kept.get(expected.start() - 1).is_err());
    }

    #[test]
    fn profiles_stay_for_a_day_and_within_their_bytes() {
        check(150, 10, 7..=150);
        check(5, 10 << 20, 3..=5);
    }
}
