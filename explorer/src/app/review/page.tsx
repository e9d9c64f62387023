import type { JSX } from "preact";

import { REVIEW_TEXT } from "../../text/review";
import { SEARCH_TEXT } from "../../text/search";
import { SHELL_TEXT } from "../../text/shell";
import { Card, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Paged } from "../../ui/table";
import { formatTime, localDate, startOfDay } from "../../ui/time";
import { useLoad } from "../../ui/use-load";
import { csvFile, sheetOf } from "../csv/file";
import { useGrantColumns } from "../csv/grants";
import { callLocal, notFoundIsEmpty } from "../data/api";
import { Download } from "../download";
import type { SavedFile } from "../download";
import { FilterButtons, useFilter } from "../filter";
import type { Review, Reviewed } from "../generated/json";
import { Loaded } from "../loaded";
import { BasisNotice, useGaps, GapNotices } from "../reports/basis";
import { Option, RouteForm } from "../search/inputs";
import { parseDate, readValues } from "../search/values";
import { MARKS } from "./review";
import { GrantTable } from "./table";

const FILTERS = ["all", ...MARKS, "amended"] as const;
type Filter = (typeof FILTERS)[number];

/** How far back uses can be searched for. The first is the default. */
const DAYS = [90, 183, 366, 731];

function GrantsCard({ review, params }: { review: Review; params: URLSearchParams }): JSX.Element {
  const [text, columns, gaps] = [useText(REVIEW_TEXT), useGrantColumns(review.unused_days), useGaps()];
  const [filter, choose] = useFilter(params, "mark", FILTERS);
  const withMark = (mark: Filter): Reviewed[] =>
    review.grants.filter(({ marks, terms }) =>
      mark === "amended" ? terms.amended : mark === "all" || marks.includes(mark),
    );
  const names = { ...text.marks, all: text.all, amended: text.amended };
  const shown = withMark(filter);
  const file = (): SavedFile => {
    const stem = `review-${localDate(review.at_ms)}-${filter.replaceAll("_", "-")}`;
    return csvFile(stem, sheetOf(columns, shown), gaps(review.basis));
  };
  return (
    <Card title={text.asOf(formatTime(review.at_ms))}>
      <FilterButtons
        filters={FILTERS}
        names={names}
        count={(mark) => withMark(mark).length}
        chosen={filter}
        choose={choose}
      />
      <p class="muted">{text.meanings(review.unused_days, review.expiring_days)}</p>
      {shown.length > 0 ? (
        <>
          <div class="actions export">
            <Download label={text.download} file={file} />
          </div>
          <div class="grants">
            <Paged key={filter} items={shown} size={10}>
              {(page) => <GrantTable grants={page} days={review.unused_days} />}
            </Paged>
          </div>
        </>
      ) : (
        <p class="empty">{text.none}</p>
      )}
    </Card>
  );
}

export function ReviewPage({ params }: { params: URLSearchParams }): JSX.Element {
  const [text, { fields }] = [useText(REVIEW_TEXT), useText(SEARCH_TEXT)];
  const load = useLoad(async (signal) => {
    const [dayMs] = readValues(params, "at", "date", parseDate);
    const request = {
      at_ms: dayMs === undefined ? undefined : startOfDay(dayMs, 1) - 1,
      unused_days: DAYS.find((days) => String(days) === params.get("days")),
      unproven: params.has("unproven"),
    };
    return callLocal<Review>("review", request, signal).catch(notFoundIsEmpty);
  });
  return (
    <>
      <Title text={useText(SHELL_TEXT).pages.review}>{text.lead}</Title>
      <RouteForm page="review">
        <div class="fields">
          <label class="field">
            <span class="field-name">{fields.at}</span>
            <input type="date" name="at" max="9999-12-31" defaultValue={params.get("at") ?? ""} />
          </label>
          <label class="field">
            <span class="field-name">{text.days}</span>
            <select name="days">
              {DAYS.map((days) => (
                <option key={days} value={days} selected={String(days) === params.get("days")}>
                  {days}
                </option>
              ))}
            </select>
          </label>
          <button type="submit" class="primary">
            {text.review}
          </button>
        </div>
        <Option params={params} name="unproven" />
      </RouteForm>
      <Loaded load={load}>
        {(review) => (
          <>
            <GapNotices basis={review.basis} />
            <GrantsCard review={review} params={params} />
            <BasisNotice basis={review.basis} />
          </>
        )}
      </Loaded>
    </>
  );
}
