//! The flags in English words.

use muniment_core::Flag;
use muniment_core::v1::AccessExecuted;

/// What a flag says.
#[must_use]
pub const fn meaning(flag: Flag) -> &'static str {
    match flag {
        // Generated from xtask/flags.txt.
        Flag::A01 => "no authorisation is cited",
        Flag::A02 => "the authorisation cited is unknown",
        Flag::A03 => "the authorisation was not in force when the action occurred",
        Flag::A04 => "the authorisation was recorded after the action",
        Flag::A05 => "the data set is not covered",
        Flag::A06 => "an item is not covered",
        Flag::A07 => "the recipient is not covered",
        Flag::A08 => "the purpose is not covered",
        Flag::A09 => "the quota is exceeded",
        Flag::A10 => "the data set is withdrawn or not shared",
        Flag::A11 => "onward transfer without consent",
        Flag::C01 => "the certificate was not bound, expired or revoked",
        Flag::C02 => "one certificate from many terminals",
        Flag::T01 => "reported late",
        Flag::T02 => "dated in the future",
        Flag::T03 => "the clock went back in its stream",
        Flag::S01 => "a gap in the stream's sequence",
        Flag::S02 => "a sequence reused with other content",
        Flag::S03 => "an exchange id reused with other content on one side",
        Flag::I01 => "a request id reused with other content",
        Flag::L01 => "a licence used while suspended, revoked or expired",
        Flag::L02 => "a licence used without the consent that it requires",
        Flag::V01 => "hidden or deferred visibility without the entitlement",
        Flag::S04 => "one side of an exchange reported again, with the same content",
        Flag::X01 => "a rule failed: appended without effects",
        // End of the generated lines.
    }
}

/// What a flag of a check says about a planned access. Unlike a report, that gets A06 or A08 for naming nothing.
pub(crate) fn meaning_for_planned(flag: Flag, access: &AccessExecuted) -> &'static str {
    match flag {
        Flag::A06 if access.items.is_empty() => "the grant allows only certain items, and none is named",
        Flag::A08 if access.purpose.is_empty() => "the grant allows only certain purposes, and none is named",
        _ => meaning(flag),
    }
}
