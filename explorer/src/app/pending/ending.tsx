// What has become of a write that waited for a second person.

import type { ComponentChildren, JSX } from "preact";

import { PENDING_TEXT } from "../../text/pending";
import { Fill, Quoted, Reference, Time } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Notice } from "../../ui/status";
import { useLedger } from "../data/ledger";
import type { Item, WriteEnding } from "../generated/json";
import { OtherChange } from "../write/other-change";

/** A member of the staff, who may be the reader. */
export function Colleague({ subject }: { subject: string }): JSX.Element {
  const { you } = useText(PENDING_TEXT);
  return useLedger().context.console?.subject === subject ? <>{you}</> : <Quoted text={subject} />;
}

interface Props {
  ending: WriteEnding;
  /** Gives the items their names. */
  items: readonly Item[];
  children?: ComponentChildren;
}

function Cause({ ending, items }: Props): JSX.Element {
  const text = useText(PENDING_TEXT);

  if (ending.state === "outdated") {
    if (ending.changed_by === null) return <p>{text.periodOver}</p>;
    return (
      <>
        <p>{text.changed}</p>
        <OtherChange leaf={ending.changed_by} items={items} />
      </>
    );
  }

  const person = <Colleague subject={ending.by} />;
  if (ending.state === "recorded") {
    const record = <Reference to="record" value={ending.leaf} />;
    return (
      <p>
        <Fill text={text.recordedAs} values={{ person, record }} />
      </p>
    );
  }

  return (
    <>
      <p>
        <Fill text={text.discardedBy} values={{ person, time: <Time ms={ending.at_ms} /> }} />
      </p>
      {ending.reason && (
        <p>
          <Fill text={text.givenReason} values={{ reason: <Quoted text={ending.reason} /> }} />
        </p>
      )}
    </>
  );
}

export function EndingNotice({ ending, items, children }: Props): JSX.Element {
  const { endings } = useText(PENDING_TEXT);

  return (
    <Notice tone={ending.state === "recorded" ? "plain" : "warning"} title={endings[ending.state]}>
      <Cause ending={ending} items={items} />
      {children}
    </Notice>
  );
}
