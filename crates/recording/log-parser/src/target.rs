//! The fields of a record that a mapping file may fill, and how each is set.
//!
//! A new kind is one more table here.

use muniment_core::v1::{
    AccessExecuted, Actor, AuthorisationGranted, CataloguePublished, DataDelivered, Item, Leaf,
    LicenceIssued, LicenceRevoked, LicenceSuspended, LicenceUse, LicenceUsed, Outcome, Record, ShareClass,
    Side, Time, Visibility, record::Body,
};
use muniment_core::{Kind, LeafIndex, Suite};

#[derive(Clone, Copy, Debug)]
pub(crate) enum Slot {
    Text(fn(&mut Record, String)),
    /// Texts, ascending and each once.
    Texts(fn(&mut Record, Vec<String>)),
    /// A non-negative integer.
    Number(fn(&mut Record, u64)),
    Time(fn(&mut Record, Time)),
    Choice(&'static [(&'static str, i32)], fn(&mut Record, i32)),
    Leaf(fn(&mut Record, LeafIndex)),
    /// The tags of persons, ascending and each once.
    Tags(fn(&mut Record, Vec<Vec<u8>>)),
    /// The result of a gateway's check, which decides the record's time and citation.
    Check,
    /// The first millisecond of a validity, suspension or revocation.
    Start(fn(&mut Record, u64)),
    /// The first millisecond after a validity or suspension, or 0 for no end.
    End(fn(&mut Record, u64)),
    /// The status of a licence or a grant, which decides whether a further record ends it.
    Status,
    /// Why a grant is changed. The grant's own record has no field for it.
    Reason,
}

impl Slot {
    /// The names to choose from, if it takes one.
    pub(crate) const fn names(self) -> Option<&'static [(&'static str, i32)]> {
        match self {
            Self::Choice(names, _) => Some(names),
            Self::Status => Some(STATUSES),
            _ => None,
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Target {
    /// Path below `[record]` or `[body]`.
    pub(crate) path: &'static str,
    pub(crate) slot: Slot,
}

/// Fields that hold scheme-qualified identifiers.
const IDENTIFIERS: &[&str] = &[
    "actor.system",
    "provider",
    "consumer",
    "data_set",
    "data_sets",
    "issuer",
    "relying",
    "grantor",
    "grantee",
    "processor",
];

impl Target {
    /// Whether the ledger takes nothing there but an identifier.
    pub(crate) fn is_identifier(&self) -> bool {
        IDENTIFIERS.contains(&self.path)
    }

    /// Whether it holds a sentence, in which a line break is only layout.
    pub(crate) fn is_prose(&self) -> bool {
        matches!(self.path, "title" | "condition" | "legal_basis" | REASON)
    }

    /// Whether its text, if it has any, is spelled as an identifier.
    pub(crate) fn holds_identifier(&self) -> bool {
        self.is_identifier() || matches!(self.path, "region" | "licence")
    }
}

const fn target(path: &'static str, slot: Slot) -> Target {
    Target { path, slot }
}

/// Sets one field of the body, which was made for this kind by [`empty_body`].
macro_rules! body {
    ($kind:ident $field:ident) => {
        |record, value| {
            if let Some(Body::$kind(body)) = &mut record.body {
                body.$field = value;
            }
        }
    };
    ($kind:ident |$body:ident, $value:ident| $set:expr) => {
        |record, $value| {
            if let Some(Body::$kind($body)) = &mut record.body {
                $set;
            }
        }
    };
    ($kind:ident leaf $field:ident) => {
        |record, leaf| {
            if let Some(Body::$kind(body)) = &mut record.body {
                body.$field = Some(Leaf { index: leaf.0 });
            }
        }
    };
}

/// Fields of the envelope.
pub(crate) const ENVELOPE: &[Target] = &[
    target("region", Slot::Text(|record, text| record.region = text)),
    target("occurred_at", Slot::Time(|record, time| record.occurred_at = Some(time))),
    target("visibility", Slot::Choice(VISIBILITIES, |record, number| record.visibility = number)),
    target("actor.system", Slot::Text(|record, text| actor(record).system = text)),
    TERMINAL,
    target("check", Slot::Check),
];

pub(crate) const EXCHANGE: &str = "exchange";
pub(crate) const PURPOSE: &str = "purpose";
pub(crate) const QUOTA: &str = "quota_rows";
pub(crate) const REASON: &str = "reason";
pub(crate) const HOLDER_TAG: &str = "holder_tag";

/// The machine that an exchange ran on.
pub(crate) const TERMINAL: Target =
    target("actor.terminal", Slot::Text(|record, text| actor(record).terminal = text));

fn actor(record: &mut Record) -> &mut Actor {
    record.actor.get_or_insert_default()
}

const VISIBILITIES: &[(&str, i32)] = &[
    ("open", Visibility::Unspecified as i32),
    ("deferred", Visibility::Deferred as i32),
    ("hidden", Visibility::Hidden as i32),
];
const SIDES: &[(&str, i32)] = &[("provider", Side::Provider as i32), ("consumer", Side::Consumer as i32)];
const OUTCOMES: &[(&str, i32)] = &[
    ("succeeded", Outcome::Succeeded as i32),
    ("refused", Outcome::Refused as i32),
    ("failed", Outcome::Failed as i32),
];
const LICENCE_USES: &[(&str, i32)] = &[
    ("shown", LicenceUse::Shown as i32),
    ("fetched", LicenceUse::Fetched as i32),
    ("checked", LicenceUse::Checked as i32),
];
const SHARE_CLASSES: &[(&str, i32)] = &[
    ("unconditional", ShareClass::Unconditional as i32),
    ("conditional", ShareClass::Conditional as i32),
    ("not_shared", ShareClass::NotShared as i32),
];
pub(crate) const TRUTHS: &[(&str, i32)] = &[("false", 0), ("true", 1)];

const CATALOGUE_PUBLISHED: &[Target] = &[
    target("data_set", Slot::Text(body!(CataloguePublished data_set))),
    target("provider", Slot::Text(body!(CataloguePublished provider))),
    target("title", Slot::Text(body!(CataloguePublished title))),
    target("items", Slot::Texts(body!(CataloguePublished | body, codes | body.items = items(codes)))),
    target("share_class", Slot::Choice(SHARE_CLASSES, body!(CataloguePublished share_class))),
    target("condition", Slot::Text(body!(CataloguePublished condition))),
    target(
        "personal_data",
        Slot::Choice(TRUTHS, body!(CataloguePublished | body, truth | body.personal_data = truth != 0)),
    ),
];

fn items(codes: Vec<String>) -> Vec<Item> {
    codes.into_iter().map(|code| Item { code, ..Item::default() }).collect()
}

const AUTHORISATION_GRANTED: &[Target] = &[
    target("grantor", Slot::Text(body!(AuthorisationGranted grantor))),
    target("grantee", Slot::Text(body!(AuthorisationGranted grantee))),
    target("processor", Slot::Text(body!(AuthorisationGranted processor))),
    target("data_sets", Slot::Texts(body!(AuthorisationGranted data_sets))),
    target("items", Slot::Texts(body!(AuthorisationGranted items))),
    target("purposes", Slot::Texts(body!(AuthorisationGranted purposes))),
    target("legal_basis", Slot::Text(body!(AuthorisationGranted legal_basis))),
    target(
        "valid.from",
        Slot::Start(body!(AuthorisationGranted | body, ms | body.valid.get_or_insert_default().from_ms = ms)),
    ),
    target(
        "valid.to",
        Slot::End(body!(AuthorisationGranted | body, ms | body.valid.get_or_insert_default().to_ms = ms)),
    ),
    target(QUOTA, Slot::Number(body!(AuthorisationGranted quota_rows))),
    target(
        "onward_allowed",
        Slot::Choice(TRUTHS, body!(AuthorisationGranted | body, truth | body.onward_allowed = truth != 0)),
    ),
    target("status", Slot::Status),
    target(REASON, Slot::Reason),
];

const ACCESS_EXECUTED: &[Target] = &[
    target("side", Slot::Choice(SIDES, body!(AccessExecuted side))),
    target("exchange", Slot::Text(body!(AccessExecuted exchange))),
    target("authorisation", Slot::Leaf(body!(AccessExecuted leaf authorisation))),
    target("provider", Slot::Text(body!(AccessExecuted provider))),
    target("consumer", Slot::Text(body!(AccessExecuted consumer))),
    target("data_set", Slot::Text(body!(AccessExecuted data_set))),
    target(PURPOSE, Slot::Text(body!(AccessExecuted purpose))),
    target("matter", Slot::Text(body!(AccessExecuted matter))),
    target("outcome", Slot::Choice(OUTCOMES, body!(AccessExecuted outcome))),
    target("rows", Slot::Number(body!(AccessExecuted rows))),
    target("subjects", Slot::Number(body!(AccessExecuted subjects))),
    target("subject_tags", Slot::Tags(body!(AccessExecuted subject_tags))),
    target("request_bytes", Slot::Number(body!(AccessExecuted request_bytes))),
    target("response_bytes", Slot::Number(body!(AccessExecuted response_bytes))),
];

const DATA_DELIVERED: &[Target] = &[
    target("exchange", Slot::Text(body!(DataDelivered exchange))),
    target("authorisation", Slot::Leaf(body!(DataDelivered leaf authorisation))),
    target("provider", Slot::Text(body!(DataDelivered provider))),
    target("consumer", Slot::Text(body!(DataDelivered consumer))),
    target("data_set", Slot::Text(body!(DataDelivered data_set))),
    target("file_reference", Slot::Text(body!(DataDelivered file_reference))),
    target("rows", Slot::Number(body!(DataDelivered rows))),
    target("bytes", Slot::Number(body!(DataDelivered bytes))),
];

const LICENCE_USED: &[Target] = &[
    target("licence", Slot::Text(body!(LicenceUsed licence))),
    target("issuer", Slot::Text(body!(LicenceUsed issuer))),
    target("relying", Slot::Text(body!(LicenceUsed relying))),
    target(HOLDER_TAG, Slot::Tags(body!(LicenceUsed | body, tags | body.holder_tag = tags.concat()))),
    target("matter", Slot::Text(body!(LicenceUsed matter))),
    target("mode", Slot::Choice(LICENCE_USES, body!(LicenceUsed mode))),
    target("authorisation", Slot::Leaf(body!(LicenceUsed leaf authorisation))),
];

pub(crate) const VALID: i32 = 0;
pub(crate) const EXPIRED: i32 = 1;
pub(crate) const SUSPENDED: i32 = 2;
pub(crate) const REVOKED: i32 = 3;
pub(crate) const AMBIGUOUS: i32 = 4;
pub(crate) const STATUSES: &[(&str, i32)] = &[
    ("valid", VALID),
    ("expired", EXPIRED),
    ("suspended", SUSPENDED),
    ("revoked", REVOKED),
    ("ambiguous", AMBIGUOUS),
];

/// What a register says about the state of a licence or a grant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// Nobody has stopped it.
    Valid,
    /// Its validity has ended.
    Expired,
    /// It is stopped for now.
    Suspended,
    /// It is stopped permanently.
    Revoked,
}

impl Status {
    pub(crate) const fn of(number: i32) -> Option<Self> {
        match number {
            VALID => Some(Self::Valid),
            EXPIRED => Some(Self::Expired),
            SUSPENDED => Some(Self::Suspended),
            REVOKED => Some(Self::Revoked),
            _ => None,
        }
    }
}

const LICENCE_ISSUED: &[Target] = &[
    target("licence", Slot::Text(body!(LicenceIssued licence))),
    target("issuer", Slot::Text(body!(LicenceIssued issuer))),
    target("type", Slot::Text(body!(LicenceIssued r#type))),
    target(HOLDER_TAG, Slot::Tags(body!(LicenceIssued | body, tags | body.holder_tag = tags.concat()))),
    target(
        "valid.from",
        Slot::Start(body!(LicenceIssued | body, ms | body.valid.get_or_insert_default().from_ms = ms)),
    ),
    target(
        "valid.to",
        Slot::End(body!(LicenceIssued | body, ms | body.valid.get_or_insert_default().to_ms = ms)),
    ),
    // The importer salts this hash with its key.
    target("digest", Slot::Text(body!(LicenceIssued | body, text | body.digest = hash(&text)))),
    target(
        "consent_required",
        Slot::Choice(TRUTHS, body!(LicenceIssued | body, truth | body.consent_required = truth != 0)),
    ),
    target("status", Slot::Status),
];

fn hash(text: &str) -> Vec<u8> {
    Suite::Blake3.hash(&[text.as_bytes()]).0.to_vec()
}

const LICENCE_SUSPENDED: &[Target] = &[
    target("licence", Slot::Text(body!(LicenceSuspended licence))),
    target("issuer", Slot::Text(body!(LicenceSuspended issuer))),
    target(
        "period.from",
        Slot::Start(body!(LicenceSuspended | body, ms | body.period.get_or_insert_default().from_ms = ms)),
    ),
    target(
        "period.to",
        Slot::End(body!(LicenceSuspended | body, ms | body.period.get_or_insert_default().to_ms = ms)),
    ),
    target(REASON, Slot::Text(body!(LicenceSuspended reason))),
];

const LICENCE_REVOKED: &[Target] = &[
    target("licence", Slot::Text(body!(LicenceRevoked licence))),
    target("issuer", Slot::Text(body!(LicenceRevoked issuer))),
    target("effective", Slot::Start(body!(LicenceRevoked effective_ms))),
    target(REASON, Slot::Text(body!(LicenceRevoked reason))),
];

/// The fields of a suspension or revocation without `licence` and `issuer`, which it takes from its issue.
pub(crate) fn end_targets(kind: Kind) -> &'static [Target] {
    &body_targets(kind)[2..]
}

pub(crate) const KINDS: &[Kind] = &[
    Kind::AccessExecuted,
    Kind::DataDelivered,
    Kind::LicenceUsed,
    Kind::CataloguePublished,
    Kind::AuthorisationGranted,
    Kind::LicenceIssued,
    Kind::LicenceSuspended,
    Kind::LicenceRevoked,
];

/// The fields of a kind's body; none when it can't be imported.
pub(crate) const fn body_targets(kind: Kind) -> &'static [Target] {
    match kind {
        Kind::AccessExecuted => ACCESS_EXECUTED,
        Kind::DataDelivered => DATA_DELIVERED,
        Kind::LicenceUsed => LICENCE_USED,
        Kind::CataloguePublished => CATALOGUE_PUBLISHED,
        Kind::AuthorisationGranted => AUTHORISATION_GRANTED,
        Kind::LicenceIssued => LICENCE_ISSUED,
        Kind::LicenceSuspended => LICENCE_SUSPENDED,
        Kind::LicenceRevoked => LICENCE_REVOKED,
        _ => &[],
    }
}

/// A body of this kind with nothing filled in; `None` when it can't be imported.
pub(crate) fn empty_body(kind: Kind) -> Option<Body> {
    match kind {
        Kind::AccessExecuted => Some(Body::AccessExecuted(AccessExecuted::default())),
        Kind::DataDelivered => Some(Body::DataDelivered(DataDelivered::default())),
        Kind::LicenceUsed => Some(Body::LicenceUsed(LicenceUsed::default())),
        Kind::CataloguePublished => {
            Some(Body::CataloguePublished(CataloguePublished { version: 1, ..CataloguePublished::default() }))
        }
        Kind::AuthorisationGranted => Some(Body::AuthorisationGranted(AuthorisationGranted::default())),
        // A record is checked before it is tagged, and this kind requires a tag.
        Kind::LicenceIssued => {
            Some(Body::LicenceIssued(LicenceIssued { holder_tag: vec![0; 32], ..LicenceIssued::default() }))
        }
        Kind::LicenceSuspended => Some(Body::LicenceSuspended(LicenceSuspended::default())),
        Kind::LicenceRevoked => Some(Body::LicenceRevoked(LicenceRevoked::default())),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_field_that_may_be_filled_changes_the_record() {
        for kind in KINDS {
            for target in ENVELOPE.iter().chain(body_targets(*kind)) {
                let empty = Record { body: empty_body(*kind), ..Record::default() };
                let mut filled = empty.clone();
                match target.slot {
                    Slot::Text(set) => set(&mut filled, "text".to_owned()),
                    Slot::Texts(set) => set(&mut filled, vec!["text".to_owned()]),
                    Slot::Number(set) | Slot::Start(set) | Slot::End(set) => set(&mut filled, 7),
                    Slot::Time(set) => set(&mut filled, Time { from_ms: 7, until_ms: 0 }),
                    Slot::Choice(names, set) => set(&mut filled, names[names.len() - 1].1),
                    Slot::Leaf(set) => set(&mut filled, LeafIndex(7)),
                    Slot::Tags(set) => set(&mut filled, vec![vec![7; 32]]),
                    Slot::Check | Slot::Status | Slot::Reason => continue,
                }
                assert_ne!(filled, empty, "{kind:?} {}", target.path);
            }
        }
    }
}
