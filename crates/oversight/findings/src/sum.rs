//! Counts that add up over the parts of a period.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use muniment_core::LeafIndex;

/// Whether counts are added or taken back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Sign {
    /// They are added.
    Plus,
    /// They are taken back.
    Minus,
}

/// Counts that can be added to others of their type, and taken back.
pub trait Sum {
    /// Only what was added may be taken back. A least or greatest value stays.
    fn merge(&mut self, other: Self, sign: Sign);

    /// Whether it counts nothing.
    fn is_zero(&self) -> bool;
}

/// Implements [`Sum`] and [`Packed`](crate::packing::Packed) for a struct, field by field.
#[macro_export]
macro_rules! summed {
    ($name:ty { $($field:tt),+ }) => {
        $crate::packed!($name { $($field),+ });

        impl $crate::sum::Sum for $name {
            fn merge(&mut self, other: Self, sign: $crate::sum::Sign) {
                $($crate::sum::Sum::merge(&mut self.$field, other.$field, sign);)+
            }

            fn is_zero(&self) -> bool {
                $($crate::sum::Sum::is_zero(&self.$field))&&+
            }
        }
    };
}

impl Sum for usize {
    fn merge(&mut self, other: Self, sign: Sign) {
        *self = match sign {
            Sign::Plus => self.saturating_add(other),
            Sign::Minus => self.saturating_sub(other),
        };
    }

    fn is_zero(&self) -> bool {
        *self == 0
    }
}

/// The first leaf counts.
impl Sum for LeafIndex {
    fn merge(&mut self, other: Self, _: Sign) {
        *self = other.min(*self);
    }

    fn is_zero(&self) -> bool {
        false
    }
}

impl<T: Sum, const N: usize> Sum for [T; N] {
    fn merge(&mut self, other: Self, sign: Sign) {
        self.iter_mut().zip(other).for_each(|(own, other)| own.merge(other, sign));
    }

    fn is_zero(&self) -> bool {
        self.iter().all(T::is_zero)
    }
}

impl<K: Ord, V: Sum> Sum for BTreeMap<K, V> {
    fn merge(&mut self, other: Self, sign: Sign) {
        for (key, value) in other {
            match self.entry(key) {
                Entry::Vacant(entry) if sign == Sign::Plus => _ = entry.insert(value),
                Entry::Vacant(_) => {}
                Entry::Occupied(mut entry) => {
                    entry.get_mut().merge(value, sign);
                    if sign == Sign::Minus && entry.get().is_zero() {
                        entry.remove();
                    }
                }
            }
        }
    }

    fn is_zero(&self) -> bool {
        self.is_empty()
    }
}
