//! Finds the replies and cases that belong beside a package's records.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::{Client, LedgerRecord};
use muniment_core::{BureauNumber, LeafIndex, RulesVersion, UnixMillis};
use muniment_findings::Evaluator;
use muniment_reader::reads::get_each;
use muniment_reader::{Ledger, Proof};

use super::Options;
use crate::Result;

/// Some replies, cases and closings. None is private or confidential, since a package is made to be passed
/// on.
#[derive(Debug, Default)]
pub(super) struct FollowUp {
    /// Each with its submitter, and a record that it is about.
    pub(super) leaves: BTreeMap<LeafIndex, (BureauNumber, LeafIndex)>,
    /// The targets of the replies for all. A verifier needs only their stubs, which name the submitter.
    pub(super) targets: BTreeMap<LeafIndex, BureauNumber>,
    /// Whether such a target is deleted. It then has no receipt.
    pub(super) lacks_target: bool,
}

impl FollowUp {
    /// `selected` are the leaves with their submitters, and none was accepted before `since`.
    pub(super) async fn read(
        client: &Client,
        options: &Options<'_>,
        (selected, since): (&BTreeMap<LeafIndex, BureauNumber>, UnixMillis),
    ) -> Result<Self> {
        let mut found = Self::default();
        if client.parties(options.freshness).await?.rules < RulesVersion::FOLLOW_UP.0.into() {
            return Ok(found);
        }

        let proof = if options.is_stale() { Proof::List } else { Proof::Quorum };
        let ledger = Ledger { client, freshness: options.freshness, proof };
        for view in Evaluator::open(&ledger, since).await?.followed_up(selected).await? {
            let (open, secret): (Vec<_>, Vec<_>) =
                view.cases.iter().partition(|case| case.ground.is_some() && !case.is_confidential);
            let secret: BTreeSet<LeafIndex> = secret.iter().map(|case| case.leaf).collect();

            for case in open {
                let closing = case
                    .closing
                    .as_ref()
                    .filter(|closing| !closing.is_confidential)
                    .map(|closing| closing.leaf);
                let origin = (BureauNumber(case.supervisor), view.leaf);
                found.leaves.extend(closing.map(|leaf| (leaf, origin)));
                found.leaves.insert(case.leaf, origin);
            }

            for reply in
                view.replies.iter().filter(|reply| !reply.is_confidential && !secret.contains(&reply.target))
            {
                found.leaves.insert(reply.leaf, (BureauNumber(reply.bureau), view.leaf));
                if reply.note.is_for_all {
                    found.targets.insert(reply.target, BureauNumber(view.submitter));
                }
            }
        }

        let targets = found.targets.keys().copied().collect();
        let mut drop_deleted = |target: &LedgerRecord| {
            found.lacks_target |= target.is_deleted() && found.targets.remove(&target.leaf).is_some();
            Ok(())
        };
        get_each(&ledger, targets, &mut drop_deleted).await?;

        found.leaves.retain(|leaf, _| !selected.contains_key(leaf));
        Ok(found)
    }
}
