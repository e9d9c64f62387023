//! Certificate policies on a path (RFC 5280, section 6.1).
//!
//! The user accepts any policy, so they matter only if a CA requires that one holds for the whole path. For
//! that, the lowest level of the RFC's policy tree is enough.

use std::collections::BTreeSet;

use x509_parser::extensions::{ParsedExtension, PolicyMapping};

use super::certificate::Certificate;
use super::oid::ANY_POLICY;

/// `path` leads from the signer up to the last certificate below the trusted one.
pub(super) fn is_satisfied(path: &[&Certificate<'_>]) -> bool {
    let mut expected = BTreeSet::from([ANY_POLICY]);
    // How many more certificates may lack a policy, map policies, or use `anyPolicy`.
    let mut without = u32::MAX;
    let mut mapping = u32::MAX;
    let mut any = u32::MAX;
    for (at, certificate) in path.iter().enumerate().rev() {
        let is_counted = at == 0 || certificate.subject != certificate.issuer;
        let mut stated: BTreeSet<&[u8]> = certificate.policies().collect();
        let inherited = if stated.remove(ANY_POLICY) && (any > 0 || !is_counted) {
            expected.clone()
        } else {
            BTreeSet::new()
        };
        stated.retain(|policy| expected.contains(policy) || expected.contains(ANY_POLICY));
        expected = &stated | &inherited;
        if maps_any(certificate) {
            return false;
        }
        expected = mapped(&expected, certificate, mapping > 0);
        [without, mapping, any] = [without, mapping, any].map(|left| left.saturating_sub(is_counted.into()));
        for extension in certificate.extensions() {
            match extension {
                ParsedExtension::PolicyConstraints(constraints) => {
                    without = without.min(constraints.require_explicit_policy.unwrap_or(u32::MAX));
                    mapping = mapping.min(constraints.inhibit_policy_mapping.unwrap_or(u32::MAX));
                }
                ParsedExtension::InhibitAnyPolicy(inhibit) => any = any.min(inhibit.skip_certs),
                _ => {}
            }
        }
    }
    without > 0 || !expected.is_empty()
}

/// The names by which a CA's subjects state these policies. A mapping that is not allowed ends its policy.
fn mapped<'a>(
    policies: &BTreeSet<&'a [u8]>,
    ca: &'a Certificate<'_>,
    is_allowed: bool,
) -> BTreeSet<&'a [u8]> {
    let mut mapped = policies.clone();
    let mappings = mappings(ca).filter(|mapping| policies.contains(mapping.issuer_domain_policy.as_bytes()));
    mappings
        .clone()
        .for_each(|mapping| mapped.retain(|policy| *policy != mapping.issuer_domain_policy.as_bytes()));
    mapped.extend(mappings.filter(|_| is_allowed).map(|mapping| mapping.subject_domain_policy.as_bytes()));
    mapped
}

/// No CA may map from or to `anyPolicy`.
fn maps_any(ca: &Certificate<'_>) -> bool {
    mappings(ca).any(|mapping| {
        [mapping.issuer_domain_policy.as_bytes(), mapping.subject_domain_policy.as_bytes()]
            .contains(&ANY_POLICY)
    })
}

fn mappings<'a>(ca: &'a Certificate<'_>) -> impl Iterator<Item = &'a PolicyMapping<'a>> + Clone {
    let lists = ca.extensions().filter_map(|extension| match extension {
        ParsedExtension::PolicyMappings(listed) => Some(&listed.mappings),
        _ => None,
    });
    lists.flatten()
}
