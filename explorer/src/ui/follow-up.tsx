// The sentence of a reply, or of a case against a bureau.

import type { JSX } from "preact";

import { FINDING_TEXT } from "../text/finding";
import { FOLLOW_UP_SENTENCES } from "../text/sentences";
import { statedCase, statedReply } from "../verifier";
import type { Leaf } from "../verifier";
import { Bureau, Fill, Joined, Quoted, Reference, Time } from "./inline";
import { useText } from "./preferences";

/** `undefined` for any other record. */
export function useFollowUpSentence(leaf: Leaf): JSX.Element | undefined {
  const text = useText(FOLLOW_UP_SENTENCES);
  const types: Partial<Record<string, string>> = useText(FINDING_TEXT).types;
  const stated = statedReply(leaf) ?? statedCase(leaf);
  if (!stated) return undefined;
  const link = (index: bigint): JSX.Element => <Reference to="record" value={index} />;
  const values = {
    type: types[stated.type],
    noun: text.records(stated.leaves.length),
    leaves: <Joined items={stated.leaves.map(link)} />,
    text: <Quoted text={stated.text} />,
  };
  if ("bureau" in stated) {
    const [bureau, time] = [<Bureau number={stated.bureau} />, <Time ms={stated.answerByMs} />];
    return <Fill text={text.case} values={{ ...values, bureau, time }} />;
  }
  const [verb, upTo] = [text.verbs[stated.verb], stated.upTo !== undefined && link(stated.upTo)];
  return <Fill text={upTo ? text.replyToAll : text.reply} values={{ ...values, verb, upTo }} />;
}
