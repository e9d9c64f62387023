// The one flow of every write: form, review, result.

import type { JSX } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";

import { WRITE_TEXT } from "../../text/write";
import { useText } from "../../ui/preferences";
import { Notice } from "../../ui/status";
import { problemOf } from "../data/api";
import { reloadPage } from "../route";
import { confirm, prepare } from "./calls";
import { Failure, needsReload } from "./failure";
import { WriteForm } from "./form";
import { afterFailedConfirm, afterPrepare, afterRefusal, doubtOf } from "./progress";
import type { Progress, Reviewing } from "./progress";
import { Ended, Result, Waits } from "./result";
import { Review } from "./review";
import type { Task } from "./task";

interface Props {
  task: Task;
  initial: Progress;
  /** It gets no progress if the person has cancelled. */
  onClosed: (progress: Progress | undefined) => void;
}

export function WriteDialog({ task, initial, onClosed }: Props): JSX.Element {
  const [text, id] = [useText(WRITE_TEXT), useId()];
  const [progress, setProgress] = useState(initial);
  const [isBusy, setBusy] = useState(false);
  const dialog = useRef<HTMLDialogElement>(null);
  const isCancelled = useRef(false);
  const { step, draft, problem } = progress;
  const isConfirming = isBusy && step === "review";
  const isTyped = task.target.route !== "second-confirmation";

  useLayoutEffect(() => dialog.current?.showModal(), []);
  useLayoutEffect(() => {
    dialog.current?.querySelector<HTMLElement>(problem ? "[data-failure]" : "h2")?.focus();
  }, [step, problem]);

  const advance = (call: () => Promise<Progress>): void => {
    if (isBusy) return;
    setBusy(true);
    void call().then((next) => {
      setProgress(next);
      setBusy(false);
    });
  };
  const toReview = (): Promise<Progress> =>
    prepare(task, draft).then(
      (prepared) => afterPrepare(draft, prepared, task),
      (error: unknown) => afterRefusal(draft, problemOf(error), task),
    );
  const toResult = (reviewing: Reviewing): Promise<Progress> =>
    confirm(reviewing.prepared).then(
      (confirmed) => ({ step: "result", draft, prepared: reviewing.prepared, confirmed }),
      (error: unknown) => afterFailedConfirm(reviewing, problemOf(error), task),
    );
  useLayoutEffect(() => {
    if (!isTyped && step === "form") advance(toReview);
  }, []);

  const close = (): void => dialog.current?.close();
  const cancel = (): void => {
    isCancelled.current = true;
    close();
  };
  const closed = (): void => {
    // A telephone's Back gesture closes a dialog without a key.
    if (isConfirming) return dialog.current?.showModal();
    onClosed(isCancelled.current ? undefined : progress);
    if (doubtOf(progress) ?? needsReload(problem)) reloadPage();
    // The reload has removed the button that opened the dialog.
    else if (step === "result" || step === "ended") document.querySelector("h1")?.focus();
  };

  return (
    <dialog
      ref={dialog}
      aria-labelledby={id}
      onKeyDown={(event) => isConfirming && event.key === "Escape" && event.preventDefault()}
      onClose={closed}
    >
      <div class="stack">
        <h2 id={id} tabIndex={-1}>
          {text.titles[task.target.route]}{" "}
          <span class="muted">{text.steps[step === "ended" ? "result" : step]}</span>
        </h2>
        {problem && (
          <Failure
            problem={problem}
            doubt={doubtOf(progress)}
            items={task.items ?? []}
            isTyped={isTyped}
            reload={close}
          />
        )}
        {progress.step === "form" && progress.isResumed && <Notice tone="plain" title={text.resumed} />}
        {progress.step === "form" && (
          <WriteForm
            task={task}
            draft={draft}
            isBusy={isBusy}
            change={(change) => setProgress((now) => ({ ...now, draft: { ...now.draft, ...change } }))}
            submit={() => advance(toReview)}
            cancel={cancel}
          />
        )}
        {progress.step === "review" && (
          <Review
            task={task}
            reviewing={progress}
            isBusy={isBusy}
            confirm={() => advance(() => toResult(progress))}
            back={isTyped ? () => setProgress({ step: "form", draft }) : close}
            close={close}
          />
        )}
        {progress.step === "result" && progress.confirmed.waits && <Waits close={close} />}
        {progress.step === "result" && !progress.confirmed.waits && (
          <Result prepared={progress.prepared} confirmed={progress.confirmed} close={close} />
        )}
        {progress.step === "ended" && (
          <Ended ending={progress.ending} items={task.items ?? []} isTyped={isTyped} close={close} />
        )}
      </div>
    </dialog>
  );
}
