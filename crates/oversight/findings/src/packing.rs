//! A compact encoding for a store's own files. It has no field numbers, because no other build reads them.
//!
//! A checksum shows only that bytes are as they were written. So a value that no follower can have written is refused
//! here, and the code that uses it needs no further checks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use muniment_client::LedgerRecord;
use muniment_core::follow_up::{Answer, CaseGround, ReplyNote, ToldClosing};
use muniment_core::{BureauNumber, Flag, LeafIndex, UnixMillis, v1};
use muniment_reader::{DAY_MS, Spooled};
use prost::Message as _;
use prost::encoding::{decode_varint, encode_varint};

use crate::exchanges::{Days, SPAN_DAYS_MAX};
use crate::finding::{FindingType, Reason};
use crate::follow_up::{CaseState, Doubt};

/// No count or length comes near this. Sums and percentages of such numbers do not overflow.
const COUNT_MAX: u64 = 1 << 40;

/// A value that a store can keep.
pub trait Packed: Sized {
    /// Appends the value to `bytes`.
    fn pack(&self, bytes: &mut Vec<u8>);

    /// Takes a value from the front of `bytes`. Every value has at least one byte, which bounds a list's length.
    fn unpack(bytes: &mut &[u8]) -> Option<Self>;

    /// The value's bytes.
    fn to_packed(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        self.pack(&mut bytes);
        bytes
    }

    /// `None` unless `bytes` are exactly one value.
    fn from_packed(mut bytes: &[u8]) -> Option<Self> {
        Self::unpack(&mut bytes).filter(|_| bytes.is_empty())
    }
}

/// Implements [`Packed`] for a struct. All its fields must be named. A function after `if` says which values are
/// possible.
#[macro_export]
macro_rules! packed {
    ($name:ty { $($field:tt),+ } $(if $is_possible:path)?) => {
        impl $crate::packing::Packed for $name {
            fn pack(&self, bytes: &mut Vec<u8>) {
                $($crate::packing::Packed::pack(&self.$field, bytes);)+
            }

            fn unpack(bytes: &mut &[u8]) -> Option<Self> {
                Some(Self { $($field: $crate::packing::Packed::unpack(bytes)?),+ })$(.filter($is_possible))?
            }
        }
    };
}

/// Implements [`Packed`] for types that convert to and from a number.
macro_rules! as_number {
    ($($name:ty as $number:ty),+) => {$(
        impl Packed for $name {
            fn pack(&self, bytes: &mut Vec<u8>) {
                encode_varint(*self as u64, bytes);
            }

            fn unpack(bytes: &mut &[u8]) -> Option<Self> {
                let number = <$number>::try_from(decode_varint(bytes).ok()?).ok()?;
                Self::try_from(number).ok()
            }
        }
    )+};
}

as_number!(u8 as u8, u32 as u32, u64 as u64, bool as u8);
as_number!(
    Answer as i32,
    CaseState as i32,
    Doubt as i32,
    FindingType as i32,
    Reason as i32,
    v1::Result as i32
);
packed!(LeafIndex { 0 });
packed!(UnixMillis { 0 });
packed!(CaseGround { bureau, kind, answer_by, text });
packed!(ReplyNote { answer, is_for_all, kind, text });
packed!(BureauNumber { 0 });
packed!(ToldClosing { bureau, kind, outcome, leaves, corrections });

impl<T: Packed> Packed for Arc<T> {
    fn pack(&self, bytes: &mut Vec<u8>) {
        T::pack(self, bytes);
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        T::unpack(bytes).map(Self::new)
    }
}

impl Packed for LedgerRecord {
    fn pack(&self, bytes: &mut Vec<u8>) {
        bytes.extend(Spooled::from(self).encode_length_delimited_to_vec());
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        Spooled::decode_length_delimited(bytes).ok()?.try_into().ok().filter(has_possible_time)
    }
}

impl Packed for usize {
    fn pack(&self, bytes: &mut Vec<u8>) {
        (*self as u64).pack(bytes);
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        u64::unpack(bytes).filter(|count| *count <= COUNT_MAX)?.try_into().ok()
    }
}

impl Packed for Flag {
    fn pack(&self, bytes: &mut Vec<u8>) {
        self.bit().pack(bytes);
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        let bit = u8::unpack(bytes)?;
        Self::ALL.iter().copied().find(|flag| flag.bit() == bit)
    }
}

impl Packed for String {
    fn pack(&self, bytes: &mut Vec<u8>) {
        self.len().pack(bytes);
        bytes.extend_from_slice(self.as_bytes());
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        let length = usize::unpack(bytes)?;
        Some(str::from_utf8(bytes.split_off(..length)?).ok()?.to_owned())
    }
}

impl<T: Packed> Packed for Option<T> {
    fn pack(&self, bytes: &mut Vec<u8>) {
        pack_all(self.iter(), bytes);
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        if bool::unpack(bytes)? { T::unpack(bytes).map(Some) } else { Some(None) }
    }
}

impl<T: Packed + Default, const N: usize> Packed for [T; N] {
    fn pack(&self, bytes: &mut Vec<u8>) {
        self.iter().for_each(|item| item.pack(bytes));
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        let mut items = std::array::from_fn(|_| T::default());
        for item in &mut items {
            *item = T::unpack(bytes)?;
        }
        Some(items)
    }
}

impl<T: Packed> Packed for Vec<T> {
    fn pack(&self, bytes: &mut Vec<u8>) {
        pack_all(self.iter(), bytes);
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        unpack_all::<T, _>(bytes)
    }
}

impl<T: Packed + Ord> Packed for BTreeSet<T> {
    fn pack(&self, bytes: &mut Vec<u8>) {
        pack_all(self.iter(), bytes);
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        unpack_all::<T, _>(bytes)
    }
}

impl<K: Packed + Ord, V: Packed> Packed for BTreeMap<K, V> {
    fn pack(&self, bytes: &mut Vec<u8>) {
        self.len().pack(bytes);
        for (key, value) in self {
            key.pack(bytes);
            value.pack(bytes);
        }
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        unpack_all::<(K, V), _>(bytes)
    }
}

impl<A: Packed, B: Packed> Packed for (A, B) {
    fn pack(&self, bytes: &mut Vec<u8>) {
        self.0.pack(bytes);
        self.1.pack(bytes);
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        Some((A::unpack(bytes)?, B::unpack(bytes)?))
    }
}

impl<A: Packed, B: Packed, C: Packed> Packed for (A, B, C) {
    fn pack(&self, bytes: &mut Vec<u8>) {
        self.0.pack(bytes);
        self.1.pack(bytes);
        self.2.pack(bytes);
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        Some((A::unpack(bytes)?, B::unpack(bytes)?, C::unpack(bytes)?))
    }
}

fn pack_all<'a, T: Packed + 'a>(items: impl ExactSizeIterator<Item = &'a T>, bytes: &mut Vec<u8>) {
    items.len().pack(bytes);
    items.for_each(|item| item.pack(bytes));
}

fn unpack_all<T: Packed, C: FromIterator<T>>(bytes: &mut &[u8]) -> Option<C> {
    (0..usize::unpack(bytes)?).map(|_| T::unpack(bytes)).collect()
}

/// A record is filed under each day that it claims, and the ledger accepts no long span.
fn has_possible_time(found: &LedgerRecord) -> bool {
    let start = Days::one(found.stub.occurred_at.0 / DAY_MS);
    let claimed = found.record.as_ref().map_or(start, Days::of_record);

    claimed.first == start.first && claimed.is_possible() && claimed.last - claimed.first <= SPAN_DAYS_MAX
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    type Mixed = (BTreeMap<String, Option<u32>>, Vec<[u64; 2]>, BTreeSet<(bool, u8)>);

    proptest! {
        #![proptest_config(ProptestConfig { cases: 32, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn only_the_whole_encoding_gives_the_value_back(value: Mixed, cut: prop::sample::Index) {
            let bytes = value.to_packed();

            prop_assert_eq!(Mixed::from_packed(&bytes), Some(value));
            prop_assert_eq!(Mixed::from_packed(&bytes[..cut.index(bytes.len())]), None);
        }

        #[test]
        fn a_length_beyond_the_input_is_refused(length in 101_u64.., rest: Vec<u8>) {
            let bytes = [length.to_packed(), rest].concat();

            prop_assert_eq!(Vec::<u8>::from_packed(&bytes), None);
            prop_assert_eq!(String::from_packed(&bytes), None);
        }
    }
}
