import type { ComponentChildren, JSX } from "preact";

import type { RefusalCode } from "../../text/refusals";
import { Fill, RecordLinks, Reference } from "../../ui/inline";
import { Notice } from "../../ui/status";
import { Reason } from "../../ui/steps";
import type { Problem } from "../data/api";
import { AdministratorDetail, LoginHelp, refusalCode, useExplanation } from "../loaded";

/** With other codes, the console's message adds only advice for the command line. */
const FOR_ADMINISTRATOR: readonly RefusalCode[] = ["no_key", "not_permitted", "out_of_scope"];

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
  // The usual text for this class is about searches.
  const coded = problem.class === "not_permitted" ? { code: problem.class, ...problem } : problem;
  const code = refusalCode(coded);
  const [title, remedy = ""] = useExplanation(coded);

  return (
    <Notice tone="bad" title={title}>
      <p>
        <Fill text={remedy} values={namedRecords(problem.leaves)} />
      </p>
      {code === "unworded" && <Reason text={problem.message} />}
      {children}
      <LoginHelp problem={problem} />
      {(!code || FOR_ADMINISTRATOR.includes(code)) && <AdministratorDetail text={problem.message} />}
    </Notice>
  );
}
