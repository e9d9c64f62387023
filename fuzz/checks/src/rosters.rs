//! The files that say who the members are, and signed notes.

use std::fmt::Debug;
use std::path::Path;

use muniment_core::checkpoint::Checkpoint;
use muniment_core::founding::Founding;
use muniment_core::invitation::{Invitation, JoinRequest};
use muniment_core::members::MemberList;
use muniment_core::note::Note;
use muniment_core::roster::Roster;
use muniment_core::tag::{TagKey, TagKeys, Year};
use muniment_core::trust::TrustFile;
use muniment_core::verify::{Outcome, verify};
use muniment_core::{BureauNumber, NodeId, Suite};

use crate::fixtures::{self, RELEASE, SUITES, bytes, changed, list, literals, read, vectors};
use crate::frames::{expand, unfold};
use crate::{Case, Target};

/// Every decoder gets the whole input.
pub struct Rosters {
    valid: Vec<Vec<u8>>,
    /// The only roster with handovers. The fuzzer has no keys to sign others.
    roster: Roster,
    /// A receipt of the vectors' ledger.
    receipt: Vec<u8>,
}

impl Target for Rosters {
    fn new() -> Self {
        let names = ["roster", "join-request", "ledger/fuyang/trust.json"];
        let dir = fixtures::stored(&names);
        let mut valid: Vec<Vec<u8>> = names.map(|name| read(dir.path().join(name))).into();
        let roster = Roster::decode(&valid[0]).expect("the roster is valid");
        valid.extend((1..9).filter_map(|node| Some(roster.invitation(NodeId(node))?.to_string().into())));
        valid.push(Roster::from(roster.founding().clone()).encode());
        let (checkpoints, receipts) = (vectors("checkpoint"), vectors("receipt"));
        for suite in SUITES {
            valid.extend(["founding", "members", "note"].map(|name| bytes(&checkpoints[suite][name])));
            valid.extend(
                ["founding", "trust.json"].map(|it| read(format!("{RELEASE}/receipts/{suite}/{it}"))),
            );
            valid.push(receipts[suite]["trust"].to_string().into());
        }
        let mut keys = TagKeys::new("a.example/1", Suite::Sha256, BureauNumber(2));
        let years = [2025, 2026].map(|year| Year::new(year).expect("it is a year"));
        years.into_iter().for_each(|year| keys.add(year, TagKey::new([7; 32])));
        keys.destroy(years[0]);
        valid.push(keys.index().into());
        valid.extend(changed_trust_files(true));
        Self { valid, roster, receipt: bytes(&receipts["blake3"]["verified"][4]["text"]) }
    }

    fn valid_seeds(&self) -> Vec<Vec<u8>> {
        self.valid.iter().map(|file| unfold(file)).collect()
    }

    fn invalid_seeds(&self) -> Vec<Vec<u8>> {
        let trust = vectors("receipt")["blake3"]["trust"].to_string();
        // serde accepts these by default, but the format and the other verifiers do not.
        let lenient = [(r#""root""#, r#"{"root":null}"#), (r#""node_id""#, r#""log_key":null,"node_id""#)];
        let lenient = lenient.map(|(from, to)| trust.replacen(from, to, 1).into_bytes());
        [changed_trust_files(false), lenient.into(), vec![read("tests/compat/format-8001/trust.json")]]
            .concat()
    }

    fn words(&self) -> Vec<String> {
        ["membership", "verification"]
            .map(|it| literals(&Path::new("crates/shared/core/src").join(it)))
            .concat()
    }

    fn check(&self, input: &[u8]) -> bool {
        let file = &expand(input)[..];
        let accepted = [
            round_trip(file, TrustFile::from_json, |it| it.to_json().into()).map(|trust| {
                assert!(trust.validate().is_ok());
                drop(verify(&self.receipt, &trust));
            }),
            round_trip(file, Roster::decode, Roster::encode).map(|roster| self.check_roster(&roster)),
            round_trip(file, Founding::decode, Founding::encode).map(drop),
            // A member list is hashed, so it has one encoding.
            MemberList::decode(file).ok().map(|list| assert_eq!(list.encode(), file)),
            round_trip(file, JoinRequest::decode, |it| it.to_string().into()).map(drop),
            round_trip(file, Invitation::decode, |it| it.to_string().into()).map(drop),
            round_trip(file, Note::parse, |it| it.to_string().into()).map(drop),
            round_trip(file, Checkpoint::parse, |it| it.to_note().into()).map(drop),
            round_trip(file, |it| TagKeys::from_index(it).map(|keys| keys.index()), |it| it.clone().into())
                .map(drop),
        ];
        accepted.iter().any(Option::is_some)
    }

    /// A trust file with an empty receipt, which is malformed if the trust file is valid.
    fn case(&self, input: &[u8]) -> Option<Case> {
        let trust =
            String::from_utf8(expand(input)).ok().filter(|text| text.trim_start().starts_with('{'))?;
        let (outcome, step) = match TrustFile::from_json(trust.as_bytes()) {
            Ok(_) => (Outcome::Malformed, "format"),
            Err(error) if error.is_undecidable() => (Outcome::Undecidable, "trust"),
            Err(_) => (Outcome::Malformed, "trust"),
        };
        let (group, exit_code) = ("trust".to_owned(), outcome.exit_code());
        Some(Case { group, trust, file: Vec::new(), exit_code, step: Some(step) })
    }
}

impl Rosters {
    fn check_roster(&self, roster: &Roster) {
        let is_known = |list| self.roster.lists().contains(list);
        assert!(roster.lists()[1..].iter().all(is_known), "forged: {roster:?}");
        let trust = roster.trust_file();
        assert_eq!(TrustFile::from_json(trust.to_json().as_bytes()).ok(), Some(trust));
        let mut merged = self.roster.clone();
        if merged.merge(roster).is_ok() {
            assert_eq!(merged.lists(), self.roster.lists());
        }
    }
}

/// Decodes a file, and requires that the result survives being encoded and decoded again.
fn round_trip<T: PartialEq + Debug, E>(
    file: &[u8],
    decode: fn(&[u8]) -> Result<T, E>,
    encode: fn(&T) -> Vec<u8>,
) -> Option<T> {
    let decoded = decode(file).ok()?;
    let encoded = encode(&decoded);
    if encoded != file {
        assert_eq!(decode(&encoded).ok().as_ref(), Some(&decoded));
    }
    Some(decoded)
}

fn changed_trust_files(are_valid: bool) -> Vec<Vec<u8>> {
    let vectors = vectors("trust");
    let changes = list(&vectors["changed"]).iter().filter(|change| (change["exit_code"] == 0) == are_valid);
    changes.map(|change| changed(&bytes(&vectors["text"]), change)).collect()
}
