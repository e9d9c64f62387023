// The mark that goes with a confidential record wherever its content is shown, printed or saved.

import type { JSX } from "preact";

import { COMMON_TEXT } from "../text/common";
import type { Leaf } from "../verifier";
import { useText } from "./preferences";
import { Notice } from "./status";

/** A withheld record gives nothing away, and so needs no mark. */
export function showsConfidential({ stub, record }: Leaf): boolean {
  return stub.confidential && record !== undefined;
}

/** The name, without its extension, of a file that may hold confidential records. */
export function markedStem(stem: string, isConfidential: boolean): string {
  return isConfidential ? `${stem}-confidential` : stem;
}

/** The style sheet then marks every printed page too. */
export function ConfidentialMark({ leaf }: { leaf: Leaf }): JSX.Element | false {
  const text = useText(COMMON_TEXT);
  return showsConfidential(leaf) && <b class="confidential">{text.confidentialMark}</b>;
}

/** For a certificate, whose list may leave some of its records out. */
export function ConfidentialNotice({ leaves }: { leaves: readonly Leaf[] }): JSX.Element | false {
  const text = useText(COMMON_TEXT);
  const { length } = leaves.filter(showsConfidential);
  const title = [<b class="confidential">{text.confidentialMark}</b>, text.confidentialRecords(length)];

  return length > 0 && <Notice tone="warning" title={title} />;
}
