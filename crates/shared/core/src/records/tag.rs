//! Subject tags: pseudonyms of persons (`docs/reference/data-format.md`, "Subject tags").
//!
//! A bureau has one key a year. Without it, a tag cannot be linked to its person or to another year's tag.
//! No type here prints an identifier or a key, also not with `{:?}`.
//!
//! ```
//! use muniment_core::tag::{Person, TagKey, TagKeys, Year};
//! use muniment_core::{BureauNumber, Suite, UnixMillis};
//!
//! # let random = [7; 32];
//! let mut keys = TagKeys::new("anhui.example/ledger/2026", Suite::Sm3, BureauNumber(1));
//! keys.add(Year::new(2026).unwrap(), TagKey::new(random));
//! let person = Person::parse("cn-id:11010519491231002x")?;
//! let tag: [u8; 32] = keys.tag(&person, UnixMillis(1_797_379_200_000))?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod key;
mod keys;
mod person;
mod year;

pub use key::TagKey;
pub use keys::{INDEX_BYTES_MAX, IndexError, KEYS_PER_YEAR_MAX, KeyError, OwnerError, TagKeys, YEARS_MAX};
pub use person::{Damage, Person, PersonError};
pub use year::Year;
