//! The keys on which a result rests.
//!
//! Nothing proves the member lists of a trust file, and nothing links them to each other. A forger can put
//! invented keys in one epoch and the real members in another, so each list that was used is printed.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muniment_core::LeafIndex;
use muniment_core::admission::AdmissionStatement;
use muniment_core::conflict::Conflict;
use muniment_core::members::{Member, MemberList};
use muniment_core::receipt::Receipt;
use muniment_core::verify::{Outcome, Verification};
use serde::Serialize;

use super::trusted::{Line, ListJson, Trusted, key_lines, quorum};

/// What a reader must compare with the real ledger's values.
pub(super) struct Basis<'a> {
    trusted: &'a Trusted,
    /// The members of the checkpoint's epoch, or of the first epoch that has a convicted key.
    signing: &'a MemberList,
    /// The trust file's other lists that were used, ascending.
    earlier: Vec<&'a MemberList>,
    /// The key that signed a receipt's admission, in base64.
    submitter_key: Option<String>,
}

#[derive(Serialize)]
pub(super) struct BasisJson {
    ledger_id: String,
    signing: ListJson,
    handovers_from_epoch: Option<u64>,
    earlier: Vec<ListJson>,
    admission_key: Option<String>,
}

impl<'a> Basis<'a> {
    /// An earlier list is used if the handovers start from it, if it was in force at one of the `admitted`
    /// leaves, or if it is the last to name a bureau.
    pub(super) fn new(trusted: &'a Trusted, signing: &'a MemberList, admitted: &[LeafIndex]) -> Self {
        let lists = trusted.file.epochs.iter().filter(|list| list.epoch <= signing.epoch);
        let in_force = admitted.iter().filter_map(|leaf| lists.clone().rfind(|list| list.from.0 <= leaf.0));
        // These include the newest of the lists, from which any handovers start.
        let last_to_name: BTreeMap<_, _> = lists
            .clone()
            .flat_map(|list| list.members.iter().map(|member| (member.number, list.epoch)))
            .collect();

        let used: BTreeSet<u64> = in_force.map(|list| list.epoch).chain(last_to_name.into_values()).collect();
        let earlier =
            lists.filter(|list| used.contains(&list.epoch) && list.epoch != signing.epoch).collect();
        Self { trusted, signing, earlier, submitter_key: None }
    }

    /// The basis of a receipt that verified, or of a conflict file that convicts a key.
    pub(super) fn of_file(
        bytes: &[u8],
        verification: &'a Verification,
        trusted: &'a Trusted,
    ) -> Option<Self> {
        if verification.outcome == Outcome::Convicted {
            let key = Conflict::decode(bytes).ok()?.key;
            let has_key =
                |member: &Member| member.cosigning_key == key || member.log_key.as_ref() == Some(&key);
            let signing = trusted.file.epochs.iter().find(|list| list.members.iter().any(has_key))?;
            return Some(Self { trusted, signing, earlier: Vec::new(), submitter_key: None });
        }

        let proven = verification.proven.as_deref()?;
        let Some(admission) = Receipt::decode(bytes).ok()?.admission else {
            return Some(Self::new(trusted, &proven.members, &[]));
        };

        let key = AdmissionStatement::decode(&admission.statement).ok()?.public_key;
        let admitted: Vec<_> = proven.key_bound_at.into_iter().chain([proven.index]).collect();
        Some(Self {
            submitter_key: Some(STANDARD.encode(key)),
            ..Self::new(trusted, &proven.members, &admitted)
        })
    }

    /// The trust file's newest epoch, if handovers lead from there to the signing one.
    fn handovers_from(&self) -> Option<u64> {
        Some(self.trusted.newest_epoch()).filter(|newest| *newest < self.signing.epoch)
    }

    pub(super) fn lines(&self) -> Vec<Line> {
        let Self { trusted, signing, .. } = self;
        let handovers =
            self.handovers_from().map(|epoch| format!("; handovers lead there from epoch {epoch}"));
        let epoch = format!("epoch {}, in which {}", signing.epoch, quorum(signing));
        let advice = "the values below with those that a member bureau gets from `muniment trust show`";

        let mut lines = vec![
            ("compare", advice.to_owned()),
            trusted.id_line(),
            trusted.file_line(),
            ("signed in", epoch + &handovers.unwrap_or_default()),
            trusted.list_line(signing),
        ];
        lines.extend(key_lines(signing));
        lines.extend(self.earlier.iter().map(|list| trusted.list_line(list)));
        lines.extend(self.submitter_key.clone().map(|key| ("admission key", key)));
        lines
    }

    pub(super) fn to_json(&self) -> BasisJson {
        BasisJson {
            ledger_id: self.trusted.file.ledger_id.to_string(),
            signing: self.trusted.list_json(self.signing),
            handovers_from_epoch: self.handovers_from(),
            earlier: self.earlier.iter().map(|list| self.trusted.list_json(list)).collect(),
            admission_key: self.submitter_key.clone(),
        }
    }
}
