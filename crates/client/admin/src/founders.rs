//! Gives a context the members' addresses and CAs, from the founding file or a roster.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::fs;
use std::path::{Path, PathBuf};

use muniment_core::BureauNumber;
use muniment_core::contact::Contact;
use muniment_core::invitation::NodeEntry;
use muniment_core::pem;
use muniment_core::roster::{Roster, Standing};
use muniment_core::trust::TrustFile;
use muniment_io::UsageError;
use muniment_io::draft::write_public;

use crate::Result;
use crate::certificate::Certificate;
use muniment_client::contexts::{Context, ContextAuthority, resolve};
use muniment_reader::OnFile as _;

/// As [`add_members`], for a roster file that the context's trust file must vouch for.
pub fn add(context: &mut Context, file: &Path, roster_file: &Path) -> Result<()> {
    let roster = read_roster(roster_file)?;
    let trust_file = resolve(file, &context.trust);
    check(&roster, roster_file, &read_trust(&trust_file)?, &trust_file)?;
    add_members(context, file, &roster)
}

/// Checks that a roster and a trust file are of one ledger. The paths are for the error.
pub fn check(
    roster: &Roster,
    roster_file: &Path,
    trust: &TrustFile,
    trust_file: &Path,
) -> Result<(), UsageError> {
    check_trust_domains(roster)?;
    // The ledger id is the founding file's digest, and handovers prove the rest, so the trust file vouches
    // for the CAs.
    let contradicts =
        roster.lists().iter().any(|list| trust.epoch(list.epoch).is_some_and(|known| known != list));
    if trust.ledger_id != roster.founding().ledger_id() || contradicts {
        let [roster, trust] = [roster_file, trust_file].map(Path::display);
        let remedy = "use the unmodified founding file of the same ledger";
        return Err(UsageError(format!("{roster} does not match the trust file {trust}: {remedy}")));
    }
    Ok(())
}

/// Adds the members that a context lacks, and drops those that have left. `file` is the contexts file.
///
/// Existing endpoints are kept and assumed to be the bureau's own member's, often at an internal address.
pub fn add_members(context: &mut Context, file: &Path, roster: &Roster) -> Result<()> {
    let Certificate { trust_domain: own_domain, outside, .. } =
        Certificate::read(&resolve(file, &context.certificate))?;
    let nodes = |standings: &[Standing]| -> Vec<&NodeEntry> {
        roster
            .nodes()
            .filter(|node| {
                roster.standing(node.node_id).is_some_and(|standing| standings.contains(&standing))
            })
            .collect()
    };

    let mut members = nodes(&[Standing::Member]);
    let is_own = |node: &&NodeEntry| outside.is_none() && node.contact.trust_domain == own_domain;
    if !members.iter().any(is_own) {
        members.extend(nodes(&[Standing::Invited]).into_iter().find(is_own));
    }
    let own = members.iter().copied().find(is_own);

    let Some(bureau) = outside.or(own.map(|own| own.number)) else {
        let remedy = "use a certificate issued by your bureau";
        return Err(UsageError(format!(
            "no bureau of the ledger has the trust domain {own_domain}: {remedy}"
        ))
        .into());
    };
    context.bureau = Some(bureau.0);

    let domain = |known: &ContextAuthority| known.trust_domain.clone().unwrap_or_else(|| own_domain.clone());
    let mut lacks_own = context.endpoints.is_empty();
    for gone in nodes(&[Standing::Leaving, Standing::Removed]) {
        let address = &gone.contact.client_address;
        if members.iter().all(|member| member.contact.client_address != *address) {
            lacks_own |= gone.number == bureau && context.endpoints.contains(address);
            context.endpoints.retain(|endpoint| endpoint != address);
        }
        if members.iter().all(|member| member.contact.ca_certificate != gone.contact.ca_certificate) {
            context.authorities.retain(|known| domain(known) != gone.contact.trust_domain);
        }
    }

    if let Some(own) = own
        && lacks_own
        && !context.endpoints.contains(&own.contact.client_address)
    {
        context.endpoints.insert(0, own.contact.client_address.clone());
    }

    for NodeEntry { number, contact, .. } in &members {
        if own.is_none_or(|own| own.number != *number) && !context.endpoints.contains(&contact.client_address)
        {
            context.endpoints.push(contact.client_address.clone());
        }
        if context.authorities.iter().all(|known| domain(known) != contact.trust_domain) {
            context.authorities.push(save_authority(file, roster, contact)?);
        }
    }

    if outside.is_some() {
        spread(&mut context.endpoints, &members, bureau);
    }
    Ok(())
}

/// Rotates the members' endpoints by the number of a bureau without a member, so that such bureaus do not all
/// call the first founder. A list with any other address was chosen by hand, and keeps its order.
fn spread(endpoints: &mut Vec<String>, members: &[&NodeEntry], bureau: BureauNumber) {
    let mut rotated: Vec<String> =
        members.iter().map(|member| member.contact.client_address.clone()).collect();
    let is_chosen_by_hand = endpoints.iter().any(|endpoint| !rotated.contains(endpoint));

    if !is_chosen_by_hand {
        rotated.rotate_left(bureau.0 as usize % members.len());
        *endpoints = rotated;
    }
}

/// The directory for a ledger's CAs and addresses, relative to the contexts file.
pub(crate) fn ledger_dir(roster: &Roster) -> PathBuf {
    Path::new("authorities").join(roster.founding().ledger_id().to_string())
}

/// Saves a bureau's CA for the contexts file `file`.
pub(crate) fn save_authority(file: &Path, roster: &Roster, contact: &Contact) -> Result<ContextAuthority> {
    let dir = ledger_dir(roster);
    let ca = dir.join(format!("{}.pem", contact.trust_domain));

    let dir = resolve(file, &dir);
    fs::create_dir_all(&dir).on_file(format_args!("create {}", dir.display()))?;
    write_public(&resolve(file, &ca), pem::certificate(&contact.ca_certificate).as_bytes())?;

    Ok(ContextAuthority { trust_domain: Some(contact.trust_domain.clone()), ca })
}

/// Refuses a roster that gives two bureaus one trust domain. The rules allow no such invitation, but a joined
/// bureau can put another signed join request into a roster, to get its CA trusted for the other bureau.
pub(crate) fn check_trust_domains(roster: &Roster) -> Result<(), UsageError> {
    let mut owners = BTreeMap::new();
    for node in roster.nodes() {
        let domain = &node.contact.trust_domain;
        let owner = *owners.entry(domain).or_insert(node);
        if owner.number != node.number {
            return Err(UsageError(format!(
                "the roster gives the trust domain {domain} to both {} and {}: get it from your own member",
                owner.code, node.code
            )));
        }
    }
    Ok(())
}

/// Reads a founding file or a roster.
pub fn read_roster(file: &Path) -> Result<Roster, UsageError> {
    read(file, Roster::decode)
}

/// Reads a trust file.
pub fn read_trust(file: &Path) -> Result<TrustFile, UsageError> {
    read(file, TrustFile::from_json)
}

fn read<T, E: Display>(file: &Path, decode: impl Fn(&[u8]) -> Result<T, E>) -> Result<T, UsageError> {
    let bytes = muniment_io::read_small(file, muniment_core::trust::TRUST_BYTES_MAX)
        .map_err(|error| UsageError(format!("read {}: {error}", file.display())))?;
    decode(&bytes).map_err(|error| UsageError(format!("{}: {error}", file.display())))
}
