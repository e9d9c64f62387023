// An inbox's lists of findings.

import type { JSX } from "preact";

import { INBOX_TEXT } from "../../text/inbox";
import { useText } from "../../ui/preferences";
import { useLoad } from "../../ui/use-load";
import { isUndecided } from "../findings/finding";
import { FindingList } from "../findings/list";
import type { Inbox, ListedFinding } from "../generated/json";
import { Loaded } from "../loaded";
import type { Props } from "./rows";
import { CaseCommands, ReplyCommands, typeOption } from "./commands";
import { INBOX_LISTED, readInbox, readServed } from "./inbox";

type List = "changed" | "awaiting" | "other";

/** Undecided missing reports are in no list: each pair of bureaus has one line for them. */
function listOf(finding: ListedFinding, bureau: number): List | undefined {
  if (finding.returns_to === bureau) return "changed";
  if (finding.type === "missing" && isUndecided(finding)) return undefined;
  return finding.awaits_reply ? "awaiting" : "other";
}

export function InboxList({
  inbox,
  list,
  bureau,
  scope,
  canReply,
}: Props & { inbox: Inbox; list: List }): JSX.Element | null {
  const text = useText(INBOX_TEXT);
  const isOfList = (finding: ListedFinding): boolean => listOf(finding, bureau) === list;
  if (list !== "other" && !inbox.findings.some(isOfList)) return null;

  const action = (finding: ListedFinding): JSX.Element =>
    finding.bureau === bureau ? (
      <ReplyCommands title={text.reply} selectors={[finding.leaf, typeOption(finding.type)]} />
    ) : (
      <CaseCommands finding={finding} />
    );

  return (
    <FindingList
      title={text.lists[list]}
      {...(list === "changed" && { lead: text.changedLead })}
      report={inbox}
      limit={INBOX_LISTED}
      isSelected={isOfList}
      read={(listed, signal) => readInbox(bureau, scope, listed, signal)}
      pageSize={10}
      byAcceptance
      action={list !== "other" && canReply ? action : undefined}
    />
  );
}

/** Serving is the provider's act, so it sees these too. A refused attempt served nothing. */
export function ServedList({ bureau, scope }: Props): JSX.Element {
  const text = useText(INBOX_TEXT);
  const read = (listed: number, signal: AbortSignal): Promise<Inbox> =>
    readServed(bureau, scope, listed, signal);
  const load = useLoad((signal) => read(INBOX_LISTED, signal));

  const isServed = ({ type, state }: ListedFinding): boolean => type !== "attempt" && state !== "cleared";

  return (
    <Loaded load={load}>
      {(served) =>
        served.findings.some(isServed) && (
          <FindingList
            title={text.served}
            lead={text.servedLead}
            report={served}
            limit={INBOX_LISTED}
            isSelected={isServed}
            read={read}
            pageSize={10}
            byAcceptance
          />
        )
      }
    </Loaded>
  );
}
