import type { ComponentChildren, JSX } from "preact";

import { REFUSAL_TEXT } from "../../text/refusals";
import type { RefusalCode } from "../../text/refusals";
import { PROBLEM_TEXT } from "../../text/shell";
import { Fill, RecordLinks, Reference } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Notice } from "../../ui/status";
import type { Problem } from "../data/api";
import { AdministratorDetail, LoginHelp } from "../loaded";

/** With other codes, the console's message adds only advice for the command line. */
const FOR_ADMINISTRATOR: readonly RefusalCode[] = ["no_key", "not_permitted"];

export function refusalCode(problem: Problem): RefusalCode | undefined {
  // The usual text for this class is about searches.
  const code = problem.code ?? (problem.class === "not_permitted" ? problem.class : "");
  return Object.hasOwn(REFUSAL_TEXT.en, code) ? (code as RefusalCode) : undefined;
}

/** A refusal's leaves are some records, and then their last correction or an acceptance. */
export function namedRecords(leaves: readonly number[] = []): Record<string, JSX.Element> {
  return {
    first: <RecordLinks leaves={leaves.length > 1 ? leaves.slice(0, -1) : leaves} />,
    second: <Reference to="record" value={leaves.at(-1) ?? "?"} />,
  };
}

/** Why a write or an export failed. Its children say what that leaves behind. */
export function Refusal({
  problem,
  children,
}: {
  problem: Problem;
  children: ComponentChildren;
}): JSX.Element {
  const [refusals, problems, code] = [useText(REFUSAL_TEXT), useText(PROBLEM_TEXT), refusalCode(problem)];
  const [title, remedy] = code ? refusals[code] : problems[problem.class];
  return (
    <Notice tone="bad" title={title}>
      <p>
        <Fill text={remedy} values={namedRecords(problem.leaves)} />
      </p>
      {children}
      <LoginHelp problem={problem} />
      {(!code || FOR_ADMINISTRATOR.includes(code)) && <AdministratorDetail text={problem.message} />}
    </Notice>
  );
}
