// Cases in full, wherever they are shown.

import type { ComponentChildren, JSX } from "preact";

import { CASES_TEXT } from "../../text/cases";
import { FINDING_TEXT } from "../../text/finding";
import { FINDINGS_TEXT } from "../../text/findings";
import { Bureau, Quoted, RecordLinks, Time } from "../../ui/inline";
import { Fact, Facts } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Notice, Status } from "../../ui/status";
import { Paged } from "../../ui/table";
import type { Case, Closing } from "../generated/json";
import { thingHref } from "../route";
import { CaseActions } from "./actions";
import { summaryOf } from "./case";
import { Remark, Replies } from "./remark";
import { caseTone, useCaseWords } from "./words";

const PAGE_CASES = 10;

function Outcome({ closing }: { closing: Closing }): JSX.Element {
  const text = useText(CASES_TEXT);
  const [outcome, doubt] = [text.outcomes[closing.outcome], closing.only_a_claim];
  return (
    <>
      {doubt && (
        <Notice tone="warning" title={text.onlyClaim}>
          <p>{text.decidesNothing(text.doubts[doubt])}</p>
        </Notice>
      )}
      <Remark heading={doubt ? text.stated(outcome) : text.closed(outcome)} of={closing} />
    </>
  );
}

function CaseFacts({ of }: { of: Case }): JSX.Element {
  const [text, { types }, { finding }] = [useText(CASES_TEXT), useText(FINDING_TEXT), useText(FINDINGS_TEXT)];
  const time = (name: string, ms: number | null): JSX.Element | false =>
    ms !== null && (
      <Fact name={name}>
        <Time ms={ms} />
      </Fact>
    );
  return (
    <Facts>
      <Fact name={text.against}>{of.bureau === null ? text.private : <Bureau number={of.bureau} />}</Fact>
      {of.type && <Fact name={finding}>{types[of.type]}</Fact>}
      <Fact name={text.records}>
        <RecordLinks leaves={of.leaves} />
      </Fact>
      {of.void_for.length > 0 && (
        <Fact name={text.supervisorIsParty}>
          <RecordLinks leaves={of.void_for} />
        </Fact>
      )}
      <Fact name={text.supervisor}>
        <Bureau number={of.supervisor} />
      </Fact>
      {time(text.opened, of.opened_at_ms)}
      {time(text.answerBy, of.answer_by_ms)}
      {time(text.due, of.due_ms)}
      {of.closing?.replaced.map((later) => (
        <Fact name={text.decidedAgain}>
          <a href={thingHref("case", later.case)}>{`${text.case} ${later.case}`}</a>
        </Fact>
      ))}
      {of.confidential && (
        <Fact name={text.confidential}>
          <span class="confidential">{text.confidentialMeans}</span>
        </Fact>
      )}
    </Facts>
  );
}

function CaseItem({ of, children }: { of: Case; children: ComponentChildren }): JSX.Element {
  const [text, words, summary] = [useText(CASES_TEXT), useCaseWords(), summaryOf(of)];
  return (
    <li>
      <div class="actions">
        <h3>
          <a href={thingHref("case", of.leaf)}>{`${text.case} ${of.leaf}`}</a>
        </h3>
        <Status tone={caseTone(summary)}>{words.state(summary)}</Status>
      </div>
      <div class="columns">
        <CaseFacts of={of} />
        <div>
          <div class="remark">
            <p class="muted">{text.ground}</p>
            <Quoted text={of.ground} />
          </div>
          <Replies replies={of.replies} />
          {of.closing && <Outcome closing={of.closing} />}
          {children}
          <CaseActions of={of} />
        </div>
      </div>
    </li>
  );
}

interface Props {
  cases: readonly Case[];
  /** What the reader can do about a case. */
  action?: ((of: Case) => ComponentChildren) | undefined;
}

export function CaseList({ cases, action }: Props): JSX.Element {
  return (
    <Paged items={cases} size={PAGE_CASES} pagerName={useText(CASES_TEXT).cases}>
      {(page) => (
        <ul class="cases">
          {page.map((each) => (
            <CaseItem key={each.leaf} of={each}>
              {action?.(each)}
            </CaseItem>
          ))}
        </ul>
      )}
    </Paged>
  );
}
