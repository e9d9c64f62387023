// The other reports that state a record's exchange ID.

import { create } from "@bufbuild/protobuf";
import type { JSX } from "preact";
import { useContext } from "preact/hooks";

import { QuestionSchema } from "../../gen/muniment/v1/answer_pb";
import type { Question } from "../../gen/muniment/v1/answer_pb";
import { RECORD_TEXT } from "../../text/record";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Paged } from "../../ui/table";
import { useLoad } from "../../ui/use-load";
import type { Leaf } from "../../verifier";
import { isOwnName } from "../data/department";
import { useDirectory, useIsLimited } from "../data/directory";
import { useLedger } from "../data/ledger";
import { askInParts } from "../data/merged";
import type { MergedAnswer } from "../data/merged";
import { Loaded } from "../loaded";
import { ViewedTable } from "../views/table";
import { ViewsContext } from "../views/viewed";

function Reports({ question, except }: { question: Question; except: bigint }): JSX.Element {
  const text = useText(RECORD_TEXT);
  const ledger = useLedger();
  // A complete answer would tell every member which exchange is being looked at.
  const load = useLoad((signal) => askInParts(ledger, question, { signal, unproven: true }));

  const show = ({ leaves }: MergedAnswer): JSX.Element => {
    const others = leaves.filter(({ index }) => index !== except);
    return (
      <>
        {others.length > 0 ? (
          <Paged items={others} size={10} pagerName={text.otherReports}>
            {(page) => <ViewedTable leaves={page} />}
          </Paged>
        ) : (
          <p>{text.noOtherReport}</p>
        )}
        <p class="muted">{text.maybeMore}</p>
      </>
    );
  };

  return (
    <Card title={text.otherReports}>
      <Loaded load={load}>{show}</Loaded>
    </Card>
  );
}

export function OtherReports({ leaf }: { leaf: Leaf }): JSX.Element | null {
  const view = useContext(ViewsContext)?.get(leaf.index);
  const { bureaus } = useDirectory();
  const caller = useLedger().context;
  const isLimited = useIsLimited();

  const body = leaf.record?.body.value;
  const isReport = body !== undefined && "exchange" in body && "provider" in body;
  if (!isReport || !view || bureaus.length === 0) return null;

  const corrected = view.corrections.findLast(({ field }) => field === "exchange")?.value ?? body.exchange;
  const question = create(QuestionSchema, { exchanges: [...new Set([body.exchange, corrected])] });

  // Only auditors and supervisors may search by an exchange ID alone. Others add a name that they own.
  if (isLimited) {
    if (isOwnName(body.provider, caller, bureaus)) question.providers = [body.provider];
    else if (isOwnName(body.consumer, caller, bureaus)) question.consumers = [body.consumer];
    else return null;
  }
  return <Reports question={question} except={leaf.index} />;
}
