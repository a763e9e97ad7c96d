//! Matches byte by byte, and looks at the deadline between.

use crate::watch;
use regex_automata::Input;
use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::nfa::thompson::{self, State, WhichCaptures};
use regex_automata::util::pool::Pool;
use regex_syntax::hir::Hir;

/// Steps that are counted at once.
const STEPS_TOGETHER: usize = 4_096;

type NewCache = Box<dyn Fn() -> Cache + Send + Sync>;

/// The library's automaton that is built while it runs, with a cache for each thread.
pub(super) struct Stepwise {
    dfa: DFA,
    caches: Pool<Cache, NewCache>,
}

impl Stepwise {
    /// The pattern must have been compiled within its limit before.
    pub(super) fn new(hir: &Hir, cache_bytes: usize) -> Self {
        let config = thompson::Config::new().utf8(false).which_captures(WhichCaptures::None);
        let nfa = thompson::Compiler::new().configure(config).build_from_hir(hir);
        let config = DFA::config()
            .unicode_word_boundary(true)
            .cache_capacity(cache_bytes)
            .skip_cache_capacity_check(true);
        let dfa = DFA::builder().configure(config).build_from_nfa(nfa.expect("it compiled before"));
        let dfa = dfa.expect("neither its cache nor a word boundary refuses it");
        let own = dfa.clone();
        Self { dfa, caches: Pool::new(Box::new(move || own.create_cache())) }
    }

    /// A byte takes up to `places` steps.
    pub(super) fn is_match(&self, text: &[u8], places: usize) -> bool {
        self.by_dfa(text, places).unwrap_or_else(|| self.by_sets(text))
    }

    /// None if it cannot tell, which is when a pattern with `\b` meets a text beyond ASCII.
    fn by_dfa(&self, text: &[u8], places: usize) -> Option<bool> {
        let (dfa, cache) = (&self.dfa, &mut *self.caches.get());
        let mut state = dfa.start_state_forward(cache, &Input::new(text)).ok()?;
        for bytes in text.chunks(STEPS_TOGETHER.div_ceil(places)) {
            if !watch::spend(bytes.len() * places) {
                return Some(false);
            }
            for byte in bytes {
                state = dfa.next_state(cache, state, *byte).ok()?;
                if state.is_match() || state.is_dead() || state.is_quit() {
                    return (!state.is_quit()).then_some(state.is_match());
                }
            }
        }
        Some(dfa.next_eoi_state(cache, state).ok()?.is_match())
    }

    /// Follows all states that a match can be in.
    pub(super) fn by_sets(&self, text: &[u8]) -> bool {
        let nfa = self.dfa.get_nfa();
        let mut seen_at = vec![usize::MAX; nfa.states().len()];
        let (mut now, mut next) = (Vec::new(), Vec::new());
        for at in 0..=text.len() {
            now.push(nfa.start_anchored());
            let (byte, mut steps) = (text.get(at).copied(), 0);
            while let Some(id) = now.pop() {
                steps += 1;
                if std::mem::replace(&mut seen_at[id.as_usize()], at) == at {
                    continue;
                }
                match nfa.state(id) {
                    State::Match { .. } => return true,
                    State::ByteRange { trans } => {
                        next.extend(byte.filter(|of| trans.matches_byte(*of)).map(|_| trans.next));
                    }
                    State::Sparse(ways) => next.extend(byte.and_then(|of| ways.matches_byte(of))),
                    State::Dense(ways) => next.extend(byte.and_then(|of| ways.matches_byte(of))),
                    State::Look { look, next } => {
                        now.extend(nfa.look_matcher().matches(*look, text, at).then_some(*next));
                    }
                    State::Union { alternates } => now.extend_from_slice(alternates),
                    State::BinaryUnion { alt1, alt2 } => now.extend([*alt1, *alt2]),
                    State::Capture { next, .. } => now.push(*next),
                    State::Fail => {}
                }
            }
            if !watch::spend(steps) {
                return false;
            }
            std::mem::swap(&mut now, &mut next);
        }
        false
    }
}
