// What a record says was done, where its kind alone would mislead.

import type { JSX } from "preact";

import { COMMON_TEXT } from "../text/common";
import { actOf } from "../verifier";
import type { Consent, Leaf } from "../verifier";
import { useInEffect } from "./corrections";
import { Kind } from "./inline";
import { useText } from "./preferences";
import { Status } from "./status";

export function KindOrAct({ leaf }: { leaf: Leaf }): JSX.Element {
  const { acts } = useText(COMMON_TEXT);
  const act = actOf(useInEffect(leaf));

  switch (act) {
    case "refused":
    case "failed":
      return <Status tone="bad">{acts[act]}</Status>;
    case "checked":
    case "resumed":
      return <>{acts[act]}</>;
    case "accessed":
    case "delivered":
    case "relied":
    case "suspended":
    case undefined:
      return <Kind number={leaf.stub.kind} />;
  }
}

export function ConsentNote({ consent }: { consent: Consent | null | undefined }): JSX.Element | null {
  const text = useText(COMMON_TEXT);
  return consent ? <p class="consent">{text.consent[consent]}</p> : null;
}
