// A correction in words, with the value that it replaces.

import type { JSX } from "preact";

import { COMMON_TEXT } from "../text/common";
import { SCHEMA_TEXT } from "../text/schema";
import { fieldAt, KIND_NAMES, statedValue } from "../verifier";
import type { Correction, Leaf } from "../verifier";
import { useCorrections } from "./corrections";
import { CorrectedValue, ValueInPath } from "./fields";
import { Fill, Quoted, Reference } from "./inline";
import { useText } from "./preferences";
import { Status } from "./status";

interface Props {
  /** The kind of the corrected record. */
  kind: string;
  correction: Omit<Correction, "index"> & { index: bigint | number };
  /** The recorded value, if it is known. */
  was: JSX.Element | undefined;
}

export function CorrectionNote({ kind, correction, was }: Props): JSX.Element {
  const text = useText(COMMON_TEXT);
  const schema = useText(SCHEMA_TEXT);
  const { index, field, value, reason, isReplaced } = correction;

  const values = {
    field: <Quoted text={field.split(".").map(schema.field).join(" / ")} />,
    was,
    value: (
      <b>
        <CorrectedValue kind={kind} path={field} text={value} />
      </b>
    ),
    record: <Reference to="record" value={index} />,
    reason: <Quoted text={reason} />,
  };
  return (
    <p class="correction">
      <Status tone={isReplaced ? "plain" : "warning"}>
        {isReplaced ? text.replacedCorrection : text.corrected}
      </Status>{" "}
      <Fill text={was ? text.correctionFrom : text.correction} values={values} />
      {reason && <Fill text={text.correctionReason} values={values} />}
    </p>
  );
}

/** A line for each correction of a record. */
export function CorrectionNotes({ leaf }: { leaf: Leaf }): JSX.Element {
  const kind = KIND_NAMES.get(leaf.stub.kind) ?? "";

  const note = (correction: Correction): JSX.Element => {
    const named = fieldAt(kind, correction.field);
    const value = named && leaf.record && statedValue(leaf.record, named);
    const was = named && value !== undefined ? <ValueInPath named={named} value={value} /> : undefined;
    return <CorrectionNote key={String(correction.index)} kind={kind} correction={correction} was={was} />;
  };
  return <>{useCorrections(leaf).map(note)}</>;
}
