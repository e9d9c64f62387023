//! `muniment outside request`: creates the files and the context of a bureau without a member.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use clap::Args;
use muniment_admin::founders::{read_roster, read_trust};
use muniment_admin::outside::{Request, check_never_member, self_signed};
use muniment_admin::{Certificate, founders};
use muniment_client::contexts::{Context, Contexts, resolve};
use muniment_core::keys::SigningKey;
use muniment_core::roster::Roster;
use muniment_core::{BureauNumber, key_file, pem};
use muniment_io::draft::{write_new, write_public};
use muniment_io::shell::quote;
use muniment_io::{UsageError, console, utc};
use serde::Serialize;

use crate::cli::Connection;
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::rows::print_one;
use crate::{contexts, secret};

#[derive(Debug, Args)]
pub(crate) struct RequestArguments {
    /// The ledger's founding file, or a roster from `muniment member export`.
    #[arg(long, value_name = "FILE")]
    founding: PathBuf,
    /// The number under which a majority has registered your bureau.
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u32).range(1..))]
    bureau: u32,
    /// How many days the certificate is valid.
    #[arg(long, default_value_t = 1_095, value_parser = clap::value_parser!(u32).range(1..=3_660))]
    days: u32,
    /// Writes PREFIX.request, PREFIX.pem, PREFIX.key and PREFIX.admission.key, which must not exist. A new
    /// context also gets trust.json in that directory.
    #[arg(long, value_name = "PREFIX", default_value = "outside")]
    out: PathBuf,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

/// The files of one certificate, as absolute paths.
struct Files {
    request: PathBuf,
    certificate: PathBuf,
    key: PathBuf,
    admission_key: PathBuf,
}

#[derive(Serialize)]
struct RequestJson<'a> {
    request: String,
    fingerprint: String,
    ledger_id: String,
    valid_until: String,
    context: &'a str,
}

/// Runs `muniment outside request`. Calls no ledger, and writes nothing until its input is checked.
pub(crate) fn run(connection: &Connection, arguments: &RequestArguments) -> anyhow::Result<Exit> {
    let roster = read_roster(&arguments.founding)?;
    let bureau = BureauNumber(arguments.bureau);
    check_never_member(&roster, bureau)?;

    let file = contexts::file(connection)?;
    let name = connection.context.as_deref().unwrap_or("outside");
    let mut contexts = Contexts::read(&file)?;
    let files = Files::unused(&arguments.out)?;

    let known = contexts.contexts.get(name);
    let is_renewal = known.is_some();
    let trust =
        known.map_or_else(|| files.key.with_file_name("trust.json"), |known| resolve(&file, &known.trust));
    if let Some(known) = known
        && Certificate::read(&resolve(&file, &known.certificate))?.outside != Some(bureau)
    {
        let remedy = "choose another name with --context";
        bail!(UsageError(format!("the context {name} is not bureau {bureau}'s outside one: {remedy}")));
    }

    let has_trust = trust.exists();
    let trusted = if has_trust { read_trust(&trust)? } else { roster.trust_file() };
    founders::check(&roster, &arguments.founding, &trusted, &trust)?;

    let request = files.create(&roster, bureau, arguments.days)?;
    if !has_trust {
        write_public(&trust, trusted.to_json().as_bytes())?;
    }
    if !is_renewal {
        let mut context = files.context(trust);
        founders::add_members(&mut context, &file, &roster)?;
        contexts.current.get_or_insert_with(|| name.to_owned());
        contexts.contexts.insert(name.to_owned(), context);
        contexts.write(&file)?;
    }

    let json = RequestJson {
        request: files.request.display().to_string(),
        fingerprint: request.fingerprint().to_string(),
        ledger_id: trusted.ledger_id.to_string(),
        valid_until: utc(request.valid_until()),
        context: name,
    };
    let lines = [
        ("request", json.request.clone()),
        ("fingerprint", json.fingerprint.clone()),
        ("ledger ID", json.ledger_id.clone()),
        ("valid until", json.valid_until.clone()),
    ];
    print_one(arguments.output, &lines, &json)?;

    console::note(
        "send the request to a member's administrator, and tell each approver its fingerprint yourself",
    )?;
    if is_renewal {
        let [certificate, key, admission_key] =
            [&files.certificate, &files.key, &files.admission_key].map(|path| quote(path.display()));
        let name = quote(name);
        console::note(format_args!(
            "once it is admitted, run: muniment context set {name} --certificate {certificate} --key {key} \
             --admission-key {admission_key}"
        ))?;
    } else {
        console::note(format_args!("the context {name} in {} works once it is admitted", file.display()))?;
    }
    Ok(Exit::Ok)
}

impl Files {
    fn unused(prefix: &Path) -> Result<Self, UsageError> {
        let invalid = |error| UsageError(format!("--out {}: {error}", prefix.display()));
        let prefix = std::path::absolute(prefix).map_err(invalid)?;
        let paths = ["request", "pem", "key", "admission.key"].map(|end| prefix.with_added_extension(end));
        if let Some(used) = paths.iter().find(|path| path.exists()) {
            let remedy = "choose another prefix with --out";
            return Err(UsageError(format!("{} exists and is not overwritten: {remedy}", used.display())));
        }
        let [request, certificate, key, admission_key] = paths;
        Ok(Self { request, certificate, key, admission_key })
    }

    fn create(&self, roster: &Roster, bureau: BureauNumber, days: u32) -> anyhow::Result<Request> {
        let ledger = roster.founding().ledger_id();
        let seed = secret::random()?;
        let (der, key_pem) = self_signed(bureau, days)?;
        let request = Request::new(&der, &SigningKey::from_seed(&seed), &ledger)?;

        for (file, text) in [(&self.key, key_pem), (&self.admission_key, key_file::encode(&seed))] {
            let is_new =
                write_new(file, text.as_bytes()).with_context(|| format!("write {}", file.display()))?;
            ensure!(is_new, "{} was created meanwhile: choose another prefix with --out", file.display());
        }
        write_public(&self.certificate, pem::certificate(&der).as_bytes())?;
        // The request comes last, so that none exists whose keys a crash has lost.
        write_public(&self.request, request.encode(&ledger).as_bytes())?;
        Ok(request)
    }

    /// A context that has no members yet.
    fn context(&self, trust: PathBuf) -> Context {
        Context {
            certificate: self.certificate.clone(),
            key: self.key.clone(),
            admission_key: Some(self.admission_key.clone()),
            trust,
            ..Context::default()
        }
    }
}
