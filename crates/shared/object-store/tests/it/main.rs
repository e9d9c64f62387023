//! Object stores on real files: damage, and the conditions for a start.

#![expect(clippy::unwrap_used, reason = "tests: the fixture unwraps as its tests do")]

mod damage;
#[path = "../../../state-machine/tests/it/fixture.rs"]
#[expect(dead_code, reason = "shared with the ledger's tests")]
mod fixture;
mod member;
mod prefetch;
mod space;
mod starts;
