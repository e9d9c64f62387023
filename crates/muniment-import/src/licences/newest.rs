//! Refuses an export that is older than one which was imported. Its rows could suspend licences that have
//! since been reinstated, and the ledger has no trace of a row that needed no record.

use std::io::ErrorKind;
use std::path::Path;

use anyhow::Context as _;
use muniment_core::{Suite, UnixMillis};
use muniment_io::{read_small_text, state_dir, utc};

use crate::{Job, Unusable};

/// Checks a job's export time against the newest of its mapping, and keeps it in `dir`.
pub(super) fn admit(dir: &Path, job: &Job) -> anyhow::Result<()> {
    let name = job.mapping.name();
    let hash = Suite::Blake3.hash(&[&job.import.ledger_id.0, name.as_bytes()]).to_string();
    let file = dir.join(format!("exported-{}", &hash[..16]));
    let damaged = || Unusable(format!("{} does not have the time of an export: delete it", file.display()));
    let newest = match read_small_text(&file) {
        Err(error) if error.kind() == ErrorKind::NotFound => None,
        text => Some(UnixMillis(text.with_context(damaged)?.trim().parse().with_context(damaged)?)),
    };
    if let Some(newest) = newest.filter(|newest| job.exported < Some(*newest)) {
        let what = format!(
            "an export of {} was imported with the mapping `{name}`: import that or a newer one, and give its \
             time with --exported. A separate registry needs a mapping with another `name`",
            utc(newest)
        );
        return Err(Unusable(what).into());
    }
    let Some(UnixMillis(exported)) = job.exported else { return Ok(()) };
    state_dir::replace(&file, format!("{exported}\n").as_bytes())
        .with_context(|| format!("write {}", file.display()))
}
