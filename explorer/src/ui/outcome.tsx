import type { JSX } from "preact";

import { Outcome } from "../gen/muniment/v1/record_pb";
import { COMMON_TEXT } from "../text/common";
import { accessOutcome } from "../verifier";
import type { Leaf } from "../verifier";
import { Kind } from "./inline";
import { useText } from "./preferences";
import { Status } from "./status";

type AccessFailure = "REFUSED" | "FAILED" | undefined;

function asFailure(outcome: Outcome | undefined): AccessFailure {
  return outcome === Outcome.REFUSED ? "REFUSED" : outcome === Outcome.FAILED ? "FAILED" : undefined;
}

/** How an access ended, if it was reported not to have succeeded. */
export function failureOf(leaf: Leaf): AccessFailure {
  return asFailure(accessOutcome(leaf));
}

/** A kind. An access that did not succeed is not called executed. */
export function KindOrFailure({
  kind,
  outcome,
}: {
  kind: number;
  outcome: Outcome | undefined;
}): JSX.Element {
  const [text, failure] = [useText(COMMON_TEXT), asFailure(outcome)];
  return failure ? <Status tone="bad">{text.access[failure]}</Status> : <Kind number={kind} />;
}

export function KindAndOutcome({ leaf }: { leaf: Leaf }): JSX.Element {
  return <KindOrFailure kind={leaf.stub.kind} outcome={accessOutcome(leaf)} />;
}
