//! Converts the bureaus of a response of `ListParties`.

use muniment_core::parties::BureauNames;
use muniment_core::{BureauNumber, LeafIndex};

use crate::v1::BureauParties;

impl<'a> From<&'a BureauParties> for BureauNames<'a> {
    fn from(message: &'a BureauParties) -> Self {
        Self {
            bureau: BureauNumber(message.bureau),
            own_names: &message.own_names,
            is_suspended: message.is_suspended,
            list: message.leaf_index.map(|leaf| (LeafIndex(leaf), message.parties.as_slice())),
        }
    }
}
