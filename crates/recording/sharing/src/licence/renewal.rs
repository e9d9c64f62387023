//! Renewing a licence.
//!
//! A renewal changes the newest term, and begins no new one. So it needs no tag keys, and keeps all holders,
//! suspensions and revocations.

use muniment_core::UnixMillis;
use muniment_core::v1::LicenceChanged;
use muniment_core::v1::record::Body;
use muniment_reader::words::time;
use muniment_state_machine::state::period::Period;

use super::{EXPIRED, Licence, stated, typed_period};
use crate::RefusalKind::Invalid;
use crate::history::body;
use crate::{Draft, Result, Sharing};

/// What a renewal changes. `None` keeps a value.
#[derive(Clone, Copy, Debug, Default)]
pub struct Renewal {
    /// When the renewed validity starts.
    pub from: Option<UnixMillis>,
    /// The exclusive end, or `Some(None)` for no end.
    pub until: Option<Option<UnixMillis>>,
    /// Whether the end may be earlier than it was.
    pub may_shorten: bool,
    /// Whether each use needs the holder's consent.
    pub consent_required: Option<bool>,
    /// The document's salted digest.
    pub digest: Option<[u8; 32]>,
}

impl Sharing<'_> {
    /// Drafts a renewal of a licence from [`Self::own_licence`].
    ///
    /// # Errors
    /// If the licence is revoked, the dates do not fit its validity, or nothing would change.
    pub async fn renew_licence(&self, licence: &Licence, renewal: Renewal) -> Result<Draft> {
        self.require_licence_rules().await?;
        licence.ensure_unrevoked()?;
        let term = licence.newest();

        let valid = renewal.validity(licence)?;

        let before = licence.conditions();
        let after = LicenceChanged {
            valid: Some(stated(&valid)),
            consent_required: renewal.consent_required.unwrap_or(before.consent_required),
            digest: renewal.digest.map_or_else(|| before.digest.clone(), Vec::from),
            ..before.clone()
        };
        if after == before {
            return Err(licence.conflict("has these terms already, so that would change nothing"));
        }

        let mut draft = self.draft_about(licence, Body::LicenceChanged(after));
        for suspension in licence.suspensions(term) {
            draft.warnings.push(format!("it stays suspended from {}", time(suspension.from)));
        }
        draft.warnings.extend(term.revoked_from.map(|from| format!("it stays revoked from {}", time(from))));
        if licence.terms().count() > 1 {
            draft.warnings.push("this changes the future term, not the current one".to_owned());
        }
        if valid.until <= licence.now {
            draft.warnings.push(EXPIRED.to_owned());
        }
        Ok(draft)
    }
}

impl Renewal {
    fn validity(&self, licence: &Licence) -> Result<Period> {
        let old = &licence.newest().valid;
        let typed = typed_period(self.from.unwrap_or(old.from), self.until.unwrap_or(Some(old.until)))?;
        let refuse = |problem: &str| Err(Invalid.because(format!("{} {problem}", licence.number)));

        if typed.until < old.until && !self.may_shorten {
            return refuse("would end earlier than it does now: check --until, or add --shorten");
        }

        let has_begun = old.from <= licence.now;
        let has_expired = old.until <= licence.now;
        let leaves_gap = typed.from > old.until;
        let moves_start = typed.from < old.from || typed.from > old.from && self.until.is_none();

        if has_expired && typed.until > old.until && self.from.is_none() {
            return refuse(&format!("expired {}: say with --from when it is valid again", time(old.until)));
        }
        if leaves_gap && !has_expired {
            return refuse(&format!(
                "ends {}, before --from: omit that, or record the gap with `muniment licence issue --new-term`",
                time(old.until)
            ));
        }
        if has_begun && moves_start {
            let remedy = "give no earlier --from, and a later one only with a new last day";
            return refuse(&format!("began {}: {remedy}", time(old.from)));
        }

        // A change applies at once, so a later start would interrupt the licence until then.
        Ok(if leaves_gap || moves_start { typed } else { Period { from: old.from, ..typed } })
    }
}

impl Licence {
    /// The change that would leave it as it is.
    fn conditions(&self) -> LicenceChanged {
        let digest = self.decisions.iter().rev().find_map(|found| match body(found)? {
            Body::LicenceIssued(issue) if !self.replayed.is_past_issue(found.leaf) => Some(&issue.digest),
            Body::LicenceChanged(change) => Some(&change.digest),
            _ => None,
        });

        LicenceChanged {
            licence: self.number.clone(),
            issuer: self.issuer.clone(),
            valid: Some(stated(&self.newest().valid)),
            digest: digest.cloned().unwrap_or_default(),
            consent_required: self.newest().consent_required,
        }
    }
}
