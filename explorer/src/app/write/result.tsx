import type { ComponentChildren, JSX } from "preact";
import { useEffect } from "preact/hooks";

import { CASES_TEXT } from "../../text/cases";
import { PENDING_TEXT } from "../../text/pending";
import { WRITE_TEXT } from "../../text/write";
import { FlagList } from "../../ui/flags";
import { Fill, RecordLinks } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Sentence } from "../../ui/sentence";
import { Loading, Notice } from "../../ui/status";
import { useLoad } from "../../ui/use-load";
import type { Load } from "../../ui/use-load";
import type { Leaf } from "../../verifier";
import { problemOf, VerificationError } from "../data/api";
import { useLedger } from "../data/ledger";
import type { Confirmed, Item, WriteEnding } from "../generated/json";
import { AdministratorDetail, LoginHelp } from "../loaded";
import { Colleague, EndingNotice } from "../pending/ending";
import { reloadPage } from "../route";
import { verifyRecorded } from "./calls";
import type { Prepared } from "./calls";

function Verification({ load, confirmed }: { load: Load<Leaf[]>; confirmed: Confirmed }): JSX.Element {
  const [text, { colon }] = [useText(WRITE_TEXT), useText(CASES_TEXT)];
  const pending = useText(PENDING_TEXT);
  const { leaves, second_person } = confirmed;
  if (load.state === "loading") return <Loading text={text.verifying} />;
  const numbers = (
    <p>
      {text.numbers(leaves.length) + colon}
      <RecordLinks leaves={leaves} />
    </p>
  );
  if (load.state === "ready") {
    return (
      <>
        <Notice tone="good" title={text.done}>
          {numbers}
          {second_person !== undefined && (
            <p>
              <Fill text={pending.confirmedBy} values={{ person: <Colleague subject={second_person} /> }} />
            </p>
          )}
          <p>{second_person === undefined ? text.verified : pending.verified}</p>
        </Notice>
        {load.value.map((leaf) => (
          <div class="draft-record">
            <Sentence leaf={leaf} />
            {leaf.stub.verdict !== 0n && <FlagList verdict={leaf.stub.verdict} />}
          </div>
        ))}
      </>
    );
  }
  const problem = problemOf(load.error);
  const isContradicted = load.error instanceof VerificationError || problem.class === "tampered";
  const retry = (event: { currentTarget: HTMLElement }): void => {
    event.currentTarget.closest("dialog")?.querySelector("h2")?.focus();
    load.retry();
  };
  return (
    <Notice
      tone={isContradicted ? "bad" : "warning"}
      title={isContradicted ? text.contradicted : text.unverified}
    >
      {numbers}
      <p>{isContradicted ? text.contradictedDetail : text.unverifiedDetail}</p>
      <LoginHelp problem={problem} />
      <AdministratorDetail text={problem.message} />
      <button type="button" onClick={retry}>
        {text.checkAgain}
      </button>
    </Notice>
  );
}

/** A result without a receipt to verify. */
function PlainResult({ close, children }: { close: () => void; children: ComponentChildren }): JSX.Element {
  const write = useText(WRITE_TEXT);
  useEffect(reloadPage, []);

  return (
    <>
      {children}
      <div class="actions">
        <button type="button" class="primary" onClick={close}>
          {write.close}
        </button>
      </div>
    </>
  );
}

/** The result of a first confirmation, where a second is needed. */
export function Waits({ close }: { close: () => void }): JSX.Element {
  const text = useText(PENDING_TEXT);

  return (
    <PlainResult close={close}>
      <Notice tone="warning" title={text.waits}>
        <p>{text.waitsDetail}</p>
      </Notice>
    </PlainResult>
  );
}

interface EndedProps {
  ending: WriteEnding;
  items: readonly Item[];
  isTyped: boolean;
  close: () => void;
}

/** The result for a write that waited, and that something other than this dialog has ended. */
export function Ended({ ending, items, isTyped, close }: EndedProps): JSX.Element {
  const text = useText(PENDING_TEXT);

  return (
    <PlainResult close={close}>
      <EndingNotice ending={ending} items={items}>
        {isTyped && <p>{text.keptForLater}</p>}
      </EndingNotice>
    </PlainResult>
  );
}

interface Props {
  prepared: Prepared;
  confirmed: Confirmed;
  close: () => void;
}

export function Result({ prepared, confirmed, close }: Props): JSX.Element {
  const [text, ledger] = [useText(WRITE_TEXT), useLedger()];
  // Lists have a record only once it is cosigned, which its receipt shows.
  const load = useLoad(() => verifyRecorded(ledger, prepared, confirmed).finally(reloadPage));
  return (
    <>
      <div class="stack" aria-live="polite">
        <Verification load={load} confirmed={confirmed} />
      </div>
      <div class="actions">
        <button type="button" class="primary" onClick={close}>
          {text.close}
        </button>
      </div>
    </>
  );
}
