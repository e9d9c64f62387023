//! `muniment licence unknown`: the reported uses of licences that an issuer never recorded.
//!
//! No flag or index term marks such a use. So this reads the issuer's uses in a period, and checks each number.

use std::collections::BTreeSet;

use clap::Args;
use futures::{StreamExt as _, stream};
use muniment_client::{Client, Error, LedgerRecord, LicenceStatus};
use muniment_core::v1::{LicenceUse, LicenceUsed, Period, Question};
use muniment_core::{Kind, Reason, UnixMillis};
use muniment_findings::Evaluator;
use muniment_findings::search::corrected_since;
use muniment_io::console;
use muniment_proto::v1::CheckAccessRequest;
use muniment_proto::v1::check_access_request::Access;
use muniment_reader::licence_records::issuer_and_licence;
use muniment_reader::search::Spellings;
use muniment_reader::{Corrections, Ledger, Parties, Proof, Source as _};
use muniment_sharing::Sharing;

use super::{of_one_owner, sought_issuer};
use crate::cli::RowsFormat;
use crate::commands::listing::Listing;
use crate::commands::retention::note_floor;
use crate::commands::sharing::open;
use crate::commands::{period, stale, views};
use crate::exit::{Exit, Missing};
use muniment_reader::time_input::{first_time, last_time};

const CHECKS_IN_FLIGHT: usize = 16;

#[derive(Debug, Args)]
pub(crate) struct UnknownArguments {
    /// Issuer, as SCHEME:VALUE, a bureau's name or a party's title. A bureau's name does not include its party list.
    #[arg(long, value_name = "CODE")]
    issuer: String,
    /// Select uses that occurred at or after TIME, such as 2026-12, 2026-12-16 or "2026-12-16 09:30".
    #[arg(long, value_name = "TIME", value_parser = first_time)]
    since: UnixMillis,
    /// Select uses that occurred before TIME.
    #[arg(long, value_name = "TIME", value_parser = last_time)]
    until: Option<UnixMillis>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

/// A licence as a use names it.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Named {
    issuer: String,
    licence: String,
}

impl Named {
    fn by(record: &LedgerRecord, corrections: &Corrections) -> Option<Self> {
        let corrected = corrections.in_effect(record);
        let (issuer, licence) = issuer_and_licence(&corrected)?;
        Some(Self { issuer: issuer.clone(), licence: licence.clone() })
    }

    async fn status(&self, sharing: &Sharing<'_>) -> Result<LicenceStatus, Error> {
        let used = LicenceUsed {
            licence: self.licence.clone(),
            issuer: self.issuer.clone(),
            relying: sharing.unnamed_party(),
            mode: LicenceUse::Checked.into(),
            ..LicenceUsed::default()
        };
        let request = CheckAccessRequest {
            access: Some(Access::LicenceUsed(used)),
            stale_ok: stale::freshness().into(),
            ..CheckAccessRequest::default()
        };

        Ok(Box::pin(sharing.client.check_access(request)).await?.licence_status().into())
    }
}

pub(super) async fn run(client: &Client, arguments: &UnknownArguments) -> anyhow::Result<Exit> {
    period::between(Some(arguments.since), arguments.until)?;
    let sharing = open(client, false).await?;
    let issuer = sought_issuer(&sharing, &arguments.issuer)?;
    if issuer.0.iter().all(|name| sharing.parties.owner(name).is_none()) {
        let name = &issuer.0[0];
        let why = format!(
            "no bureau owns {name}, so all its licences are unknown: list it with `muniment party add`"
        );
        return Err(Missing(why).into());
    }

    let question = question(arguments, &issuer, &sharing.parties);
    let ledger = stale::ledger(client, Proof::List);
    let mut uses = Box::pin(read_uses(&ledger, &question)).await?;

    let mut evaluator = views::selecting_evaluator(&ledger, corrected_since(&question)).await?;
    if let Some(evaluator) = &mut evaluator {
        let questions = evaluator.unexpired(&question);
        uses.apply_corrections(evaluator, &questions, false).await?;
    }
    let no_corrections = Corrections::default();
    let corrections = evaluator.as_ref().map_or(&no_corrections, Evaluator::corrections);

    let Some(unknown) = Box::pin(unknown_licences(&sharing, &uses, corrections)).await? else {
        console::note("cannot tell: the member gives a status of a later release. Upgrade muniment")?;
        return Ok(Exit::Undecidable);
    };

    let mut listed = Listing::new();
    uses.each(|record| {
        let is_unknown = Named::by(record, corrections).is_some_and(|named| unknown.contains(&named));
        if is_unknown { listed.push_corrected(record, corrections, true) } else { Ok(()) }
    })?;

    listed.note_unproven()?;
    note_floor(client).await?;
    Box::pin(views::print(client, &listed, &sharing.bureaus, arguments.output)).await?;
    console::note(format_args!(
        "{} of {} readable uses name a licence that {} has not recorded. This accuses nobody: a number may be \
         mistyped, or not imported yet",
        listed.len(),
        uses.len(),
        issuer.0[0],
    ))?;
    Ok(Exit::Ok)
}

/// Asks for the period's uses under any of the issuer's names.
fn question(arguments: &UnknownArguments, issuer: &Spellings, parties: &Parties) -> Question {
    let names: BTreeSet<&String> =
        of_one_owner(issuer, parties).flat_map(|name| parties.names_of(name)).collect();
    Question {
        providers: names.into_iter().cloned().collect(),
        kinds: vec![Kind::LicenceUsed.number().into()],
        occurred: Some(Period {
            from_ms: arguments.since.0,
            to_ms: arguments.until.map_or(0, |until| until.0),
        }),
        ..Question::default()
    }
}

/// The matching uses that the caller may read.
async fn read_uses(ledger: &Ledger<'_>, question: &Question) -> anyhow::Result<Listing> {
    let mut uses = Listing::new();
    let mut add =
        |record: &LedgerRecord| if record.is_withheld() { Ok(()) } else { uses.push(record, false) };
    ledger.scan(question.clone(), &mut add).await?;
    Ok(uses)
}

/// The used licences that the ledger does not have. `None` if a member cannot tell.
async fn unknown_licences(
    sharing: &Sharing<'_>,
    uses: &Listing,
    corrections: &Corrections,
) -> anyhow::Result<Option<BTreeSet<Named>>> {
    let mut used = BTreeSet::new();
    uses.each(|record| {
        used.extend(Named::by(record, corrections));
        Ok(())
    })?;

    let checks = stream::iter(used).map(|named| async move { (named.status(sharing).await, named) });
    let mut checks = checks.buffer_unordered(CHECKS_IN_FLIGHT);

    let mut unknown = BTreeSet::new();
    let mut refused = 0_u64;
    while let Some((status, named)) = checks.next().await {
        match status {
            Ok(LicenceStatus::CannotTell) => return Ok(None),
            Ok(LicenceStatus::Unknown) => {
                unknown.insert(named);
            }
            Ok(_) => {}
            // Earlier rules accepted some numbers that later ones refuse.
            Err(error) if error.reason() == Some(Reason::PersonalData) => refused += 1,
            Err(error) => return Err(error.into()),
        }
    }

    if refused > 0 {
        console::note(format_args!("NOT CHECKED: {refused} numbers that appear to contain personal data"))?;
    }
    Ok(Some(unknown))
}
