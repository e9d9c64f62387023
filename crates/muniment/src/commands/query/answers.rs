//! Reads the answers to the questions of one search.

use std::collections::BTreeSet;
use std::io::{BufWriter, Write as _};
use std::path::Path;

use anyhow::Context as _;
use muniment_client::{Answer, QueryOptions};
use muniment_core::answer::file;
use muniment_core::v1::Question;
use muniment_core::{Kind, LeafIndex, UnixMillis};
use muniment_io::draft::Draft;
use muniment_reader::search::Plan;
use muniment_reader::words::extent_of;
use muniment_reader::{Ledger, Proof, floor};

use crate::commands::listing::Listing;
use crate::output_file::OutputFile;

/// The verified matches of all questions.
pub(super) struct Answers<'a> {
    /// The questions that the members were asked, which leave out expired reports.
    pub(super) questions: Vec<Question>,
    pub(super) listing: Listing,
    pub(super) withheld: usize,
    /// The matches that are corrections.
    pub(super) corrections: BTreeSet<LeafIndex>,
    /// The tree size that all answers cover, and who signed them.
    pub(super) extent: String,
    /// What the floor leaves out.
    pub(super) omitted: Option<String>,
    pub(super) file: Option<AnswerFile<'a>>,
}

pub(super) async fn start(ledger: Ledger<'_>, question: &Question) -> anyhow::Result<Answer> {
    let unproven = ledger.proof != Proof::Quorum;
    let options =
        QueryOptions { question: question.clone(), freshness: ledger.freshness, unproven, page_size: None };
    Ok(Box::pin(ledger.client.query(options)).await.map_err(muniment_reader::Error::from)?)
}

impl<'a> Answers<'a> {
    /// A later answer may cover more leaves than the first, which are left out.
    pub(super) async fn read(
        ledger: Ledger<'_>,
        plan: &Plan,
        is_by_time: bool,
        save: Option<&'a Path>,
    ) -> anyhow::Result<Self> {
        let floor = ledger.floor_within(&plan.whole).await?.unwrap_or(UnixMillis(0));
        let (questions, omitted) = if save.is_some() {
            let (question, omitted) = floor::one_part(plan.only_question()?, floor);
            (vec![question], omitted)
        } else {
            let questions = Vec::from_iter(plan.parts.iter().flat_map(|part| floor::parts(part, floor)));
            let is_cut = questions != plan.parts;
            (questions, is_cut.then(|| format!("this is {}", floor::in_words(floor))))
        };

        let mut listing = Listing::new();
        let mut corrections = BTreeSet::new();
        let mut file = None;
        let mut size = plan.tree_size.unwrap_or(u64::MAX);
        let mut signers = Vec::new();
        let mut withheld = 0;

        for question in &questions {
            let mut answer = start(ledger, question).await?;
            size = size.min(answer.verified().checkpoint().checkpoint.body.size.0);
            if let Some(path) = save {
                file = Some(AnswerFile::begin(path, &answer).await?);
            }

            while let Some(page) = answer.next_page().await.map_err(muniment_reader::Error::from)? {
                file.iter_mut().try_for_each(|saved| saved.write(&file::page_line(&page.evidence)))?;
                for record in page.records.iter().filter(|record| record.leaf.0 < size) {
                    listing.push(record, is_by_time)?;
                    withheld += usize::from(record.is_withheld());
                    if record.stub.kind == Kind::Corrected.number() && !record.is_withheld() {
                        corrections.insert(record.leaf);
                    }
                }
            }
            let new: Vec<_> = answer
                .verified()
                .signers()
                .map(str::to_owned)
                .filter(|signer| !signers.contains(signer))
                .collect();
            signers.extend(new);
        }
        let parts =
            if questions.len() > 1 { format!(", in {} questions", questions.len()) } else { String::new() };
        let extent = extent_of(size, &signers) + &parts;
        Ok(Self { questions, listing, withheld, corrections, extent, omitted, file })
    }
}

/// A saved answer that is being written. The file gets its name only when it is complete.
pub(super) struct AnswerFile<'a> {
    path: &'a Path,
    file: BufWriter<Draft>,
}

impl<'a> AnswerFile<'a> {
    async fn begin(path: &'a Path, answer: &Answer) -> anyhow::Result<Self> {
        let mut saved = Self { path, file: BufWriter::new(OutputFile::Answer.create(path)?) };
        saved.write(&file::head_lines(&answer.head().await?))?;
        Ok(saved)
    }

    fn write(&mut self, lines: &str) -> anyhow::Result<()> {
        self.file.write_all(lines.as_bytes()).with_context(|| format!("write {}", self.path.display()))
    }

    pub(super) fn finish(self) -> anyhow::Result<()> {
        let finished =
            self.file.into_inner().map_err(std::io::IntoInnerError::into_error).and_then(Draft::finish);
        finished.with_context(|| format!("write {}", self.path.display()))
    }
}
