// Records that match a search only after correction. Corrected values have no index, so no answer has them.

import { toBinary } from "@bufbuild/protobuf";
import type { JSX } from "preact";

import { QuestionSchema } from "../../gen/muniment/v1/answer_pb";
import { SEARCH_TEXT } from "../../text/search";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Loading } from "../../ui/status";
import { Paged } from "../../ui/table";
import { useLoad } from "../../ui/use-load";
import { toBase64 } from "../../verifier";
import { callLocal } from "../data/api";
import { useLedger } from "../data/ledger";
import type { MergedAnswer } from "../data/merged";
import { Loaded } from "../loaded";
import { ReceiptTable } from "../views/table";

interface Matches {
  readonly leaves: readonly number[];
  /** The corrected records that were not compared with the search. */
  readonly unexamined: number;
}

interface Props {
  answer: MergedAnswer;
  /** A record that the page shows already. */
  except?: bigint;
}

export function CorrectedMatches({ answer: { parts }, except }: Props): JSX.Element | null {
  const [text, { context }] = [useText(SEARCH_TEXT), useLedger()];
  const unproven = parts[0].verifier.unproven || context.stale;
  const load = useLoad(async (signal) => {
    const questions = parts.map(({ verifier }) => toBase64(toBinary(QuestionSchema, verifier.question)));
    const found = await callLocal<Matches>("corrected-matches", { questions, unproven }, signal);
    return { ...found, leaves: found.leaves.filter((leaf) => BigInt(leaf) !== except) };
  });
  if (load.state === "loading") return <Loading text={text.correctedLoading} />;
  if (load.state === "ready" && load.value.leaves.length + load.value.unexamined === 0) return null;
  const show = ({ leaves, unexamined }: Matches): JSX.Element => (
    <>
      {unexamined > 0 && <p>{text.unexamined(unexamined)}</p>}
      {leaves.length > 0 && (
        <Paged items={leaves} size={10} pagerName={text.corrected}>
          {(page) => <ReceiptTable key={page[0]} indices={page} unproven={unproven} />}
        </Paged>
      )}
    </>
  );
  return (
    <Card title={text.corrected}>
      <p class="muted">{text.correctedDetail}</p>
      <Loaded load={load}>{show}</Loaded>
    </Card>
  );
}
