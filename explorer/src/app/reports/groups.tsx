// The bureaus, data sets and consumers by which reports group their totals.

import type { ComponentChildren, JSX } from "preact";
import { useContext } from "preact/hooks";

import { CSV_TEXT } from "../../text/csv";
import { REPORT_TEXT } from "../../text/report";
import { Bureau, Named, SurroundingsContext, useBureauName } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import type { SheetColumn } from "../csv/file";
import { useIsLimited } from "../data/directory";
import { pageHref } from "../route";
import { COUNTS, GROUPINGS } from "./report";
import type { CountName, Counts, Grouping, Total } from "./report";

/** So many totals are shown at once. */
export const TOTALS_SHOWN = 10;

export function GroupingSwitch(props: { by: Grouping; choose: (by: Grouping) => void }): JSX.Element {
  const text = useText(REPORT_TEXT);
  return (
    <div class="choices" role="group" aria-label={text.grouping}>
      {GROUPINGS.map((by) => (
        <button key={by} type="button" aria-pressed={by === props.by} onClick={() => props.choose(by)}>
          {text.by[by]}
        </button>
      ))}
    </div>
  );
}

/** A link to a search that only auditors and supervisors may run. Others get its text. */
export function SearchLink(props: {
  params: Record<string, string>;
  children: ComponentChildren;
}): JSX.Element {
  return useIsLimited() ? (
    <span>{props.children}</span>
  ) : (
    <a href={pageHref("search", props.params)}>{props.children}</a>
  );
}

interface GroupProps {
  by: Grouping;
  total: Total;
  /** The parameters of the period, which the link keeps. */
  period: Record<string, string>;
}

/** A bureau links to its exchanges, and a data set or a consumer to its records. */
export function Group({ by, total: { bureau, name }, period }: GroupProps): JSX.Element {
  const text = useText(REPORT_TEXT);
  if (bureau === null) return <>{text.noBureau}</>;
  if (bureau !== undefined) {
    return (
      <a href={pageHref("reconciliation", { ...period, bureau: String(bureau) })}>
        <Bureau number={bureau} />
      </a>
    );
  }
  if (name === "") return <>{text.noDataSet}</>;
  const [field, kind] =
    by === "data_sets" ? (["data_set", "dataSet"] as const) : (["consumer", "party"] as const);
  return (
    <SearchLink params={{ ...period, [field]: name }}>
      <Named kind={kind} name={name} />
    </SearchLink>
  );
}

export function useCountName(): (count: CountName) => string {
  const { counts, statuses } = useText(REPORT_TEXT);
  const isStatus = (count: CountName): count is keyof typeof statuses => count in statuses;
  return (count) => (isStatus(count) ? statuses[count][0] : counts[count]);
}

export function useCountColumns(): SheetColumn<Counts>[] {
  const nameOf = useCountName();
  return COUNTS.map((count) => [nameOf(count), (counts) => counts[count]]);
}

/** The columns of totals in a CSV file. */
export function useTotalColumns(by: Grouping): SheetColumn<Total>[] {
  const [text, csv, counts] = [useText(REPORT_TEXT), useText(CSV_TEXT), useCountColumns()];
  const [{ titles }, bureauName, heading] = [
    useContext(SurroundingsContext),
    useBureauName(),
    text.groups[by],
  ];
  if (by === "bureaus") {
    return [
      [heading, ({ bureau }) => (typeof bureau === "number" ? bureauName(bureau) : text.noBureau)],
      ...counts,
    ];
  }
  const title = by === "data_sets" ? titles?.dataSet : titles?.party;
  return [[heading, ({ name }) => name], [csv.titleOf(heading), ({ name }) => title?.(name)], ...counts];
}
