//! A request's place in a trace, as W3C's header `traceparent` gives it.

use http::{HeaderMap, HeaderName};

const PARENT: HeaderName = HeaderName::from_static("traceparent");

/// The trace that a request belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trace {
    /// The caller's trace id, or one that was drawn.
    pub id: u128,
    /// The caller's span, if it named one.
    pub parent: Option<u64>,
    /// Whether the caller records the trace.
    pub is_sampled: bool,
    /// The request's id, from which its span ids are made.
    seed: u64,
}

impl Trace {
    /// Reads the header. A malformed one is ignored, as W3C asks.
    pub(crate) fn of(headers: &HeaderMap, request_id: u64) -> Self {
        let drawn = u128::from(mixed(!request_id)) << 64 | u128::from(request_id);
        let given = headers.get(PARENT).and_then(|text| parse(text.to_str().ok()?));
        let (id, parent, is_sampled) = given.unwrap_or((drawn, None, false));
        Self { id, parent, is_sampled, seed: request_id }
    }

    /// The id of one of the request's spans. The request's own has the number 0.
    pub fn span_id(&self, number: usize) -> u64 {
        mixed(self.seed.wrapping_add(number as u64)).max(1)
    }

    /// The header for a request that belongs to one of its spans.
    pub fn header(&self, number: usize) -> String {
        format!("00-{:032x}-{:016x}-0{}", self.id, self.span_id(number), u8::from(self.is_sampled))
    }

    /// Whether it falls into a share of all traces. Every server decides the same.
    pub(crate) fn is_within(&self, share: f64) -> bool {
        let low = self.id & u128::from(u64::MAX);
        share >= 1.0 || (low as f64) < share * 2_f64.powi(64)
    }
}

fn parse(text: &str) -> Option<(u128, Option<u64>, bool)> {
    let mut fields = text.trim().split('-');
    let mut next = |digits: usize| {
        let is_hex = |of: &&str| of.len() == digits && of.bytes().all(|it| it.is_ascii_hexdigit());
        u128::from_str_radix(fields.next().filter(is_hex)?, 16).ok()
    };
    let (version, id, parent, flags) = (next(2)?, next(32)?, next(16)?, next(2)?);
    let is_valid = version != 0xff && id != 0 && parent != 0;
    is_valid.then_some((id, u64::try_from(parent).ok(), flags & 1 == 1))
}

/// The mixer of splitmix64, which is a bijection.
pub(crate) fn mixed(mut number: u64) -> u64 {
    number = (number ^ (number >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    number = (number ^ (number >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    number ^ (number >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_well_formed_header_counts() {
        let good = "00-0000000000000000000000000000002A-0000000000000007-01";
        assert_eq!(parse(good), Some((42, Some(7), true)));
        assert_eq!(parse(&good.replace("-01", "-02")), Some((42, Some(7), false)));
        for (from, to) in [("2A", "00"), ("07", "00"), ("00-", "ff-"), ("-01", ""), ("2A", "+1")] {
            assert_eq!(parse(&good.replacen(from, to, 1)), None, "{from} {to}");
        }
    }

    #[test]
    fn a_share_of_the_drawn_traces_is_kept() {
        let traces = (0..10_000).map(|count| Trace::of(&HeaderMap::new(), mixed(count)));
        let kept = |share| traces.clone().filter(|trace| trace.is_within(share)).count();
        assert_eq!((kept(0.0), kept(1.0)), (0, 10_000));
        assert!((70..130).contains(&kept(0.01)), "{}", kept(0.01));
    }
}
