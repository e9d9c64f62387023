//! `--store`: where a command finds the results that a follower has kept.

mod following;
mod meter;
mod reading;

use std::path::PathBuf;

use clap::Args;
use muniment_client::contexts::resolve;

pub(crate) use self::following::{FOLLOW_INTERVAL, FollowerStatus, Following};
pub(crate) use self::reading::Reading;
use crate::cli::Connection;
use crate::contexts::Chosen;

/// The options that choose a store.
#[derive(Debug, Args)]
pub(crate) struct StoreArguments {
    /// The directory in which `muniment finding watch` keeps findings and totals, so that each record is read
    /// only once. Default: the context's store, if it has one.
    #[arg(long, value_name = "DIR")]
    pub(crate) store: Option<PathBuf>,
    /// Use no store, and read the ledger directly.
    #[arg(long, conflicts_with = "store")]
    pub(crate) no_store: bool,
}

impl StoreArguments {
    /// The store that the options or the context name.
    pub(crate) fn dir(&self, connection: &Connection) -> anyhow::Result<Option<PathBuf>> {
        if self.no_store || self.store.is_some() {
            return Ok(self.store.clone());
        }
        let Chosen { file, context, .. } = Chosen::read(connection)?;
        Ok(context.store.map(|store| resolve(&file, &store)))
    }
}
