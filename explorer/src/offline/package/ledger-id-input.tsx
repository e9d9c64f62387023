import type { JSX } from "preact";
import { useId } from "preact/hooks";

import { readLedgerId } from "../../package";
import { COMMON_TEXT } from "../../text/common";
import { PACKAGE_TEXT } from "../../text/package";
import { Fill, Quoted } from "../../ui/inline";
import { useText } from "../../ui/preferences";

interface Props {
  typed: string;
  onChange: (typed: string) => void;
}

/** Nothing from the package may fill this field: a forged package verifies under its own ID. */
export function LedgerIdInput({ typed, onChange }: Props): JSX.Element {
  const [text, common, id] = [useText(PACKAGE_TEXT), useText(COMMON_TEXT), useId()];
  const read = readLedgerId(typed);
  return (
    <>
      <textarea
        aria-label={common.ledgerId}
        aria-describedby={id}
        aria-invalid={read.case === "notDigit"}
        rows={2}
        spellcheck={false}
        autocomplete="off"
        value={typed}
        onInput={(event) => onChange(event.currentTarget.value)}
      />
      <p id={id} class="typed" aria-live="polite">
        {read.case === "notDigit" ? (
          <Fill text={text.notDigit} values={{ character: <Quoted text={read.character} /> }} />
        ) : (
          text.digits(read.case === "complete" ? 2 * read.id.length : read.digits)
        )}
      </p>
      <p class="muted">{text.orTrustFile}</p>
    </>
  );
}
