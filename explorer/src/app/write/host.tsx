// Holds the write dialog and the drafts outside the page, so that both outlast a reload of its lists.

import { createContext } from "preact";
import type { ComponentChildren, JSX } from "preact";
import { useContext, useMemo, useState } from "preact/hooks";

import { ACTION_TEXT, WRITE_TEXT } from "../../text/write";
import { SurroundingsContext } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Notice } from "../../ui/status";
import { WriteDialog } from "./dialog";
import { formOf, isUnsettled, keptOf } from "./progress";
import type { Kept, Progress } from "./progress";
import { draftKey } from "./task";
import type { Task } from "./task";

const StartContext = createContext<(task: Task) => void>(() => undefined);

interface Write {
  readonly task: Task;
  readonly progress: Progress;
}

/** The only way back to a review that was left. The page's buttons always start a new write. */
function Unsettled({ task, reopen }: { task: Task; reopen: () => void }): JSX.Element {
  const text = useText(WRITE_TEXT);

  return (
    <Notice tone="warning" title={text.unsettled(text.titles[task.target.route])}>
      <button type="button" aria-haspopup="dialog" onClick={reopen}>
        {text.findOut}
      </button>
    </Notice>
  );
}

export function WriteHost({ children }: { children: ComponentChildren }): JSX.Element {
  const [open, setOpen] = useState<Write>();
  const [unsettled, setUnsettled] = useState<readonly Write[]>([]);
  const kept = useMemo(() => new Map<string, Kept | undefined>(), []);
  const surroundings = useContext(SurroundingsContext);

  const start = (task: Task): void => setOpen({ task, progress: formOf(task, kept.get(draftKey(task))) });

  const closed = (write: Write, progress: Progress | undefined): void => {
    const { task } = write;
    kept.set(draftKey(task), progress && keptOf(task, progress));

    const others = unsettled.filter((other) => other !== write);
    setUnsettled(progress && isUnsettled(progress) ? [...others, { task, progress }] : others);
    setOpen(undefined);
  };

  return (
    <StartContext.Provider value={start}>
      {unsettled.map((write) => (
        <Unsettled task={write.task} reopen={() => setOpen(write)} />
      ))}
      {children}
      <SurroundingsContext.Provider value={{ ...surroundings, linksToNewTab: true }}>
        {open && (
          <WriteDialog
            task={open.task}
            initial={open.progress}
            onClosed={(progress) => closed(open, progress)}
          />
        )}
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
