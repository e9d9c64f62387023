//! `muniment catalogue publish`, `update` and `withdraw`.

use clap::{Args, ValueEnum};
use muniment_client::Client;
use muniment_core::v1::{Item, ShareClass};
use muniment_sharing::catalogue::Description;
use muniment_sharing::typed::{item, one_line};

use crate::commands::sharing::{Mode, Starting, Writing, either_flag, open, words};
use crate::exit::Exit;

#[derive(Debug, Args)]
pub(crate) struct PublishArguments {
    /// The data set's permanent code, unique among all bureaus. NAME stands for dataset:NAME.
    #[arg(value_name = "NAME")]
    name: String,
    /// The title.
    #[arg(long, value_name = "TEXT", value_parser = one_line)]
    title: String,
    #[command(flatten)]
    details: Details,
    /// One of your bureau's parties. Default: your bureau.
    #[arg(long, value_name = "NAME")]
    provider: Option<String>,
    #[command(flatten)]
    starting: Starting,
    #[command(flatten)]
    writing: Writing,
}

#[derive(Debug, Args)]
pub(crate) struct UpdateArguments {
    /// The data set's code or title.
    #[arg(value_name = "NAME")]
    name: String,
    /// A new title.
    #[arg(long, value_name = "TEXT", value_parser = one_line)]
    title: Option<String>,
    #[command(flatten)]
    details: Details,
    /// It holds no personal data.
    #[arg(long, conflicts_with = "personal_data")]
    no_personal_data: bool,
    /// Remove an item. May be repeated.
    #[arg(long, value_name = "ITEM")]
    remove_item: Vec<String>,
    #[command(flatten)]
    writing: Writing,
}

#[derive(Debug, Args)]
pub(crate) struct WithdrawArguments {
    /// The data set's code or title.
    #[arg(value_name = "NAME")]
    name: String,
    /// Why it is withdrawn.
    #[arg(long, value_name = "TEXT", value_parser = one_line)]
    reason: Option<String>,
    #[command(flatten)]
    writing: Writing,
}

#[derive(Debug, Args)]
struct Details {
    /// How freely it is shared. A new entry is conditional by default.
    #[arg(long, value_enum)]
    sharing: Option<Class>,
    /// The condition of sharing, or why it is not shared.
    #[arg(long, value_name = "TEXT")]
    condition: Option<String>,
    /// Add or rename an item. May be repeated.
    #[arg(long = "item", value_name = "CODE[=NAME]", value_parser = item)]
    items: Vec<Item>,
    /// How it is offered. Repeat it to give the whole list.
    #[arg(long = "mode", value_name = "MODE", value_enum)]
    modes: Vec<Mode>,
    /// It holds personal data.
    #[arg(long)]
    personal_data: bool,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Class {
    Unconditional,
    Conditional,
    NotShared,
}

impl Details {
    fn with(self, title: Option<String>, no_personal_data: bool) -> Description {
        let share_class = self.sharing.map(|class| match class {
            Class::Unconditional => ShareClass::Unconditional,
            Class::Conditional => ShareClass::Conditional,
            Class::NotShared => ShareClass::NotShared,
        });

        Description {
            title,
            share_class,
            // An empty text removes the condition.
            condition: self.condition.map(|text| one_line(&text).unwrap_or_default()),
            modes: self.modes.into_iter().map(Into::into).collect(),
            personal_data: either_flag(self.personal_data, no_personal_data),
            items: self.items,
        }
    }
}

pub(super) async fn publish(client: &Client, arguments: PublishArguments) -> anyhow::Result<Exit> {
    let sharing = open(client, arguments.starting.unlisted).await?;
    let description = arguments.details.with(Some(arguments.title), false);

    let mut draft = sharing.publish(&arguments.name, arguments.provider.as_deref(), description).await?;
    arguments.starting.apply_to(&sharing, &mut draft)?;

    let lines = words::drafted(&sharing, &draft, &[]);
    arguments.writing.write(&sharing, "leaf", draft, lines).await
}

pub(super) async fn update(client: &Client, arguments: UpdateArguments) -> anyhow::Result<Exit> {
    let sharing = open(client, false).await?;
    let entry = sharing.own_entry(&arguments.name).await?;

    let changes = arguments.details.with(arguments.title, arguments.no_personal_data);
    let draft = sharing.update_entry(&entry, changes, &arguments.remove_item).await?;

    let lines = words::drafted(&sharing, &draft, &words::entry(&sharing, &entry.current));
    arguments.writing.write(&sharing, "leaf", draft, lines).await
}

pub(super) async fn withdraw(client: &Client, arguments: WithdrawArguments) -> anyhow::Result<Exit> {
    let sharing = open(client, false).await?;
    let entry = sharing.own_entry(&arguments.name).await?;
    let draft = sharing.withdraw_entry(&entry, arguments.reason.unwrap_or_default()).await?;

    let lines = vec![("withdraws", entry.current.data_set), ("title", entry.current.title)];
    arguments.writing.write(&sharing, "leaf", draft, lines).await
}
