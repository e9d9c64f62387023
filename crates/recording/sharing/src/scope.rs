//! What is a department's own. Nodes enforce its scope. This gives its lists, its defaults and its earlier refusals.

use muniment_client::Dossier;
use muniment_core::BureauNumber;
use muniment_core::v1::record::Body;

use crate::RefusalKind::{Invalid, NotPermitted};
use crate::catalogue::Entry;
use crate::grant::terms_in;
use crate::history::{body, records};
use crate::names::name_under;
use crate::{Error, RefusalCode, Result, Sharing};

impl Sharing<'_> {
    /// Whether the caller's scope has a name. A caller without a scope has every name in it.
    #[must_use]
    pub fn is_in_scope(&self, name: &str) -> bool {
        self.client.acts_for().is_none() || self.owns_name(name)
    }

    /// Whether the caller provides an entry.
    #[must_use]
    pub fn is_own_entry(&self, entry: &Entry) -> bool {
        self.acts_as(entry.dossier.provider_bureau, &entry.current.provider)
    }

    /// Whether the caller acts for a party, given the bureau that does.
    pub(crate) fn acts_as(&self, bureau: Option<BureauNumber>, party: &str) -> bool {
        bureau == self.client.bureau() && self.is_in_scope(party)
    }

    pub(crate) fn owns_name(&self, name: &str) -> bool {
        self.client.bureau().is_some_and(|bureau| self.parties.is_own(bureau, self.client.acts_for(), name))
    }

    /// Whether the applicant, the grantee or a processor is in scope. Other dossiers name no recipient.
    pub(crate) fn has_recipient_in_scope(&self, dossier: &Dossier) -> bool {
        match body(&dossier.first) {
            Some(Body::SharingApplied(terms)) => self.is_in_scope(&terms.applicant),
            Some(Body::AuthorisationGranted(_)) => records(dossier)
                .filter_map(terms_in)
                .any(|terms| self.is_in_scope(&terms.grantee) || self.is_in_scope(&terms.processor)),
            _ => true,
        }
    }

    /// The name in which a department acts unless another is typed. `None` for a whole bureau.
    ///
    /// # Errors
    /// If its scope has several names.
    pub fn department_party(&self) -> Result<Option<&str>> {
        let Some(scope) = self.client.acts_for() else { return Ok(None) };
        let Some([name]) = scope.names() else {
            return Err(Invalid.because(format!(
                "you act for {scope}: name the party that acts here, as the provider, applicant, consumer, issuer or \
                 relying party"
            )));
        };

        self.ensure_in_scope(name, &format!("act as {name}"))?;
        Ok(Some(name))
    }

    /// Some name of a department, for a check that must have one. `None` for a whole bureau.
    pub(crate) fn any_department_name(&self) -> Option<String> {
        self.client.acts_for()?;
        self.acting_parties().ok()?.first().map(|entry| name_under(entry))
    }

    /// Fails unless the caller acts for a party, given the bureau that does.
    pub(crate) fn ensure_acts_as(
        &self,
        bureau: Option<BureauNumber>,
        party: &str,
        action: &str,
    ) -> Result<()> {
        self.ensure_is(bureau, action)?;
        self.ensure_in_scope(party, action)
    }

    pub(crate) fn ensure_in_scope(&self, party: &str, action: &str) -> Result<()> {
        match self.client.acts_for().filter(|_| !self.owns_name(party)) {
            None => Ok(()),
            Some(scope) if scope.covers(party) => Err(not_entitled(format!(
                "you act for {scope}, but your bureau's party list lacks {party}: ask for `muniment party add`"
            ))),
            Some(scope) => Err(not_entitled(format!(
                "you act only for {scope}, not for {party}, and so cannot {action}"
            ))),
        }
    }

    /// Fails for a department.
    pub(crate) fn ensure_whole_bureau(&self, action: &str) -> Result<()> {
        let Some(scope) = self.client.acts_for() else { return Ok(()) };
        Err(not_entitled(format!(
            "you act only for {scope}, and so cannot {action}: ask your bureau to do so"
        )))
    }

    /// The caller, as the subject of a message.
    pub(crate) fn caller(&self) -> String {
        self.client
            .acts_for()
            .map_or_else(|| "your bureau".to_owned(), |scope| format!("your department ({scope})"))
    }
}

fn not_entitled(message: String) -> Error {
    NotPermitted.coded(RefusalCode::NotEntitled, message)
}
