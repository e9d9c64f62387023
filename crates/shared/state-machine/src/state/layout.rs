//! The fixed big-endian encodings of keys and values, which the state digest covers and a dump holds.
//!
//! A text or list is a u32 count followed by its content. An optional value is 00, or 01 followed by the
//! value. Every value has exactly one encoding, so equal states have equal bytes.

use std::collections::VecDeque;
use std::sync::Arc;

use muniment_core::reader::{Reader, ShapeError};
use muniment_core::{
    BureauNumber, LeafIndex, LogIndex, NodeId, RaftTerm, RequestId, RulesVersion, TreeSize, UnixMillis,
};
use thiserror::Error;

/// Why bytes are not the layout of a key or value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum LayoutError {
    /// Too few or too many bytes.
    #[error(transparent)]
    Shape(#[from] ShapeError),
    /// A tag byte matches no variant.
    #[error("at byte {at}: {found} is no {what}")]
    Variant {
        /// Offset after the byte.
        at: usize,
        /// What the byte selects.
        what: &'static str,
        /// The byte.
        found: u8,
    },
    /// A text is not UTF-8.
    #[error("at byte {at}: text is not UTF-8")]
    Text {
        /// Offset after the text.
        at: usize,
    },
    /// Fields contradict each other.
    #[error("at byte {at}: {what}")]
    Contradiction {
        /// Offset after the fields.
        at: usize,
        /// What is wrong.
        what: &'static str,
    },
}

/// A value with one fixed encoding.
pub trait Layout: Sized {
    /// Appends the encoding.
    fn put(&self, out: &mut Vec<u8>);

    /// Reads the encoding from the front of `reader`.
    ///
    /// # Errors
    /// [`LayoutError`] with the offset.
    fn take(reader: &mut Reader<'_>) -> Result<Self, LayoutError>;

    /// An estimate of the memory that the value owns outside itself.
    fn heap_bytes(&self) -> usize {
        0
    }
}

/// What an allocation costs beyond its content, on average.
pub(super) const ALLOCATION_BYTES: usize = 16;

/// Declares a struct whose layout is its fields in order.
macro_rules! layout {
    ($(#[$doc:meta])* $visibility:vis struct $name:ident {
        $($(#[$field_doc:meta])* $field_visibility:vis $field:ident: $type:ty),* $(,)?
    }) => {
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq)]
        $visibility struct $name { $($(#[$field_doc])* $field_visibility $field: $type),* }

        impl $crate::state::layout::Layout for $name {
            fn put(&self, out: &mut Vec<u8>) {
                $($crate::state::layout::Layout::put(&self.$field, out);)*
            }

            fn take(
                reader: &mut muniment_core::reader::Reader<'_>,
            ) -> Result<Self, $crate::state::layout::LayoutError> {
                Ok(Self { $($field: $crate::state::layout::Layout::take(reader)?),* })
            }

            fn heap_bytes(&self) -> usize {
                0 $(+ $crate::state::layout::Layout::heap_bytes(&self.$field))*
            }
        }
    };
}

/// Declares an enum without fields whose layout is one byte.
macro_rules! layout_byte {
    ($(#[$doc:meta])* $visibility:vis enum $name:ident {
        $($(#[$variant_doc:meta])* $number:literal $variant:ident),+ $(,)?
    }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        $visibility enum $name { $($(#[$variant_doc])* $variant = $number),+ }

        impl $crate::state::layout::Layout for $name {
            fn put(&self, out: &mut Vec<u8>) {
                out.push(match self { $(Self::$variant => $number),+ });
            }

            fn take(
                reader: &mut muniment_core::reader::Reader<'_>,
            ) -> Result<Self, $crate::state::layout::LayoutError> {
                match reader.u8()? {
                    $($number => Ok(Self::$variant),)+
                    found => Err($crate::state::layout::LayoutError::Variant {
                        at: reader.at(),
                        what: stringify!($name),
                        found,
                    }),
                }
            }
        }
    };
}

pub(crate) use {layout, layout_byte};

macro_rules! integer_layout {
    ($($type:ty, $read:ident;)+) => {
        $(impl Layout for $type {
            fn put(&self, out: &mut Vec<u8>) {
                out.extend_from_slice(&self.to_be_bytes());
            }

            fn take(reader: &mut Reader<'_>) -> Result<Self, LayoutError> {
                Ok(reader.$read()?)
            }
        })+
    };
}

integer_layout! { u8, u8; u16, u16; u32, u32; u64, u64; }

impl Layout for u128 {
    fn put(&self, out: &mut Vec<u8>) {
        self.to_be_bytes().put(out);
    }

    fn take(reader: &mut Reader<'_>) -> Result<Self, LayoutError> {
        Layout::take(reader).map(Self::from_be_bytes)
    }
}

macro_rules! newtype_layout {
    ($($type:ident)+) => {
        $(impl Layout for $type {
            fn put(&self, out: &mut Vec<u8>) {
                self.0.put(out);
            }

            fn take(reader: &mut Reader<'_>) -> Result<Self, LayoutError> {
                Layout::take(reader).map(Self)
            }
        })+
    };
}

newtype_layout! { BureauNumber LeafIndex LogIndex NodeId RaftTerm RequestId RulesVersion TreeSize UnixMillis }

impl<const N: usize> Layout for [u8; N] {
    fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(self);
    }

    fn take(reader: &mut Reader<'_>) -> Result<Self, LayoutError> {
        Ok(reader.array()?)
    }
}

impl Layout for () {
    fn put(&self, _out: &mut Vec<u8>) {}

    fn take(_reader: &mut Reader<'_>) -> Result<Self, LayoutError> {
        Ok(())
    }
}

impl Layout for bool {
    fn put(&self, out: &mut Vec<u8>) {
        out.push(u8::from(*self));
    }

    fn take(reader: &mut Reader<'_>) -> Result<Self, LayoutError> {
        match reader.u8()? {
            0 => Ok(false),
            1 => Ok(true),
            found => Err(LayoutError::Variant { at: reader.at(), what: "truth value", found }),
        }
    }
}

impl<T: Layout> Layout for Option<T> {
    fn put(&self, out: &mut Vec<u8>) {
        self.is_some().put(out);
        if let Some(value) = self {
            value.put(out);
        }
    }

    fn take(reader: &mut Reader<'_>) -> Result<Self, LayoutError> {
        bool::take(reader)?.then(|| T::take(reader)).transpose()
    }
}

impl Layout for String {
    fn heap_bytes(&self) -> usize {
        ALLOCATION_BYTES + self.capacity()
    }

    fn put(&self, out: &mut Vec<u8>) {
        put_count(self.len(), out);
        out.extend_from_slice(self.as_bytes());
    }

    fn take(reader: &mut Reader<'_>) -> Result<Self, LayoutError> {
        let bytes = reader.block()?.to_vec();
        Self::from_utf8(bytes).map_err(|_| LayoutError::Text { at: reader.at() })
    }
}

impl<T: Layout> Layout for Vec<T> {
    fn heap_bytes(&self) -> usize {
        ALLOCATION_BYTES + self.capacity() * size_of::<T>() + self.iter().map(T::heap_bytes).sum::<usize>()
    }

    fn put(&self, out: &mut Vec<u8>) {
        put_count(self.len(), out);
        self.iter().for_each(|value| value.put(out));
    }

    fn take(reader: &mut Reader<'_>) -> Result<Self, LayoutError> {
        // Do not preallocate: the count is untrusted until its values have been read.
        (0..reader.u32()?).map(|_| T::take(reader)).collect()
    }
}

/// An `Arc` lets a changed object share its large unchanged parts with earlier states.
impl<T: Layout> Layout for Arc<T> {
    fn heap_bytes(&self) -> usize {
        2 * ALLOCATION_BYTES + size_of::<T>() + T::heap_bytes(self)
    }

    fn put(&self, out: &mut Vec<u8>) {
        T::put(self, out);
    }

    fn take(reader: &mut Reader<'_>) -> Result<Self, LayoutError> {
        T::take(reader).map(Self::new)
    }
}

impl<T: Layout> Layout for VecDeque<T> {
    fn put(&self, out: &mut Vec<u8>) {
        put_count(self.len(), out);
        self.iter().for_each(|value| value.put(out));
    }

    fn take(reader: &mut Reader<'_>) -> Result<Self, LayoutError> {
        Vec::take(reader).map(Self::from)
    }
}

impl<A: Layout, B: Layout> Layout for (A, B) {
    fn put(&self, out: &mut Vec<u8>) {
        self.0.put(out);
        self.1.put(out);
    }

    fn take(reader: &mut Reader<'_>) -> Result<Self, LayoutError> {
        Ok((A::take(reader)?, B::take(reader)?))
    }
}

pub(crate) fn put_count(count: usize, out: &mut Vec<u8>) {
    u32::try_from(count).expect("an object of the state is far below 4 GiB").put(out);
}
