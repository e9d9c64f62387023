//! Publishing, updating and withdrawing a catalogue entry. `muniment-sharing` drafts them.

use std::collections::BTreeSet;

use muniment_core::spelling;
use muniment_core::v1::{Item, ShareClass};
use muniment_sharing::catalogue::Description;
use serde::Deserialize;

use super::Console;
use super::prepare::{Action, Plan, Readers, check_seen, short_words, words};
use super::settings::Role;
use crate::failure::{Code, Failure, invalid};

const TITLE_BYTES_MAX: usize = 256;
const ITEM_CODE_BYTES_MAX: usize = 64;
const ITEM_NAME_BYTES_MAX: usize = 256;

/// All that a form says about a data set.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Described {
    title: String,
    share_class: String,
    condition: String,
    personal_data: bool,
    items: Vec<TypedItem>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct TypedItem {
    code: String,
    name: String,
}

impl TypedItem {
    fn to_item(&self) -> Result<Item, Failure> {
        let code = short_words(&self.code, ITEM_CODE_BYTES_MAX, Code::InvalidItems)?;
        let name = short_words(&self.name, ITEM_NAME_BYTES_MAX, Code::InvalidItems)?;
        Ok(Item { code: spelling::text(&code).into_owned(), name, ..Item::default() })
    }
}

impl Described {
    fn into_description(self) -> Result<Description, Failure> {
        let title = short_words(&self.title, TITLE_BYTES_MAX, Code::LongTitle)?;
        if title.is_empty() {
            return Err(Failure::refused(Code::NoTitle, "an entry needs a title"));
        }

        let share_class = ShareClass::from_str_name(&format!("SHARE_CLASS_{}", self.share_class));
        let share_class = share_class.filter(|class| *class != ShareClass::Unspecified);

        let items = self.items.iter().map(TypedItem::to_item).collect::<Result<Vec<_>, _>>()?;
        let codes: BTreeSet<&str> = items.iter().map(|item| item.code.as_str()).collect();
        if codes.len() < items.len() || codes.contains("") {
            return Err(Failure::refused(Code::InvalidItems, "each item needs a code of its own"));
        }

        Ok(Description {
            title: Some(title),
            share_class: Some(share_class.ok_or_else(|| invalid("unknown share class"))?),
            condition: Some(words(&self.condition, false)?),
            personal_data: Some(self.personal_data),
            items,
            ..Description::default()
        })
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Publish {
    code: String,
    provider: Option<String>,
    entry: Described,
}

impl Action for Publish {
    const ROUTE: &'static str = "publish";
    const ROLE: Role = Role::Approver;

    async fn plan(self, console: &Console) -> Result<Plan, Failure> {
        let description = self.entry.into_description()?;
        let sharing = console.api.sharing().await?;

        let draft =
            Box::pin(sharing.publish(self.code.trim(), self.provider.as_deref(), description)).await?;
        Ok(Plan::of_draft(draft, [], Readers::Catalogue))
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Update {
    data_set: String,
    seen: u64,
    entry: Described,
}

impl Action for Update {
    const ROUTE: &'static str = "update-entry";
    const ROLE: Role = Role::Approver;

    async fn plan(self, console: &Console) -> Result<Plan, Failure> {
        let description = self.entry.into_description()?;
        let sharing = console.api.sharing().await?;
        let entry = sharing.entry(&self.data_set, None).await?;
        check_seen(&entry.dossier, self.seen)?;

        let is_kept = |code: &String| description.items.iter().any(|item| item.code == *code);
        let known = entry.current.items.iter().map(|item| item.code.clone());
        let removed: Vec<String> = known.filter(|code| !is_kept(code)).collect();

        let draft = Box::pin(sharing.update_entry(&entry, description, &removed)).await?;
        Ok(Plan::of_draft(draft, [entry.dossier.first.leaf], Readers::Catalogue))
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Withdraw {
    data_set: String,
    text: String,
}

impl Action for Withdraw {
    const ROUTE: &'static str = "withdraw-entry";
    const ROLE: Role = Role::Approver;

    async fn plan(self, console: &Console) -> Result<Plan, Failure> {
        let reason = words(&self.text, true)?;
        let sharing = console.api.sharing().await?;
        let entry = sharing.entry(&self.data_set, None).await?;

        let draft = Box::pin(sharing.withdraw_entry(&entry, reason)).await?;
        Ok(Plan::of_draft(draft, [entry.dossier.first.leaf], Readers::Catalogue))
    }
}
