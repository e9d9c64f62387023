//! What a floor would delete on the caller's node, and the holds and cases that limit it.

use muniment_client::{Client, Error};
use muniment_core::{Reason, UnixMillis};
use muniment_io::{console, utc};
use muniment_proto::v1::DeletionPreview;
use muniment_sharing::hold::OpenHolds;
use serde::Serialize;

use crate::commands::hold::{ShownHold, reports_in_words};
use crate::commands::sharing::Lines;
use crate::commands::stale;

#[derive(Default, Serialize)]
pub(super) struct FloorPreview {
    /// Null without a floor, and for anybody but the node's administrators.
    to_delete: Option<ToDelete>,
    /// Null if the node does not list them for this caller.
    holds: Option<Vec<ShownHold>>,
}

#[derive(Serialize)]
struct ToDelete {
    reports: u64,
    is_upper_bound: bool,
    before: String,
    before_ms: u64,
    /// The leaf of the hold or case that makes `before` earlier than the floor.
    held_by: Option<u64>,
    keeps_expired: bool,
}

impl FloorPreview {
    /// A floor of 0 gives only the holds and cases.
    pub(super) async fn read(client: &Client, floor: UnixMillis) -> anyhow::Result<Self> {
        let open = match OpenHolds::read(client, stale::freshness(), floor.0).await {
            // Such a caller or node can still show and propose floors.
            Err(error) if is_unavailable(&error) => {
                console::note(format_args!("holds and cases are not shown: {error}"))?;
                return Ok(Self::default());
            }
            open => open?,
        };

        let holds = Box::pin(ShownHold::read_all(client, &open.holds)).await?;
        Ok(Self { to_delete: open.deletion.map(ToDelete::from), holds: Some(holds) })
    }

    pub(super) fn lines(&self) -> Lines {
        let mut lines =
            Lines::from_iter(self.to_delete.iter().map(|reports| ("to delete", reports.in_words())));

        match self.holds.as_deref() {
            Some([]) => lines.push(("holds and cases", "none".to_owned())),
            Some(holds) => lines.extend(holds.iter().map(|hold| (hold.noun(), hold.summary()))),
            None => {}
        }
        lines
    }

    /// Names the holds that keep nothing.
    pub(super) fn note_warnings(&self) -> anyhow::Result<()> {
        Ok(self.holds.iter().flatten().filter_map(ShownHold::warning).try_for_each(console::note)?)
    }
}

/// Whether the caller's role may not list holds, or the node's build cannot.
fn is_unavailable(error: &Error) -> bool {
    error.reason() == Some(Reason::NotPermitted) || error.is_unknown_call()
}

impl From<DeletionPreview> for ToDelete {
    fn from(preview: DeletionPreview) -> Self {
        let DeletionPreview { reports, is_upper_bound, before_ms, held_by_leaf_index, keeps_expired } =
            preview;
        let before = utc(UnixMillis(before_ms));
        Self { reports, is_upper_bound, before, before_ms, held_by: held_by_leaf_index, keeps_expired }
    }
}

impl ToDelete {
    fn in_words(&self) -> String {
        let up_to = if self.is_upper_bound { "up to " } else { "" };
        let mut text = format!("{up_to}{} accepted before {}", reports_in_words(self.reports), self.before);

        text.extend(
            self.held_by.map(|leaf| format!("; the hold or case at leaf {leaf} keeps the later ones")),
        );
        if self.keeps_expired {
            text.push_str("; but this node keeps all, because `disk.keep_expired` is set");
        }
        text
    }
}
