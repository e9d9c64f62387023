import type { JSX } from "preact";

import { COMMON_TEXT } from "../text/common";
import { SENTENCES } from "../text/sentences";
import { effectiveMs } from "../verifier";
import type { Leaf } from "../verifier";
import { bodyOf, FieldValue } from "./fields";
import { Bureau, Fill, fill, Kind, Time } from "./inline";
import { useFollowUpSentence } from "./follow-up";
import { failureOf } from "./outcome";
import { useText } from "./preferences";

function sentenceName(leaf: Leaf): string {
  const failure = failureOf(leaf);
  if (failure) return failure === "REFUSED" ? "accessRefused" : "accessFailed";
  return leaf.record?.body.case ?? "";
}

/** Who states what, in plain words. The submitter need not be any of the parties that it names. */
export function Sentence({ leaf }: { leaf: Leaf }): JSX.Element {
  const { form, record, stub } = leaf;
  const text = useText(COMMON_TEXT);
  const sentences: Partial<Record<string, string>> = useText(SENTENCES);
  const followUp = useFollowUpSentence(leaf);
  if (!record) return <span class="muted">{form === "ledger" ? text.ofLedger : text.withheld}</span>;
  const [template, body] = [sentences[sentenceName(leaf)], bodyOf(record)];
  if (!template || !body) {
    const values = { submitter: <Bureau number={stub.submitter} />, kind: <Kind number={stub.kind} /> };
    return <Fill text={text.otherKind} values={values} />;
  }
  const value = (name: string): JSX.Element | undefined => {
    const field = body.desc.field[name];
    return field && <FieldValue field={field} value={body.get(field)} />;
  };
  const from = effectiveMs(leaf) ?? 0n;
  return (
    <span class="sentence">
      <Fill
        text={text.states}
        values={{
          submitter: (
            <b>
              <Bureau number={stub.submitter} />
            </b>
          ),
        }}
      />
      {followUp ?? fill(template, value)}
      {from > stub.acceptedAtMs && (
        <Fill text={text.takesEffectLater} values={{ time: <Time ms={from} /> }} />
      )}
    </span>
  );
}
