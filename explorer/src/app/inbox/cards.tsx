// The parts of an inbox.

import type { JSX } from "preact";

import { FINDING_TEXT } from "../../text/finding";
import { FINDINGS_TEXT } from "../../text/findings";
import { INBOX_TEXT } from "../../text/inbox";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { byUrgency, needsAnswer } from "../cases/case";
import type { Case } from "../cases/case";
import { CaseList } from "../cases/list";
import { Computed } from "../computed";
import { Count } from "../findings/count";
import { Dates } from "../findings/dates";
import type { Scope } from "../findings/read";
import { useFindingWords } from "../findings/words";
import { pageHref } from "../route";
import { periodOptions, ReplyCommands, typeOption } from "./commands";
import { ReplyToAll } from "./reply-all";
import { useSource } from "./source";
import type { Awaiting, Inbox } from "./inbox";

export interface Props {
  bureau: number;
  scope: Scope;
  /** Whether the reader may be that bureau, whose replies alone count. */
  canReply: boolean;
}

/** The period does not limit cases: an old one needs its answer all the more. */
export function CasesCard({
  cases,
  bureau,
  scope,
  canReply,
}: Props & { cases: readonly Case[] }): JSX.Element {
  const text = useText(INBOX_TEXT);
  const waiting = cases.filter(needsAnswer);
  const action = ({ leaf }: Case): JSX.Element => <ReplyCommands title={text.reply} selectors={[leaf]} />;
  const all = pageHref("cases", { bureau: String(bureau), ...("unproven" in scope && { unproven: "on" }) });
  return (
    <Card title={text.cases} aside={<Computed />}>
      {waiting.length > 0 ? (
        <CaseList cases={byUrgency(waiting)} action={canReply ? action : undefined} />
      ) : (
        <p>{text.noCases}</p>
      )}
      <p>
        <a href={all}>{text.allCases}</a>
      </p>
    </Card>
  );
}

export function AwaitingCard({
  inbox: { awaiting },
  bureau,
  scope,
  canReply,
}: Props & { inbox: Inbox }): JSX.Element {
  const [text, { topics }, { finding }] = [
    useText(INBOX_TEXT),
    useText(FINDING_TEXT),
    useText(FINDINGS_TEXT),
  ];
  const [words, source] = [useFindingWords(), useSource()];
  // Without a claimant, the options would also select the other lines of that type.
  const commands = ({ type, claimant }: Awaiting): JSX.Element | false =>
    canReply &&
    claimant !== null && (
      <ReplyCommands
        title={text.replyToAll}
        selectors={[typeOption(type), `--claimant ${claimant}`, ...periodOptions(scope)]}
      />
    );

  const count = ({ type, claimant, count: value, first_ms, last_ms }: Awaiting): JSX.Element => {
    const period = { since: new Date(first_ms).toJSON(), until: new Date(last_ms + 1).toJSON() };
    return <Count value={value} of={{ type, bureau, claimant }} scope={{ ...scope, ...period }} />;
  };

  const columns: Column<Awaiting>[] = [
    {
      name: finding,
      cell: (row) => (
        <div class="lines">
          <span>{topics[row.type]}</span>
          <Dates of={row} />
        </div>
      ),
    },
    {
      name: text.source,
      cell: (row) => [source(row), commands(row), <ReplyToAll row={row} bureau={bureau} scope={scope} />],
      isWide: true,
    },
    { name: text.count, cell: count, isNumber: true },
  ];
  return (
    <Card title={text.awaiting} aside={<Computed />}>
      {awaiting.length > 0 ? (
        <>
          <Table columns={columns} rows={awaiting} rowKey={({ type, claimant }) => [type, claimant].join()} />
          <p class="muted">
            {text.notSummed} {!canReply && text.notOwn(words.concerned(bureau))}
          </p>
        </>
      ) : (
        <p>{text.noneAwaiting}</p>
      )}
    </Card>
  );
}
