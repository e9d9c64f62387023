//! A source's tag keys. They are read for every body, so that a new or destroyed key needs no restart.

use std::path::Path;
use std::sync::Arc;

use muniment_client::Client;
use muniment_client::tag::{self, Year};
use muniment_core::UnixMillis;
use muniment_log_parser::Import;

use crate::source::Source;

/// Returns `import` with the source's tag keys, if it has any. Without this year's key, every row would be
/// rejected, so that is an error.
pub(crate) fn with_tag_keys(
    client: &Client,
    source: &Source,
    import: Arc<Import>,
) -> Result<Arc<Import>, String> {
    let Some(dir) = &source.tag_keys else { return Ok(import) };
    let keys = tag::load(dir).map_err(|error| error.to_string())?;
    let in_dir = |error: &dyn std::error::Error| format!("{}: {error}", dir.display());
    keys.check_owner(client.trust(), import.submitter).map_err(|error| in_dir(&error))?;
    Year::of((import.now)()).map(|year| keys.key(year)).transpose().map_err(|error| in_dir(&error))?;
    Ok(Arc::new(Import { tag_keys: Some(Arc::new(keys)), ..Arc::unwrap_or_clone(import) }))
}

/// Whether a directory has the key that rows will need in 60 days.
pub(crate) fn has_next(dir: &Path) -> bool {
    let then = (chrono::Utc::now() + chrono::Days::new(60)).timestamp_millis().unsigned_abs();
    tag::load(dir).is_ok_and(|keys| Year::of(UnixMillis(then)).is_some_and(|year| keys.key(year).is_ok()))
}
