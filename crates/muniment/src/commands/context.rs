//! `muniment context`: manages named sets of endpoints and credentials.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use clap::{Args, Subcommand};
use muniment_admin::{Certificate, founders};
use muniment_client::contexts::{Context, ContextAuthority, Contexts, resolve};
use muniment_io::{UsageError, console};
use serde::Serialize;

use crate::cli::{Connection, RowsFormat};
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::rows::{Rows, print_one};
use crate::{contexts, secret};

#[derive(Debug, Subcommand)]
pub(crate) enum ContextCommand {
    /// Create a context, or update the given settings of an existing one.
    ///
    /// The first context becomes the current one.
    Set(Box<SetArguments>),
    /// Switch the current context.
    Use(UseArguments),
    /// List the contexts.
    List(ListArguments),
    /// Show a context, by default the current one.
    Show(ShowArguments),
}

#[derive(Debug, Args)]
pub(crate) struct SetArguments {
    /// Context name.
    #[arg(value_name = "NAME")]
    name: String,
    /// Client address of a member. May be repeated.
    #[arg(long = "endpoint", value_name = "HOST:PORT")]
    endpoints: Vec<String>,
    /// The ledger's founding file, or a roster from `muniment member export`. Adds the address and CA of
    /// every member that the context lacks, drops those that have left, and sets --bureau. The CAs are saved
    /// in a directory beside the contexts file.
    #[arg(long, value_name = "FILE")]
    founding: Option<PathBuf>,
    /// Client certificate chain, in PEM format.
    #[arg(long, value_name = "FILE")]
    certificate: Option<PathBuf>,
    /// Private key of the client certificate, in PEM format.
    #[arg(long, value_name = "FILE")]
    key: Option<PathBuf>,
    /// CA certificate for a bureau's trust domain. DOMAIN defaults to that of the client certificate. May be
    /// repeated.
    #[arg(long = "ca", value_name = "[DOMAIN=]FILE")]
    authorities: Vec<String>,
    /// Trust file with the bureaus' public keys. Obtain it from a source that you trust.
    #[arg(long, value_name = "FILE")]
    trust: Option<PathBuf>,
    /// Directory for verified checkpoints and the import cache. Default: muniment/NAME under
    /// `$XDG_STATE_HOME` or `~/.local/state`.
    #[arg(long, value_name = "DIR")]
    state: Option<PathBuf>,
    /// Directory in which `muniment finding watch` keeps findings and totals, and from which lists and reports
    /// then read.
    #[arg(long, value_name = "DIR")]
    store: Option<PathBuf>,
    /// Remove the store from the context. Its directory stays.
    #[arg(long, conflicts_with = "store")]
    no_store: bool,
    /// The bureau's 32-byte import key. The first import creates it if it is missing; back it up. Default:
    /// import.key in the directory of --key, or NAME.import.key for a department's certificate.
    #[arg(long, value_name = "FILE")]
    import_key: Option<PathBuf>,
    /// Key created by `muniment key bind`, for writing through other bureaus' members.
    #[arg(long, value_name = "FILE")]
    admission_key: Option<PathBuf>,
    /// The 32-byte secret that the Go and Java libraries need for outbox records. Created if it is missing;
    /// back it up. Default: stream.key in the directory of --key.
    #[arg(long, value_name = "FILE")]
    stream_key: Option<PathBuf>,
    /// Number of the bureau that submits records.
    #[arg(long, value_name = "NUMBER")]
    bureau: Option<u32>,
    /// For a bureau without a member: the trust domain of the member that it trusts. Only that member is
    /// asked for what has no proof, such as checks and party lists. `muniment context show` lists the
    /// domains.
    #[arg(long, value_name = "DOMAIN")]
    trusted_member: Option<String>,
    /// Whether receipts omit the handovers up to the trust file's last epoch. They are then a few kB, but an
    /// older trust file cannot verify them. Default: false.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    short_receipts: Option<bool>,
}

#[derive(Debug, Args)]
pub(crate) struct UseArguments {
    /// Context name.
    #[arg(value_name = "NAME")]
    name: String,
}

#[derive(Debug, Args)]
pub(crate) struct ListArguments {
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

#[derive(Debug, Args)]
pub(crate) struct ShowArguments {
    /// Context name.
    #[arg(value_name = "NAME")]
    name: Option<String>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

/// Runs `muniment context`. Calls no ledger.
pub(crate) fn run(connection: &Connection, command: ContextCommand) -> anyhow::Result<Exit> {
    let file = contexts::file(connection)?;
    let contexts = Contexts::read(&file)?;
    match command {
        ContextCommand::Set(arguments) => set(contexts, &file, *arguments),
        ContextCommand::Use(arguments) => {
            contexts.chosen(Some(&arguments.name), &file)?;
            Contexts { current: Some(arguments.name), ..contexts }.write(&file)?;
            Ok(Exit::Ok)
        }
        ContextCommand::List(arguments) => list(&contexts, &arguments),
        ContextCommand::Show(arguments) => {
            let name = arguments.name.as_deref().or(connection.context.as_deref());
            let (name, context) = contexts.chosen(name, &file)?;
            show(&name, context, &arguments)
        }
    }
}

fn set(mut contexts: Contexts, file: &Path, arguments: SetArguments) -> anyhow::Result<Exit> {
    let before = contexts.contexts.remove(&arguments.name);
    let missing = |what: &str| UsageError(format!("a new context needs {what}"));
    let absolute = |path: PathBuf| std::path::absolute(&path).unwrap_or(path);
    // Paths on the command line are relative to the working directory, not to the contexts file.
    let given = |path: Option<PathBuf>, before: Option<PathBuf>, what: &str| {
        path.map(absolute).or(before).ok_or_else(|| missing(what))
    };
    let authorities: Vec<ContextAuthority> =
        arguments.authorities.iter().map(|text| authority(text)).collect();

    let old = before.as_ref();
    let list = |new: Vec<String>, old: Option<&Vec<String>>| {
        if new.is_empty() { old.cloned().unwrap_or_default() } else { new }
    };
    let stream_key = arguments.stream_key.map(absolute);

    let mut context = Context {
        endpoints: list(arguments.endpoints, old.map(|old| &old.endpoints)),
        certificate: given(arguments.certificate, old.map(|old| old.certificate.clone()), "--certificate")?,
        key: given(arguments.key, old.map(|old| old.key.clone()), "--key")?,
        authorities: if authorities.is_empty() {
            old.map(|old| old.authorities.clone()).unwrap_or_default()
        } else {
            authorities
        },
        trust: given(arguments.trust, old.map(|old| old.trust.clone()), "--trust")?,
        state: arguments.state.map(absolute).or_else(|| old?.state.clone()),
        store: arguments.store.map(absolute).or_else(|| old?.store.clone()).filter(|_| !arguments.no_store),
        import_key: arguments.import_key.map(absolute).or_else(|| old?.import_key.clone()),
        admission_key: arguments.admission_key.map(absolute).or_else(|| old?.admission_key.clone()),
        stream_key: stream_key.clone().or_else(|| old?.stream_key.clone()),
        bureau: arguments.bureau.or_else(|| old?.bureau),
        trusted_member: arguments.trusted_member.clone().or_else(|| old?.trusted_member.clone()),
        short_receipts: arguments.short_receipts.or(old.map(|old| old.short_receipts)).unwrap_or(false),
    };

    if let Some(founding) = &arguments.founding {
        founders::add(&mut context, file, founding)?;
    }
    if context.endpoints.is_empty() {
        return Err(missing("--endpoint or --founding").into());
    }
    if context.authorities.is_empty() {
        return Err(missing("--ca or --founding").into());
    }
    if let Some(domain) = &arguments.trusted_member {
        check_trusted_member(&context, file, domain)?;
    }

    if let Some(key) = stream_key.filter(|key| !key.exists()) {
        secret::create(&key, "stream key", &secret::random()?)
            .with_context(|| format!("cannot create the stream key {}", key.display()))?;
    }

    contexts.current.get_or_insert_with(|| arguments.name.clone());
    contexts.contexts.insert(arguments.name, context);
    contexts.write(file)?;
    console::note(format_args!("wrote {}", file.display()))?;
    Ok(Exit::Ok)
}

fn check_trusted_member(context: &Context, file: &Path, domain: &str) -> anyhow::Result<()> {
    if Certificate::read(&resolve(file, &context.certificate))?.outside.is_none() {
        let why = "--trusted-member is only for a bureau without a member: yours trusts its own nodes";
        bail!(UsageError(why.to_owned()));
    }

    let known: Vec<&str> =
        context.authorities.iter().filter_map(|authority| authority.trust_domain.as_deref()).collect();
    if !known.contains(&domain) {
        let why = format!("no member has the trust domain {domain:?}: name one of {}", known.join(", "));
        bail!(UsageError(why));
    }
    Ok(())
}

fn authority(text: &str) -> ContextAuthority {
    let (trust_domain, ca) = match text.split_once('=') {
        Some((domain, file)) => (Some(domain.to_owned()), file),
        None => (None, text),
    };
    let ca = std::path::absolute(ca).unwrap_or_else(|_| PathBuf::from(ca));
    ContextAuthority { trust_domain, ca }
}

#[derive(Serialize)]
struct ContextJson<'a> {
    name: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    current: Option<bool>,
    context: &'a Context,
}

fn list(contexts: &Contexts, arguments: &ListArguments) -> anyhow::Result<Exit> {
    let mut rows = Rows::new(&["current", "name", "endpoints", "bureau"]);
    for (name, context) in &contexts.contexts {
        let is_current = contexts.current.as_ref() == Some(name);
        let mark = if is_current { "*" } else { "" };
        let bureau = context.bureau.map_or_else(String::new, |bureau| bureau.to_string());
        rows.push(
            vec![mark.to_owned(), name.clone(), context.endpoints.join(" "), bureau],
            ContextJson { name, current: Some(is_current), context },
        );
    }

    rows.print(arguments.output)?;
    Ok(Exit::Ok)
}

fn show(name: &str, context: &Context, arguments: &ShowArguments) -> anyhow::Result<Exit> {
    let shown = |path: &Path| path.display().to_string();
    let mut lines = vec![
        ("name", name.to_owned()),
        ("endpoints", context.endpoints.join(" ")),
        ("certificate", shown(&context.certificate)),
        ("key", shown(&context.key)),
        ("trust", shown(&context.trust)),
    ];

    for authority in &context.authorities {
        let domain = authority.trust_domain.as_deref().unwrap_or("own trust domain");
        lines.push(("authority", format!("{domain}: {}", shown(&authority.ca))));
    }
    for (label, key) in [("admission key", &context.admission_key), ("stream key", &context.stream_key)] {
        lines.extend(key.as_deref().map(|key| (label, shown(key))));
    }
    lines.extend(context.store.as_deref().map(|store| ("store", shown(store))));
    lines.extend(context.bureau.map(|bureau| ("bureau", bureau.to_string())));
    lines.extend(context.trusted_member.clone().map(|domain| ("trusted member", domain)));
    lines.extend(context.short_receipts.then(|| ("receipts", "short".to_owned())));

    print_one(arguments.output, &lines, &ContextJson { name, current: None, context })?;
    Ok(Exit::Ok)
}
