import type { ComponentChildren, JSX } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";

import { PENDING_TEXT } from "../../text/pending";
import { WRITE_TEXT } from "../../text/write";
import { useText } from "../../ui/preferences";
import { Refusal } from "../console/refusal";
import { callLocal, problemOf } from "../data/api";
import type { Problem } from "../data/api";
import type { Item, WriteEnding } from "../generated/json";
import { reloadPage } from "../route";
import { TextField } from "../write/inputs";
import { EndingNotice } from "./ending";

interface Props {
  id: string;
  /** Gives the items their names. */
  items: readonly Item[];
  /** The write that would be discarded. */
  children: ComponentChildren;
}

/** Asks before it discards a write. The result is the write's real ending, also if a colleague was faster. */
function DiscardDialog({ id, items, children, onClosed }: Props & { onClosed: () => void }): JSX.Element {
  const text = useText(PENDING_TEXT);
  const write = useText(WRITE_TEXT);
  const headingId = useId();
  const dialog = useRef<HTMLDialogElement>(null);

  const [reason, setReason] = useState("");
  const [isBusy, setBusy] = useState(false);
  const [problem, setProblem] = useState<Problem>();
  const [isInDoubt, setInDoubt] = useState(false);
  const [ending, setEnding] = useState<WriteEnding>();

  useLayoutEffect(() => dialog.current?.showModal(), []);
  useLayoutEffect(() => {
    dialog.current?.querySelector<HTMLElement>(problem ? "[data-failure]" : "h2")?.focus();
  }, [ending, problem]);

  const discard = async (): Promise<void> => {
    if (isBusy) return;
    setBusy(true);

    try {
      const request = { pending: id, text: reason };
      setEnding(await callLocal<WriteEnding>("discard", request, new AbortController().signal));
      setProblem(undefined);
    } catch (error) {
      const failure = problemOf(error);
      setProblem(failure);
      if (failure.recorded === "unknown") setInDoubt(true);
    }
    setBusy(false);
  };

  const close = (): void => dialog.current?.close();
  const closed = (): void => {
    onClosed();
    if (ending !== undefined || isInDoubt || isBusy) reloadPage();
  };

  return (
    <dialog ref={dialog} aria-labelledby={headingId} onClose={closed}>
      <div class="stack">
        <h2 id={headingId} tabIndex={-1}>
          {ending ? text.discard : text.discardTitle}
        </h2>
        {problem && (
          <div data-failure tabIndex={-1}>
            <Refusal problem={problem}>{isInDoubt && <p>{text.discardUnknown}</p>}</Refusal>
          </div>
        )}
        {ending ? (
          <>
            <EndingNotice ending={ending} items={items} />
            <div class="actions">
              <button type="button" class="primary" onClick={close}>
                {write.close}
              </button>
            </div>
          </>
        ) : (
          <>
            <p>{text.discardDetail}</p>
            {children}
            <TextField name={text.reason} hint={text.reasonHint} rows={2} value={reason} edit={setReason} />
            <div class="actions">
              <button type="button" class="primary" aria-busy={isBusy} onClick={() => void discard()}>
                {text.discard}
              </button>
              <button type="button" onClick={close}>
                {text.keep}
              </button>
            </div>
          </>
        )}
      </div>
    </dialog>
  );
}

export function DiscardButton(props: Props): JSX.Element {
  const text = useText(PENDING_TEXT);
  const [isOpen, setOpen] = useState(false);

  return (
    <>
      <button type="button" aria-haspopup="dialog" onClick={() => setOpen(true)}>
        {text.discard}
      </button>
      {isOpen && <DiscardDialog {...props} onClosed={() => setOpen(false)} />}
    </>
  );
}
