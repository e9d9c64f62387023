//! What rules version 6 keeps in order to tell whether a [`Subject`] has changed.
//!
//! Each bureau has its own entries. A refusal therefore tells a bureau only of records that it may read, and no other
//! bureau can keep its decisions from being appended.

use muniment_core::{BureauNumber, LeafIndex, Suite};

use super::layout::{Layout as _, layout};
use super::stream::short_digest;
use crate::subject::{Party, Subject};

const SUBJECT: &[u8] = b"muniment/v1/subject\0";

/// The bureau whose decisions a change concerns, and the digest of the subject.
pub(crate) type ChangeKey = (BureauNumber, [u8; 16]);

layout! {
    /// The newest record that a bureau must have seen before it decides about a subject.
    pub struct LastChange {
        /// Its leaf.
        pub leaf: LeafIndex,
    }
}

layout! {
    /// From where a ledger that was founded with earlier rules keeps each [`LastChange`].
    pub struct ChangesStart {
        /// The record that adopted rules version 6.
        pub adoption: LeafIndex,
    }
}

layout! {
    /// The two sides of a case that its accused can read.
    pub struct CaseSides {
        /// The bureau that opened it.
        pub supervisor: BureauNumber,
        /// The bureau that it is against.
        pub accused: BureauNumber,
    }
}

pub(crate) fn change_key(suite: Suite, bureau: BureauNumber, subject: Subject<'_>) -> ChangeKey {
    let mut bytes = Vec::new();

    match subject {
        Subject::Leaf(leaf) => {
            bytes.push(0);
            leaf.put(&mut bytes);
        }
        Subject::Entry(data_set) => {
            bytes.push(1);
            data_set.to_owned().put(&mut bytes);
        }
        Subject::Licence(issuer, number) => {
            bytes.push(2);
            put_party(issuer, &mut bytes);
            number.to_owned().put(&mut bytes);
        }
        Subject::Grants(grantor, grantee) => {
            bytes.push(3);
            put_party(grantor, &mut bytes);
            put_party(grantee, &mut bytes);
        }
    }

    (bureau, short_digest(&suite.hash(&[SUBJECT, &bytes])))
}

fn put_party(party: Party<'_>, bytes: &mut Vec<u8>) {
    match party {
        Party::Bureau(number) => {
            bytes.push(0);
            number.put(bytes);
        }
        Party::Named(name) => {
            bytes.push(1);
            name.to_owned().put(bytes);
        }
    }
}
