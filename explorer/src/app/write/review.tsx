import type { JSX } from "preact";

import { COMMON_TEXT } from "../../text/common";
import { PENDING_TEXT } from "../../text/pending";
import { WRITE_TEXT } from "../../text/write";
import { Fill, Joined, RecordLinks, WithCodes } from "../../ui/inline";
import { Fact, Facts } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Notice } from "../../ui/status";
import { Reason } from "../../ui/steps";
import { thingHref } from "../route";
import type { Prepared } from "./calls";
import { Differences } from "./differences";
import { DraftRecord } from "./draft-record";
import { Effect } from "./form";
import type { Reviewing } from "./progress";
import type { Task, WriteRoute } from "./task";

/** These records name what they answer only by its number. */
const NEED_SUBJECT: readonly WriteRoute[] = [
  "approve",
  "refuse",
  "withdraw-application",
  "answer-objection",
  "confirm-recall",
  "suspend",
  "resume",
  "revoke",
  "second-confirmation",
];

interface Props {
  task: Task;
  reviewing: Reviewing;
  isBusy: boolean;
  confirm: () => void;
  back: () => void;
  close: () => void;
}

function Warning({ code, leaves, text: english }: Prepared["warnings"][number]): JSX.Element {
  const { warnings } = useText(WRITE_TEXT);

  const link = (leaf: number): JSX.Element => (
    <a href={thingHref(code === "still_waits" ? "application" : "authorisation", leaf)} target="_blank">
      {leaf}
    </a>
  );

  return (
    <Notice
      tone="warning"
      title={<Fill text={warnings[code]} values={{ leaves: <Joined items={leaves.map(link)} /> }} />}
    >
      {code === "unworded" && <Reason text={english} />}
    </Notice>
  );
}

export function Review({ task, reviewing, isBusy, confirm, back, close }: Props): JSX.Element {
  const [text, common] = [useText(WRITE_TEXT), useText(COMMON_TEXT)];
  const { prepared, doubt } = reviewing;
  const { records, covers, readers, notes, warnings, waits, outdates } = prepared;
  const pending = useText(PENDING_TEXT);
  const promise = waits ? pending : text;
  const counted = readers === "record" ? text.findings : readers === "case" && common.records;

  // The second click of a double click on the form's button can land here, before anything was read.
  const onConfirm = ({ detail: clicks }: MouseEvent): void => {
    if (clicks < 2) confirm();
  };
  return (
    <>
      <p>{doubt || isBusy ? promise.submitted : promise.notYet}</p>
      {NEED_SUBJECT.includes(task.target.route) && <WithCodes>{task.subject}</WithCodes>}
      {records.map(({ record }) => (
        <Differences task={task} record={record} />
      ))}
      {records.map(({ record }, at) => (
        <DraftRecord
          record={record}
          items={task.items ?? []}
          heading={records.length > 1 ? text.part(at + 1, records.length) : ""}
        />
      ))}
      <Facts>
        {counted && <Fact name={text.covers}>{counted(covers)}</Fact>}
        <Fact name={text.readers}>
          {records.some(({ record }) => record.supervisor !== 0) && `${text.isConfidential} `}
          {text.readersOf[readers]} {text.operators}
        </Fact>
      </Facts>
      {notes.map(({ code, leaves }) => (
        <Notice
          tone="warning"
          title={<Fill text={text.notes[code]} values={{ leaves: <RecordLinks leaves={leaves} /> }} />}
        />
      ))}
      {warnings.map((warning) => (
        <Warning {...warning} />
      ))}
      {[...new Set(outdates)].map((route) => (
        <Notice tone="warning" title={pending.outdates(text.titles[route as WriteRoute])} />
      ))}
      <Notice tone="warning" title={text.permanent}>
        <Effect route={task.target.route} />
      </Notice>
      <div class="actions">
        <button type="button" class="primary" aria-busy={isBusy} onClick={onConfirm}>
          {doubt ? text.confirmAgain : promise.confirm}
        </button>
        <button type="button" disabled={isBusy} onClick={doubt ? close : back}>
          {doubt ? text.close : text.back}
        </button>
        <span role="status">{isBusy && promise.confirming}</span>
      </div>
    </>
  );
}
