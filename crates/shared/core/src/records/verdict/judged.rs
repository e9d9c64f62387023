//! Which flags a record could have received. An empty verdict alone would suggest that it passed every rule.

use crate::record::{is_confidential, is_import_stream};
use crate::v1::Record;
use crate::v1::record::Body;
use crate::{Flag, Kind, Nature, RulesVersion, Stub, Verdict};

/// The flags whose rules applied to a record (`docs/reference/data-format.md`, "Verdict"). The absence of any
/// other flag means nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Judged {
    /// The flags that were judged, whether raised or not.
    pub flags: Verdict,
    /// For a withheld record, the flags that were judged only if it has the field that the rule checks.
    pub if_stated: Verdict,
}

/// The optional fields of a record that decide whether a rule applies.
#[derive(Clone, Copy)]
struct Stated {
    stream: bool,
    import_stream: bool,
    authorisation: bool,
    items: bool,
    purpose: bool,
    certificate: bool,
}

/// The fields of a stub that decide which flags are judged.
#[derive(Clone, Copy)]
struct StubFields {
    rules: RulesVersion,
    kind: Kind,
    historic: bool,
    confidential: bool,
    verdict: Verdict,
}

impl Judged {
    /// Returns the flags that were judged for a leaf; `record` is `None` if it is withheld. Returns `None` if
    /// this build does not know the kind or the rules version.
    #[must_use]
    pub fn of_leaf(stub: &Stub, record: Option<&Record>) -> Option<Self> {
        let verdict = stub.verdict;
        if let Some(record) = record {
            return Self::of_record(stub.rules, verdict, record);
        }

        Verdict::judged_by(stub.rules)?;
        let kind = Kind::from_number(stub.kind)?;

        // The verdict reveals some fields: an access without A01 cites an authorisation, and one with I01 has
        // no stream.
        let may_cite = !verdict.has(Flag::A01);
        let cites = is_use(kind) && may_cite;
        let stated = |is_stated: bool, authorisation| Stated {
            stream: is_stated && !verdict.has(Flag::I01),
            import_stream: false,
            authorisation,
            items: is_stated,
            purpose: is_stated,
            certificate: is_stated,
        };

        let Stub { rules, historic, confidential, .. } = *stub;
        let fields = StubFields { rules, kind, historic, confidential, verdict };
        let [Verdict(least), Verdict(most)] =
            [stated(false, cites), stated(true, may_cite)].map(|stated| fields.judged(stated));

        let flags = least & most | verdict.0;
        Some(Self { flags: Verdict(flags), if_stated: Verdict((least | most) & !flags) })
    }

    /// Returns the flags that were judged for a record with this verdict.
    #[must_use]
    pub fn of_record(rules: RulesVersion, verdict: Verdict, record: &Record) -> Option<Self> {
        Verdict::judged_by(rules)?;
        let body = record.body.as_ref()?;
        let kind = Kind::of(body);
        let confidential = is_confidential(record);
        let fields = StubFields { rules, kind, historic: record.historic, confidential, verdict };
        Some(Self { flags: fields.judged(Stated::in_record(record, body)), if_stated: Verdict::NONE })
    }
}

impl StubFields {
    fn judged(self, stated: Stated) -> Verdict {
        let Self { rules, kind, historic, confidential, verdict } = self;
        let mut first = judged(kind, historic, verdict, stated);
        if rules >= RulesVersion::FOLLOW_UP && stated.import_stream {
            first.0 &= !Verdict::NONE.with(Flag::S01).with(Flag::S02).0;
        }

        let nature = kind.row().nature;
        let is_submitted = matches!(nature, Nature::Fact | Nature::Decision);
        if rules == RulesVersion::FIRST || !is_submitted || verdict.has(Flag::X01) {
            return first;
        }

        let is_in_file_order = rules >= RulesVersion::PARTIES && stated.import_stream;
        let second = [
            (Flag::A09, first.has(Flag::A05)),
            (Flag::A10, is_use(kind)),
            (Flag::A11, first.has(Flag::A05)),
            (Flag::C01, stated.certificate && !historic),
            (Flag::L01, kind == Kind::LicenceUsed),
            (Flag::L02, kind == Kind::LicenceUsed),
            (Flag::T03, nature == Nature::Fact && stated.stream && !historic && !is_in_file_order),
            (Flag::V01, confidential),
        ];
        second.into_iter().filter(|(_, applies)| *applies).fold(first, |all, (flag, _)| all.with(flag))
    }
}

impl Stated {
    fn in_record(record: &Record, body: &Body) -> Self {
        let (authorisation, items, purpose) = match body {
            Body::AccessExecuted(access) => {
                (access.authorisation, !access.items.is_empty(), !access.purpose.is_empty())
            }
            Body::DataDelivered(delivery) => (delivery.authorisation, false, false),
            Body::LicenceUsed(used) => (used.authorisation, false, false),
            Body::UsageReported(report) => (report.authorisation, false, false),
            Body::DataDestroyed(report) => (report.authorisation, false, false),
            _ => (None, false, false),
        };

        let certificate = record.actor.as_ref().is_some_and(|actor| !actor.certificate.is_empty());
        let stream = record.stream.is_some();
        let authorisation = authorisation.is_some();
        let import_stream = record.stream.as_ref().is_some_and(|stream| is_import_stream(&stream.id));
        Self { stream, import_stream, authorisation, items, purpose, certificate }
    }
}

/// Whether a record of this kind must cite an authorisation.
const fn is_use(kind: Kind) -> bool {
    matches!(kind, Kind::AccessExecuted | Kind::DataDelivered)
}

/// The flags that rules version 1 judges.
fn judged(kind: Kind, historic: bool, verdict: Verdict, stated: Stated) -> Verdict {
    let nature = kind.row().nature;
    if nature == Nature::Ledger {
        return Verdict::NONE;
    }

    let judged = Verdict::NONE.with(Flag::X01);
    let judged = if stated.stream { judged.with(Flag::S01).with(Flag::S02) } else { judged.with(Flag::I01) };
    // A decision that breaks another rule is refused, not flagged. A failed rule (X01) leaves no other flag.
    if nature != Nature::Fact || verdict.has(Flag::X01) {
        return judged;
    }

    let mut judged = judged.with(Flag::T01).with(Flag::T02);
    if is_use(kind) || kind == Kind::DeliveryAcknowledged {
        judged = judged.with(Flag::S03).with(Flag::S04);
    }
    if is_use(kind) {
        judged.raise(Flag::A01);
    }
    if stated.authorisation {
        judged.0 |= against_authorisation(kind, verdict, stated).0;
    }

    // An imported record is expected to be late, and its authorisation to be recorded after the event.
    let late = Verdict::NONE.with(Flag::T01).with(Flag::A04);
    if historic { Verdict(judged.0 & !late.0) } else { judged }
}

/// The flags that are judged against the authorisation that a fact cites.
fn against_authorisation(kind: Kind, verdict: Verdict, stated: Stated) -> Verdict {
    let known = match kind {
        Kind::AccessExecuted | Kind::DataDelivered | Kind::LicenceUsed => !verdict.has(Flag::A02),
        Kind::UsageReported | Kind::DataDestroyed => false,
        _ => return Verdict::NONE,
    };

    let mut judged = Verdict::NONE.with(Flag::A02);
    if !known {
        return judged;
    }

    judged.raise(Flag::A03);
    if !verdict.has(Flag::A03) {
        judged.raise(Flag::A04);
    }

    if is_use(kind) {
        judged = judged.with(Flag::A05).with(Flag::A07);
    }
    if kind == Kind::AccessExecuted && stated.items {
        judged.raise(Flag::A06);
    }
    if kind == Kind::AccessExecuted && stated.purpose {
        judged.raise(Flag::A08);
    }

    judged
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{BureauNumber, Hash, RetentionClass, UnixMillis};

    #[test]
    fn the_judged_flags_of_a_withheld_record_follow_from_its_stub() {
        let describe = |rules, kind, verdict| {
            let stub = Stub {
                kind,
                rules: RulesVersion(rules),
                class: RetentionClass::Permanent,
                historic: false,
                confidential: false,
                imprecise: false,
                submitter: BureauNumber(1),
                accepted_at: UnixMillis(1),
                verdict,
                occurred_at: UnixMillis(1),
                content: Hash([0; 32]),
            };
            let judged = Judged::of_leaf(&stub, None);
            judged.map(|Judged { flags, if_stated }| format!("{flags}, perhaps {if_stated}"))
        };
        for (kind, verdict, expected) in [
            (48, Verdict::NONE, "A01 A02 A03 A04 A05 A07 T01 T02 S03 S04 X01, perhaps A06 A08 S01 S02 I01"),
            (48, Verdict::NONE.with(Flag::A01), "A01 T01 T02 S03 S04 X01, perhaps S01 S02 I01"),
            (60, Verdict::NONE, "T01 T02 X01, perhaps A02 A03 A04 S01 S02 I01"),
            (36, Verdict::NONE.with(Flag::I01), "I01 X01, perhaps "),
            (201, Verdict::NONE, ", perhaps "),
        ] {
            assert_eq!(describe(1, kind, verdict).as_deref(), Some(expected), "kind {kind}, flags {verdict}");
            assert_eq!(
                describe(RulesVersion::NEWEST.0 + 1, kind, verdict),
                None,
                "nobody knows what a later version judges"
            );
        }
        for (kind, expected) in [
            (50, "A01 A02 A03 A04 A05 A07 A09 A10 A11 T01 T02 S03 S04 X01, perhaps C01 T03 S01 S02 I01"),
            (60, "T01 T02 L01 L02 X01, perhaps A02 A03 A04 C01 T03 S01 S02 I01"),
            (36, "X01, perhaps C01 S01 S02 I01"),
            (100, "X01, perhaps S01 S02 I01"),
        ] {
            for rules in 2..=RulesVersion::NEWEST.0 {
                assert_eq!(describe(rules, kind, Verdict::NONE).as_deref(), Some(expected), "kind {kind}");
            }
        }
        assert_eq!(describe(1, 199, Verdict::NONE), None, "a later kind");
    }
}
