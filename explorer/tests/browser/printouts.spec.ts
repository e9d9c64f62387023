// What a judge, a director or a citizen gets on paper.

import { join } from "node:path";
import { pathToFileURL } from "node:url";

import type { Locator, Page } from "@playwright/test";

import type { Agenda, Duty, ListedFinding, Usage } from "../../src/app/generated/json";
import { appoint, localMonth, settled } from "../support/office";
import { VERIFIER } from "../support/packages";
import { printedSheets, withoutSpaces } from "../support/pdf";
import { muniment } from "../support/programs";
import type { DevLedger } from "../support/programs";
import { asInProvince, withBureaus } from "../support/province";
import { button } from "../support/writes";
import { card, choose, expect, fact, test } from "./fixtures";

const DAY_MS = 86_400_000;
const ONE_MEMBER = ["--nodes", "1"];
const DIGEST = Buffer.alloc(32, 1).toString("base64");
const LICENCE = { licence: "licence:food/1", issuer: "bureau:hefei" };
const ISSUE = { ...LICENCE, type: "food", holder_tag: DIGEST, digest: DIGEST };

function localDay(ms: number): string {
  return new Date(ms + 8 * 3_600_000).toJSON().slice(0, 10);
}

/** Exports a package. Returns it, and the address of its `report.html`. */
async function exportWithReport(
  ledger: DevLedger,
  name: string,
  ...selection: string[]
): Promise<{ zip: string; report: string }> {
  const zip = join(ledger.dir, `${name}.zip`);
  const report = join(ledger.dir, `${name}.html`);

  await ledger.run("hefei", "evidence", "export", zip, ...selection);
  await muniment("verify", zip, "--trust", ledger.trustFile, "--report", report);
  return { zip, report: pathToFileURL(report).href };
}

function recordRow(table: Locator, leaf: number): Locator {
  return table.locator(`tr:has(> td:first-child :text-is("${leaf}"), > td:first-child:text-is("${leaf}"))`);
}

async function downloadName(page: Page, name: string): Promise<string> {
  const [file] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("button", { name }).click(),
  ]);
  return file.suggestedFilename();
}

test("both printouts have a licence's dates, and cover the uses that the findings clear", async ({
  page,
  newLedger,
}) => {
  const ledger = await newLedger(...ONE_MEMBER);
  const day = (number: number): number => Date.now() - (40 - number) * DAY_MS;
  const [start, end, renewedEnd] = [0, 10, 20].map(day);
  const rely = (from_ms: number): Promise<number> =>
    ledger.submit("hefei", {
      occurred_at: { from_ms },
      licence_used: { ...LICENCE, relying: "bureau:hefei", mode: "LICENCE_USE_SHOWN" },
    });

  const issued = await ledger.submit("hefei", {
    licence_issued: { ...ISSUE, valid: { from_ms: start, to_ms: end } },
  });
  const covered = await rely(day(15));
  const uncovered = await rely(day(25));
  const renewed = await ledger.submit("hefei", {
    licence_changed: { ...LICENCE, digest: DIGEST, valid: { from_ms: start, to_ms: renewedEnd } },
  });

  const findings = await ledger.json<ListedFinding[]>("hefei", "finding", "list", "--type=withdrawn");
  expect(Object.fromEntries(findings.map(({ leaf, state }) => [leaf, state]))).toEqual({
    [covered]: "cleared",
    [uncovered]: "open",
  });

  const { zip, report } = await exportWithReport(ledger, "uses", "--provider=hefei", "--kind=licence_used");
  const checkFacts = async (table: Locator): Promise<void> => {
    await expect(recordRow(table, issued)).toContainText(new RegExp(`${localDay(start)}.*${localDay(end)}`));
    await expect(recordRow(table, renewed)).toContainText(localDay(renewedEnd));
    await expect(recordRow(table, covered)).toContainText(
      new RegExp(`covered afterwards:? by (record )?${renewed}`, "i"),
    );
    await expect(recordRow(table, uncovered)).not.toContainText(/covered/i);
  };

  await page.goto(VERIFIER);
  await choose(page, zip, ledger.trustFile);
  await checkFacts(page.locator(".annex"));
  await expect(recordRow(page.locator(".annex"), covered)).not.toContainText("No reply");
  await expect(recordRow(page.locator(".annex"), uncovered)).toContainText("No reply");
  await printedSheets(page, "verifier-en");

  await page.getByRole("button", { name: "中文" }).click();
  expect((await printedSheets(page, "verifier-zh")).join()).toContain(
    withoutSpaces(`事后覆盖：第${renewed}号`),
  );

  await page.goto(report);
  await checkFacts(page.locator(".records"));
  expect((await printedSheets(page, "report")).join()).toContain(withoutSpaces(`事后覆盖：第${renewed}号`));
});

test("the verifier says that an answer from long ago on may lack deleted reports", async ({
  page,
  newLedger,
}) => {
  const ledger = await newLedger(...ONE_MEMBER);
  await ledger.submit("hefei", { licence_issued: { ...ISSUE, valid: { from_ms: Date.now() } } });

  // Under a floor, an export without a period asks this.
  const fromFloor = ["--provider=hefei", "--accepted", "--since=2020-01"];
  const old = await exportWithReport(ledger, "old", ...fromFloor);
  const answer = join(ledger.dir, "old.answer");
  await ledger.run("hefei", "query", ...fromFloor, "--save", answer);

  for (const [name, evidence] of Object.entries({ package: old.zip, answer })) {
    await page.goto(VERIFIER);
    await choose(page, evidence, ledger.trustFile);
    await expect(page.getByRole("article")).toContainText(/before 2020-01-01.*may have been deleted/);
    await printedSheets(page, name);
  }

  const recent = await exportWithReport(
    ledger,
    "recent",
    "--provider=hefei",
    "--accepted",
    `--since=${localMonth()}`,
  );
  await page.goto(VERIFIER);
  await choose(page, recent.zip, ledger.trustFile);
  await expect(page.getByRole("article")).toContainText("The package is verified");
  await expect(page.getByRole("article")).not.toContainText("deleted");

  await page.goto(old.report);
  expect((await printedSheets(page, "report"))[0]).toContain(withoutSpaces("may have been deleted"));
});

test("a confidential record is marked in its files' names and on every sheet", async ({
  page,
  open,
  newLedger,
}) => {
  const ledger = await newLedger(...ONE_MEMBER);
  await appoint(ledger, 1, ["hefei"]);
  const valid = { from_ms: Date.now() };
  const plain = await ledger.submit("hefei", { licence_issued: { ...ISSUE, valid } });
  const secret = await ledger.submit("hefei", {
    visibility: "VISIBILITY_HIDDEN",
    supervisor: 1,
    licence_issued: { ...ISSUE, licence: "licence:secret", valid },
  });
  const markedSheets = async (name: string): Promise<boolean[]> => {
    const sheets = await printedSheets(page, name);
    return [...new Set(sheets.map((sheet) => sheet.includes("保密CONFIDENTIAL")))];
  };

  const hefei = await ledger.demo("hefei");
  for (const [leaf, suffix] of [
    [secret, "-confidential"],
    [plain, ""],
  ] as const) {
    const isMarked = leaf === secret;
    await open(`record/${leaf}`, hefei);
    await expect(page.getByRole("heading", { level: 1 })).toHaveText(`Record ${leaf}`);
    await settled(page);
    expect(await downloadName(page, "Download the receipt")).toBe(`record-${leaf}${suffix}.receipt`);
    expect(await markedSheets(`record${suffix}`)).toEqual([isMarked]);

    await page.locator("details.package > summary").click();
    expect(await downloadName(page, "Download a package")).toBe(`record-${leaf}${suffix}.zip`);

    const { zip, report } = await exportWithReport(ledger, `of-${leaf}`, `--leaf=${leaf}`);
    const receipt = join(ledger.dir, `${leaf}.receipt`);
    await ledger.run("hefei", "receipt", "get", String(leaf), "--out", receipt);
    for (const [name, evidence] of Object.entries({ package: zip, receipt })) {
      await page.goto(VERIFIER);
      await choose(page, evidence, ledger.trustFile);
      await expect(page.getByRole("article")).toBeVisible();
      expect(await markedSheets(name + suffix)).toEqual([isMarked]);
    }

    await page.goto(report);
    expect(await markedSheets(`report${suffix}`)).toEqual([isMarked]);
  }
});

test("cosigners are listed by their names, or all by their codes", async ({ page, open, newLedger }) => {
  const ledger = await newLedger("--nodes", "2");
  const name = async (number: number): Promise<void> => {
    const bureau_updated = { number, name: `Bureau No. ${number}`, region: "gbt2260:340100" };
    for (const context of ["hefei-admin", "bozhou-admin"]) await ledger.submit(context, { bureau_updated });
  };
  const leaf = await ledger.submit("hefei", { licence_issued: { ...ISSUE, valid: { from_ms: Date.now() } } });

  for (const [named, cosigners] of [
    [[1], /^((hefei|bozhou)(, )?)+( \(|$)/],
    [[2], /^(Bureau No\. \d(, )?)+( \(|$)/],
  ] as const) {
    for (const number of named) await name(number);

    await page.goto(VERIFIER);
    await choose(
      page,
      (await exportWithReport(ledger, named.join(), `--leaf=${leaf}`)).zip,
      ledger.trustFile,
    );
    await expect(fact(page.getByRole("article"), "Cosigned by")).toHaveText(cosigners);

    await open(`record/${leaf}`, await ledger.explore("hefei"));
    await expect(fact(page, "Submitted by")).toHaveText("Bureau No. 1");
    await expect(fact(page, "Cosigned by")).toHaveText(cosigners);
  }
});

/** The console's answer about a person whose data was used so many times. */
function usageOf(count: number): Usage {
  const use = (leaf: number): Usage["uses"][number] => ({
    leaf,
    kind: "access_executed",
    reporter: 1,
    from_ms: Date.now(),
    used_by: "org:clinic",
    source: "bureau:hefei",
    what: "dataset:births",
    title: "Births",
    purpose: "care",
    matter: "",
    outcome: "succeeded",
    consent: null,
    corrected: false,
    findings: [],
    may_be_decided: false,
  });

  return {
    years: [new Date().getFullYear()],
    counts: { uses: count, checks: 0, attempts: 0 },
    uses: Array.from({ length: count }, (_, leaf) => use(leaf)),
    scheme_doubtful: false,
    not_covered: ["other_years", "other_bureaus"],
    may_lack_decisions: false,
  };
}

for (const [locale, words] of [
  [
    "en",
    { late: "Who is late", number: "ID number", search: "Search", letter: "Uses of your data and licences" },
  ],
  [
    "zh-CN",
    { late: "各单位办理时效", number: "身份证号码", search: "查询", letter: "个人数据及证照使用情况告知书" },
  ],
] as const) {
  test.describe(locale, () => {
    test.use({ locale });

    test("a report with 17 late bureaus has two sheets, and a list names the late one", async ({
      page,
      open,
      newLedger,
    }) => {
      const ledger = await newLedger(...ONE_MEMBER);
      await appoint(ledger, 1, ["hefei"]);
      const run = (line: string): Promise<string> => ledger.run("hefei", ...line.split(" "));
      await run("catalogue publish roads --title Roads");
      await ledger.submit("hefei", {
        objection_raised: { provider: "bureau:hefei", data_set: "dataset:roads" },
      });
      await run("access record --data-set roads --exchange first --consumer org:clinic --unlisted");

      await asInProvince(page);
      await withBureaus(page, locale === "en" ? "City Data Resources Bureau" : "某某市数据资源管理局");
      await page.route("**/api/replies", async (route) => {
        const agenda = (await (await route.fetch()).json()) as Agenda;
        const overdue = (at: number): Duty => ({
          ...agenda.tasks[0],
          leaf: at,
          owed_by: 1 + at,
          state: "overdue",
        });
        await route.fulfill({
          json: { ...agenda, tasks: Array.from({ length: 17 }, (_, at) => overdue(at)) },
        });
      });

      await open("report", await ledger.demo("hefei"));
      const late = card(page, words.late);
      await expect(late.locator("tbody tr")).toHaveCount(17);
      await settled(page);
      expect(await printedSheets(page, "report")).toHaveLength(2);

      const last = late.locator("tbody tr").last();
      const bureau = await last.locator("td").first().innerText();
      await last.getByRole("button").click();
      await expect(late.getByRole("table").last().locator("tbody tr")).toContainText([bureau]);
    });

    test("every sheet of a long letter has its heading", async ({ page, open, newLedger }) => {
      await page.route("**/api/person", (route) => route.fulfill({ json: usageOf(30) }));

      await open("person", await (await newLedger(...ONE_MEMBER)).demo("hefei"));
      await page.getByLabel(words.number).fill("sample:417");
      await button(page, words.search).click();
      await expect(page.getByRole("article")).toBeVisible();

      const sheets = await printedSheets(page, "letter");
      expect(sheets.length).toBeGreaterThan(1);
      for (const sheet of sheets)
        expect(sheet).toMatch(new RegExp(`${withoutSpaces(words.letter)}.{0,20}417`));
    });
  });
}
