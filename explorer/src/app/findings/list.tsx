// A list of findings in pages, with its CSV file.

import type { JSX } from "preact";

import { CSV_TEXT } from "../../text/csv";
import { FINDINGS_TEXT } from "../../text/findings";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Paged } from "../../ui/table";
import { csvFile, sheetOf } from "../csv/file";
import { useFindingColumns } from "../csv/findings";
import { Download } from "../download";
import type { SavedFile } from "../download";
import type { ListedFinding } from "../generated/json";
import { useGaps } from "../reports/basis";
import { LISTED_MAX } from "../reports/report";
import { groupOf, ORDERS } from "./order";
import type { Listing } from "./read";
import { FindingTable } from "./table";
import type { TableOptions } from "./table";

/** A page gets so many findings of each group. */
export const LISTED = 200;

interface Props extends TableOptions {
  title: string;
  lead?: string;
  order?: keyof typeof ORDERS;
  report: Listing;
  /** The limit with which it was read. */
  limit?: number;
  /** Chooses this list's part of an inbox. */
  isSelected?: (finding: ListedFinding) => boolean;
  /** Reads the same report with another limit. */
  read: (listed: number, signal: AbortSignal) => Promise<Listing>;
  pageSize: number;
}

export function FindingList({
  title,
  lead,
  order = "inTurn",
  report,
  limit = LISTED,
  isSelected = () => true,
  read,
  pageSize,
  ...options
}: Props): JSX.Element {
  const [text, csv] = [useText(FINDINGS_TEXT), useText(CSV_TEXT)];
  const [columns, gaps] = [useFindingColumns(), useGaps()];

  // Whether the local program may have left out findings of the list.
  const isCut = ({ findings }: Listing, listed: number): boolean => {
    const counts = new Map<string, number>();
    for (const group of findings.filter(isSelected).map(groupOf))
      counts.set(group, (counts.get(group) ?? 0) + 1);
    return [...counts.values()].some((count) => count >= listed);
  };
  const isShort = isCut(report, limit);
  const shown = ORDERS[order](report.findings.filter(isSelected));

  const file = async (): Promise<SavedFile> => {
    const whole = isShort ? await read(LISTED_MAX, new AbortController().signal) : report;
    const cut = isCut(whole, LISTED_MAX) ? [csv.incomplete + text.cutFile(LISTED_MAX)] : [];
    return csvFile("findings", sheetOf(columns, whole.findings.filter(isSelected)), [
      ...gaps(whole.basis),
      ...cut,
    ]);
  };

  if (shown.length === 0 && !isShort) {
    return (
      <Card title={title}>
        <p class="empty">{text.none}</p>
      </Card>
    );
  }
  return (
    <Card title={title}>
      {lead && <p>{lead}</p>}
      <div class="card-head">
        <p class="muted">
          {text.orders[order]} {isShort && text.cut(limit)}
        </p>
        <Download label={text.downloadList} file={file} />
      </div>
      <Paged items={shown} size={pageSize} pagerName={title}>
        {(page) => <FindingTable findings={page} {...options} />}
      </Paged>
    </Card>
  );
}
