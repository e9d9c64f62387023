//! The checks of a package, in order. Receipts come before stamps, so that a changed record is reported
//! even if a token cannot be decided.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;
use std::path::Path;

use muniment_core::answer::AnswerVerifier;
use muniment_core::answer::file::FileVerifier;
use muniment_core::checkpoint::CosignedAt;
use muniment_core::leaf::Content;
use muniment_core::members::MemberList;
use muniment_core::signatures::HeldSignatures;
use muniment_core::trust::TrustFile;
use muniment_core::v1::record::Body;
use muniment_core::verify::{Outcome, Proven, ReceiptVerifier};
use muniment_core::{Hash, LeafIndex, Stub, Suite, TreeSize};
use muniment_reader::Corrections;
use muniment_reader::corrections::repetition_key;

use super::bureaus::NAMING;
use super::catalogue::Catalogue;
use super::entry::Entry;
use super::files::Files;
use super::manifest::RECORDS_MAX;
use super::parties::parties;
use super::{Basis, Bureaus, Package, Row, Stamping, roster};
use crate::token::check_opaque;
use crate::{Authorities, Fault, Progress, Token, read_answer_lines};

/// An answer's matches, each with its stub and whether it is withheld.
type Matches = BTreeMap<LeafIndex, (Stub, bool)>;
/// The notes that receipts end with, each as its digest and the times of its cosignatures.
type Notes = BTreeMap<TreeSize, (Hash, CosignedAt)>;

impl Package {
    /// Verifies the package in a directory or a zip file, offline. Without `authorities`, no token is
    /// verified.
    pub fn verify(
        path: &Path,
        basis: Basis<'_>,
        authorities: Option<&Authorities>,
        progress: &dyn Fn(Progress),
    ) -> Result<Self, Fault> {
        let files = Files::open(path)?;
        let (roster, source) = roster::read(&files)?;
        let (trust, known_epoch) = roster::trust(&roster, basis).map_err(|fault| fault.in_file(source))?;

        let mut package = Self {
            files,
            receipts: ReceiptVerifier::new(trust, HeldSignatures::default()),
            parties: BTreeSet::new(),
            catalogue: Catalogue::default(),
            follow_up: super::follow_up::FollowUp::default(),
            licences: super::licences::LicenceDecisions::default(),
            corrections: Corrections::default(),
            bureaus: Bureaus::default(),
            roster,
            answer: None,
            records: BTreeMap::new(),
            stamps: BTreeMap::new(),
            has_authorities: authorities.is_some(),
            known_epoch,
            rests_on_old_keys: false,
        };

        let mut matches = Matches::new();
        if package.files.manifest.has(Entry::Answer) {
            package.answer = Some(package.check_answer(&mut matches)?);
        }
        let notes = package.check_receipts(matches, progress)?;
        package.apply_corrections()?;
        package.find_names()?;
        package.check_other_files(&notes, authorities, progress)?;

        if package.answer.is_none() && package.records.is_empty() {
            return Err(Fault::malformed("the package has neither an answer nor a receipt"));
        }
        Ok(package)
    }

    /// Reads and verifies a receipt. Returns what it proves, and the digest of its note.
    pub(crate) fn receipt(&self, leaf: LeafIndex) -> Result<(Box<Proven>, Hash), Fault> {
        let entry = Entry::Receipt(leaf);
        let bytes = self.files.read(entry)?;
        let verification = self.receipts.verify(&bytes);

        let Some(proven) = verification.proven else {
            let reason = verification
                .failure
                .map(|failure| format!("step {}: {}", failure.step.name(), failure.reason));
            return Err(Fault::new(verification.outcome, reason.unwrap_or_default()).in_file(entry));
        };
        if proven.index != leaf {
            return Err(
                Fault::tampered(format_args!("it is the receipt of leaf {}", proven.index)).in_file(entry)
            );
        }

        // The note follows the first empty line.
        let start = bytes.windows(2).position(|pair| pair == b"\n\n").map_or(0, |at| at + 2);
        Ok((proven, note_digest(&bytes[start..])))
    }

    /// Requires that a checkpoint's signers are in the roster, so that all keys follow from the ledger ID.
    fn check_signers(&mut self, members: &MemberList, rests_on_old_keys: bool) -> Result<(), Fault> {
        roster::check_has(&self.roster, members)?;
        self.rests_on_old_keys |= rests_on_old_keys || members.epoch > self.known_epoch;
        Ok(())
    }

    fn check_answer(&mut self, matches: &mut Matches) -> Result<AnswerVerifier, Fault> {
        let file = self.files.stream(Entry::Answer)?;
        let answer = read_answer(file, self.receipts.trust(), matches).and_then(|answer| {
            let valid = answer.checkpoint();
            self.check_signers(&valid.members, valid.rests_on_old_keys)?;
            Ok(answer)
        });
        answer.map_err(|fault| fault.in_file(Entry::Answer))
    }

    fn check_receipts(&mut self, mut matches: Matches, progress: &dyn Fn(Progress)) -> Result<Notes, Fault> {
        let leaf = |entry| if let Entry::Receipt(leaf) = entry { Some(leaf) } else { None };
        let leaves: Vec<LeafIndex> = self.files.manifest.entries().filter_map(leaf).collect();
        let mut notes = BTreeMap::new();
        let mut first_reports = BTreeMap::new();

        for (done, leaf) in leaves.iter().enumerate() {
            progress(Progress { phase: "verifying receipts", done, total: leaves.len() });
            let (proven, note) = self.receipt(*leaf)?;
            let (size, matched) = (proven.checkpoint.size, matches.remove(leaf));
            let checked = match matched {
                Some((stub, _)) if stub != proven.stub => {
                    Err(Fault::tampered("the answer has another record"))
                }
                Some((_, false)) if proven.body_withheld => {
                    Err(Fault::tampered("it withholds a record that the answer shows"))
                }
                _ if notes.entry(size).or_insert_with(|| (note, proven.cosigned.clone())).0 != note => {
                    Err(Fault::tampered(format_args!("an earlier receipt has another note of size {size}")))
                }
                _ => self.check_signers(&proven.members, proven.rests_on_old_keys),
            };
            checked.map_err(|fault| fault.in_file(Entry::Receipt(*leaf)))?;

            let content = proven.record.as_ref().and_then(repetition_key);
            let repeats = content
                .map(|digest| *first_reports.entry(digest).or_insert(*leaf))
                .filter(|first| first != leaf);
            self.add_record(&proven, matched.is_some(), repeats);
        }

        match matches.first_key_value() {
            Some((leaf, _)) => Err(Fault::tampered("it is missing, but the answer has this record")
                .in_file(Entry::Receipt(*leaf))),
            None => Ok(notes),
        }
    }

    /// Reads the proposals again, now that the parties are known whose titles matter.
    fn find_names(&mut self) -> Result<(), Fault> {
        for (leaf, _) in
            self.records.iter().filter(|(_, row)| NAMING.iter().any(|kind| kind.number() == row.kind))
        {
            let (proven, _) = self.receipt(*leaf)?;
            self.bureaus.add((&self.roster, &self.parties), *leaf, &proven.stub, proven.record.as_ref());
        }

        if self.answer.is_some() || self.bureaus.approvals.len() < self.records.len() {
            for leaf in &self.bureaus.approvals {
                self.records.entry(*leaf).and_modify(|row| row.is_name = !row.is_match);
            }
        }

        self.catalogue.drop_foreign_titles(&self.bureaus, &self.roster);
        // Without a question, the exporter may have selected an entry for what else it says.
        if self.answer.is_some() {
            for leaf in self.catalogue.leaves() {
                self.records.entry(leaf).and_modify(|row| row.is_name = !row.is_match);
            }
        }
        Ok(())
    }

    /// Records must come in the order of their leaves, so that a correction finds only earlier ones.
    fn add_record(&mut self, proven: &Proven, is_in_answer: bool, repeats: Option<LeafIndex>) {
        let submitter = proven.stub.submitter;
        let mut corrects = repeats;
        if let Some(Body::Corrected(corrected)) =
            proven.record.as_ref().and_then(|record| record.body.as_ref())
            && let Some(leaf) = corrected.target.map(|target| LeafIndex(target.index))
            && let Some(target) = self.records.get_mut(&leaf).filter(|target| target.submitter == submitter)
        {
            target.corrected_by.push(proven.index);
            // A correction of a correction or of a retry applies to the original.
            let original = target.corrects;
            if let Some(original) = original.and_then(|leaf| self.records.get_mut(&leaf)) {
                original.corrected_by.push(proven.index);
            }
            corrects = original.or(Some(leaf));
        }

        if let Some(record) = &proven.record {
            let submitter_of = |leaf| self.records.get(&leaf).map(|row| row.submitter);
            self.follow_up.add(proven.index, &proven.stub, record, submitter_of);
            self.licences.add(proven.index, &proven.stub, record);
        }

        let (is_withheld, checkpoint) = (proven.body_withheld, proven.checkpoint.size);
        self.parties.extend(parties(proven.record.as_ref()));
        self.catalogue.add(proven.index, submitter, proven.record.as_ref());

        let row = Row {
            is_in_answer,
            is_match: is_in_answer,
            is_name: false,
            verdict: proven.stub.verdict,
            kind: proven.stub.kind,
            is_withheld,
            is_confidential: proven.stub.confidential && !is_withheld,
            submitter,
            checkpoint,
            corrected_by: Vec::new(),
            corrects,
        };
        self.records.insert(proven.index, row);
    }

    /// Checks the stamps, and the README's digest.
    fn check_other_files(
        &mut self,
        notes: &Notes,
        authorities: Option<&Authorities>,
        progress: &dyn Fn(Progress),
    ) -> Result<(), Fault> {
        let manifest = &self.files.manifest;
        let total = manifest.entries().filter(|entry| matches!(entry, Entry::Note(_))).count();

        for entry in manifest.entries() {
            match entry {
                Entry::Readme => drop(self.files.read(entry)?),
                Entry::Note(size) => {
                    progress(Progress { phase: "verifying time stamps", done: self.stamps.len(), total });
                    let note = self.files.read(entry)?;
                    let Some((_, cosigned)) = notes.get(&size).filter(|known| known.0 == note_digest(&note))
                    else {
                        return Err(Fault::tampered("no receipt of this size ends with it").in_file(entry));
                    };
                    self.stamps.insert(size, check_token(&self.files, size, (&note, cosigned), authorities)?);
                }
                Entry::Token(size) | Entry::Opaque(size) if !manifest.has(Entry::Note(size)) => {
                    return Err(Fault::tampered("its note is missing").in_file(entry));
                }
                _ => {}
            }
        }
        Ok(())
    }
}

fn read_answer(file: impl Read, trust: &TrustFile, matches: &mut Matches) -> Result<AnswerVerifier, Fault> {
    let mut verifier = FileVerifier::new(trust);
    let read = read_answer_lines(file, &mut verifier, |leaf, _| {
        matches.insert(leaf.index, (leaf.checked.stub, matches!(leaf.content, Content::Withheld { .. })));
        if matches.len() > RECORDS_MAX {
            return Err(Fault::malformed(format_args!("it has over {RECORDS_MAX} records")));
        }
        Ok(())
    })?;

    let answer = read.and_then(|()| verifier.finish());
    answer.map_err(|failure| {
        Fault::new(failure.outcome, format_args!("step {}: {}", failure.step, failure.reason))
    })
}

fn check_token(
    files: &Files,
    size: TreeSize,
    (note, cosigned): (&[u8], &CosignedAt),
    authorities: Option<&Authorities>,
) -> Result<Stamping, Fault> {
    let mut listed =
        [Entry::Token(size), Entry::Opaque(size)].into_iter().filter(|entry| files.manifest.has(*entry));
    let (Some(entry), None) = (listed.next(), listed.next()) else {
        return Err(Fault::tampered("it must have exactly one token").in_file(Entry::Note(size)));
    };

    let bytes = files.read(entry)?;
    let stamping = |token: &Token<'_>| match authorities {
        Some(known) => token.verify(note, known).map(Stamping::Verified),
        None => token.check(note).map(|()| Stamping::NotVerified),
    };

    let checked = match (entry, Token::parse(&bytes)) {
        // An earlier release may have recorded it as opaque only because it lacked the algorithm.
        (Entry::Opaque(_), token) => check_opaque(&bytes, note).and_then(|()| {
            match token.ok().and_then(|token| Some((stamping(&token).ok()?, token))) {
                Some((verified @ Stamping::Verified(_), token)) => {
                    token.check_is_after(cosigned).map(|()| verified)
                }
                _ => Ok(Stamping::Opaque),
            }
        }),
        (_, token) => token.and_then(|token| {
            stamping(&token).and_then(|found| token.check_is_after(cosigned).map(|()| found))
        }),
    };

    match checked.map_err(|fault| fault.in_file(entry)) {
        Err(fault) if fault.outcome == Outcome::Undecidable => Ok(Stamping::Refused(fault)),
        checked => checked,
    }
}

fn note_digest(note: &[u8]) -> Hash {
    Suite::Sha256.hash(&[note])
}
