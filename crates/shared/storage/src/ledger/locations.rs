//! The admission that a leaf belongs to, and its position there.

use muniment_core::Hash;
use muniment_core::admission::KeptAdmission;

use super::address::Address;

/// Identifies an admission by its segment and offset, which are the same on every node and never change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AdmissionLocation(pub(super) (u32, u32));

/// A leaf's admission and its position in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AdmissionSlot {
    /// The admission.
    pub location: AdmissionLocation,
    /// The leaf's position among the admission's records, from 0.
    pub position: u32,
}

/// A leaf's record digest and admission, from its address row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeafAddress {
    /// H("muniment/v1/record" 00 blind record).
    pub record_digest: Hash,
    /// `None` for a leaf that no admission covers.
    pub slot: Option<AdmissionSlot>,
}

impl LeafAddress {
    pub(super) fn of(address: &Address) -> Self {
        let position = u32::from(address.position);
        let slot = address
            .admission
            .map(|location| AdmissionSlot { location: AdmissionLocation(location), position });
        Self { record_digest: address.record_digest, slot }
    }
}

/// A leaf's stored admission and its position in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AdmissionOfLeaf {
    /// The stored admission.
    pub kept: KeptAdmission,
    /// The leaf's position among the admission's records, from 0.
    pub position: u32,
}
