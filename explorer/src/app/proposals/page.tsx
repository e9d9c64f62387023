import type { JSX } from "preact";

import { COMMON_TEXT } from "../../text/common";
import { PROPOSALS_TEXT } from "../../text/proposals";
import { SHELL_TEXT } from "../../text/shell";
import { RecordFields } from "../../ui/fields";
import { Bureau, Fill, Joined, Reference } from "../../ui/inline";
import { Card, Fact, Facts, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Sentence } from "../../ui/sentence";
import { Notice } from "../../ui/status";
import { VerifiedMark } from "../../ui/steps";
import { Paged } from "../../ui/table";
import { formatTime } from "../../ui/time";
import { useLoad } from "../../ui/use-load";
import type { Leaf } from "../../verifier";
import { callLocal } from "../data/api";
import { FETCHED_RECEIPT_STEPS, useLedger } from "../data/ledger";
import type { Proposal, Proposals } from "../generated/json";
import { Loaded } from "../loaded";
import { ProposedChange } from "./change";

const PAGE_PROPOSALS = 10;
const FLOOR_DOCUMENT = /^muniment\/v1\/retention\nbefore (\d+)\n$/;

function Approvals({ of, needed }: { of: Proposal; needed: number }): JSX.Element {
  const text = useText(PROPOSALS_TEXT);
  return (
    <Facts>
      <Fact name={text.state}>
        {of.adopted_leaf === null ? (
          text.pending(of.approvals.length, needed)
        ) : (
          <Fill text={text.adopted} values={{ record: <Reference to="record" value={of.adopted_leaf} /> }} />
        )}
      </Fact>
      <Fact name={text.approvals}>
        <Joined
          items={of.approvals.map((bureau) => (
            <Bureau number={bureau} />
          ))}
        />
      </Fact>
    </Facts>
  );
}

/** The record's fields show a proposed floor only as a number in a document. */
function FloorWarning({ leaf: { record } }: { leaf: Leaf }): JSX.Element | null {
  const text = useText(PROPOSALS_TEXT);
  if (record?.body.case !== "policyAdopted") return null;

  const [, before] = FLOOR_DOCUMENT.exec(new TextDecoder().decode(record.body.value.document)) ?? [];
  if (before === undefined) return null;

  const title = before === "0" ? text.deletesNothing : text.deletes(formatTime(Number(before)));
  return <Notice tone="warning" title={title} />;
}

function ProposalCard({ of, needed }: { of: Proposal; needed: number }): JSX.Element {
  const [text, { details }, ledger] = [useText(PROPOSALS_TEXT), useText(COMMON_TEXT), useLedger()];
  const load = useLoad((signal) => ledger.receipt(BigInt(of.leaf), signal));
  const hasApproved = of.approvals.some((bureau) => bureau === ledger.context.bureau);
  const next = hasApproved ? (
    <p class="muted">{text.approved}</p>
  ) : (
    <div class="commands">
      <p class="muted">{text.howToApprove}</p>
      <code>{`muniment proposal approve ${BigInt(of.leaf)}`}</code>
    </div>
  );
  return (
    <Card
      title={text.proposal(of.leaf)}
      aside={load.state === "ready" && <VerifiedMark steps={FETCHED_RECEIPT_STEPS} />}
    >
      <Loaded load={load}>
        {({ leaf }) => (
          <>
            <p class="statement">
              <Sentence leaf={leaf} />
            </p>
            <FloorWarning leaf={leaf} />
            {of.adopted_leaf === null && <ProposedChange leaf={leaf} />}
            <details>
              <summary>{details}</summary>
              <RecordFields leaf={leaf} />
            </details>
            <Approvals of={of} needed={needed} />
            {of.adopted_leaf === null && next}
          </>
        )}
      </Loaded>
    </Card>
  );
}

/** The pending ones first, and of each kind the latest first. */
function inOrder(proposals: readonly Proposal[]): Proposal[] {
  const rank = ({ adopted_leaf }: Proposal): number => Number(adopted_leaf !== null);
  return [...proposals].sort((one, other) => rank(one) - rank(other) || other.leaf - one.leaf);
}

export function ProposalsPage(): JSX.Element {
  const text = useText(PROPOSALS_TEXT);
  const load = useLoad((signal) => callLocal<Proposals>("proposals", {}, signal));
  return (
    <>
      <Title text={useText(SHELL_TEXT).pages.proposals}>{text.lead}</Title>
      <Loaded load={load}>
        {({ needed, proposals }) => (
          <Paged items={inOrder(proposals)} size={PAGE_PROPOSALS}>
            {(page) => (
              <div class="stack">
                {page.map((each) => (
                  <ProposalCard key={each.leaf} of={each} needed={needed} />
                ))}
                {page.length === 0 && <p class="empty">{text.none}</p>}
              </div>
            )}
          </Paged>
        )}
      </Loaded>
    </>
  );
}
