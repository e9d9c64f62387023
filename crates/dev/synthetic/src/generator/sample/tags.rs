//! The sample's persons, `sample:0` to `sample:899`, and their tags.

use muniment_core::UnixMillis;
use muniment_core::tag::{Person, TagKeys};
use muniment_core::v1::record::Body;

use crate::generator::Submission;

/// The number of people whom the accesses concern.
pub(super) const PEOPLE: u64 = 900;

/// Gives a record the tags of these people, under its own bureau's key for its time.
pub(super) fn tagged(keys: &[TagKeys], mut submission: Submission, people: &[u64]) -> Submission {
    let keys = keys.iter().find(|keys| keys.bureau() == submission.bureau).expect("every bureau has keys");

    let time = UnixMillis(submission.record.occurred_at.unwrap_or_default().from_ms);
    let tag = |number: &u64| {
        let person = Person::parse(&format!("sample:{number}")).expect("a scheme and digits");
        keys.tag(&person, time).expect("every year of the sample has a key").to_vec()
    };
    let mut tags: Vec<Vec<u8>> = people.iter().map(tag).collect();
    tags.sort_unstable();

    match &mut submission.record.body {
        Some(Body::AccessExecuted(access)) => access.subject_tags = tags,
        Some(Body::LicenceIssued(issued)) => issued.holder_tag = tags.concat(),
        Some(Body::LicenceUsed(used)) => used.holder_tag = tags.concat(),
        _ => {}
    }

    submission
}
