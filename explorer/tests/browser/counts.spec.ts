// A count leads to a list of its length, and a case says what it decides.

import type { Locator, Page } from "@playwright/test";

import type { Case, Reconciliation } from "../../src/app/generated/json";
import { goTo, localMonth, settled } from "../support/office";
import { card, downloadCsv, expect, fact, test } from "./fixtures";

/** Follows each link, and compares the first number in its text with the list and with that list's CSV file. */
async function checkCounts(page: Page, links: Locator): Promise<string> {
  await settled(page);
  const counts = await links.evaluateAll((all) =>
    all.map((each) => ({ href: (each as HTMLAnchorElement).href, text: each.textContent })),
  );

  for (const { href, text } of counts) {
    const count = Number(/\d+/.exec(text)?.[0]);
    await page.goto("about:blank");
    await page.goto(href);

    await expect(page.locator(".findings tbody tr"), text).toHaveCount(Math.min(count, 50));

    const { rows } = await downloadCsv(page, "Download this list as CSV");
    expect(rows, text).toHaveLength(count);
  }
  return counts.map(({ text }) => text).join();
}

test("each count of findings is the length of its list and of its CSV file", async ({
  page,
  open,
  sample,
}) => {
  test.slow();
  const bozhou = await sample.ledger.explore("bozhou");
  const toFindings = page.getByRole("main").locator('a[href^="#/findings?"]');

  const onHome = [];
  for (const month of [localMonth(-1), localMonth()]) {
    await open(`?month=${month}`, bozhou);
    onHome.push(await checkCounts(page, toFindings));
  }
  expect(onHome.join()).toContain("in question");

  await open("inbox", bozhou);
  expect(await checkCounts(page, card(page, "By due date").locator('a[href^="#/findings?"]'))).toContain(
    "findings",
  );

  await open("reconciliation", bozhou);
  expect(await checkCounts(page, page.locator(".questions a"))).toContain("established");
});

test("a bureau's report adds up", async ({ page, open, sample }) => {
  const { overview } = (await sample.ledger.json<Reconciliation>("hefei", "report", "reconcile")).traffic;
  const sum = (cells: readonly string[]): number =>
    cells.reduce((all, cell) => all + Number(cell.replace(/\D/g, "")), 0);

  await open("reconciliation", await sample.ledger.explore("hefei"));
  await settled(page);
  for (const name of ["Who shares with whom", "Most used data sets"])
    expect(sum(await card(page, name).locator("li > b").allInnerTexts()), name).toBe(overview.served);

  const sharing = await downloadCsv(page, "Download who shared what as CSV");
  expect(sum(sharing.rows.map((row) => row.Served))).toBe(overview.served);

  const dataSets = await downloadCsv(page, "Download the data sets as CSV");
  for (const row of dataSets.rows) {
    const [exchanges, ...statuses] = Object.values(row).slice(2);
    expect(sum(statuses)).toBe(Number(exchanges));
  }
});

test("the tab of open findings lists what the report counts as open", async ({ page, open, sample }) => {
  await open("reconciliation", await sample.ledger.explore("bozhou"));
  const states = (await downloadCsv(page, "Download the states as CSV")).rows;

  await goTo(page, "Inbox", "Open findings");
  const { rows } = await downloadCsv(page, "Download this list as CSV");
  expect(rows).toHaveLength(states.reduce((all, row) => all + Number(row.Open), 0));
});

test("the tables of exchanges add up while some are pending", async ({ page, open, newLedger }) => {
  const ledger = await newLedger("--auditor");
  const report = (context: string, side: string, exchange: string, consumer: string): Promise<number> => {
    const access = { provider: "bureau:hefei", consumer: `bureau:${consumer}`, data_set: "dataset:a" };
    return ledger.submit(context, { access_executed: { side: `SIDE_${side}`, exchange, ...access } });
  };
  for (const exchange of ["matched", "pending", "also-pending"])
    await report("hefei", "PROVIDER", exchange, "bozhou");
  await report("bozhou", "CONSUMER", "matched", "bozhou");
  for (const side of ["PROVIDER", "CONSUMER"]) await report("hefei", side, "within", "hefei");

  const auditor = await ledger.explore("auditor");
  await open("reconciliation", auditor);
  await expect(card(page, "Exchanges by data set").locator("td.number")).toHaveText(["4", "2", "2"]);

  await open("effectiveness", auditor);
  const rows = card(page, "The pilot as a whole").locator("tbody tr");
  await expect(rows.locator("nth=0")).toContainText("All exchanges");
  expect((await rows.locator("td:last-child").allInnerTexts()).slice(0, 4)).toEqual(["4", "2", "1", "1"]);
});

test("Home counts the rows of the inbox's news, and tells an applicant of a refusal", async ({
  page,
  open,
  newLedger,
}) => {
  const ledger = await newLedger("--nodes", "2");
  const run = (bureau: string, line: string) => ledger.json<{ leaf: number }>(bureau, ...line.split(" "));
  await run("hefei", "catalogue publish roads --title Roads");
  const application = await run("bozhou", "application submit --data-set roads --purpose care");
  await run("hefei", `application refuse ${application.leaf} --reason Unneeded`);

  const bozhou = await ledger.explore("bozhou");
  const waiting = card(page, "What waits for us").locator("li b");
  await open("", bozhou);
  await expect(waiting).toHaveText(["1 application of ours refused"]);
  expect(await ledger.json("bozhou", "waiting")).toMatchObject([{ kind: "refusal", leaf: application.leaf }]);
  expect(await ledger.json("hefei", "waiting")).toEqual([]);

  const grant = await run("hefei", "authorisation grant --to bozhou --data-set roads");
  await run("hefei", `authorisation suspend ${grant.leaf} --reason Review`);

  await goTo(page, "Inbox");
  await expect(card(page, "Our refused applications").locator("tbody tr")).toHaveText([/Roads.*Unneeded/]);
  await expect(card(page, "New and changed grants to us").locator("tbody tr")).toHaveText([
    /Suspended.*Granted/,
  ]);
  await goTo(page, "Home");
  await expect(waiting.last()).toHaveText("1 grant to us, new or changed");
});

test("a case says for which records it is void or replaced, and the provider learns the outcome", async ({
  page,
  open,
  newLedger,
}) => {
  const ledger = await newLedger();
  const bureau_updated = { number: 3, name: "wuhu", region: "gbt2260:340200", roles: ["ROLE_SUPERVISOR"] };
  for (const context of ["hefei-admin", "bozhou-admin"]) await ledger.submit(context, { bureau_updated });

  for (const provider of ["wuhu", "hefei"]) {
    const parties = { provider: `bureau:${provider}`, consumer: "bureau:bozhou" };
    await ledger.submit("bozhou", {
      access_executed: { side: "SIDE_CONSUMER", exchange: provider, data_set: "dataset:a", ...parties },
    });
  }
  const findings = await ledger.json<{ leaf: number }[]>(
    "bozhou",
    "finding",
    "list",
    "--type",
    "outside-grant",
  );
  const [own, other] = findings.map(({ leaf }) => String(leaf));

  const decide = async (leaves: string[], outcome?: string): Promise<number> => {
    const terms = "--against bozhou --type outside-grant --answer-by 2100-01-01 --ground Why".split(" ");
    const { leaf } = await ledger.json<Case>("wuhu", "case", "open", ...leaves, ...terms);
    if (outcome)
      await ledger.run("wuhu", "case", "close", String(leaf), "--outcome", outcome, "--text", "So");
    return leaf;
  };
  const onlyOwn = await decide([own], "upheld");
  const mixed = await decide([own, other], "dismissed");
  const again = await decide([other], "upheld");
  const pending = await decide([other]);

  const bozhou = await ledger.explore("bozhou");
  await open(`case/${onlyOwn}`, bozhou);
  await expect(card(page, "Present state")).toContainText("This closing decides nothing");
  await expect(page.getByRole("main")).not.toContainText("Closed as upheld");

  await open(`case/${mixed}`, bozhou);
  await expect(fact(page, "Supervisor is a party to")).toHaveText(own);
  await expect(card(page, "Present state")).toContainText(
    `Closed as dismissed; it decides nothing for record ${own}, to which the supervisor is a party; replaced by case ${again}`,
  );

  await open("findings?state=established", bozhou);
  await expect(page.locator(".findings tbody tr")).toHaveText([new RegExp(`Case ${pending}: Open`)]);

  await open("inbox", await ledger.explore("hefei"));
  await expect(page.locator(".findings tbody tr")).toHaveText([
    /Established: upheld by a supervisor.*You may not read the case/,
  ]);
});
