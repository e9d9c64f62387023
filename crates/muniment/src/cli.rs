//! The command-line arguments.

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand, ValueEnum};
use muniment_core::LedgerId;
use muniment_demo::demo::DemoArguments;

use crate::bench::BenchCommand;
use crate::commands::access::AccessCommand;
use crate::commands::anchor::AnchorArguments;
use crate::commands::application::ApplicationCommand;
use crate::commands::audit::AuditCommand;
use crate::commands::authorisation::AuthorisationCommand;
use crate::commands::bridge::BridgeArguments;
use crate::commands::bureau::BureauCommand;
use crate::commands::calendar::CalendarCommand;
use crate::commands::case::CaseCommand;
use crate::commands::catalogue::CatalogueCommand;
use crate::commands::certificate::CertificateCommand;
use crate::commands::checkpoint::CheckpointCommand;
use crate::commands::cluster::ClusterCommand;
use crate::commands::context::ContextCommand;
use crate::commands::evidence::EvidenceCommand;
use crate::commands::explore::ExploreArguments;
use crate::commands::finding::FindingCommand;
use crate::commands::flag::FlagCommand;
use crate::commands::hold::HoldCommand;
use crate::commands::key::KeyCommand;
use crate::commands::licence::LicenceCommand;
use crate::commands::member::MemberCommand;
use crate::commands::objection::ObjectionCommand;
use crate::commands::outside::OutsideCommand;
use crate::commands::party::PartyCommand;
use crate::commands::proposal::ProposalCommand;
use crate::commands::query::QueryArguments;
use crate::commands::recall::RecallCommand;
use crate::commands::receipt::ReceiptCommand;
use crate::commands::record::RecordCommand;
use crate::commands::report::ReportCommand;
use crate::commands::retention::RetentionCommand;
use crate::commands::shell::{CompletionsArguments, ManArguments};
use crate::commands::tag::TagArguments;
use crate::commands::trust::OnlineTrustCommand;
use crate::commands::waiting::WaitingArguments;
use crate::generate::GenerateArguments;
use crate::mapping::MappingCommand;
use crate::options::OutputFormat;

/// The heading of the options that every command has.
const GLOBAL: &str = "Global options";

const AFTER_HELP: &str = "\
Results go to stdout. Errors, warnings and progress go to stderr.

Exit codes:
  0    success
  1    any other failure
  2    invalid usage or malformed input
  3    verification failed: tampering, or proof that a bureau signed conflicting checkpoints
  4    not found
  5    unavailable, timed out, or undecidable with this trust file or version
  6    not permitted
  7    conflict with the ledger's state or an earlier write
  8    the report is deleted, because it has expired
  130  interrupted
  141  stdout was closed before the command finished

Environment:
  TMPDIR    Directory for temporary files. `query`, `verify` and commands that list records buffer
            large results there. Also the default location for `demo` and `bench`.
  TZ        Time zone for local times. --since and --until reject a local time if it is unknown.
  RUST_LOG  Log filter for the munimentd processes that `demo` and `bench` start: targets and
            levels, such as info,muniment_raft=debug. It does not affect muniment's own output.";

/// Command-line client for Muniment, a tamper-evident ledger of data-sharing actions.
#[derive(Debug, Parser)]
#[command(name = "muniment", version = env!("MUNIMENT_BUILD_VERSION"), after_long_help = AFTER_HELP)]
pub(crate) struct Cli {
    /// Which ledger to call, and how.
    #[command(flatten)]
    pub(crate) connection: Connection,
    /// What to do.
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// The commands.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Run a demo on a local cluster of three bureaus.
    ///
    /// Each scene checks what it shows, and fails otherwise.
    Demo(DemoArguments),
    /// Benchmark a local three-member cluster, with the load generator on the same machine.
    Bench(BenchCommand),
    /// Generate synthetic records of every kind with their digests, to test another encoder.
    Generate(GenerateArguments),
    /// Verify a receipt, a saved answer or an evidence package offline.
    Verify(VerifyArguments),
    /// Search the ledger. A quorum of bureaus signs that the answer is complete.
    ///
    /// A record must meet every condition. An option that is repeated is met by any of its values. Auditors
    /// and supervisors may ask anything. Other bureaus must name themselves as provider, consumer or
    /// submitter, or an authorisation of their own, unless they ask only by flag, kind, submitter and
    /// --accepted time.
    Query(Box<QueryArguments>),
    /// Browse and search the ledger in a web browser, which verifies the evidence itself.
    ///
    /// Prints an address on this machine, and serves the page there until it is interrupted. The page reads
    /// with this context's certificate, and cannot write. Anyone who has the address can read what the
    /// context may read.
    ///
    /// With --serve, it is the console instead: staff sign in, and can reply, run cases and end grants.
    Explore(ExploreArguments),
    /// Record a gateway's log rows as they arrive, and check its requests.
    ///
    /// Log shippers post rows to the intake, which records each once. Gateways call the check before a
    /// request, and can refuse what the ledger would flag. Prints the address of each listener, and runs
    /// until it is terminated. A context's endpoints must include its own bureau's member.
    Bridge(BridgeArguments),
    /// Reconcile both sides of each exchange, or compare two periods.
    #[command(subcommand)]
    Report(ReportCommand),
    /// Recompute a ledger's hashes, signatures and verdicts.
    #[command(subcommand)]
    Audit(AuditCommand),
    /// Submit, import and read records.
    #[command(subcommand)]
    Record(RecordCommand),
    /// Print the built-in mappings, which turn log rows into records.
    #[command(subcommand)]
    Mapping(MappingCommand),
    /// Check or record an access, or list what a gateway refuses.
    #[command(subcommand)]
    Access(AccessCommand),
    /// Fetch receipts, which can be verified offline.
    #[command(subcommand)]
    Receipt(ReceiptCommand),
    /// Show or save checkpoints, and compare them across members.
    #[command(subcommand)]
    Checkpoint(CheckpointCommand),
    /// Record a checkpoint's time stamp in the ledger.
    ///
    /// Verifies the note and the token, and submits each as an `anchor` record. It does not contact the
    /// time-stamp authority.
    Anchor(AnchorArguments),
    /// Export records with their proofs and time stamps, for a court.
    #[command(subcommand)]
    Evidence(EvidenceCommand),
    /// Publish and search the descriptions of data sets.
    #[command(subcommand)]
    Catalogue(CatalogueCommand),
    /// Apply for data, and approve or refuse applications.
    #[command(subcommand)]
    Application(ApplicationCommand),
    /// Grant the use of data, and change, end or inspect grants.
    #[command(subcommand)]
    Authorisation(AuthorisationCommand),
    /// List the replies that your bureau owes, and news about its grants and applications.
    Waiting(WaitingArguments),
    /// Object to a provider's data, and answer objections.
    #[command(subcommand)]
    Objection(ObjectionCommand),
    /// Recall shared data, and confirm its destruction.
    #[command(subcommand)]
    Recall(RecallCommand),
    /// Propose and show the calendar of working days.
    #[command(subcommand)]
    Calendar(CalendarCommand),
    /// Check, issue, renew, suspend and revoke licences.
    #[command(subcommand)]
    Licence(LicenceCommand),
    /// List the bureaus, with the names that other commands accept and print, or name or suspend one.
    #[command(subcommand)]
    Bureau(BureauCommand),
    /// Assign the names of providers, consumers and issuers to bureaus.
    #[command(subcommand)]
    Party(PartyCommand),
    /// Connect an auditor, or another bureau without a member, by a certificate that a majority admits.
    #[command(subcommand)]
    Outside(OutsideCommand),
    /// Compute the tags of persons, keep their keys, and list who used a person's data.
    ///
    /// Without a command, it reads identifiers (SCHEME:VALUE) from stdin, a line each, and prints their tags
    /// in base64. That needs no context.
    Tag(TagArguments),
    /// List the findings about a bureau, reply to them, and be alerted to new ones.
    #[command(subcommand)]
    Finding(FindingCommand),
    /// Open, close and list supervisors' cases against bureaus.
    #[command(subcommand)]
    Case(CaseCommand),
    /// List flagged records.
    #[command(subcommand)]
    Flag(FlagCommand),
    /// Review and vote on governance proposals.
    ///
    /// A change to bureaus, roles, policy, calendars, vocabularies or rules is a proposal. It takes effect
    /// when a majority of the members' bureaus submit the same record body within 30 days. To propose a
    /// change, use `muniment record submit` with an administrator's certificate.
    #[command(subcommand)]
    Proposal(ProposalCommand),
    /// Propose the deletion of old reports, and show how far it has come.
    #[command(subcommand)]
    Retention(RetentionCommand),
    /// Set, list and lift legal holds, which keep reports from being deleted.
    #[command(subcommand)]
    Hold(HoldCommand),
    /// Invite, replace and remove members. Requires an administrator's certificate.
    #[command(subcommand)]
    Member(MemberCommand),
    /// Show the keys in a trust file, or bring it up to date after membership changes.
    #[command(subcommand)]
    Trust(TrustCommand),
    /// Inspect and upgrade the cluster. Requires an administrator's certificate.
    #[command(subcommand)]
    Cluster(ClusterCommand),
    /// Revoke a leaked certificate at every node, and list what it wrote.
    #[command(subcommand)]
    Certificate(CertificateCommand),
    /// Manage keys that let clients write while their own member is down. Requires an administrator's
    /// certificate.
    #[command(subcommand)]
    Key(KeyCommand),
    /// Manage contexts: named sets of endpoints and credentials.
    #[command(subcommand)]
    Context(ContextCommand),
    /// Print a shell completion script.
    Completions(CompletionsArguments),
    /// Write man pages to a directory.
    Man(ManArguments),
}

/// Which ledger to call, and how.
#[derive(Clone, Debug, Args)]
pub(crate) struct Connection {
    /// Contexts file. Default: muniment/contexts.toml under `$XDG_CONFIG_HOME` or `~/.config`.
    #[arg(long, global = true, help_heading = GLOBAL, value_name = "FILE", env = "MUNIMENT_CONFIG")]
    pub(crate) config: Option<PathBuf>,
    /// Context to use instead of the current one.
    #[arg(long, global = true, help_heading = GLOBAL, value_name = "NAME", env = "MUNIMENT_CONTEXT")]
    pub(crate) context: Option<String>,
    /// Time limit for a call and its retries, in seconds.
    ///
    /// For a stream, this limits the time without progress. With this option, the command waits until the
    /// deadline for unreachable members (the Rust client's `wait_for_ready`). Without it, the command gives
    /// up on them after about three seconds.
    #[arg(long, global = true, help_heading = GLOBAL, value_name = "SECONDS")]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=86_400))]
    pub(crate) deadline: Option<u64>,
    /// Read a node's own copy, which may lack the latest records. It works without a majority.
    #[arg(long, global = true, help_heading = GLOBAL)]
    pub(crate) stale: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum TrustCommand {
    /// Print a trust file's SHA-256, and the member list and keys of each epoch.
    ///
    /// These are the values with which to compare the output of `muniment verify`, or a certificate of the
    /// offline verifier. Run it on a file that you trust. It calls no ledger.
    Show {
        /// The trust file.
        #[arg(value_name = "FILE")]
        file: PathBuf,
        /// Output format.
        #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
        output: OutputFormat,
    },
    #[command(flatten)]
    Online(OnlineTrustCommand),
}

#[derive(Debug, Args)]
pub(crate) struct VerifyArguments {
    /// A receipt, an answer that `muniment query --save` wrote, or a package that
    /// `muniment evidence export` wrote, as a zip file or a directory.
    #[arg(value_name = "FILE")]
    pub(crate) file: PathBuf,
    /// Trust file with the bureaus' public keys. Obtain it from a source that you trust.
    #[arg(long, value_name = "TRUST", required_unless_present = "ledger_id")]
    pub(crate) trust: Option<PathBuf>,
    /// For a package, instead of --trust: the ledger's ID, from a source that you trust.
    #[arg(long, value_name = "ID", conflicts_with = "trust", value_parser = crate::verify::package::ledger_id)]
    pub(crate) ledger_id: Option<LedgerId>,
    /// For a package: CA certificates of the time-stamp authority, in PEM format. Without them, time stamps
    /// are reported as not verified.
    #[arg(long, value_name = "FILE")]
    pub(crate) tsa_ca: Option<PathBuf>,
    /// For a package: also write a printable HTML report in Chinese and English.
    #[arg(long, value_name = "FILE")]
    pub(crate) report: Option<PathBuf>,
    /// For a receipt: also print each step, the flags that were judged, the whole record and the keys.
    #[arg(short, long)]
    pub(crate) verbose: bool,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    pub(crate) output: OutputFormat,
}

/// How rows are printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum RowsFormat {
    /// Human-readable text.
    Table,
    /// One JSON array, or one object per line for `record watch`.
    Json,
    /// CSV (RFC 4180). Load ID columns as text, because spreadsheets round long numbers. LibreOffice parses
    /// the times if "Detect special numbers" is ticked; `soffice --headless` needs `--infilter=CSV:44,34,76`.
    Csv,
}
