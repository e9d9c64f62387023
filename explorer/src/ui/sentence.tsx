import type { JSX } from "preact";

import { COMMON_TEXT } from "../text/common";
import { SENTENCES } from "../text/sentences";
import { actOf, effectiveMs } from "../verifier";
import type { Act, Leaf } from "../verifier";
import { ConfidentialMark } from "./confidential";
import { useInEffect } from "./corrections";
import { bodyOf, FieldValue } from "./fields";
import { Bureau, Fill, fill, Kind, Time } from "./inline";
import { useFollowUpSentence } from "./follow-up";
import { useText } from "./preferences";

const SENTENCE_OF_ACT: Record<Act, keyof typeof SENTENCES.en> = {
  accessed: "accessExecuted",
  refused: "accessRefused",
  failed: "accessFailed",
  delivered: "dataDelivered",
  relied: "licenceUsed",
  checked: "licenceChecked",
  suspended: "licenceSuspended",
  resumed: "licenceResumed",
};

/** Who states what, in plain words and with its corrections. The submitter need not be any of the parties. */
export function Sentence({ leaf }: { leaf: Leaf }): JSX.Element {
  const text = useText(COMMON_TEXT);
  const sentences: Partial<Record<string, string>> = useText(SENTENCES);
  const followUp = useFollowUpSentence(leaf);
  const current = useInEffect(leaf);

  const { form, record, stub } = current;
  if (!record) return <span class="muted">{form === "ledger" ? text.ofLedger : text.withheld}</span>;

  const act = actOf(current);
  const template = sentences[act ? SENTENCE_OF_ACT[act] : (record.body.case ?? "")];
  const body = bodyOf(record);
  if (!template || !body) {
    const values = { submitter: <Bureau number={stub.submitter} />, kind: <Kind number={stub.kind} /> };
    return (
      <>
        <ConfidentialMark leaf={leaf} />
        <Fill text={text.otherKind} values={values} />
      </>
    );
  }

  const value = (name: string): JSX.Element | undefined => {
    const field = body.desc.field[name];
    return field && <FieldValue field={field} value={body.get(field)} />;
  };
  const from = effectiveMs(leaf) ?? 0n;
  return (
    <span class="sentence">
      <ConfidentialMark leaf={leaf} />
      <Fill
        text={record === leaf.record ? text.states : text.statesAsCorrected}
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
