//! The client addresses that each node has had, and the endpoints that follow from them.
//!
//! A contexts file does not say which node an endpoint belongs to. The roster has each node's first address,
//! and a file keeps the later ones. Any other endpoint was entered by hand, and counts as the bureau's own: a
//! replica, or an internal address of its member.

use std::path::{Path, PathBuf};
use std::{fs, io};

use muniment_core::contact::is_address;
use muniment_core::invitation::NodeEntry;
use muniment_core::members::MemberList;
use muniment_core::roster::Roster;
use muniment_core::{BureauNumber, NodeId};
use muniment_io::draft::write_public;
use muniment_io::read_small_text;
use muniment_proto::admin::v1::Member;
use muniment_reader::OnFile as _;

use super::members;
use crate::Result;

/// Each line has a node ID and an address. A node's last line is its current address.
const FILE: &str = "addresses";

pub(super) struct Addresses<'a> {
    file: PathBuf,
    roster: &'a Roster,
    own: &'a NodeEntry,
    /// The addresses after a node's first, oldest first.
    later: Vec<(NodeId, String)>,
    is_changed: bool,
}

impl<'a> Addresses<'a> {
    /// Reads the file in `dir`, if there is one.
    pub(super) fn read(dir: &Path, roster: &'a Roster, own: &'a NodeEntry) -> Result<Self> {
        let file = dir.join(FILE);
        let text = match read_small_text(&file) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
            read => read.on_file(format_args!("read {}", file.display()))?,
        };

        let parse = |line: &str| {
            let (node, address) = line.split_once(' ').filter(|(_, address)| is_address(address))?;
            Some((NodeId(node.parse().ok()?), address.to_owned()))
        };
        let later = text.lines().filter_map(parse).collect();
        Ok(Self { file, roster, own, later, is_changed: false })
    }

    /// Writes the file if a node has moved.
    pub(super) fn write(&self) -> Result<()> {
        let Some(dir) = self.file.parent().filter(|_| self.is_changed) else { return Ok(()) };
        fs::create_dir_all(dir).on_file(format_args!("create {}", dir.display()))?;

        let lines: Vec<String> =
            self.later.iter().map(|(node, address)| format!("{node} {address}\n")).collect();
        Ok(write_public(&self.file, lines.concat().as_bytes())?)
    }

    /// Records a node's current address.
    pub(super) fn record(&mut self, member: &Member) {
        let entry = (NodeId(member.node_id), member.client_address.clone());
        let has_moved = self.roster.node(entry.0).is_some_and(|node| self.current(node) != entry.1);
        if has_moved && is_address(&entry.1) {
            self.later.retain(|known| *known != entry);
            self.later.push(entry);
            self.is_changed = true;
        }
    }

    /// Where the bureau's member may be reached: its last known address, and endpoints of no other bureau.
    pub(super) fn own_endpoints(&self, endpoints: &[String]) -> Vec<String> {
        let own = endpoints.iter().map(String::as_str).filter(|endpoint| !self.is_foreign(endpoint));
        distinct(own.chain([self.current(self.own)]))
    }

    /// The endpoints for the current members, the bureau's own first. `None` if `endpoints` were chosen by
    /// hand, which means that they do not name all members of any epoch.
    pub(super) fn updated(&self, endpoints: &[String]) -> Option<Vec<String>> {
        let position = |bureau| endpoints.iter().position(|endpoint| self.has_had(bureau, endpoint));
        let is_covered = |list: &MemberList| {
            let bureaus = list.members.iter().map(|member| member.number);
            let mut others = bureaus.filter(|bureau| *bureau != self.own.number).peekable();
            // If there is no other member, only the address distinguishes the bureau's member from a replica.
            (others.peek().is_some() || position(self.own.number).is_some())
                && others.all(|bureau| position(bureau).is_some())
        };
        if !self.roster.lists().iter().any(is_covered) {
            return None;
        }

        // Another bureau chooses its own address, and must not be able to become the first endpoint that way.
        let own_address = self.current(self.own);
        let own = endpoints.iter().filter(|endpoint| !self.is_foreign(endpoint));
        let own =
            own.map(
                |endpoint| {
                    if self.has_had(self.own.number, endpoint) { own_address } else { endpoint.as_str() }
                },
            );
        let mut own: Vec<&str> = own.collect();
        if own.is_empty() {
            own.push(own_address);
        }

        let mut others: Vec<_> = members(self.roster).filter(|node| node.number != self.own.number).collect();
        others.sort_by_key(|node| position(node.number).unwrap_or(usize::MAX));
        Some(distinct(own.into_iter().chain(others.into_iter().map(|node| self.current(node)))))
    }

    fn current<'s>(&'s self, node: &'s NodeEntry) -> &'s str {
        let last = self.later.iter().rfind(|(id, _)| *id == node.node_id);
        last.map_or(&node.contact.client_address, |(_, address)| address)
    }

    /// Whether a node of the bureau has or had the address.
    fn has_had(&self, bureau: BureauNumber, address: &str) -> bool {
        self.roster.nodes().filter(|node| node.number == bureau).any(|node| {
            node.contact.client_address == address
                || self.later.iter().any(|(id, later)| *id == node.node_id && later == address)
        })
    }

    /// Whether only other bureaus have had the address.
    fn is_foreign(&self, address: &str) -> bool {
        !self.has_had(self.own.number, address)
            && self.roster.nodes().any(|node| self.has_had(node.number, address))
    }
}

fn distinct<'a>(addresses: impl Iterator<Item = &'a str>) -> Vec<String> {
    let mut found: Vec<String> = Vec::new();
    for address in addresses {
        if found.iter().all(|known| known != address) {
            found.push(address.to_owned());
        }
    }
    found
}
