import type { JSX } from "preact";

import { COMMON_TEXT } from "../../text/common";
import { FINDING_TEXT } from "../../text/finding";
import { FINDINGS_TEXT } from "../../text/findings";
import { INBOX_TEXT } from "../../text/inbox";
import { grouped } from "../../text/table";
import { ACTION_TEXT } from "../../text/write";
import { Fact, Facts } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import type { Scope } from "../findings/read";
import type { Awaiting } from "../generated/json";
import { readPeriod } from "../search/values";
import { OfferedActions } from "../write/offers";
import type { Action } from "../write/offers";
import { useSource } from "./source";

interface Props {
  row: Awaiting;
  bureau: number;
  scope: Scope;
}

/** The console's reply to exactly the findings that a row counts. */
export function ReplyToAll({ row, bureau, scope }: Props): JSX.Element {
  const [text, inbox, { types, topics }] = [useText(ACTION_TEXT), useText(INBOX_TEXT), useText(FINDING_TEXT)];
  const [{ finding }, { separator }, source] = [useText(FINDINGS_TEXT), useText(COMMON_TEXT), useSource()];
  const { type, claimant, count, leaves, until_ms } = row;
  const since_ms = readPeriod(new URLSearchParams(scope)).sinceMs;

  const action: Action = {
    label: text.replyToAll(count),
    about: types[type] + separator + source(row),
    target: { route: "reply-all", type, claimant, count, leaves, until_ms, since_ms },
    form: { route: "reply-all", bureau },
    subject: (
      <div class="draft-record">
        <Facts>
          <Fact name={finding}>{topics[type]}</Fact>
          <Fact name={inbox.source}>{source(row)}</Fact>
          <Fact name={inbox.count}>{grouped(count)}</Fact>
        </Facts>
      </div>
    ),
  };
  return <OfferedActions actions={[action]} />;
}
