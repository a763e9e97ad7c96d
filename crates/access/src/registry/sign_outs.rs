//! The cookies that were signed out before their end.
//!
//! A cookie is known by its holder and its end, which is in microseconds. A holder's note lists such
//! ends, ascending. The first one also stands for all before it, so the list can be bounded.

use super::notes::SIGN_OUTS;
use super::{Registry, Topic};
use crate::cookie::Cookie;
use vicinal_types::Result;

/// The sign-outs of one holder that are told apart. One more also ends its oldest sessions.
const SIGN_OUTS_MAX: usize = 64;

impl Registry {
    /// Ends a cookie that was checked, and forgets those that have ended by themselves.
    ///
    /// # Errors
    /// `Exhausted` if there are too many notes.
    pub fn sign_out(&mut self, cookie: &str, now_us: u64) -> Result<()> {
        let Some(cookie) = Cookie::parse(cookie) else { return Ok(()) };
        let holders = self.notes.keys().filter_map(|topic| topic.strip_prefix(SIGN_OUTS));
        let is_over = |holder: &&str| self.sign_outs(holder).all(|end_us| end_us <= now_us);
        for holder in Vec::from_iter(holders.filter(is_over).map(str::to_owned)) {
            self.set_note(Topic::SignOuts(&holder), None)?;
        }
        let holder = cookie.holder();
        let mut ends = Vec::from_iter(self.sign_outs(&holder));
        ends.extend(ends.is_empty().then_some(0));
        ends.push(cookie.end_us);
        ends.sort_unstable();
        let kept = ends[ends.len().saturating_sub(SIGN_OUTS_MAX + 1)..].iter().map(u64::to_string);
        self.set_note(Topic::SignOuts(&holder), Some(Vec::from_iter(kept).join(" ")))
    }

    pub(super) fn is_signed_out(&self, cookie: &Cookie<'_>) -> bool {
        let mut ends = self.sign_outs(&cookie.holder());
        ends.next().is_some_and(|first| cookie.end_us <= first)
            || ends.any(|of| of == cookie.end_us)
    }

    fn sign_outs(&self, holder: &str) -> impl Iterator<Item = u64> + use<'_> {
        let note = self.note(Topic::SignOuts(holder)).unwrap_or_default();
        note.split(' ').filter_map(|end_us| end_us.parse().ok())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_signed_out_cookies_end_until_they_are_too_many() {
        let (mut registry, cookie) =
            (Registry::default(), |end: u64| format!("user:ann:{end}:tag"));
        let is_out = |of: &Registry, end| of.is_signed_out(&Cookie::parse(&cookie(end)).unwrap());
        registry.sign_out(&cookie(20), 1).unwrap();
        assert_eq!([10, 20, 30].map(|end| is_out(&registry, end)), [false, true, false]);
        (100..164).for_each(|end| registry.sign_out(&cookie(end), 1).unwrap());
        assert_eq!(
            [10, 20, 30, 100, 163].map(|end| is_out(&registry, end)),
            [true, true, false, true, true]
        );
        registry.sign_out("key:other:900:tag", 200).unwrap();
        assert_eq!(registry.note(Topic::SignOuts("user:ann")), None);
    }
}
