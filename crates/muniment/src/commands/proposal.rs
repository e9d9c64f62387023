//! `muniment proposal`: majority decisions of the members' bureaus about the ledger itself.

mod approve;

use anyhow::Context as _;
use clap::{Args, Subcommand};
use muniment_admin::party_change::Change;
use muniment_client::{Client, Error, LedgerRecord, Submitted};
use muniment_core::invitation::{Invitation, MembershipDocument};
use muniment_core::roster::Standing;
use muniment_core::v1::record::Body;
use muniment_core::v1::{ProposalWithdrawn, Record, Time};
use muniment_core::{LeafIndex, NodeId, UnixMillis, retention};
use muniment_io::{console, now, utc};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::submission::Level;
use muniment_proto::v1::Proposal;
use muniment_reader::Bureaus;
use muniment_sharing::calendar::Exceptions;
use serde::Serialize;

use super::party::note_counting;
use super::{calendar, rules_notice, view};
use crate::cli::RowsFormat;
use crate::commands::stale;
use crate::exit::{Exit, Missing};
use crate::options::OutputFormat;
use crate::rows::{Rows, print_one};

/// Commands of `muniment proposal`. A bureau proposes with `record submit`, and approves by submitting the
/// same body.
#[derive(Debug, Subcommand)]
pub(crate) enum ProposalCommand {
    /// List the proposals of the last 30 days, with their approvals and state.
    List(ListArguments),
    /// Show a proposal's content and approvals.
    Show(ProposalArguments),
    /// Approve proposals by submitting the same bodies as this bureau. Requires an administrator's certificate.
    ///
    /// With several leaves, it tries each, prints a row for each, and exits with the code of the first that
    /// failed. One that is in effect already is then no failure.
    Approve(approve::ApproveArguments),
    /// Withdraw this bureau's pending proposal or approval. Requires an administrator's certificate.
    Withdraw(ProposalArguments),
}

#[derive(Debug, Args)]
pub(crate) struct ListArguments {
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

/// Arguments of the commands that act on one proposal.
#[derive(Debug, Args)]
pub(crate) struct ProposalArguments {
    /// Leaf index of the proposal, or of any of its approvals.
    #[arg(value_name = "LEAF")]
    leaf: u64,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

pub(crate) async fn run(client: &Client, command: ProposalCommand) -> anyhow::Result<Exit> {
    match command {
        ProposalCommand::List(arguments) => Box::pin(list(client, &arguments)).await,
        ProposalCommand::Show(arguments) => {
            let found = ProposalDetails::of(client, arguments.leaf).await?;
            let summary = Box::pin(Summary::of(client, &found.record)).await?;
            let change = match found.record.record.as_ref().and_then(|record| record.body.as_ref()) {
                Some(Body::VocabularyAdopted(list)) if found.proposal.adopted_leaf_index.is_none() => {
                    Box::pin(Change::of(client, list, stale::freshness(), note_counting)).await?
                }
                _ => None,
            };
            let exit = found.print(client, summary, change, arguments.output)?;
            found.note_changed_days(client).await?;
            Ok(exit)
        }
        ProposalCommand::Approve(arguments) => Box::pin(approve::run(client, &arguments)).await,
        ProposalCommand::Withdraw(arguments) => {
            let found = ProposalDetails::of(client, arguments.leaf).await?;
            let own = client.bureau().map(|bureau| bureau.0);
            let own = found.proposal.approvals.iter().find(|approval| Some(approval.bureau) == own);
            let own = own
                .ok_or_else(|| Missing(format!("this bureau has not approved proposal {}", found.leaf())))?;

            let proposal = Some(muniment_core::v1::Leaf { index: own.leaf_index });
            let withdrawn = ProposalWithdrawn { proposal, reason: String::new() };
            submit(client, Body::ProposalWithdrawn(withdrawn), arguments.output).await
        }
    }
}

/// What a proposal does, for those who are asked to approve it.
#[derive(Serialize)]
struct Summary {
    /// The membership change, `retention`, or else the record's kind. The first two have no separate kind.
    action: &'static str,
    what: String,
}

impl Summary {
    async fn of(client: &Client, record: &LedgerRecord) -> anyhow::Result<Self> {
        let body = record.record.as_ref().and_then(|record| record.body.as_ref());
        let bureaus = Bureaus::with(client, body.and_then(view::numbered_bureau), stale::freshness()).await?;
        let mut what = view::about(record, &bureaus);
        let action = match (body, body.and_then(MembershipDocument::of)) {
            (Some(Body::MemberRemoved(removed)), _) => {
                let standing = client.roster().await?.standing(NodeId(removed.node_id));
                if standing.is_some_and(|standing| standing != Standing::Invited) {
                    "removal"
                } else {
                    what = format!(
                        "proposed: cancel the invitation of {} (node {})",
                        bureaus.label(removed.bureau),
                        removed.node_id
                    );
                    "cancellation"
                }
            }
            (_, Some(MembershipDocument::Invitation(text))) => {
                let replaces =
                    Invitation::decode(text).is_ok_and(|invitation| invitation.replaces().is_some());
                if replaces { "replacement" } else { "invitation" }
            }
            (Some(body), _) if retention::is_proposal(body) => "retention",
            _ => view::kind_name(record.stub.kind),
        };
        Ok(Self { action, what })
    }
}

#[derive(Serialize)]
struct ProposalJson {
    proposal: Tally,
    record: view::RecordJson,
    #[serde(flatten)]
    summary: Summary,
    #[serde(skip_serializing_if = "Option::is_none")]
    party_list: Option<Change>,
    #[serde(skip_serializing_if = "Option::is_none")]
    notice: Option<&'static str>,
}

/// A proposal and its first record, which is proven.
struct ProposalDetails {
    proposal: Proposal,
    needed: u32,
    record: LedgerRecord,
}

impl ProposalDetails {
    async fn of(client: &Client, leaf: u64) -> anyhow::Result<Self> {
        let known = client.proposals(Freshness::Linearizable).await?;
        let has_leaf =
            |proposal: &Proposal| proposal.approvals.iter().any(|approval| approval.leaf_index == leaf);
        let proposal = known.proposals.into_iter().find(has_leaf);
        let proposal = proposal.ok_or_else(|| {
            let what =
                "is not a proposal, or was withdrawn or is over 30 days old: see `muniment proposal list`";
            Missing(format!("leaf {leaf} {what}"))
        })?;

        let record = client.get(RecordName::Leaf(LeafIndex(leaf)), Freshness::Linearizable).await?;
        Ok(Self { proposal, needed: known.needed, record })
    }

    fn leaf(&self) -> LeafIndex {
        self.record.leaf
    }

    async fn note_changed_days(&self, client: &Client) -> anyhow::Result<()> {
        if self.proposal.adopted_leaf_index.is_none() {
            for change in calendar::changes(client, &self.record).await {
                console::note(format_args!("note: {change}"))?;
            }
        }
        Ok(())
    }

    fn print(
        &self,
        client: &Client,
        summary: Summary,
        change: Option<Change>,
        output: OutputFormat,
    ) -> anyhow::Result<Exit> {
        let record = view::json(&self.record)?;
        let kind = view::kind_name(self.record.stub.kind);
        let mut lines = vec![
            ("kind", summary.action.to_owned()),
            ("what", summary.what.clone()),
            ("state", state(&self.proposal, self.needed)),
        ];

        for approval in &self.proposal.approvals {
            let bureau = name(client, approval.bureau);
            let text = format!(
                "{bureau}, leaf {}, {}",
                approval.leaf_index,
                utc(UnixMillis(approval.accepted_at_ms))
            );
            lines.push(("approved by", text));
        }

        let body = self.record.record.as_ref().and_then(|record| record.body.as_ref());
        if let Some(change) = &change {
            lines.extend(change.lines.iter().cloned());
        } else if let Some(Body::CalendarAdopted(proposed)) = body {
            lines.extend(calendar::in_words(&Exceptions::of(proposed)));
        } else if body.and_then(MembershipDocument::of).is_none() && !body.is_some_and(retention::is_proposal)
        {
            lines.push(("content", serde_json::to_string_pretty(&record.record[kind])?));
        }

        // Also print the policy as text: in the JSON it is base64, which approvers cannot read.
        if let Some(Body::PolicyAdopted(policy)) = body
            && let Ok(text) = std::str::from_utf8(&policy.document)
        {
            lines.push(("document", text.escape_debug().to_string().replace("\\n", "\n")));
        }
        let notice = body.and_then(rules_notice::of_proposal);
        lines.extend(notice.map(|notice| ("notice", notice.to_owned())));

        let proposal = Tally::of(&self.proposal, self.needed);
        print_one(output, &lines, &ProposalJson { proposal, record, summary, party_list: change, notice })?;
        Ok(Exit::Ok)
    }
}

async fn list(client: &Client, arguments: &ListArguments) -> anyhow::Result<Exit> {
    let known = client.proposals(Freshness::Linearizable).await?;
    let mut rows = Rows::new(&["leaf", "kind", "state", "approved_by", "what"]);
    for proposal in &known.proposals {
        let Some(first) = proposal.approvals.first() else { continue };
        let leaf = LeafIndex(first.leaf_index);
        let record = client.get(RecordName::Leaf(leaf), Freshness::Linearizable).await?;
        let summary = Box::pin(Summary::of(client, &record)).await?;

        // Outside tables, keep the record's kind, because programs select by it.
        let is_table = matches!(arguments.output, RowsFormat::Table);
        let kind = if is_table { summary.action } else { view::kind_name(record.stub.kind) };
        let bureaus = proposal.approvals.iter().map(|approval| name(client, approval.bureau));
        let cells = vec![
            leaf.to_string(),
            kind.to_owned(),
            state(proposal, known.needed),
            bureaus.collect::<Vec<_>>().join(" "),
            summary.what.clone(),
        ];

        let proposal = Tally::of(proposal, known.needed);
        let record = view::json(&record)?;
        rows.push(cells, ProposalJson { proposal, record, summary, party_list: None, notice: None });
    }

    rows.print(arguments.output)?;
    Ok(Exit::Ok)
}

/// Submits a record about the ledger, and prints the proposal's resulting state.
pub(super) async fn submit(client: &Client, body: Body, output: OutputFormat) -> anyhow::Result<Exit> {
    vote(client, body).await?.print(output)
}

/// A record about the ledger that was submitted, and the state of its proposal.
#[derive(Serialize)]
pub(super) struct Vote {
    /// `None` if nothing was submitted.
    pub(super) leaf: Option<u64>,
    pub(super) state: String,
    pub(super) proposal: Option<Tally>,
}

impl Vote {
    fn leaf_text(&self) -> String {
        self.leaf.map(|leaf| leaf.to_string()).unwrap_or_default()
    }

    pub(super) fn print(self, output: OutputFormat) -> anyhow::Result<Exit> {
        print_one(output, &[("leaf", self.leaf_text()), ("state", self.state.clone())], &self)?;
        Ok(Exit::Ok)
    }
}

async fn vote(client: &Client, body: Body) -> anyhow::Result<Vote> {
    // Do not wait for cosignatures on a membership change: it may be what restores the signing quorum.
    let is_about_members = MembershipDocument::of(&body).is_some() || matches!(body, Body::MemberRemoved(_));
    let level = if is_about_members { Level::Committed } else { Level::Cosigned };
    let leaf = submit_body(client, body, level).await?.place.context("the response has no leaf index")?.leaf;

    let known = client.proposals(Freshness::Linearizable).await?;
    let has_leaf =
        |proposal: &&Proposal| proposal.approvals.iter().any(|approval| approval.leaf_index == leaf.0);
    let proposal = known.proposals.iter().find(has_leaf);
    let state = proposal.map_or_else(|| "withdrawn".to_owned(), |proposal| state(proposal, known.needed));
    Ok(Vote {
        leaf: Some(leaf.0),
        state,
        proposal: proposal.map(|proposal| Tally::of(proposal, known.needed)),
    })
}

/// Submits a record that has only a body and the current time.
pub(super) async fn submit_body(client: &Client, body: Body, level: Level) -> Result<Submitted, Error> {
    let record = Record { body: Some(body), occurred_at: Some(Time::at(now())), ..Record::default() };
    client.submit(&client.prepare(record)?, level).await
}

fn state(proposal: &Proposal, needed: u32) -> String {
    let approved = proposal.approvals.len();
    match proposal.adopted_leaf_index {
        Some(leaf) => format!("in effect since leaf {leaf}"),
        None => format!("waits: {approved} of {needed}"),
    }
}

/// A bureau's member code, or else its number.
fn name(client: &Client, number: u32) -> String {
    let trust = client.current_trust();
    let member = trust.epochs.iter().find_map(|list| list.by_number(muniment_core::BureauNumber(number)));
    member.map_or_else(|| number.to_string(), |member| member.code.clone())
}

#[derive(Serialize)]
pub(super) struct Tally {
    adopted_leaf: Option<u64>,
    needed: u32,
    approvals: Vec<Approval>,
}

#[derive(Serialize)]
struct Approval {
    bureau: u32,
    leaf: u64,
    accepted_at: String,
}

impl Tally {
    fn of(proposal: &Proposal, needed: u32) -> Self {
        let approvals = proposal.approvals.iter().map(|approval| Approval {
            bureau: approval.bureau,
            leaf: approval.leaf_index,
            accepted_at: utc(UnixMillis(approval.accepted_at_ms)),
        });
        Self { adopted_leaf: proposal.adopted_leaf_index, needed, approvals: approvals.collect() }
    }
}
