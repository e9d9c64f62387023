// The commands that reply. They contain no text from records, so they are safe to paste into a shell.

import type { JSX } from "preact";

import { INBOX_TEXT } from "../../text/inbox";
import { useText } from "../../ui/preferences";
import { useIsConsole } from "../console/staff";
import type { Scope } from "../findings/read";
import type { Finding, FindingType } from "../generated/json";
import { readPeriod } from "../search/values";

export function typeOption(type: FindingType): string {
  return `--type ${type.replaceAll("_", "-")}`;
}

export function periodOptions(scope: Scope): string[] {
  const { sinceMs, untilMs } = readPeriod(new URLSearchParams(scope));
  return Object.entries({ since: sinceMs, until: untilMs }).flatMap(([name, ms]) =>
    ms === undefined ? [] : `--${name} ${new Date(ms).toJSON()}`,
  );
}

/** `selectors` are the arguments that say what is answered. The console has forms instead. */
export function ReplyCommands({
  title,
  selectors,
}: {
  title: string;
  selectors: readonly (string | number)[];
}): JSX.Element | null {
  const text = useText(INBOX_TEXT);
  if (useIsConsole()) return null;
  return (
    <details class="commands">
      <summary>{title}</summary>
      <p class="muted">{text.readOnly}</p>
      {["explain", "deny", "accept"].map((command) => (
        <code
          key={command}
        >{`muniment finding ${command} ${selectors.join(" ")} --text "${text.text}"`}</code>
      ))}
    </details>
  );
}

/** A supervisor decides again in a new case. */
export function CaseCommands({ finding: { leaf, bureau, type } }: { finding: Finding }): JSX.Element | null {
  const text = useText(INBOX_TEXT);
  if (useIsConsole() || bureau === null) return null;

  return (
    <details class="commands">
      <summary>{text.decideAgain}</summary>
      <code>{`muniment case open ${leaf} --against ${bureau} ${typeOption(type)} --answer-by DATE --ground "${text.text}"`}</code>
      <code>{`muniment case close CASE --outcome OUTCOME --text "${text.text}"`}</code>
    </details>
  );
}
