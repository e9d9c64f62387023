// A list of findings in pages, with its CSV file.

import type { JSX } from "preact";

import { CSV_TEXT } from "../../text/csv";
import { FINDINGS_TEXT } from "../../text/findings";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Paged } from "../../ui/table";
import { Computed } from "../computed";
import { csvFile, sheetOf } from "../csv/file";
import { useFindingColumns } from "../csv/findings";
import { Download } from "../download";
import type { SavedFile } from "../download";
import { useGaps } from "../reports/basis";
import { LISTED_MAX } from "../reports/report";
import type { Basis } from "../reports/report";
import { FINDING_TYPES, STANDINGS } from "./finding";
import type { ListedFinding } from "./finding";
import { FindingTable } from "./table";
import type { TableOptions } from "./table";

/** A page gets so many findings of each standing and type. */
export const LISTED = 200;

interface Listing {
  readonly basis: Basis;
  readonly findings: readonly ListedFinding[];
}

interface Props extends TableOptions {
  title: string;
  report: Listing;
  isSelected: (finding: ListedFinding) => boolean;
  /** Whether a finding counts towards the same limits of the local program as the selected ones. */
  isOfGroup: (finding: ListedFinding) => boolean;
  /** Reads the same report with another limit. */
  read: (listed: number, signal: AbortSignal) => Promise<Listing>;
  pageSize: number;
}

export function FindingList({
  title,
  report,
  isSelected,
  isOfGroup,
  read,
  pageSize,
  ...options
}: Props): JSX.Element {
  const [text, csv] = [useText(FINDINGS_TEXT), useText(CSV_TEXT)];
  const [columns, gaps] = [useFindingColumns(), useGaps()];
  // Whether the local program may have left out earlier findings of the list.
  const isCut = ({ findings }: Listing, listed: number): boolean => {
    const group = findings.filter(isOfGroup);
    return STANDINGS.some((standing) =>
      FINDING_TYPES.some(
        (type) => group.filter((it) => it.standing === standing && it.type === type).length >= listed,
      ),
    );
  };
  const [shown, isShort] = [report.findings.filter(isSelected).reverse(), isCut(report, LISTED)];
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
      <Card title={title} aside={<Computed />}>
        <p class="empty">{text.none}</p>
      </Card>
    );
  }
  return (
    <Card title={title} aside={<Computed />}>
      <div class="card-head">
        <p class="muted">
          {text.perRecord} {isShort && text.cut(LISTED)}
        </p>
        <Download label={text.downloadList} file={file} />
      </div>
      <Paged items={shown} size={pageSize} pagerName={title}>
        {(page) => <FindingTable findings={page} {...options} />}
      </Paged>
    </Card>
  );
}
