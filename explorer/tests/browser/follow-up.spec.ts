// Replies and cases: the inbox, the cases page, and what they change beside a record.

import { join } from "node:path";

import type { Case, ListedFinding, Reconciliation } from "../../src/app/generated/json";
import { audit } from "../support/audit";
import { goTo, link } from "../support/office";
import { VERIFIER } from "../support/packages";
import type { DevLedger } from "../support/programs";
import { showAnswered } from "../support/writes";
import { card, choose, downloadCsv, expect, fact, listed, test } from "./fixtures";

const MARKUP = "=1+1 <img src=x onerror=alert(1)> {record}";

test("the sample's cases can be filtered, and its answers are counted", async ({
  page,
  open,
  sample: { ledger },
}) => {
  // The overdue case of a new sample is open for its first second.
  await expect.poll(() => ledger.json("auditor", "case", "list", "--state", "overdue")).not.toEqual([]);
  const cases = await ledger.json<Case[]>("auditor", "case", "list");
  const headings = (state: string): string[] =>
    cases
      .filter((it) => it.state === state)
      .map(({ leaf }) => `Case ${leaf}`)
      .reverse();
  const shown = card(page, "Cases").getByRole("heading", { level: 3 });
  await open("");
  await goTo(page, "Inbox", "Cases");
  for (const state of ["overdue", "open", "answered", "closed"]) {
    await page.getByRole("button", { name: new RegExp(`^${state} [1-9]`, "i") }).click();
    await expect(shown).toHaveText(headings(state));
  }
  await expect(card(page, "Cases")).toContainText("Closed as upheld");
  await page.getByLabel("Against").selectOption({ label: "Hefei Data Bureau" });
  await page.getByRole("button", { name: "Show" }).click();
  await expect(page.getByRole("button", { name: "Closed 0", pressed: true })).toBeVisible();

  await open("cases?state=overdue");
  await expect(shown).toHaveText(headings("overdue"));

  await open("inbox?bureau=2");
  const waiting = card(page, "What waits for Bozhou Data Bureau, which alone can reply");
  const toAnswer = ["overdue", "open"].flatMap((state) => cases.filter((it) => it.state === state));
  const links = link(waiting, /^Case to answer/);
  await expect(links).toHaveCount(toAnswer.length);
  for (const [at, { leaf }] of toAnswer.entries())
    await expect(links.nth(at)).toHaveAttribute("href", `#/case/${leaf}`);
  await expect(card(page, "Findings that await a reply")).toBeVisible();
  await expect(page.getByText("How to reply")).toHaveCount(0);

  const { states } = await ledger.json<Reconciliation>("auditor", "report", "reconcile");
  await open("findings");
  const { rows } = await downloadCsv(page, "Download the states as CSV");
  expect(rows.map((row) => [row.Open, row.Answered, row.Established].map(Number))).toEqual(
    states.map((row) => [row.open, row.answered, row.established]),
  );

  await open("findings?state=established");
  const rowsShown = page.locator(".findings tbody tr");
  await expect(rowsShown.filter({ hasText: "Established: upheld by a supervisor" })).not.toHaveCount(0);
  await expect(rowsShown.filter({ hasNotText: "Established" })).toHaveCount(0);
});

/** Five claims against Bozhou. Wuhu, the supervisor, makes the last one itself. */
async function claim(ledger: DevLedger): Promise<string[]> {
  const bureau_updated = { number: 3, name: "wuhu", region: "gbt2260:340200", roles: ["ROLE_SUPERVISOR"] };
  for (const context of ["hefei-admin", "bozhou-admin"]) await ledger.submit(context, { bureau_updated });
  for (const [at, claimant] of ["hefei", "hefei", "hefei", "hefei", "wuhu"].entries()) {
    const parties = { provider: `bureau:${claimant}`, consumer: "bureau:bozhou" };
    await ledger.submit(claimant, {
      access_executed: { side: "SIDE_PROVIDER", exchange: `e${at}`, data_set: "dataset:a", ...parties },
    });
  }
  const findings = await ledger.json<ListedFinding[]>("bozhou", "finding", "list", "--type", "outside-grant");
  return findings.map(({ leaf }) => String(leaf));
}

test("replies and closings stand beside their records as text, and only a valid one establishes", async ({
  page,
  open,
  newLedger,
}) => {
  const ledger = await newLedger();
  const [waiting, denied, accepted, upheld, own] = await claim(ledger);
  await ledger.run("bozhou", "finding", "deny", denied, "--text", MARKUP);
  await ledger.run("bozhou", "finding", "accept", accepted);
  for (const leaf of [upheld, own]) {
    const terms = [
      "--against",
      "bozhou",
      "--type",
      "outside-grant",
      "--answer-by",
      "2100-01-01",
      "--ground",
      MARKUP,
    ];
    const opened = await ledger.json<Case>("wuhu", "case", "open", leaf, ...terms);
    await ledger.run("wuhu", "case", "close", String(opened.leaf), "--outcome", "upheld", "--text", MARKUP);
  }
  const bozhou = await ledger.explore("bozhou");
  const row = (leaf: string) =>
    page.getByRole("row").filter({ has: page.getByRole("link", { name: `Record ${leaf}`, exact: true }) });
  const onlyClaim = "“upheld” is only the supervisor’s opinion: the supervisor is a party to the records";

  await open("inbox?since=2020-01-01", bozhou);
  await expect(card(page, "By due date").locator("tbody tr")).toHaveText([
    /\d findings?: .*In the records of hefei/,
    /1 finding: .*In the records of wuhu/,
  ]);
  await showAnswered(page);
  await expect(listed(card(page, "Findings that await a reply")).last()).toContainText(`Record ${waiting}`);
  await expect(row(denied)).toContainText(/Answered: denied by the bureau.*In the records of hefei/);
  await expect(row(denied)).toContainText(MARKUP);
  await expect(row(accepted)).toContainText("Established: accepted by the bureau");
  await expect(row(upheld)).toContainText("Established: upheld by a supervisor");
  await expect(row(own)).toContainText(/Open.*In the records of wuhu/);
  await expect(row(own)).toContainText(onlyClaim);
  await expect(page.getByRole("table").filter({ hasText: "own record" })).toHaveCount(0);

  await row(waiting).getByText("How to reply").click();
  await page.getByText("How to reply to all").first().click();
  await audit(page, ".commands[open]");
  const commands = await page
    .locator(".commands[open]")
    .getByText("muniment finding explain")
    .allInnerTexts();
  expect(commands).toHaveLength(2);
  for (const command of commands) {
    const words = command.split(" --text ")[0].split(" ").slice(1);
    const options = command === commands[0] ? ["--dry-run"] : [];
    expect(await ledger.json("bozhou", ...words, "--text", "A drill.", ...options)).toMatchObject([
      { leaves: [Number(waiting)] },
    ]);
  }
  await page.reload();
  await showAnswered(page);
  await expect(row(waiting)).toContainText(/Answered: explained by the bureau.*In the records of hefei/);

  await open(`record/${own}`, bozhou);
  await expect(card(page, "Cases").getByRole("status")).toContainText("Only the supervisor’s opinion");
  await expect(fact(card(page, "Cases"), "Records")).toHaveText(own);
  await expect(card(page, "Cases").getByText(MARKUP)).toHaveCount(2);
  await expect(page.getByRole("main")).not.toContainText(/established|Closed as upheld/i);
  await open(`record/${denied}`, bozhou);
  await expect(card(page, "Replies")).toContainText("bozhou denies “Use outside an authorisation”");
  await expect(card(page, "Replies")).toContainText(MARKUP);

  await open("search?consumer=bureau:bozhou&kind=access_executed", bozhou);
  await expect(card(page, "Results")).toContainText(MARKUP);
  await expect(card(page, "Results")).toContainText(onlyClaim);
  const { rows } = await downloadCsv(page, "Download as CSV");
  expect(rows.find((it) => it.Record === denied)?.Replies).toContain(MARKUP);
  expect(rows.find((it) => it.Record === own)?.Cases).toContain(onlyClaim);
  await open("cases", bozhou);
  const file = await downloadCsv(page, "Download these cases as CSV");
  expect(file.rows.slice(0, 2)).toMatchObject([
    { Status: `Closed; ${onlyClaim}`, Ground: `'${MARKUP}` },
    { Status: "Closed as upheld", Records: upheld },
  ]);

  const path = join(ledger.dir, "case.zip");
  await ledger.run(
    "bozhou",
    "evidence",
    "export",
    path,
    "--consumer",
    "bureau:bozhou",
    "--kind",
    "access_executed",
  );
  await page.goto(VERIFIER);
  await choose(page, path, ledger.trustFile);
  const stated = (leaf: string) => card(page, "Details").getByRole("row", { name: new RegExp(`^${leaf} `) });
  await expect(stated(denied)).toContainText(
    `bozhou states: It denies “Use outside an authorisation”, concerning record ${denied}. ${MARKUP}`,
  );
  await expect(stated(denied)).not.toContainText("No reply");
  await expect(stated(own)).toContainText(
    /wuhu.* states: It opens a case .* against bozhou.*It closes case.*No reply in this package/,
  );
  await expect(page.locator("body")).not.toContainText(/unanswered|established|muniment\/v1/i);
});
