import type { JSX } from "preact";

import { Outcome } from "../gen/muniment/v1/record_pb";
import { COMMON_TEXT } from "../text/common";
import type { Leaf } from "../verifier";
import { Kind } from "./inline";
import { useText } from "./preferences";
import { Status } from "./status";

/** How an access ended, if it was reported not to have succeeded. */
export function failureOf({ record }: Leaf): "REFUSED" | "FAILED" | undefined {
  if (record?.body.case !== "accessExecuted") return undefined;
  const { outcome } = record.body.value;
  return outcome === Outcome.REFUSED ? "REFUSED" : outcome === Outcome.FAILED ? "FAILED" : undefined;
}

/** A leaf's kind. An access that did not succeed is not called executed. */
export function KindAndOutcome({ leaf }: { leaf: Leaf }): JSX.Element {
  const [text, failure] = [useText(COMMON_TEXT), failureOf(leaf)];
  return failure ? <Status tone="bad">{text.access[failure]}</Status> : <Kind number={leaf.stub.kind} />;
}
