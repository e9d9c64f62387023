import type { JSX } from "preact";

import { COMMON_TEXT } from "../../text/common";
import { WRITE_TEXT } from "../../text/write";
import { Fill, RecordLinks } from "../../ui/inline";
import { Fact, Facts } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Notice } from "../../ui/status";
import { DraftRecord } from "./draft-record";
import type { Reviewing } from "./progress";
import type { Task } from "./task";

interface Props {
  task: Task;
  reviewing: Reviewing;
  isBusy: boolean;
  confirm: () => void;
  back: () => void;
  close: () => void;
}

export function Review({ task: { target }, reviewing, isBusy, confirm, back, close }: Props): JSX.Element {
  const [text, common] = [useText(WRITE_TEXT), useText(COMMON_TEXT)];
  const { prepared, doubt } = reviewing;
  const { records, covers, readers, notes } = prepared;
  const counted = { record: text.findings, case: common.records, grant: text.grants }[readers];
  // The second click of a double click on the form's button can land here, before anything was read.
  const onConfirm = ({ detail: clicks }: MouseEvent): void => {
    if (clicks < 2) confirm();
  };
  return (
    <>
      <p>{doubt || isBusy ? text.submitted : text.notYet}</p>
      {records.map(({ record }, at) => (
        <DraftRecord record={record} heading={records.length > 1 ? text.part(at + 1, records.length) : ""} />
      ))}
      <Facts>
        <Fact name={text.covers}>{counted(covers)}</Fact>
        <Fact name={text.readers}>
          {text.readersOf[readers]} {text.operators}
        </Fact>
      </Facts>
      {notes.map(({ code, leaves }) => (
        <Notice
          tone="warning"
          title={<Fill text={text.notes[code]} values={{ leaves: <RecordLinks leaves={leaves} /> }} />}
        />
      ))}
      <Notice tone="warning" title={text.permanent}>
        {"grant" in target && <p>{text.effects[target.route]}</p>}
      </Notice>
      <div class="actions">
        <button type="button" class="primary" aria-busy={isBusy} onClick={onConfirm}>
          {doubt ? text.confirmAgain : text.confirm}
        </button>
        <button type="button" disabled={isBusy} onClick={doubt ? close : back}>
          {doubt ? text.close : text.back}
        </button>
        <span role="status">{isBusy && text.confirming}</span>
      </div>
    </>
  );
}
