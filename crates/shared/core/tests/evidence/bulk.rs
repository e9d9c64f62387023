//! Checking leaves in bulk gives the same results as checking each one alone.

use muniment_core::Suite;
use muniment_core::leaf::{Content, LeafError, LeafProof, OpenLeaf, check_each};

use crate::ledger::Ledger;

fn open(proof: &LeafProof) -> OpenLeaf<'_> {
    let Content::Open { blind, record } = &proof.content else { panic!("the sample withholds nothing") };
    OpenLeaf { stub: &proof.stub, blind, record }
}

/// For each byte of stub, blind and record: the leaf with a bit of it flipped, then the unchanged leaf.
fn changes(valid: &LeafProof) -> Vec<LeafProof> {
    let OpenLeaf { stub, blind, record } = open(valid);
    let change = |at: usize| {
        let mut proof = valid.clone();
        let Content::Open { blind, record } = &mut proof.content else { panic!("it was open") };
        let byte = proof.stub.iter_mut().chain(&mut blind.0).chain(record).nth(at).expect("it has so many");
        *byte ^= 1 << (at % 8);
        [proof, valid.clone()]
    };
    (0..stub.len() + blind.0.len() + record.len()).flat_map(change).collect()
}

#[test]
fn a_bulk_check_gives_each_leaf_the_result_of_a_single_check() {
    for suite in Suite::ALL {
        let ledger = Ledger::sample(suite);
        let ledger_id = ledger.founding.ledger_id();
        let valid = (0..ledger.leaves.len()).map(|index| ledger.receipt(index, ledger.size()).leaf);
        let proofs: Vec<LeafProof> = valid.flat_map(|proof| changes(&proof)).collect();
        let alone: Vec<_> = proofs.iter().map(|proof| proof.check(suite, &ledger_id)).collect();
        assert!(
            alone.contains(&Err(LeafError::Content)) && alone.contains(&Err(LeafError::Mismatch("kind")))
        );
        let leaves: Vec<OpenLeaf<'_>> = proofs.iter().map(open).collect();
        for count in [1, 7, 128] {
            let together =
                leaves.chunks(count).flat_map(|some| check_each(suite, &ledger_id, some, |record| record));
            assert!(together.eq(alone.iter().cloned()), "{suite}, {count} at a time");
        }
    }
}
