// Buttons that each show a count, and choose a part of what a page has loaded.

import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { grouped } from "../text/table";
import { pageHref } from "./route";

/** The value of the parameter `name`, or else the first of `filters`. */
export function useFilter<T extends string>(
  params: URLSearchParams,
  name: string,
  filters: readonly [T, ...T[]],
): [T, (filter: T) => void] {
  const [filter, setFilter] = useState(filters.find((each) => each === params.get(name)) ?? filters[0]);
  // The address follows without a navigation, which would load the page again.
  const choose = (chosen: T): void => {
    const [page = ""] = location.hash.replace(/^#\/?/, "").split("?");
    history.replaceState(null, "", pageHref(page, { ...Object.fromEntries(params), [name]: chosen }));
    setFilter(chosen);
  };
  return [filter, choose];
}

interface Props<T extends string> {
  filters: readonly T[];
  names: Readonly<Record<T, string>>;
  count: (filter: T) => number;
  chosen: T;
  choose: (filter: T) => void;
}

export function FilterButtons<T extends string>({
  filters,
  names,
  count,
  chosen,
  choose,
}: Props<T>): JSX.Element {
  return (
    <div class="totals">
      {filters.map((each) => (
        <button key={each} type="button" aria-pressed={each === chosen} onClick={() => choose(each)}>
          <span>{names[each]}</span> <b>{grouped(count(each))}</b>
        </button>
      ))}
    </div>
  );
}
