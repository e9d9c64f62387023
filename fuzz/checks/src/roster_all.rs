//! The file `roster-all` of an evidence package. No digest covers it, so anyone on the way can replace it.

use std::fs;
use std::path::Path;

use muniment_core::handover::Handover;
use muniment_core::invitation::{Invitation, JoinRequest};
use muniment_core::members::{MemberList, SHORT_LIST_MAX};
use muniment_core::roster::Roster;
use muniment_core::{NodeId, Suite, UnixMillis};
use muniment_evidence::report::{self, Verifier};
use muniment_evidence::{Basis, Fault, Package, printable};
use tempfile::TempDir;

use crate::Target;
use crate::fixture::{Bureau, ORIGIN, bureaus, cosigned, founding};
use crate::fixtures::{self, choose, chosen, literals};
use crate::frames::{expand, unfold};
use crate::ledger::{Ledger, access};
use crate::packages::{MANIFEST, manifest};

const SUITE: Suite = Suite::Blake3;
const FOUNDERS: u32 = 15;
/// The epochs with 16 members, with 17, and with 16 again.
const FULL: usize = 1;
const LONG: usize = 2;
const SHRUNK: usize = 3;

/// The first byte chooses a package, and the rest is its `roster-all`. Without a rest, it has none.
pub struct RosterAll {
    /// By epoch. The fuzzer has no keys to sign other handovers.
    rosters: Vec<Roster>,
    /// Their receipts are of the epochs [`FULL`] and [`LONG`].
    packages: [Exported; 2],
}

/// A package whose file `roster` ends at [`FULL`].
struct Exported {
    dir: TempDir,
    /// That of its receipt.
    epoch: usize,
    /// Its report for each roster that has this epoch, beginning with the shortest.
    reports: Vec<Vec<u8>>,
}

impl Target for RosterAll {
    fn new() -> Self {
        let (ledger, rosters) = grown(1);
        assert_eq!(rosters[FULL].members().members.len(), SHORT_LIST_MAX);

        let packages = [FULL, LONG].map(|epoch| Exported::new(&ledger, &rosters, epoch));
        Self { rosters, packages }
    }

    fn valid_seeds(&self) -> Vec<Vec<u8>> {
        let mut inviting = self.rosters[LONG].clone();
        inviting.invite(invitation(&Bureau::new(SUITE, 18))).expect("it is for this ledger");
        let mailed = format!("\u{feff}{}", self.rosters[LONG].to_string().replace('\n', "\r\n"));

        vec![
            chosen(0, &[]),
            seed(0, &self.rosters[FULL]),
            seed(0, &self.rosters[LONG]),
            seed(1, &self.rosters[SHRUNK]),
            seed(1, &inviting),
            chosen(1, mailed.as_bytes()),
        ]
    }

    fn invalid_seeds(&self) -> Vec<Vec<u8>> {
        let (_, forks) = grown(2);
        let other_ledger = Roster::from(founding(SUITE, &bureaus(SUITE, 3)));

        vec![
            chosen(1, &[]),
            seed(1, &self.rosters[FULL]),
            seed(0, &self.rosters[0]),
            seed(0, &forks[FULL]),
            seed(0, &other_ledger),
        ]
    }

    fn words(&self) -> Vec<String> {
        literals(Path::new("crates/shared/core/src/membership"))
    }

    fn check(&self, input: &[u8]) -> bool {
        let (package, input) = choose(&self.packages, input);
        let file = expand(input);

        match package.verify_with(&file, &self.rosters[FULL]) {
            Ok(verified) => {
                self.check_verified(package, &verified);
                true
            }
            Err(fault) => {
                assert_eq!(printable(&fault.reason), fault.reason);
                assert!(!self.would_prove(package, &file), "a sound file is refused: {fault}");
                false
            }
        }
    }
}

impl RosterAll {
    /// What is unproven in a roster, such as an open invitation, must not reach the report.
    fn check_verified(&self, package: &Exported, verified: &Package) {
        let roster = &verified.roster;
        let epoch = roster.lists().len() - 1;
        assert!(self.rosters[SHRUNK].lists().starts_with(roster.lists()), "forged: {roster:?}");
        assert!(epoch >= package.epoch, "the roster lacks the signers");
        assert!(report_of(verified) == package.reports[epoch - package.epoch], "the report has changed");

        // Exporting it again would give the same file `roster`, and an equal `roster-all`.
        let part = roster.before_long_lists().unwrap_or_else(|| roster.clone());
        assert_eq!(part.lists(), self.rosters[FULL].lists());
        assert_eq!(Roster::decode(&roster.encode()).as_ref(), Ok(roster));
    }

    fn would_prove(&self, package: &Exported, file: &[u8]) -> bool {
        let needed = &self.rosters[package.epoch];

        Roster::decode(file).is_ok_and(|roster| {
            roster.founding() == needed.founding() && roster.lists().starts_with(needed.lists())
        })
    }
}

impl Exported {
    fn new(ledger: &Ledger, rosters: &[Roster], epoch: usize) -> Self {
        let mut receipt = ledger.receipt(0, ledger.epochs[epoch].from);
        // The roster alone must then prove the signers.
        receipt.handovers.clear();

        let part = &rosters[FULL];
        let mut files =
            vec![("roster".to_owned(), part.encode()), ("receipts/0.txt".to_owned(), receipt.encode())];
        files.push((MANIFEST.to_owned(), manifest(SUITE, &files)));

        let dir = fixtures::temporary_dir();
        fs::create_dir(dir.path().join("receipts")).expect("the directory is writable");
        for (name, bytes) in files {
            fs::write(dir.path().join(name), bytes).expect("the directory is writable");
        }

        let mut package = Self { dir, epoch, reports: Vec::new() };
        for whole in &rosters[epoch..] {
            let verified = package.verify_with(&whole.encode(), part).expect("the package is valid");
            package.reports.push(report_of(&verified));
        }
        package
    }

    /// The user knows only the ID of the ledger that `known` belongs to.
    fn verify_with(&self, roster_all: &[u8], known: &Roster) -> Result<Package, Fault> {
        let path = self.dir.path().join("roster-all");
        fs::write(&path, roster_all).expect("the directory is writable");
        if roster_all.is_empty() {
            fs::remove_file(&path).expect("it was written");
        }

        Package::verify(self.dir.path(), Basis::LedgerId(known.founding().ledger_id()), None, &drop)
    }
}

fn seed(package: usize, roster: &Roster) -> Vec<u8> {
    chosen(package, &unfold(&roster.encode()))
}

fn report_of(package: &Package) -> Vec<u8> {
    let mut page = Vec::new();
    let verifier = Verifier { program: "fuzz", time: UnixMillis(0) };

    report::write(&mut page, package, verifier, &drop).expect("a verified package has a report");
    page
}

/// A ledger that two bureaus join and one leaves, and its roster in each epoch. Each epoch has so many records.
fn grown(records: u64) -> (Ledger, Vec<Roster>) {
    let mut ledger = Ledger::new(SUITE);
    ledger.bureaus = bureaus(SUITE, FOUNDERS + 2);
    ledger.founding = founding(SUITE, &ledger.bureaus[..FOUNDERS as usize]);
    ledger.epochs = vec![ledger.founding.members()];

    let mut roster = Roster::from(ledger.founding.clone());
    let mut rosters = vec![roster.clone()];
    for joining in [Some(FOUNDERS + 1), Some(FOUNDERS + 2), None] {
        ledger.admit(1, (0..records).map(|number| access(&ledger, 1, number)).collect());

        let list = match joining.map(|number| invitation(&Bureau::new(SUITE, number))) {
            Some(invitation) => {
                let member = invitation.node().member();
                roster.invite(invitation).expect("it is for this ledger");
                roster.members().changed(None, Some(member), ledger.size())
            }
            None => roster.members().changed(Some(NodeId(FOUNDERS.into())), None, ledger.size()),
        };

        roster.hand_over(hand_over(&mut ledger, list)).expect("all have signed");
        rosters.push(roster.clone());
    }
    (ledger, rosters)
}

fn hand_over(ledger: &mut Ledger, list: MemberList) -> Handover {
    let members = list.encode();
    ledger.epochs.push(list);

    let checkpoint =
        cosigned(ledger.checkpoint(ledger.size()).body, &ledger.bureaus[..FOUNDERS as usize - 1]);
    let handover = Handover { members, checkpoint };
    ledger.handovers.push(handover.clone());
    handover
}

fn invitation(bureau: &Bureau) -> Invitation {
    let node = bureau.founder(SUITE);
    let request =
        JoinRequest::sign(ORIGIN, SUITE, node.clone(), &bureau.admission).expect("the node is valid");

    Invitation::new(request, node.number, node.node_id, None)
}
