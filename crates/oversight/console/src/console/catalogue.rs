//! Publishing, updating and withdrawing a catalogue entry. `muniment-sharing` drafts them.

use std::collections::BTreeSet;

use muniment_core::v1::{Item, ShareClass};
use muniment_core::{cells, spelling};
use muniment_sharing::catalogue::Description;
use serde::Deserialize;

use super::Console;
use super::other_change::{check_seen, last_change};
use super::prepare::{Action, Plan, Readers, short_words, words};
use super::settings::Role;
use crate::failure::{Code, Failure, invalid};

const TITLE_BYTES_MAX: usize = 256;
const ITEM_CODE_BYTES_MAX: usize = 64;
const ITEM_NAME_BYTES_MAX: usize = 256;

/// What a form says about a data set. Whatever is absent stays as it was, or gets its default.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Described {
    title: Option<String>,
    share_class: Option<String>,
    condition: Option<String>,
    personal_data: Option<bool>,
    /// Those to add, or to give another name or none.
    #[serde(default)]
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

        // A list on one line would become one item that no report ever names.
        if code.contains(cells::SEPARATORS) {
            return Err(Failure::refused(Code::InvalidItems, "each item needs a line of its own"));
        }
        Ok(Item { code: spelling::text(&code).into_owned(), name, ..Item::default() })
    }
}

impl Described {
    fn into_description(self) -> Result<Description, Failure> {
        let title = self.title.as_deref().map(title).transpose()?;
        let share_class = self.share_class.as_deref().map(share_class).transpose()?;
        let condition = self.condition.map(|condition| words(&condition, false)).transpose()?;

        let items = self.items.iter().map(TypedItem::to_item).collect::<Result<Vec<_>, _>>()?;
        let codes: BTreeSet<&str> = items.iter().map(|item| item.code.as_str()).collect();
        if codes.len() < items.len() || codes.contains("") {
            return Err(Failure::refused(Code::InvalidItems, "each item needs a code of its own"));
        }

        let personal_data = self.personal_data;
        Ok(Description { title, share_class, condition, personal_data, items, ..Description::default() })
    }
}

fn title(typed: &str) -> Result<String, Failure> {
    let title = short_words(typed, TITLE_BYTES_MAX, Code::LongTitle)?;
    if title.is_empty() {
        return Err(no_title());
    }
    Ok(title)
}

fn no_title() -> Failure {
    Failure::refused(Code::NoTitle, "an entry needs a title")
}

fn share_class(name: &str) -> Result<ShareClass, Failure> {
    let class = ShareClass::from_str_name(&format!("SHARE_CLASS_{name}"));
    Ok(class
        .filter(|class| *class != ShareClass::Unspecified)
        .ok_or_else(|| invalid("unknown share class"))?)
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
        if description.title.is_none() {
            return Err(no_title());
        }

        let sharing = console.api.sharing().await?;
        let draft =
            Box::pin(sharing.publish(self.code.trim(), self.provider.as_deref(), description)).await?;
        Ok(Plan::of_draft(draft, Readers::Catalogue))
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Update {
    data_set: String,
    seen: u64,
    entry: Described,
    #[serde(default)]
    removed_items: Vec<String>,
}

impl Action for Update {
    const ROUTE: &'static str = "update-entry";
    const ROLE: Role = Role::Approver;

    async fn plan(self, console: &Console) -> Result<Plan, Failure> {
        let mut description = self.entry.into_description()?;
        let sharing = console.api.sharing().await?;
        let entry = sharing.entry(&self.data_set, None).await?;
        check_seen(last_change(&entry.dossier), Some(self.seen))?;

        // An item that is only added again would keep its old name, if the new one is empty.
        let mut removed = self.removed_items;
        for item in &mut description.items {
            if let Some(known) = entry.current.items.iter().find(|known| known.code == item.code) {
                *item = Item { name: item.name.clone(), ..known.clone() };
                removed.push(item.code.clone());
            }
        }

        let draft = Box::pin(sharing.update_entry(&entry, description, &removed)).await?;
        Ok(Plan::of_draft(draft, Readers::Catalogue))
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Withdraw {
    data_set: String,
    seen: u64,
    text: String,
}

impl Action for Withdraw {
    const ROUTE: &'static str = "withdraw-entry";
    const ROLE: Role = Role::Approver;

    async fn plan(self, console: &Console) -> Result<Plan, Failure> {
        let reason = words(&self.text, true)?;
        let sharing = console.api.sharing().await?;
        let entry = sharing.entry(&self.data_set, None).await?;
        check_seen(last_change(&entry.dossier), Some(self.seen))?;

        let draft = Box::pin(sharing.withdraw_entry(&entry, reason)).await?;
        Ok(Plan::of_draft(draft, Readers::Catalogue))
    }
}
