//! Slows down an address that keeps sending wrong passwords.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv6Addr};
use std::time::{Duration, Instant};
use vicinal_types::limits;

/// Failures before the first wait.
const FREE_FAILURES: u32 = 10;

/// The longest wait. After this long without a failure or a wait, an address starts afresh.
const MINUTE: Duration = Duration::from_secs(60);

/// Failures by address. Counting by user would let a stranger lock that user out.
#[derive(Default)]
pub(crate) struct Throttle(HashMap<IpAddr, Failures>);

struct Failures {
    count: u32,
    next_try: Instant,
}

impl Throttle {
    /// Returns how long the address still has to wait.
    pub(crate) fn wait(&self, address: IpAddr, now: Instant) -> Option<Duration> {
        let wait = self.0.get(&network(address))?.next_try.saturating_duration_since(now);
        (!wait.is_zero()).then_some(wait)
    }

    /// Counts a wrong password. Each has cost a hash, so a pass over the table is cheap here.
    pub(crate) fn fail(&mut self, address: IpAddr, now: Instant) {
        self.0.retain(|_, failures| now < failures.next_try + MINUTE);
        if self.0.len() >= limits::SIGN_INS_KEPT {
            let oldest = self.0.values().map(|failures| failures.next_try).min();
            self.0.retain(|_, failures| Some(failures.next_try) != oldest);
        }
        let failures =
            self.0.entry(network(address)).or_insert(Failures { count: 0, next_try: now });
        failures.count = failures.count.saturating_add(1);
        let doublings = failures.count.checked_sub(FREE_FAILURES);
        let seconds = doublings.map_or(0, |doublings| 2_u64.saturating_pow(doublings));
        failures.next_try = now + Duration::from_secs(seconds).min(MINUTE);
    }
}

/// One IPv6 host usually has a whole /64.
fn network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into(),
        address @ IpAddr::V4(_) => address,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::{Clock as _, TestClock};

    #[test]
    fn waits_double_up_to_a_minute_and_end_after_a_quiet_one() {
        let (mut throttle, clock) = (Throttle::default(), TestClock::default());
        let mut fail = |address: &str| {
            let address = address.parse().expect("an address");
            throttle.fail(address, clock.now());
            let wait = throttle.wait(address, clock.now()).unwrap_or_default();
            clock.advance(wait);
            wait.as_secs()
        };
        let waits: Vec<_> = (1..=17).map(|host| fail(&format!("2001:db8::{host}"))).collect();
        assert_eq!(waits, [0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 2, 4, 8, 16, 32, 60, 60]);
        assert_eq!(fail("2001:db8:1::1"), 0, "another network");
        clock.advance(MINUTE);
        assert_eq!(fail("2001:db8::1"), 0);
    }
}
