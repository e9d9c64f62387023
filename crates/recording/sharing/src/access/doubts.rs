//! Tells a likely typing error from a use outside a grant.

use std::collections::BTreeSet;

use muniment_core::limits::REPEATED_MAX;
use muniment_core::v1::Word;
use muniment_core::{Flag, Verdict};
use muniment_io::shell::quote;

use super::{Access, if_offered, omissions};
use crate::catalogue::item_codes;
use crate::grant::{Grant, GrantFilter};
use crate::names::hint;
use crate::{Result, Sharing};

impl Sharing<'_> {
    /// The likely mistake in an access that would get this verdict, if there is one.
    pub async fn doubt_about(&self, access: &Access, verdict: Verdict) -> Result<Option<String>> {
        let Access { body, cited, entry, .. } = access;
        let verdict = omissions::recorded_flags(verdict, body);

        if let Err(unknown) = item_codes(&body.items, entry.as_slice(), REPEATED_MAX) {
            return Ok(Some(unknown.to_string()));
        }
        if let Some(leaf) = body.authorisation.filter(|_| cited.is_none()) {
            return Ok(Some(format!(
                "{} has no grant {}: leave out --authorisation",
                self.caller(),
                leaf.index
            )));
        }
        if verdict == Verdict::NONE {
            return Ok(self.other_provider(access));
        }
        if let Some(doubt) = self.uncited_onward_grant(access).await? {
            return Ok(Some(doubt));
        }

        let mut grants = self.grants_near(&body.consumer, &body.data_set).await?;
        grants.retain(|grant| !grant.has_ended());

        let lacks_grant = verdict.has(Flag::A01) || verdict.has(Flag::A03);
        let other_parties = self.other_parties(access, &grants).filter(|_| lacks_grant);
        let item = unverifiable_item(access).filter(|_| verdict.has(Flag::A06));
        Ok(misspelling(access, verdict, &grants)
            .or(other_parties)
            .or(item)
            .or_else(|| self.other_provider(access)))
    }

    /// The data set's grants that a name's bureau holds, or the name itself if it has no owner.
    async fn grants_near(&self, holder: &str, data_set: &str) -> Result<Vec<Grant>> {
        let holder_bureau = self.parties.owner(holder);
        let filter = GrantFilter {
            holder_bureau,
            grantee: holder_bureau.is_none().then(|| holder.to_owned()),
            data_set: Some(data_set.to_owned()),
            ..GrantFilter::default()
        };
        Ok(if_offered(Box::pin(self.grants(filter)).await)?.unwrap_or_default())
    }

    /// Notices a grant of this data to the provider. Only a person can tell whether the provider passed that data
    /// on, or gave its own under the same code.
    async fn uncited_onward_grant(&self, access: &Access) -> Result<Option<String>> {
        let Some(leaf) = access.unconfirmed else { return Ok(None) };
        let grant = self.readable_grant(Some(leaf)).await?;

        Ok(Some(format!(
            "{grantor} grants {data_set} to {provider}: if {provider} passed that data on, add --authorisation \
             {leaf}",
            grantor = grant.as_ref().map_or("another party", |grant| &grant.grantor),
            data_set = access.body.data_set,
            provider = access.body.provider,
        )))
    }

    /// Notices a provider that is not the catalogue's, unless a cited grant explains it.
    fn other_provider(&self, access: &Access) -> Option<String> {
        let body = &access.body;
        let listed = &access.entry.as_ref()?.current.provider;

        let is_explained = body.authorisation.is_some() || self.is_same_party(listed, &body.provider);
        (!is_explained).then(|| {
            format!(
                "the catalogue has another provider for {}: did you mean --provider {}? If {} passed \
                 the data on, add --authorisation with the number of its grant",
                body.data_set,
                quote(listed),
                body.provider
            )
        })
    }

    /// Notices that the consumer's bureau has grants of this data only between other names, such as a department's.
    fn other_parties(&self, access: &Access, grants: &[Grant]) -> Option<String> {
        let fits = |grant: &Grant| {
            let terms = grant.terms();
            let is_consumer = |name| self.is_same_party(&access.body.consumer, name);
            self.is_same_party(&terms.grantor, &access.body.provider)
                && (is_consumer(&terms.grantee) || is_consumer(&terms.processor))
        };

        let grant = grants.last().filter(|_| !grants.iter().any(fits))?;
        Some(format!(
            "grant {} of this data names other parties: did you mean --provider {} --consumer {}?",
            grant.leaf(),
            quote(&grant.terms().grantor),
            quote(&grant.terms().grantee)
        ))
    }
}

/// Without the catalogue entry, an item that is not granted may be the name of one that is.
fn unverifiable_item(access: &Access) -> Option<String> {
    let grant = access.cited.as_ref().filter(|_| access.entry.is_none())?;
    let granted: BTreeSet<&str> =
        grant.versions.iter().flat_map(|terms| &terms.items).map(String::as_str).collect();
    let item = access.body.items.iter().find(|item| !granted.contains(item.as_str()))?;

    Some(format!(
        "the item {item:?} is not granted, and the catalogue entry with the items' names is withheld: give the \
         item's code. Grant {} names {}",
        grant.leaf_index,
        Vec::from_iter(granted).join(", ")
    ))
}

/// A purpose or an item that no grant has, but that resembles one that a grant has.
fn misspelling(access: &Access, verdict: Verdict, grants: &[Grant]) -> Option<String> {
    let mut purposes = Vec::new();
    let mut items = Vec::new();
    for terms in access.cited.iter().flat_map(|grant| &grant.versions) {
        purposes.extend(&terms.purposes);
        items.extend(&terms.items);
    }
    for terms in grants.iter().map(Grant::terms) {
        purposes.extend(&terms.purposes);
        items.extend(&terms.items);
    }
    items.extend(access.entry.iter().flat_map(|entry| &entry.current.items).map(|item| &item.code));

    let purpose = near_miss("purpose", &access.body.purpose, &purposes);
    let item = access.body.items.iter().find_map(|item| near_miss("item", item, &items));
    purpose.filter(|_| verdict.has(Flag::A08)).or(item.filter(|_| verdict.has(Flag::A06)))
}

fn near_miss(noun: &str, typed: &String, known: &[&String]) -> Option<String> {
    let words = known.iter().map(|&code| Word { code: code.clone(), label: String::new() });
    let suggestion = hint(typed, words, "");

    let is_near = !suggestion.is_empty() && !known.contains(&typed);
    is_near.then(|| format!("the {noun} {typed:?} is not granted: {suggestion}"))
}
