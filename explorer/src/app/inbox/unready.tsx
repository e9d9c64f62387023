import type { JSX } from "preact";

import type { Load } from "../../ui/use-load";
import { Loaded } from "../loaded";

/** The first failure among some loads, or else that one is under way. They often fail for the same reason. */
export function Unready({ loads }: { loads: readonly Load<unknown>[] }): JSX.Element | null {
  const failures = loads.filter((load) => load.state === "failed");
  const [first] = failures;

  if (first) {
    const retry = (): void => failures.forEach((each) => each.retry());
    const refresh = (): void => failures.forEach((each) => each.refresh());
    return <Loaded load={{ ...first, retry, refresh }}>{() => null}</Loaded>;
  }
  return loads.some(({ state }) => state === "loading") ? (
    <Loaded load={{ state: "loading" }}>{() => null}</Loaded>
  ) : null;
}
