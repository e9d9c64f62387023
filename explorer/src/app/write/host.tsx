// Holds the write dialog and the drafts outside the page, so that both outlast a reload of its lists.

import { createContext } from "preact";
import type { ComponentChildren, JSX } from "preact";
import { useContext, useMemo, useState } from "preact/hooks";

import { ACTION_TEXT } from "../../text/write";
import { SurroundingsContext } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { WriteDialog } from "./dialog";
import { keptOf } from "./progress";
import type { Progress } from "./progress";
import { draftKey } from "./task";
import type { Task } from "./task";

const StartContext = createContext<(task: Task) => void>(() => undefined);

export function WriteHost({ children }: { children: ComponentChildren }): JSX.Element {
  const [task, setTask] = useState<Task>();
  const kept = useMemo(() => new Map<string, Progress | undefined>(), []);
  const surroundings = useContext(SurroundingsContext);
  const dialog = (open: Task): JSX.Element => (
    <WriteDialog
      task={open}
      initial={kept.get(draftKey(open)) ?? { step: "form", draft: { text: "", ...open.initial } }}
      onClosed={(progress) => {
        kept.set(draftKey(open), keptOf(progress));
        setTask(undefined);
      }}
    />
  );
  return (
    <StartContext.Provider value={setTask}>
      {children}
      <SurroundingsContext.Provider value={{ ...surroundings, linksToNewTab: true }}>
        {task && dialog(task)}
      </SurroundingsContext.Provider>
    </StartContext.Provider>
  );
}

interface ButtonProps extends Task {
  label: string;
  /** Tells the buttons of a list apart for a screen reader. */
  about?: string;
}

/** Starts a write. */
export function WriteButton({ label, about, ...task }: ButtonProps): JSX.Element {
  const [text, start] = [useText(ACTION_TEXT), useContext(StartContext)];
  return (
    <button
      type="button"
      aria-haspopup="dialog"
      aria-label={about && text.about(label, about)}
      onClick={() => start(task)}
    >
      {label}
    </button>
  );
}
