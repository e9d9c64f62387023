//! Subject tags: the pseudonyms by which records refer to persons (`docs/subjects.md`).
//!
//! ```no_run
//! use muniment_client::tag::{self, Person};
//! use muniment_core::{BureauNumber, UnixMillis, v1};
//!
//! # fn example(client: &muniment_client::Client, number: &str) -> Result<(), Box<dyn std::error::Error>> {
//! # let occurred_at = UnixMillis(1_797_379_200_000);
//! let keys = tag::load("tag-keys")?;
//! keys.check_owner(client.trust(), BureauNumber(1))?;
//! let person = Person::parse(&format!("cn-id:{number}"))?;
//! let subject_tags = vec![keys.tag(&person, occurred_at)?.to_vec()];
//! let access = v1::AccessExecuted { subjects: 1, subject_tags, ..Default::default() };
//! # Ok(())
//! # }
//! ```

pub use muniment_core::tag::{Damage, KeyError, OwnerError, Person, PersonError, TagKey, TagKeys, Year};
pub use muniment_io::tag_keys::load;
