// A record's corrections, wherever the record is shown.

import { createContext } from "preact";
import type { JSX } from "preact";
import { useContext } from "preact/hooks";

import { COMMON_TEXT } from "../text/common";
import { SCHEMA_TEXT } from "../text/schema";
import type { Correction, Corrections, Leaf } from "../verifier";
import { Fill, Quoted, Reference } from "./inline";
import { useText } from "./preferences";
import { Status } from "./status";

export const CorrectionsContext = createContext<Corrections>(() => []);

export function useCorrections(leaf: Leaf): Correction[] {
  return useContext(CorrectionsContext)(leaf);
}

interface NoteProps {
  correction: Omit<Correction, "index"> & { index: bigint | number };
  /** The recorded value, if it is known. */
  was: JSX.Element | undefined;
}

export function CorrectionNote({ correction, was }: NoteProps): JSX.Element {
  const [text, schema] = [useText(COMMON_TEXT), useText(SCHEMA_TEXT)];
  const { index, field, value, reason, isReplaced } = correction;
  const values = {
    field: <Quoted text={schema.field(field)} />,
    was,
    value: (
      <b>
        <Quoted text={value} />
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
