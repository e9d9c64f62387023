// The writes that wait for a second person.

import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { PENDING_TEXT } from "../../text/write";
import { Quoted } from "../../ui/inline";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { useLoad } from "../../ui/use-load";
import { callLocal, problemOf } from "../data/api";
import type { Problem } from "../data/api";
import { useLedger } from "../data/ledger";
import type { Pending } from "../generated/json";
import { Loaded, ProblemNotice } from "../loaded";
import { reloadPage } from "../route";
import { readRecord } from "../write/calls";
import { DraftRecord } from "../write/draft-record";
import { WriteButton } from "../write/host";

function PendingWrite({ id, preparer, record }: Pending): JSX.Element {
  const text = useText(PENDING_TEXT);
  const isOwn = useLedger().context.console?.subject === preparer;
  const [problem, setProblem] = useState<Problem>();

  const discard = (): void => {
    const discarded = callLocal("discard", { pending: id }, new AbortController().signal);
    discarded.then(reloadPage, (error: unknown) => setProblem(problemOf(error)));
  };

  const subject = (
    <>
      <p>
        {isOwn ? (
          text.preparedByYou
        ) : (
          <>
            {text.preparedBy} <Quoted text={preparer} />
          </>
        )}
      </p>
      <DraftRecord record={readRecord(record).record} items={[]} />
    </>
  );
  return (
    <div class="stack">
      {subject}
      {problem && <ProblemNotice problem={problem} />}
      <div class="actions write-actions">
        {!isOwn && (
          <WriteButton
            label={text.review}
            target={{ route: "second-confirmation", pending: id }}
            subject={subject}
          />
        )}
        <button type="button" onClick={discard}>
          {text.discard}
        </button>
      </div>
    </div>
  );
}

export function PendingCard(): JSX.Element | null {
  const text = useText(PENDING_TEXT);
  const load = useLoad((signal) => callLocal<readonly Pending[]>("pending", {}, signal));
  if (load.state === "loading" || (load.state === "ready" && load.value.length === 0)) return null;

  return (
    <Card title={text.title}>
      <Loaded load={load}>
        {(all) => all.map((pending) => <PendingWrite key={pending.id} {...pending} />)}
      </Loaded>
      <p class="muted">{text.startsLater}</p>
    </Card>
  );
}
