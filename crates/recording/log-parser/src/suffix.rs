//! Checks whether a text can be the suffix of a longer match of a pattern.

use regex::bytes::Regex;
use regex_automata::hybrid::LazyStateID;
use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::nfa::thompson;
use regex_automata::util::syntax;
use regex_automata::{Anchored, Input};

/// Whether a text can end a match. False if the pattern accepts any ending, as the text then proves nothing.
pub(crate) fn may_end_match(pattern: &Regex, text: &[u8]) -> bool {
    let Some(mut reverse) = ReverseMatcher::new(pattern) else { return false };
    reverse.read(text).is_some() && reverse.read(b"\x01").is_none()
}

/// Whether a text is the suffix of a longer match, even if it also matches by itself.
pub(crate) fn may_lack_beginning(pattern: &Regex, text: &[u8]) -> bool {
    let Some(mut reverse) = ReverseMatcher::new(pattern) else { return true };
    let printable = b' '..=b'~';
    printable.clone().any(|byte| {
        let longer = [&[byte], text].concat();
        // A match is known to start at a position only after one more byte before it is read.
        reverse.read(&longer).is_some_and(|state| reverse.is_match_start(state))
            || printable.clone().any(|byte| reverse.read(&[&[byte], &longer[..]].concat()).is_some())
    })
}

/// Matches texts against a pattern from their last byte to their first.
struct ReverseMatcher {
    dfa: DFA,
    cache: Cache,
}

impl ReverseMatcher {
    fn new(pattern: &Regex) -> Option<Self> {
        let reverse = thompson::Config::new().reverse(true).utf8(false);
        let mut builder = DFA::builder();
        builder.configure(DFA::config().unicode_word_boundary(true));
        builder.thompson(reverse).syntax(syntax::Config::new().utf8(false));
        let dfa = builder.build(pattern.as_str()).ok()?;
        let cache = dfa.create_cache();
        Some(Self { dfa, cache })
    }

    fn read(&mut self, text: &[u8]) -> Option<LazyStateID> {
        let input = Input::new(text).anchored(Anchored::Yes);
        let begin = self.dfa.start_state_reverse(&mut self.cache, &input).ok()?;
        text.iter().rev().try_fold(begin, |state, byte| self.step(state, *byte))
    }

    /// Returns `None` if no match has this byte before the bytes already read.
    fn step(&mut self, state: LazyStateID, byte: u8) -> Option<LazyStateID> {
        let next = self.dfa.next_state(&mut self.cache, state, byte).ok()?;
        (!next.is_dead() && !next.is_quit()).then_some(next)
    }

    /// Whether a match starts with the bytes already read.
    fn is_match_start(&mut self, state: LazyStateID) -> bool {
        self.dfa.next_eoi_state(&mut self.cache, state).is_ok_and(|end| end.is_match())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_suffix_of_a_match_may_end_a_match() {
        let check = |pattern: &str, text: &str| may_end_match(&Regex::new(pattern).unwrap(), text.as_bytes());
        let pattern = r#"^(?:(?<who>\S+) "(?<what>[^"]*)" (?<status>\d{3}))$"#;
        let row = r#"ann "GET /a" 200"#;
        assert!((0..row.len()).all(|at| check(pattern, &row[at..])));
        for other in ["started", "listening on port 80", "\"a\" 20", "200 ", r#"x "ann "GET /a" 200"#] {
            assert!(!check(pattern, other), "{other}");
        }
        assert!(!check(r"^(?:(?<who>\S+) .*)$", "started"));
    }

    #[test]
    fn a_match_may_lack_its_beginning_if_a_longer_match_ends_with_it() {
        let check =
            |pattern: &str, text: &str| may_lack_beginning(&Regex::new(pattern).unwrap(), text.as_bytes());
        assert!(check(r"^(?:\d{1,3}\.\d{1,3} [a-z])$", "2.16 a"));
        assert!(!check(r"^(?:\d{1,3}\.\d{1,3} [a-z])$", "192.16 a"));
        assert!(!check(r"^(?:\d{4}-\d\d [a-z])$", "2026-12 a"));
    }
}
