//! Issuing a licence, or a new term of one.

use muniment_core::tag::{KeyError, Person, TagKeys, Year};
use muniment_core::v1::LicenceIssued;
use muniment_core::v1::record::Body;
use muniment_core::{UnixMillis, spelling};
use muniment_reader::words::time;
use muniment_state_machine::rules::{Holder, LICENCE_HOLDERS_MAX};
use muniment_state_machine::state::period::Period;

use super::{EXPIRED, Licence, Number, stated, typed_period};
use crate::RefusalKind::{Invalid, Unknown};
use crate::{Draft, Error, Result, Sharing};

/// A shorter identifier could be part of a licence's number by chance.
const EXPOSED_BYTES_MIN: usize = 8;

/// A licence term to record.
#[derive(Clone, Debug)]
pub struct Issue {
    /// The licence's number.
    pub number: Number,
    /// The issuer's typed name. The default is the caller's bureau.
    pub issuer: Option<String>,
    /// The type of licence.
    pub r#type: String,
    /// All holders.
    pub holders: Vec<Person>,
    /// The start.
    pub from: UnixMillis,
    /// The exclusive end, if there is one.
    pub until: Option<UnixMillis>,
    /// Whether each use needs the holder's consent.
    pub consent_required: bool,
    /// The document's salted digest. Without one, the record has 32 zero bytes.
    pub digest: Option<[u8; 32]>,
    /// Whether it follows a recorded term. Otherwise the number must be new.
    pub is_new_term: bool,
}

impl Sharing<'_> {
    /// Drafts a record for each holder that the ledger lacks, so a repeated issue completes an interrupted one.
    /// There is at least one draft, and the first has the warnings.
    ///
    /// # Errors
    /// If the input is invalid, the number is taken, or a new term would lift a suspension.
    pub async fn issue_licence(&self, issue: &Issue, keys: &TagKeys) -> Result<Vec<Draft>> {
        self.require_licence_rules().await?;
        issue.check_holders()?;
        let valid = typed_period(issue.from, issue.until)?;
        let issuer = self.own_party(issue.issuer.as_deref())?;
        let known = self.find_licence(&issuer, &issue.number).await?;
        let number = known.as_ref().map_or(issue.number.preferred(), |licence| &licence.number);

        let mut holders = Vec::from_iter(&issue.holders);
        let mut warnings = Vec::from_iter((valid.until <= self.now).then(|| EXPIRED.to_owned()));
        if self.parties.owner(&issuer).is_none() {
            warnings.push(format!(
                "checks call it unknown until {issuer} is on your party list: add it with `muniment party add`"
            ));
        }

        match &known {
            Some(licence) if issue.restates(licence, &valid) => {
                licence.ensure_unrevoked()?;
                holders = licence.lacking_holders(&holders, keys)?;
                warnings.push("the licence exists, and this only adds the holders that it lacks".to_owned());
            }
            Some(licence) if issue.is_new_term => warnings.extend(licence.check_new_term(&valid)?),
            Some(licence) => return Err(licence.taken("with other terms")),
            None if issue.is_new_term => {
                return Err(
                    Unknown.because(format!("{number} has no term yet: check it, or omit --new-term"))
                );
            }
            None => {}
        }

        let mut drafts = Vec::new();
        for holder in holders {
            let body = Body::LicenceIssued(LicenceIssued {
                licence: number.clone(),
                r#type: spelling::text(&issue.r#type).into_owned(),
                issuer: issuer.clone(),
                // Searches and imports expect the key of the record's own time.
                holder_tag: keys.tag(holder, self.now).map_err(unusable_key)?.to_vec(),
                valid: Some(stated(&valid)),
                digest: issue.digest.unwrap_or_default().to_vec(),
                consent_required: issue.consent_required,
            });

            let mut draft =
                self.draft(body).following(self, known.iter().flat_map(|licence| &licence.decisions));
            draft.warnings.extend(std::mem::take(&mut warnings));
            drafts.push(draft);
        }
        Ok(drafts)
    }
}

impl Issue {
    fn check_holders(&self) -> Result<()> {
        if !(1..=LICENCE_HOLDERS_MAX).contains(&self.holders.len()) {
            return Err(Invalid.because(format!(
                "give 1 to {LICENCE_HOLDERS_MAX} holders on stdin, one SCHEME:VALUE a line"
            )));
        }

        // The ledger itself recognises only some schemes' identifiers.
        let public = format!("{} {}", self.number.preferred(), self.r#type).to_ascii_uppercase();
        for (index, holder) in self.holders.iter().enumerate() {
            let position = index + 1;
            if self.holders[..index].contains(holder) {
                return Err(
                    Invalid.because(format!("holder {position} is given twice: correct or remove it"))
                );
            }

            let (_, value) = holder.expose().split_once(':').unwrap_or_default();
            let is_exposed = public.contains(value) || public.contains(&spelling::escape(value));
            if is_exposed && value.len() >= EXPOSED_BYTES_MIN {
                return Err(Invalid.because(format!(
                    "the number or type contains the identifier of holder {position}: record the licence under \
                     another ID, such as the registry's"
                )));
            }
        }
        Ok(())
    }

    fn restates(&self, licence: &Licence, valid: &Period) -> bool {
        let term = licence.newest();
        term.valid == *valid
            && term.consent_required == self.consent_required
            && term.r#type == spelling::text(&self.r#type)
    }
}

impl Licence {
    fn taken(&self, how: &str) -> Error {
        self.conflict(&format!(
            "is issued already, {how} (leaf {}): check the number. To change that licence, use `muniment \
             licence renew`, or --new-term with a later --from",
            self.newest().issue
        ))
    }

    /// All recorded holders must be listed too. Otherwise a mistyped number would add a holder to a stranger's
    /// licence.
    fn lacking_holders<'a>(&self, listed: &[&'a Person], keys: &TagKeys) -> Result<Vec<&'a Person>> {
        let mut lacking = listed.to_vec();

        for holder in &self.newest().holders {
            let person =
                self.identify(holder, listed, keys)?.ok_or_else(|| self.taken("to another holder"))?;
            lacking.retain(|other| *other != person);
        }

        if lacking.is_empty() {
            return Err(self.conflict(&format!("is issued already, as leaf {}", self.newest().issue)));
        }
        Ok(lacking)
    }

    /// The person whom a recorded tag names, under any key of its record's year.
    fn identify<'a>(
        &self,
        holder: &Holder,
        persons: &[&'a Person],
        keys: &TagKeys,
    ) -> Result<Option<&'a Person>> {
        let issue = self.decisions.iter().find(|found| found.leaf == holder.issue);
        let occurred = issue.and_then(|found| found.record.as_ref()?.occurred_at);
        let Some(year) = occurred.and_then(|time| Year::of(UnixMillis(time.from_ms))) else {
            return Ok(None);
        };

        for person in persons {
            if keys.tags_in(person, year).map_err(unusable_key)?.iter().any(|tag| holder.tag == tag) {
                return Ok(Some(person));
            }
        }
        Ok(None)
    }

    /// A new term is free of earlier suspensions and revocations. Refuses one that would cancel any that is running
    /// or scheduled, except a revocation in effect, and returns warnings of the rest.
    fn check_new_term(&self, valid: &Period) -> Result<Vec<String>> {
        let term = self.newest();
        let latest_start =
            if term.revoked_from.is_some() { term.start } else { term.start.max(term.valid.from) };
        if valid.from <= latest_start {
            return Err(
                self.conflict(&format!("has a term from {}: give a later --from", time(latest_start)))
            );
        }

        let mut warnings = Vec::new();
        let would_lift = self.suspensions(term).any(|period| period.overlap(valid).is_some());
        match term.revoked_from {
            Some(from) if from > valid.from.max(self.now) => {
                return Err(self.conflict(&format!(
                    "is revoked from {}, which a new term would cancel: give no earlier --from",
                    time(from)
                )));
            }
            Some(_) => {
                warnings.push("the licence was revoked, and the new term makes it valid again".to_owned())
            }
            None if would_lift => {
                return Err(self.conflict(
                    "has a suspension that a new term would lift: end it with `muniment licence resume` first",
                ));
            }
            None => {}
        }

        if valid.from < self.now {
            warnings.push("it starts in the past, so all uses since then count as valid".to_owned());
        }
        Ok(warnings)
    }
}

fn unusable_key(error: KeyError) -> Error {
    Invalid.because(format!("cannot tag the holder: {error}"))
}
