// Records are corrected into and out of searches. Every output must then agree with the test's own model, and a hold
// must keep what they list. MUNIMENT_SEED chooses another history.

import { join } from "node:path";
import { pathToFileURL } from "node:url";

import type { Locator, Page } from "@playwright/test";

import { Clock } from "../support/clock";
import { CorrectedHistory, DATA_SET, DAYS } from "../support/corrected-history";
import type { Access, Values } from "../support/corrected-history";
import { parseCsv } from "../support/csv";
import { VERIFIER } from "../support/packages";
import { DevLedger, muniment } from "../support/programs";
import { card, choose, downloadCsv, expect, test as base } from "./fixtures";

const SEED = process.env.MUNIMENT_SEED ?? "1";
/** The offset of the zone of the browser and the programs. */
const ZONE = "+08:00";
const LOCAL_TIME = /\d{4}-\d\d-\d\d \d\d:\d\d:\d\d/;
const NOTICE_DAYS = 31;

const test = base.extend<{ clock: Clock; ledger: DevLedger }>({
  // eslint-disable-next-line no-empty-pattern -- Playwright reads a fixture's needs from this pattern.
  clock: async ({}, use) => {
    const clock = await Clock.start(DAYS.unheld);
    await use(clock);
    await clock.stop();
  },
  ledger: async ({ clock }, use) => {
    const ledger = await DevLedger.startWith(clock.variables, "--nodes", "1");
    await use(ledger);
    await ledger.stop();
  },
});

type Listed = Values & { leaf: number };
/** The values for which a table has columns. */
type Brief = Omit<Listed, "authorisation" | "rows">;

interface Search {
  /** The command's options, as the console's address names them. */
  readonly conditions: Record<string, string>;
  readonly selects: (values: Values) => boolean;
}

/** What the model says of a search. */
interface Expected {
  /** In the order of their corrected times. */
  readonly matches: Listed[];
  readonly signed: number[];
  readonly gained: number[];
  readonly lost: number[];
}

function searchesOf({ grant, period: { fromMs, toMs } }: CorrectedHistory): Record<string, Search> {
  const local = (ms: number): string => new Date(ms).toLocaleString("sv", { timeZone: ZONE }).slice(0, -3);

  const byDataSet: Search = {
    conditions: { data_set: DATA_SET },
    selects: ({ data_set }) => data_set === DATA_SET,
  };
  const byGrant: Search = {
    conditions: { authorisation: String(grant) },
    selects: ({ authorisation }) => authorisation === grant,
  };
  const byTime: Search = {
    conditions: { since: local(fromMs), until: local(toMs) },
    selects: ({ occurred_at }) => fromMs <= occurred_at && occurred_at < toMs,
  };
  const byDataSetAndTime: Search = {
    conditions: { ...byDataSet.conditions, ...byTime.conditions },
    selects: (values) => byDataSet.selects(values) && byTime.selects(values),
  };
  return { byDataSet, byGrant, byTime, byDataSetAndTime };
}

function allConditions({ conditions }: Search): Record<string, string> {
  return { submitter: "hefei", kind: "access_executed", ...conditions };
}

function optionsOf(search: Search): string[] {
  return Object.entries(allConditions(search)).map(([name, value]) => `--${name.replace("_", "-")}=${value}`);
}

function leavesOf(records: readonly { leaf: number }[]): number[] {
  return records.map(({ leaf }) => leaf);
}

function byLeaf<T extends { leaf: number }>(records: readonly T[]): T[] {
  return records.toSorted((one, other) => one.leaf - other.leaf);
}

function expectedOf(accesses: readonly Access[], { selects }: Search): Expected {
  const matches = accesses.filter(({ current }) => selects(current));
  const signed = accesses.filter(({ stated }) => selects(stated));

  return {
    matches: matches
      .map(({ leaf, current }) => ({ leaf, ...current }))
      .sort((one, other) => one.occurred_at - other.occurred_at),
    signed: leavesOf(signed),
    gained: leavesOf(matches.filter((access) => !signed.includes(access))),
    lost: leavesOf(signed.filter((access) => !matches.includes(access))),
  };
}

function brief({ leaf, data_set, occurred_at, outcome }: Listed): Brief {
  return { leaf, data_set, occurred_at, outcome };
}

function timeIn(text: string): number {
  return Date.parse(`${LOCAL_TIME.exec(text)?.[0].replace(" ", "T")}${ZONE}`);
}

/** Reads a table's row, from which the notes about its corrections have been removed. */
function briefIn(row: string): Brief {
  return {
    leaf: parseInt(row),
    data_set: `dataset:${/births|deaths/.exec(row)?.[0]}`,
    occurred_at: timeIn(row),
    outcome: /refused|failed/.exec(row)?.[0] ?? "succeeded",
  };
}

/** The rows of a page's table: each one's number, time, kind and sentence, and its whole text. */
async function rowsIn(table: Locator): Promise<{ values: Brief; text: string }[]> {
  const rows = await table.locator("tbody tr").evaluateAll((all) =>
    all.map((row) => ({
      parts: ["td", "[data-name='Stated time']", "[data-name=Kind]", ".sentence"].map(
        (part) => row.querySelector(part)?.textContent,
      ),
      text: row.textContent,
    })),
  );
  return rows.map(({ parts, text }) => ({ values: briefIn(parts.join(" ")), text }));
}

function outcomeIn(text: string): string {
  return text.replace("OUTCOME_", "").toLowerCase();
}

interface RecordJson {
  occurred_at: { from_ms: number };
  access_executed: { data_set: string; authorisation: { index: number }; rows: number; outcome: string };
}

function listedInJson(leaf: number, { occurred_at, access_executed }: RecordJson): Listed {
  const { data_set, authorisation, rows, outcome } = access_executed;
  return {
    leaf,
    data_set,
    authorisation: authorisation.index,
    occurred_at: occurred_at.from_ms,
    rows,
    outcome: outcomeIn(outcome),
  };
}

function listedInCsv(row: Record<string, string>, headings: Record<keyof Listed, string>): Listed {
  return {
    leaf: Number(row[headings.leaf]),
    data_set: row[headings.data_set],
    authorisation: Number(row[headings.authorisation]),
    occurred_at: timeIn(row[headings.occurred_at]),
    rows: Number(row[headings.rows]),
    outcome: outcomeIn(row[headings.outcome]),
  };
}

async function checkCommand(ledger: DevLedger, search: Search, { matches }: Expected): Promise<void> {
  const query = ["query", ...optionsOf(search)];

  const [, ...lines] = (await ledger.run("hefei", ...query)).trimEnd().split("\n");
  const table = lines.map((line) => briefIn(line.split(/ \(corrected | \[/)[0]));
  expect(table, "the command's table").toEqual(matches.map(brief));

  type Row = { leaf: number; record: RecordJson; current?: RecordJson };
  const json = await ledger.json<Row[]>("hefei", ...query);
  const inJson = json.map(({ leaf, record, current = record }) => listedInJson(leaf, current));
  expect(inJson, "the command's JSON").toEqual(matches);

  const csv = parseCsv((await ledger.run("hefei", ...query, "-o", "csv")).replaceAll("\n", "\r\n"));
  const inCsv = csv.map((row) =>
    listedInCsv(row, {
      leaf: "leaf",
      data_set: "data_set",
      authorisation: "authorisation",
      occurred_at: "occurred_at",
      rows: "rows",
      outcome: "outcome",
    }),
  );
  expect(inCsv, "the command's CSV").toEqual(matches);
}

async function checkConsole(
  page: Page,
  origin: string,
  search: Search,
  { matches }: Expected,
): Promise<void> {
  await page.goto(`${origin}/#/search?${new URLSearchParams(allConditions(search))}`);

  // The corrections arrive after the records.
  const table = async (): Promise<Brief[]> =>
    (await rowsIn(card(page, "Results"))).map(({ values }) => values);
  await expect.poll(table, "the console's table").toEqual(matches.map(brief));

  const { rows } = await downloadCsv(page, "Download as CSV");
  const inCsv = rows.map((row) =>
    listedInCsv(row, {
      leaf: "Record",
      data_set: "Data set",
      authorisation: "Authorisation",
      occurred_at: "Stated time",
      rows: "Rows",
      outcome: "Outcome",
    }),
  );
  expect(inCsv, "the console's CSV").toEqual(byLeaf(matches));
}

async function checkVerification(zip: string, trustFile: string, expected: Expected): Promise<void> {
  const verify = ["verify", zip, "--trust", trustFile];
  const { matches, signed } = expected;

  type Row = { leaf: number; matches: boolean; in_answer: boolean };
  type Verified = { records: Row[]; match_count: number; answer: { count: number } };
  const verified: Verified = JSON.parse(await muniment(...verify, "-o", "json")).package;
  expect(leavesOf(verified.records.filter((row) => row.matches))).toEqual(leavesOf(byLeaf(matches)));
  expect(leavesOf(verified.records.filter((row) => row.in_answer))).toEqual(signed);
  expect([verified.match_count, verified.answer.count]).toEqual([matches.length, signed.length]);

  const summary = await muniment(...verify, "--report", `${zip}.html`);
  expect(summary).toMatch(new RegExp(`^matches +${matches.length} records?, with`, "m"));
  expect(summary).toMatch(new RegExp(`^answer +${signed.length} records? by first values, complete`, "m"));
}

/** Both printouts mark a row in the same words. */
function checkPrintedRows(rows: readonly { values: Brief; text: string }[], expected: Expected): void {
  const marked = (words: string): number[] =>
    leavesOf(rows.filter(({ text }) => text.includes(words)).map(({ values }) => values));
  expect(marked("matches after correction")).toEqual(expected.gained);
  expect(marked("matched only before correction")).toEqual(expected.lost);

  const matches = rows.filter(({ text }) => !/added|matched only before correction/.test(text));
  expect(matches.map(({ values }) => values)).toEqual(byLeaf(expected.matches).map(brief));
}

async function checkReport(page: Page, file: string, expected: Expected): Promise<void> {
  const { matches, signed } = expected;
  await page.goto(pathToFileURL(file).href);

  await expect(page.locator("body")).toContainText(`${matches.length}, with the corrections in this package`);
  await expect(page.locator("body")).toContainText(`records: ${signed.length}, all listed`);
  const rows = await page.locator(".records tbody tr").allInnerTexts();
  checkPrintedRows(
    rows.map((text) => ({ values: briefIn(text), text })),
    expected,
  );

  // A record's full text has each first value, and then the corrected one if that differs.
  const sections = await page.locator("section").allTextContents();
  const inFull = matches.map(({ leaf }) => {
    const text = sections.find((section) => section.startsWith(`第 ${leaf} 号记录`)) ?? "";
    const last = (pattern: RegExp): number => Number([...text.matchAll(pattern)].at(-1)?.[1]);
    return {
      rows: last(/ rows(?:, as corrected)?(\d+)/gi),
      authorisation: last(/ authorisation(?:, as corrected)?第 (\d+)/gi),
    };
  });
  expect(matches).toMatchObject(inFull);
}

async function checkCertificate(
  page: Page,
  zip: string,
  trustFile: string,
  expected: Expected,
): Promise<void> {
  const { matches, signed } = expected;
  await page.goto(VERIFIER);
  await choose(page, zip, trustFile);

  const headline = page.getByRole("article").getByText("with the corrections in this package");
  await expect(headline).toContainText(new RegExp(`^${matches.length} matching record`));
  await expect(page.getByRole("article")).toContainText(`without corrections: ${signed.length} record`);
  checkPrintedRows(await rowsIn(page.locator(".annex")), expected);
}

async function isDeleted(ledger: DevLedger, { leaf }: { leaf: number }): Promise<boolean> {
  const { deleted = false } = await ledger.json<{ deleted?: boolean }>(
    "hefei",
    "record",
    "get",
    String(leaf),
  );
  return deleted;
}

/** Waits until the member has deleted a report, and has stopped at a hold. */
async function waitDeletion(ledger: DevLedger, deleted: Access, hold: number): Promise<void> {
  await expect.poll(() => isDeleted(ledger, deleted), `leaf ${deleted.leaf} is deleted`).toBe(true);
  await expect
    .poll(() => ledger.run("hefei-admin", "retention", "status"))
    .toContain(`the legal hold of bureau 1 at leaf ${hold}`);
}

async function checkKept(ledger: DevLedger, { matches }: Expected): Promise<void> {
  const deleted = [];
  for (const match of matches) if (await isDeleted(ledger, match)) deleted.push(match.leaf);
  expect(deleted, "held reports that are deleted").toEqual([]);
}

test(`all outputs have a search's matches as corrected, and a hold keeps them (seed ${SEED})`, async ({
  page,
  origins,
  clock,
  ledger,
}) => {
  test.slow();
  const history = new CorrectedHistory(ledger, clock, SEED);
  const oldest = await history.write();
  const searches = searchesOf(history);
  const expectedFor = (search: Search): Expected => expectedOf(history.accesses, search);

  const explorer = await ledger.explore("hefei");
  origins.add(explorer.origin);
  await page.goto(`${explorer.origin}/#token=${explorer.token}`);

  for (const [name, search] of Object.entries(searches)) {
    const expected = expectedFor(search);
    const zip = join(ledger.dir, `${name}.zip`);

    await test.step(name, async () => {
      await checkCommand(ledger, search, expected);
      await checkConsole(page, explorer.origin, search, expected);

      await ledger.run("hefei", "evidence", "export", zip, ...optionsOf(search));
      await checkVerification(zip, ledger.trustFile, expected);
      await checkReport(page, `${zip}.html`, expected);
      await checkCertificate(page, zip, ledger.trustFile, expected);
    });
  }
  await explorer.stop();

  const hold = async (selection: string): Promise<number> =>
    (await ledger.json<{ leaf: number }>("hefei", "hold", "set", selection, "--ground=Lawsuit")).leaf;
  const byDataSet = await hold(`--data-set=${DATA_SET}`);
  const byGrant = await hold(`--authorisation=${history.grant}`);
  await ledger.run("hefei-admin", "retention", "propose", "--years=3");
  await clock.set(NOTICE_DAYS);

  await waitDeletion(ledger, oldest.unheld, byDataSet);
  for (const search of Object.values(searches)) await checkKept(ledger, expectedFor(search));

  // The older hold has kept the grant's reports too, so only its end shows what the grant's hold keeps.
  await ledger.run("hefei", "hold", "lift", String(byDataSet), "--ground=Settled");
  await waitDeletion(ledger, oldest.ofDataSet, byGrant);
  await checkKept(ledger, expectedFor(searches.byGrant));

  // Searches leave out expired reports, also those that only a correction selects.
  expect(
    await ledger.json("hefei", "query", "--submitter=hefei", `--authorisation=${history.grant}`),
  ).toEqual([]);
});
