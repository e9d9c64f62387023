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
import type { Basis, ListedFinding } from "../generated/json";
import { useGaps } from "../reports/basis";
import { LISTED_MAX } from "../reports/report";
import { groupOf, ORDERS } from "./order";
import { FindingTable } from "./table";
import type { TableOptions } from "./table";

/** A page gets so many findings of each group. */
export const LISTED = 200;

interface Listing {
  readonly basis: Basis;
  readonly findings: readonly ListedFinding[];
}

interface Props extends TableOptions {
  title: string;
  lead?: string;
  order?: keyof typeof ORDERS;
  report: Listing;
  /** The limit with which it was read. */
  limit?: number;
  isSelected: (finding: ListedFinding) => boolean;
  /** Whether a finding counts towards the same limits of the local program as the selected ones. */
  isOfGroup: (finding: ListedFinding) => boolean;
  /** Reads the same report with another limit. */
  read: (listed: number, signal: AbortSignal) => Promise<Listing>;
  pageSize: number;
}

/** Leaves out a finding if the one that counts in its place is there. */
function withoutDuplicates(findings: readonly ListedFinding[]): ListedFinding[] {
  const present = new Set(findings.map(({ leaf, type }) => [leaf, type].join()));

  return findings.filter(({ duplicate_of, type }) => !present.has([duplicate_of, type].join()));
}

export function FindingList({
  title,
  lead,
  order = "inTurn",
  report,
  limit = LISTED,
  isSelected,
  isOfGroup,
  read,
  pageSize,
  ...options
}: Props): JSX.Element {
  const [text, csv] = [useText(FINDINGS_TEXT), useText(CSV_TEXT)];
  const [columns, gaps] = [useFindingColumns(), useGaps()];

  // Whether the local program may have left out findings of the list.
  const isCut = ({ findings }: Listing, listed: number): boolean => {
    const counts = new Map<string, number>();
    for (const group of findings.filter(isOfGroup).map(groupOf))
      counts.set(group, (counts.get(group) ?? 0) + 1);
    return [...counts.values()].some((count) => count >= listed);
  };
  const isShort = isCut(report, limit);
  const shown = ORDERS[order](withoutDuplicates(report.findings.filter(isSelected)));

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
