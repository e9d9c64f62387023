import type { JSX } from "preact";

import { COMMON_TEXT } from "../../text/common";
import { SHARING_TEXT } from "../../text/sharing";
import { Bureau, Fill, Quoted } from "../../ui/inline";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Paged } from "../../ui/table";
import { dayOrMinute } from "../../ui/time";
import type { Event } from "../generated/json";
import { targetHref } from "../route";

/** Who did what, from when, and why. */
export function EventLine({ event }: { event: Event }): JSX.Element {
  const text = useText(SHARING_TEXT);
  const values = { action: <b>{text.actions[event.action]}</b>, bureau: <Bureau number={event.bureau} /> };

  return (
    <>
      <Fill text={text.doneBy} values={values} />
      {event.effective_ms !== null && text.takesEffect(dayOrMinute(event.effective_ms, 0))}
      {event.reason && <Fill text={text.reason} values={{ reason: <Quoted text={event.reason} /> }} />}
    </>
  );
}

/** The latest first. */
export function HistoryCard({ events }: { events: readonly Event[] }): JSX.Element {
  const text = useText(SHARING_TEXT);
  const common = useText(COMMON_TEXT);

  const entry = (event: Event): JSX.Element => (
    <li key={event.leaf}>
      <p class="muted time">{dayOrMinute(event.accepted_at_ms, 0)}</p>
      <div>
        <EventLine event={event} />{" "}
        <a class="record-link" href={targetHref("record", String(event.leaf))}>
          {common.recordNumber(BigInt(event.leaf))}
        </a>
      </div>
    </li>
  );

  return (
    <Card title={text.history}>
      <Paged items={[...events].reverse()} size={20} pagerName={text.history}>
        {(page) => <ol class="timeline history">{page.map(entry)}</ol>}
      </Paged>
    </Card>
  );
}
