//! What a fuzz target is.

/// Some related parsers, with the properties that must hold for any input.
pub trait Target {
    /// Loads the fixtures.
    fn new() -> Self
    where
        Self: Sized;

    /// Inputs that the parsers accept.
    fn valid_seeds(&self) -> Vec<Vec<u8>>;

    /// Inputs that they refuse.
    fn invalid_seeds(&self) -> Vec<Vec<u8>>;

    /// Words for the fuzzer to insert. Without a sanitizer, it cannot learn them from comparisons.
    fn words(&self) -> Vec<String> {
        Vec::new()
    }

    /// Panics if a property does not hold. Returns whether the input was accepted.
    fn check(&self, input: &[u8]) -> bool;

    /// The input as a case for the other verifiers, if they can read it.
    fn case(&self, _input: &[u8]) -> Option<Case> {
        None
    }
}

/// A file and the Rust verifier's result, as `explorer/tests/verifier/receipts.spec.ts` reads them.
pub struct Case {
    /// The name of its file of cases.
    pub(crate) group: String,
    pub(crate) trust: String,
    pub(crate) file: Vec<u8>,
    pub(crate) exit_code: u8,
    pub(crate) step: Option<&'static str>,
}

/// Panics unless the target accepts its valid seeds, and refuses the others.
pub(crate) fn check_seeds(target: &dyn Target) {
    for (seeds, is_valid) in [(target.valid_seeds(), true), (target.invalid_seeds(), false)] {
        assert!(!seeds.is_empty());
        for (number, seed) in seeds.iter().enumerate() {
            assert_eq!(target.check(seed), is_valid, "seed {number}: {}", seed.escape_ascii());
        }
    }
}
