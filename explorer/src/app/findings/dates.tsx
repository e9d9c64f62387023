import type { JSX } from "preact";

import { localDate } from "../../ui/time";

/** The days of the first and the last of some findings. */
export function Dates({ of }: { of: { first_ms: number; last_ms: number } }): JSX.Element {
  const first = localDate(of.first_ms);
  const last = localDate(of.last_ms);

  return <span class="muted time">{first === last ? first : `${first} – ${last}`}</span>;
}
