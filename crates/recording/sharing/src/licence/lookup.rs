//! Finds a licence by its issuer and number.

use muniment_client::LedgerRecord;
use muniment_core::UnixMillis;
use muniment_core::v1::Question;
use muniment_reader::licence_records::decided_licence;
use muniment_reader::reads::of_kinds;
use muniment_reader::{Ledger, Proof, Source as _};
use muniment_state_machine::rules::{LICENCE_DECISIONS, replay_licence};

use super::{Licence, LicenceState, Number, State, Terms};
use crate::RefusalKind::{NotPermitted, Unknown};
use crate::{Result, Sharing};

impl Sharing<'_> {
    /// A licence as far as the caller may read its decisions.
    pub(super) async fn readable_licence(
        &self,
        issuer: &String,
        number: &String,
        judged_at: UnixMillis,
    ) -> Result<Option<Licence>> {
        let decisions = Box::pin(self.licence_decisions(issuer, number)).await?;
        let now = decisions.last().map_or(judged_at, |last| judged_at.max(last.stub.accepted_at));
        let readable =
            decisions.iter().filter_map(|found| Some((found.leaf, found.stub, found.record.clone()?)));

        let replayed = replay_licence(&Vec::from_iter(readable));
        Ok(replayed.map(|replayed| Licence {
            number: number.clone(),
            issuer: issuer.clone(),
            now,
            replayed,
            decisions,
        }))
    }

    /// A licence that the caller may change. The issuer is the caller's bureau or department, unless another name is typed.
    ///
    /// # Errors
    /// If the issuer or the number is unknown, or the licence is another bureau's.
    pub async fn own_licence(&self, issuer: Option<&str>, number: &Number) -> Result<Licence> {
        let issuer = self.own_party(issuer)?;

        self.find_licence(&issuer, number).await?.ok_or_else(|| {
            Unknown.because(format!(
                "{} has not issued {}: compare the number with the document, including case and brackets. If \
                 one of your offices issued it, add --issuer",
                self.label(&issuer),
                number.preferred()
            ))
        })
    }

    pub(super) async fn find_licence(&self, issuer: &String, number: &Number) -> Result<Option<Licence>> {
        for spelled in number.spellings() {
            let LicenceState { checked, terms } =
                self.licence_state(issuer, std::slice::from_ref(spelled)).await?;
            let mut licence = match terms {
                Terms::Readable(licence) => Some(*licence),
                Terms::None | Terms::Withheld => None,
            };

            // It will count once its recorder owns the name, so that bureau must be able to revoke it meanwhile.
            if licence.is_none() && self.parties.owner(issuer).is_none() {
                licence = self.readable_licence(issuer, spelled, self.now).await?;
            }

            if let Some(licence) = licence {
                let entitled = self.parties.owner(issuer).unwrap_or(licence.replayed.submitter);
                self.ensure_acts_as(Some(entitled), issuer, &format!("change {spelled}"))?;
                return Ok(Some(licence));
            }
            if !matches!(checked.state, State::Unknown | State::CannotTell) {
                return Err(NotPermitted.because(format!(
                    "{spelled} exists, but you may not read its records: ask the bureau that recorded it"
                )));
            }
        }
        Ok(None)
    }

    /// The decisions that the caller may read, in the order of their leaves.
    async fn licence_decisions(&self, issuer: &String, number: &String) -> Result<Vec<LedgerRecord>> {
        let mut decisions = Vec::new();
        let mut add = |found: &LedgerRecord| {
            let is_wanted = decided_licence(found)
                .is_some_and(|(name, licence)| licence == number && self.is_same_party(issuer, name));
            decisions.extend(is_wanted.then(|| found.clone()));
            Ok(())
        };

        let ledger = Ledger { client: self.client, freshness: self.freshness, proof: Proof::List };
        let question = Question { licences: vec![number.clone()], ..of_kinds(&LICENCE_DECISIONS) };
        let by_issuer = Question { providers: self.parties.names_of(issuer).to_vec(), ..question.clone() };

        // An ordinary bureau may ask only by a name that it owns, or for its own records.
        match ledger.scan(by_issuer, &mut add).await {
            Ok(_) => {}
            Err(error) if !error.is_not_permitted() => return Err(error.into()),
            Err(_) if self.parties.owner(issuer).is_some() => return Ok(Vec::new()),
            Err(_) => {
                ledger.scan(Question { submitters: vec![self.bureau()?.0], ..question }, &mut add).await?;
            }
        }
        ledger.confidential(&LICENCE_DECISIONS, &mut add).await?;

        decisions.sort_by_key(|found| found.leaf);
        decisions.dedup_by_key(|found| found.leaf);
        Ok(decisions)
    }
}
