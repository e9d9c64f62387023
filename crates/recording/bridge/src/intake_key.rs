//! The intake's import key.
//!
//! Checking a new key reads all of the bureau's records, which takes hours on a large ledger. But only rows with
//! withheld IDs need the key of earlier imports. So a check that takes long is put off until such a row arrives.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use muniment_import::ImportKey;
use muniment_log_parser::Row;
use tokio::sync::{Notify, watch};
use tokio::time::timeout;

use crate::context::Context;
use crate::error::BridgeError;
use crate::refusal::Refusal;

/// How long the check may delay the first rows.
const CHECK_PATIENCE: Duration = Duration::from_secs(3);

#[derive(Default)]
pub(crate) struct IntakeKey {
    key: watch::Sender<Option<ImportKey>>,
    is_checked: AtomicBool,
    check_needed: Notify,
}

impl IntakeKey {
    /// With `is_shared`, the bridge may serve other bureaus too, so an unusable key does not stop it.
    pub(crate) async fn open(&self, context: &Context, is_shared: bool) -> Result<ImportKey, BridgeError> {
        let key = match timeout(CHECK_PATIENCE, Box::pin(context.open_key(false))).await {
            Ok(Ok(key)) => self.checked(key),
            Ok(Err(_)) => self.checked(Box::pin(context.open_key(is_shared)).await?),
            Err(_) => match context.unchecked_key() {
                Some(key) => key,
                None => self.checked(Box::pin(context.open_key(is_shared)).await?),
            },
        };

        self.key.send_replace(Some(key.clone()));
        Ok(key)
    }

    /// Finishes a check that was put off. A wrong key does not stop a bridge that already serves.
    pub(crate) async fn check_when_needed(&self, context: &Context) -> Result<(), BridgeError> {
        if self.is_checked.load(Ordering::SeqCst) {
            return Ok(());
        }

        self.check_needed.notified().await;
        let key = Box::pin(context.open_key(true)).await?;
        let is_in_use = self.key.borrow().as_ref() == Some(&key);
        if !is_in_use {
            return Err(BridgeError::Failed(
                "the import key was replaced: start the bridge again".to_owned(),
            ));
        }

        self.checked(key);
        Ok(())
    }

    pub(crate) async fn opened(&self) -> Option<ImportKey> {
        self.key.subscribe().wait_for(Option::is_some).await.ok()?.clone()
    }

    /// Refuses a row that another key would write a second time, until the key is checked.
    pub(crate) fn admit(&self, row: &Row) -> Result<(), Refusal> {
        let is_withheld =
            row.refused_id.is_some() || row.formers.iter().any(|former| former.refused_id.is_some());
        if !is_withheld || self.is_checked.load(Ordering::SeqCst) {
            return Ok(());
        }

        self.check_needed.notify_one();
        let what = "a row's ID is withheld, and the import key is not yet confirmed as that of earlier imports: \
                    send the rows again, and see the bridge's log";
        Err(Refusal::ledger(what))
    }

    fn checked(&self, key: ImportKey) -> ImportKey {
        self.is_checked.store(true, Ordering::SeqCst);
        key
    }
}
