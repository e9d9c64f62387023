//! The demo's narration: a short story for a newcomer, or every step with its time.
//!
//! A scene reports both, with [`Narrator::tell`] and [`Narrator::say`]. The narrator prints one of them.

use std::fmt::Display;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use muniment_io::console;
use serde::Serialize;
use serde_json::json;

/// What the demo prints.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Output {
    /// The story, and the steps of a scene that fails.
    Story,
    /// Every step.
    Verbose,
    /// Every step on stderr, and one JSON document at the end.
    Json,
}

/// A scene's two headings.
#[derive(Clone, Copy, Debug)]
pub(super) struct Title {
    pub(super) story: &'static str,
    /// For `--verbose`, the JSON document and errors.
    pub(super) steps: &'static str,
}

/// Prints the narration, and keeps it for the JSON document.
pub(super) struct Narrator {
    output: Output,
    begun: Instant,
    scenes: Vec<SceneReport>,
    ending: Option<SceneReport>,
    current: Option<(Option<usize>, &'static str, Instant, Vec<NarratedLine>)>,
    figures: Option<serde_json::Value>,
}

#[derive(Debug, Serialize)]
struct SceneReport {
    #[serde(skip_serializing_if = "Option::is_none")]
    scene: Option<usize>,
    title: &'static str,
    ok: bool,
    elapsed_ms: u64,
    said: Vec<NarratedLine>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
}

/// A line of narration, with its time since the demo started.
#[derive(Debug, Serialize)]
struct NarratedLine {
    at_ms: u64,
    line: String,
}

impl Narrator {
    /// Starts the clock.
    pub(super) fn new(output: Output) -> Self {
        Self { output, begun: Instant::now(), scenes: Vec::new(), ending: None, current: None, figures: None }
    }

    /// Starts a scene. `None` is the final check after the last scene.
    pub(super) fn begin(&mut self, scene: Option<usize>, title: Title) -> anyhow::Result<()> {
        self.current = Some((scene, title.steps, Instant::now(), Vec::new()));
        let number = scene.map_or_else(|| "-".to_owned(), |scene| scene.to_string());

        if !self.scenes.is_empty() {
            self.print_story("")?;
        }
        self.print_story(format_args!("{number}  {}", title.story))?;
        self.print_step(format_args!("{number}  {}", title.steps))
    }

    /// Adds a line to the story. Call it only after checking what the line claims, and use plain words that
    /// fit 80 columns.
    pub(super) fn tell(&self, line: impl Display) -> anyhow::Result<()> {
        self.print_story(format_args!("   {line}"))
    }

    /// Reports a step in technical detail.
    pub(super) fn say(&mut self, line: impl Display) -> anyhow::Result<()> {
        let at_ms = millis(self.begun.elapsed());
        if let Some((_, _, _, said)) = &mut self.current {
            said.push(NarratedLine { at_ms, line: line.to_string() });
        }
        self.print_step(format_args!("   {line}"))
    }

    pub(super) fn keep_figures(&mut self, figures: serde_json::Value) {
        self.figures = Some(figures);
    }

    /// Ends the current scene and records its outcome. Fails if no scene has been started.
    pub(super) fn end(&mut self, outcome: &anyhow::Result<()>) -> anyhow::Result<()> {
        let (scene, title, begun, said) = self.current.take().context("a scene without a begin")?;
        let error = outcome.as_ref().err().map(|error| console::describe(error.as_ref()));
        let elapsed_ms = millis(begun.elapsed());
        let report = SceneReport { scene, title, ok: error.is_none(), elapsed_ms, said, error };

        if !report.ok {
            self.add_steps_to_story(&report.said)?;
        }

        match scene {
            Some(_) => self.scenes.push(report),
            None => self.ending = Some(report),
        }
        Ok(())
    }

    /// Prints the JSON document, if `--json` was given.
    pub(super) fn finish(&self, dir: &Path) -> anyhow::Result<()> {
        if self.output != Output::Json {
            return Ok(());
        }

        let document = json!({
            "ok": self.scenes.iter().chain(&self.ending).all(|report| report.ok),
            "elapsed_ms": millis(self.begun.elapsed()),
            "scenes": self.scenes,
            "ending": self.ending,
            "figures": self.figures,
            "dir": dir,
        });

        let text = serde_json::to_string_pretty(&document).context("describe the demo")?;
        Ok(console::result(text)?)
    }

    /// Shows the steps that the story has left out, because they explain a failure.
    fn add_steps_to_story(&self, steps: &[NarratedLine]) -> anyhow::Result<()> {
        if !steps.is_empty() {
            self.tell("This scene failed. Its steps were:")?;
        }
        for NarratedLine { at_ms, line } in steps {
            self.print_story(with_time(Duration::from_millis(*at_ms), format_args!("   {line}")))?;
        }
        Ok(())
    }

    fn print_story(&self, line: impl Display) -> anyhow::Result<()> {
        if self.output == Output::Story {
            console::result(line)?;
        }
        Ok(())
    }

    fn print_step(&self, line: impl Display) -> anyhow::Result<()> {
        let line = with_time(self.begun.elapsed(), line);
        match self.output {
            Output::Story => {}
            Output::Verbose => console::result(line)?,
            Output::Json => console::note(line)?,
        }
        Ok(())
    }
}

fn with_time(elapsed: Duration, line: impl Display) -> String {
    format!("{:>5.1} s  {line}", elapsed.as_secs_f64())
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
