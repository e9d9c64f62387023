//! Says when a report speaks for another bureau than its submitter, as far as the package shows whose a name is.

use muniment_core::verify::Proven;

use super::bureaus::Directory;
use super::html::Html;
use crate::Package;
use crate::package::parties::speaks_for;

/// `None` if the submitter may own a name for which the record speaks.
pub(super) fn remark(package: &Package, directory: &Directory<'_>, proven: &Proven) -> Option<Html> {
    let names = speaks_for(proven.record.as_ref());
    let listed_for = |name: &str| package.bureaus.titles.get(name).map(|title| title.bureau);

    let owners = names.iter().map(|name| directory.bureau_of(name).or_else(|| listed_for(name)));
    let mut owners: Vec<_> = owners.collect::<Option<_>>()?;
    owners.dedup();
    if owners.is_empty() || owners.contains(&proven.stub.submitter) {
        return None;
    }

    let mut parts = vec![Html::both("第三方，所报一方属于", "Third party: it reports for").warning()];
    parts.extend(owners.into_iter().map(|owner| directory.full(owner)));

    // A bureau keeps its codes, but a name can move from one party list to another.
    if names.iter().any(|name| directory.bureau_of(name).is_none()) {
        parts.push(Html::both(
            "（依据证据包中的名单；当时的归属可能不同）",
            "(by the party lists in this package; the owner may have been another at the time)",
        ));
    }
    if !package.records[&proven.index].corrected_by.is_empty() {
        parts.push(Html::both("（按更正前的内容）", "(as stated before its corrections)"));
    }
    Some(Html::joined(parts, " "))
}
