//! Keeps a registry's exports in order. An older export could suspend licences that have since been reinstated,
//! and the ledger has no trace of a row that needed no record.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use muniment_core::{Suite, UnixMillis};
use muniment_io::{read_small_text, state_dir, utc};

use crate::error::During as _;
use crate::{ImportError, Job};

/// The extension of the file that has [`ExportTime::ordered_since`].
const SINCE: &str = "since";
/// The extension of the file that has [`ExportTime::pauses`], and then the end of the last import if it finished.
const PAUSES: &str = "pauses";
/// With more pauses than this, the oldest two are joined.
const PAUSES_MAX: usize = 100;

/// When an export was made.
#[derive(Clone)]
pub(super) struct ExportTime {
    pub(super) at: UnixMillis,
    /// Since when the state directory has refused older exports.
    ordered_since: UnixMillis,
    /// From the end of each import to the start of the next. A restored directory has missed the imports of a pause.
    pauses: Vec<[UnixMillis; 2]>,
    file: PathBuf,
}

impl ExportTime {
    /// Checks a job's export time against the newest of its mapping.
    pub(super) fn check(dir: &Path, job: &Job) -> Result<Option<Self>, ImportError> {
        let file = newest_file(dir, job);
        let ordered_since = match read(&file)? {
            None => (job.import.now)(),
            Some(newest) if job.exported < Some(newest) => return Err(older_than(newest, job)),
            // Release 0.4.0 kept the order without this file.
            Some(_) => read(&file.with_extension(SINCE))?.unwrap_or(UnixMillis(0)),
        };

        let Some(at) = job.exported else { return Ok(None) };

        // After an interrupted import, the present has no time to pair with, and is left out.
        let mut times = read_all(&file.with_extension(PAUSES))?.unwrap_or_default();
        times.push((job.import.now)());

        let mut pauses = times.as_chunks::<2>().0.to_vec();
        pauses.retain(|[_, until]| at < *until);
        if pauses.len() > PAUSES_MAX {
            let [from, _] = pauses.remove(0);
            pauses[0][0] = from;
        }

        Ok(Some(Self { at, ordered_since, pauses, file }))
    }

    /// Keeps the time, so that older exports are refused. That must precede the export's first record.
    pub(super) fn admit(&self) -> io::Result<()> {
        // After a crash in between, the first file alone is ignored.
        write(&self.file.with_extension(SINCE), &[self.ordered_since])?;
        write(&self.file, &[self.at])?;
        write(&self.file.with_extension(PAUSES), self.pauses.as_flattened())
    }

    /// Keeps the time at which the import ended.
    pub(super) fn finish(&self, ended: UnixMillis) -> io::Result<()> {
        write(&self.file.with_extension(PAUSES), &[self.pauses.as_flattened(), &[ended]].concat())
    }

    /// Whether what the mapping wrote at this time went through this state directory, and so came from no newer
    /// export.
    pub(super) fn was_ordered_at(&self, time: UnixMillis) -> bool {
        let is_in_pause = self.pauses.iter().any(|[from, until]| *from < time && time < *until);
        time >= self.ordered_since && !is_in_pause
    }
}

fn newest_file(dir: &Path, job: &Job) -> PathBuf {
    let hash = Suite::Blake3.hash(&[&job.import.ledger_id.0, job.mapping.name().as_bytes()]).to_string();
    dir.join(format!("exported-{}", &hash[..16]))
}

fn older_than(newest: UnixMillis, job: &Job) -> ImportError {
    ImportError::Unusable(format!(
        "an export of {} was imported with the mapping `{}`: import that or a newer one, and give its time with \
         --exported. A separate registry needs a mapping with another `name`",
        utc(newest),
        job.mapping.name()
    ))
}

fn read(file: &Path) -> Result<Option<UnixMillis>, ImportError> {
    match read_all(file)?.as_deref() {
        None => Ok(None),
        Some([time]) => Ok(Some(*time)),
        Some(_) => Err(ImportError::Unusable(damaged(file))),
    }
}

fn read_all(file: &Path) -> Result<Option<Vec<UnixMillis>>, ImportError> {
    let unusable =
        |error: &dyn std::error::Error| ImportError::Unusable(format!("{}: {error}", damaged(file)));
    let text = match read_small_text(file) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        text => text.map_err(|error| unusable(&error))?,
    };

    let times: Result<Vec<_>, _> = text.split_whitespace().map(|time| time.parse().map(UnixMillis)).collect();
    times.map(Some).map_err(|error| unusable(&error))
}

fn damaged(file: &Path) -> String {
    format!("{} does not have the time of an export: delete it", file.display())
}

fn write(file: &Path, times: &[UnixMillis]) -> io::Result<()> {
    let lines: Vec<_> = times.iter().map(|UnixMillis(time)| format!("{time}\n")).collect();
    state_dir::replace(file, lines.concat().as_bytes()).during(|| format!("write {}", file.display()))
}
