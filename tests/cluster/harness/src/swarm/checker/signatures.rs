//! I4 and I5: what members signed.

use std::collections::BTreeMap;

use muniment_core::checkpoint::{Checkpoint, CheckpointBody};
use muniment_core::cosignature;
use muniment_core::members::MemberList;
use muniment_core::tree::{MemoryTree, TreeAt};
use muniment_core::{NodeId, Suite, Tree, TreeSize};

use super::Findings;
use crate::swarm::final_state::FinalState;
use crate::swarm::history::{Event, History};
use crate::swarm::violation::Invariant;

pub(super) fn check(findings: &mut Findings, history: &History, end: &FinalState) {
    let tree = end.tree();
    let mut bodies: BTreeMap<TreeSize, Vec<CheckpointBody>> = BTreeMap::new();
    let kept = end.members.values().flat_map(|member| &member.checkpoints);
    let given = history.events.iter().filter_map(|(_, event)| match event {
        Event::Cosigned { checkpoint, .. } | Event::Signed { checkpoint, .. } => Some(checkpoint),
        _ => None,
    });
    for checkpoint in kept.chain(given) {
        let body = &checkpoint.body;
        let lists = end.roster.lists();
        // A handover is signed by the list that ends at its size too.
        for (list, next) in lists.iter().zip(lists[1..].iter().map(Some).chain([None])) {
            if list.from <= body.size && next.is_none_or(|next| body.size <= next.from) {
                check_signatures(findings, checkpoint, list);
            }
        }
        let epoch = lists.iter().rfind(|list| list.from <= body.size).map(|list| list.epoch);
        if epoch != Some(body.members_epoch) {
            let expected = format!("size {} is signed in epoch {epoch:?}", body.size);
            findings.report(Invariant::I4, expected, format!("epoch {}", body.members_epoch));
        }
        let signed = bodies.entry(body.size).or_default();
        if signed.contains(body) {
            continue;
        }
        if let Some(first) = signed.first() {
            let seen = format!("root {} and root {}", first.root, body.root);
            findings.report(Invariant::I4, format!("one body signed at size {}", body.size), seen);
        }
        signed.push(body.clone());
    }
    sizes_ascend(findings, history);
    bodies_are_consistent(findings, &bodies, &tree, end.founding.suite);
}

/// Checks that every signature under a member's key is valid for this body.
fn check_signatures(findings: &mut Findings, checkpoint: &Checkpoint, members: &MemberList) {
    for line in &checkpoint.lines {
        let verified = match members.by_cosigning_line(line) {
            Some(member) => cosignature::verify(&checkpoint.body, line, &member.cosigning_key).map(drop),
            None => match members.by_log_line(line).and_then(|member| member.log_key.as_ref()) {
                Some(key) => cosignature::verify_log(&checkpoint.body, line, key),
                None => Ok(()),
            },
        };
        if let Err(error) = verified {
            let expected = format!("every kept line at size {} verifies", checkpoint.body.size);
            findings.report(Invariant::I4, expected, error.to_string());
        }
    }
}

/// A member never signs a smaller size than before, even after a restart. Its signing intents ensure this.
fn sizes_ascend(findings: &mut Findings, history: &History) {
    let mut largest: BTreeMap<NodeId, TreeSize> = BTreeMap::new();
    for (_, event) in &history.events {
        // Its intents are gone. `check` still compares all that it signs with what it signed before.
        if let Event::RolledBack { node } = event {
            largest.remove(node);
        }

        let Event::Signed { by, checkpoint } = event else { continue };
        let size = checkpoint.body.size;
        let before = largest.insert(*by, size);
        if let Some(before) = before.filter(|before| *before > size) {
            let seen = format!("size {before}, then {size}");
            findings.report(Invariant::I4, format!("node {by} signs ascending sizes"), seen);
        }
    }
}

/// Every signed root must be the final tree's root at that size, which makes any two checkpoints consistent.
fn bodies_are_consistent(
    findings: &mut Findings,
    bodies: &BTreeMap<TreeSize, Vec<CheckpointBody>>,
    tree: &MemoryTree,
    suite: Suite,
) {
    for body in bodies.values().flatten() {
        let size = body.size;
        let expected = format!("the root signed at size {size} is the final tree's at that size");
        if size > tree.size() {
            findings.report(Invariant::I5, expected, format!("the final tree has {} leaves", tree.size()));
            continue;
        }
        match (TreeAt { suite, tree: Tree::Ledger, size }).root(tree) {
            Ok(root) if root == body.root => {}
            Ok(root) => {
                findings.report(Invariant::I5, expected, format!("{} signed, {root} held", body.root))
            }
            Err(error) => findings.report(Invariant::I5, expected, error.to_string()),
        }
    }
}
