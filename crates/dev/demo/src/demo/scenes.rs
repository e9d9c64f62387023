//! The list of scenes, and the loop that plays them.

use std::str::FromStr;

use anyhow::{Context as _, ensure};

use super::narrator::Title;
use super::stage::Stage;
use super::{damage, failover, import, licence, members, membership, offline};

/// The title of each scene, from scene 1.
const TITLES: [Title; 8] = [
    Title {
        story: "Three cities' data bureaus start a shared audit log, the ledger",
        steps: "Start three members, each with its own bureau and CA",
    },
    Title { story: "A grant, and a lawful use", steps: "Use a licence under an authorisation" },
    Title {
        story: "A suspected misuse, and its answer",
        steps: "Use it again after the grant is revoked, and answer for it",
    },
    Title { story: "Another system's log", steps: "Import another system's log" },
    Title { story: "A forged receipt", steps: "Stop the cluster and verify offline" },
    Title { story: "A crash", steps: "Kill the leader under load" },
    Title { story: "A record altered on disk", steps: "Corrupt one byte in a member's file" },
    Title {
        story: "A new member, shown on a second ledger",
        steps: "Admit a fourth bureau under load, and let a founder leave",
    },
];
const ENDING: Title = Title { story: "A last check", steps: "Stop the cluster and compare every byte" };

/// The requested scenes in ascending order, parsed from text such as "1-4", "5" or "1,4-6".
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Scenes(Vec<usize>);

impl Scenes {
    /// Whether scene 1, which bootstraps the ledger, is included.
    pub(super) fn includes_first(&self) -> bool {
        self.0.contains(&1)
    }
}

impl FromStr for Scenes {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number = |part: &str| {
            let number = part.trim().parse().ok().filter(|number| (1..=TITLES.len()).contains(number));
            number.ok_or_else(|| format!("invalid scene {part:?}: the scenes are 1 to {}", TITLES.len()))
        };

        let mut scenes = Vec::new();
        for part in text.split(',') {
            let (first, last) = part.split_once('-').unwrap_or((part, part));
            scenes.extend(number(first)?..=number(last)?);
        }

        if scenes.is_empty() || !scenes.is_sorted_by(|one, next| one < next) {
            return Err("list scenes in ascending order without repeats, such as 1-4 or 5".to_owned());
        }
        Ok(Self(scenes))
    }
}

/// Plays scenes until one fails. At the end, stops any running members gracefully and compares their files.
pub(super) async fn play(stage: &mut Stage, scenes: &Scenes) -> anyhow::Result<()> {
    for scene in &scenes.0 {
        let title = TITLES[scene - 1];
        stage.narrator.begin(Some(*scene), title)?;
        let played = match scene {
            1 => members::introduce(stage).await,
            2 => licence::use_licence(stage).await,
            3 => licence::use_after_revocation(stage).await,
            4 => import::import(stage).await,
            5 => offline::check(stage).await,
            6 => failover::kill_leaders(stage).await,
            7 => damage::damage_and_repair(stage).await,
            _ => Box::pin(membership::join_and_leave(stage)).await,
        };
        stage.narrator.end(&played)?;
        played.with_context(|| format!("scene {scene}, {}", title.steps))?;
    }

    if !stage.is_running() {
        return Ok(());
    }
    stage.narrator.begin(None, ENDING)?;
    let result = stop_and_compare(stage, scenes).await;
    stage.narrator.end(&result)?;
    result
}

async fn stop_and_compare(stage: &mut Stage, scenes: &Scenes) -> anyhow::Result<()> {
    stage.settle().await?;
    stage.stop_all()?;
    super::files::check(stage)?;

    // If scene 4 was the last, it has just printed and checked these totals.
    if stage.scenario.imported && scenes.0.last() > Some(&4) {
        let figures = stage.figures.take().context("the import totals are missing")?;
        stage.narrator.say(&figures)?;
        ensure!(figures.is_complete(), "the ledger's contents no longer match the imported rows");
    }

    stage.narrator.tell("The three copies of the records are intact, and equal byte for byte.")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scenes_are_numbers_and_ranges_in_order() {
        for (text, scenes) in
            [("5", Some(vec![5])), ("1-3", Some(vec![1, 2, 3])), ("1,4-5", Some(vec![1, 4, 5]))]
                .into_iter()
                .chain(["", "0", "9", "3-1", "2,1", "1,1", "one"].map(|text| (text, None)))
        {
            assert_eq!(text.parse::<Scenes>().ok().map(|scenes| scenes.0), scenes, "{text:?}");
        }
    }
}
