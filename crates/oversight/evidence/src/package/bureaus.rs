//! The official names of bureaus and parties, as far as a majority's records prove them.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::founding::FOUNDERS_SCHEME;
use muniment_core::roster::Roster;
use muniment_core::v1::Record;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Hash, Kind, LeafIndex, Stub, Suite, UnixMillis, parties};

/// The kinds of records that give names.
pub(crate) const NAMING: [Kind; 3] = [Kind::BureauRegistered, Kind::BureauUpdated, Kind::VocabularyAdopted];
/// How long an approval counts in every rules version.
const APPROVAL_LIFETIME_MS: u64 = 30 * 86_400_000;

/// A name that more than half of the members' bureaus submitted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Agreement {
    /// The bureau that it names.
    pub bureau: BureauNumber,
    /// The name.
    pub name: String,
    /// The bureau's official code, if this is its registration.
    pub code: Option<String>,
    /// The approvals, ascending.
    pub leaves: Vec<LeafIndex>,
}

/// What a party is called in a list that more than half of the members' bureaus submitted, or a data set in
/// the catalogue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Title {
    /// Its label there.
    pub text: String,
    /// The bureau whose list or entry it is.
    pub bureau: BureauNumber,
    /// The list's approvals, ascending, or the entry.
    pub leaves: Vec<LeafIndex>,
}

#[derive(Clone, Copy, Debug)]
struct Approval {
    leaf: LeafIndex,
    accepted_at: UnixMillis,
}

/// Counts the proposals that name bureaus and parties.
#[derive(Debug, Default)]
pub struct Bureaus {
    /// By the digest of the proposed body.
    open: BTreeMap<Hash, BTreeMap<BureauNumber, Approval>>,
    /// The records of all names and party lists that were agreed.
    pub(crate) approvals: BTreeSet<LeafIndex>,
    /// In the order in which they were reached.
    pub agreements: Vec<Agreement>,
    /// The last title of each party of the package that has one.
    pub titles: BTreeMap<String, Title>,
}

impl Bureaus {
    /// Takes any record, in the order of the leaves. Only the titles of `wanted` are kept.
    pub(crate) fn add(
        &mut self,
        (roster, wanted): (&Roster, &BTreeSet<String>),
        leaf: LeafIndex,
        stub: &Stub,
        record: Option<&Record>,
    ) {
        let Some(body) = record.and_then(|record| record.body.as_ref()) else { return };
        let Some(leaves) =
            self.approve(roster, body, stub.submitter, Approval { leaf, accepted_at: stub.accepted_at })
        else {
            return;
        };

        let (number, name, code) = match body {
            Body::BureauRegistered(registered) => {
                (registered.number, &registered.name, Some(registered.code.clone()))
            }
            Body::BureauUpdated(updated) => (updated.number, &updated.name, None),
            Body::VocabularyAdopted(list) => {
                let Some(bureau) = parties::bureau_of(&list.name) else { return };
                self.approvals.extend(&leaves);
                let words =
                    list.words.iter().filter(|word| wanted.contains(&word.code) && !word.label.is_empty());
                let title = |text: &String| Title { text: text.clone(), bureau, leaves: leaves.clone() };
                return self.titles.extend(words.map(|word| (word.code.clone(), title(&word.label))));
            }
            _ => return,
        };
        self.approvals.extend(&leaves);
        self.agreements.push(Agreement { bureau: BureauNumber(number), name: name.clone(), code, leaves });
    }

    /// Returns the approvals of `body`, if this one completes a majority.
    fn approve(
        &mut self,
        roster: &Roster,
        body: &Body,
        by: BureauNumber,
        last: Approval,
    ) -> Option<Vec<LeafIndex>> {
        let members = roster.lists().iter().rfind(|list| list.from.0 <= last.leaf.0)?;
        let mut bytes = Vec::new();
        body.encode(&mut bytes);
        let approvals = self.open.entry(Suite::Blake3.hash(&[&bytes])).or_default();
        approvals.insert(by, last);

        let counts = |(bureau, approval): &(&BureauNumber, &Approval)| {
            members.by_number(**bureau).is_some()
                && last.accepted_at.0.saturating_sub(approval.accepted_at.0) < APPROVAL_LIFETIME_MS
        };
        let mut leaves: Vec<LeafIndex> =
            approvals.iter().filter(counts).map(|(_, approval)| approval.leaf).collect();
        leaves.sort_unstable();
        (leaves.len() >= members.majority()).then(|| {
            approvals.clear();
            leaves
        })
    }

    /// The last name that was agreed for a bureau.
    #[must_use]
    pub fn name(&self, bureau: BureauNumber) -> Option<&str> {
        self.agreements.iter().rfind(|agreement| agreement.bureau == bureau).map(|agreement| &*agreement.name)
    }

    /// Each bureau's codes: that of its member, and its official one.
    #[must_use]
    pub fn codes(&self, roster: &Roster) -> BTreeMap<String, BureauNumber> {
        let members = roster.lists().iter().flat_map(|list| &list.members);
        let members = members.map(|member| (format!("{FOUNDERS_SCHEME}:{}", member.code), member.number));
        // The official code in a join request is only that node's word.
        let founders = roster
            .founding()
            .founders
            .iter()
            .filter_map(|founder| Some((founder.official_code.clone()?, founder.number)));
        let registered =
            self.agreements.iter().filter_map(|agreement| Some((agreement.code.clone()?, agreement.bureau)));
        registered.chain(founders).chain(members).collect()
    }
}
