// Each page shows what the command line shows.

import { readFile } from "node:fs/promises";

import type { Locator } from "@playwright/test";

import { ledgerShown } from "../support/overview";
import { BUREAUS, card, download, expect, fact, LICENCE, listed, numbers, test } from "./fixtures";

const MINUTE_LENGTH = "2027-01-15 08:00".length;

test("the ledger page shows members, counts and the latest records", async ({ page, open, sample }) => {
  const all = await sample.ledger.query("--accepted");
  const flagged = all.filter(({ flags }) => flags.length > 0);
  await open("ledger");
  await ledgerShown(page);
  await expect(card(page, "Latest records")).toContainText("Data Bureau states: ");
  await expect(page.locator(".loading")).toHaveCount(0);

  await expect(listed(card(page, "Members"))).toHaveText(BUREAUS);
  await expect(card(page, "Members").getByText("Leader")).toHaveCount(1);
  await expect(card(page, "Members").locator("td:last-child")).toHaveText(
    Array(3).fill(/^(Leader|Follower)/),
  );
  await expect(card(page, "Members").locator("td")).toHaveCount(6);
  await expect(listed(card(page, "Latest records"))).toHaveText(numbers(all.slice(-10).reverse()));
  const activity = card(page, "Activity");
  await expect(page.getByText("The counts and the members’ states are one node’s word")).toBeVisible();
  await expect(activity.locator(".figure b")).toHaveText(
    [all.length, flagged.length, 3].map((count) => count.toLocaleString("en")),
  );

  await card(page, "Flags on records").getByRole("link", { name: "A03" }).click();
  await expect(listed(card(page, "Results"))).toHaveCount(
    flagged.filter(({ flags }) => flags.includes("A03")).length,
  );

  await page.getByText("What is verified, and by whom").click();
  expect(await readFile(await download(page, "Download the trust file"), "utf8").then(JSON.parse)).toEqual(
    JSON.parse(await readFile(sample.ledger.trustFile, "utf8")),
  );
});

test("neither Home nor the ledger page waits for the findings", async ({ page, open, sample }) => {
  await page.route("**/api/findings", () => undefined);
  await open("", await sample.ledger.explore("hefei"));
  await expect(card(page, "What waits for us")).toContainText("1 application to decide");
  await expect(page.getByRole("region", { name: "Number of exchanges in" })).toContainText("Loading");

  await open("ledger");
  await ledgerShown(page);
});

test("a record is told in plain words, with its flags and every step", async ({ page, open, sample }) => {
  await open("ledger");
  await page.getByLabel("Record number").fill(String(sample.misuse));
  await page.keyboard.press("Enter");
  await expect(card(page, "Statement")).toContainText(
    "Bozhou Social Assistance Office accessed Medical insurance status of Hefei Medical Insurance Centre.",
  );
  for (const [name, value] of [
    ["Consumer", "Bozhou Social Assistance Office (org:social-assistance)"],
    ["Data set", "Medical insurance status (dataset:insurance-status)"],
    ["Provider", "Hefei Medical Insurance Centre (org:medical-insurance)"],
  ])
    await expect(fact(card(page, "Details"), name)).toHaveText(value);
  await expect(fact(page, "Accepted by the ledger")).toHaveText(/^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC\+8$/);
  await expect(fact(page, "Purpose")).toHaveText("assistance-review");
  await expect(card(page, "Flags")).toContainText("A03 The authorisation was not in force");
  await expect(fact(page, "Judged for")).toContainText("A08");

  await card(page, "Statement").getByText("Verified in this browser").click();
  await expect(page.locator(".steps .status").filter({ visible: true })).toHaveText(Array(11).fill("Passed"));
  await page.getByRole("link", { name: "Open the grant" }).click();
  await expect(page).toHaveTitle(`Grant ${sample.grant} · Muniment`);
  await page.goBack();
  await expect(page).toHaveTitle(`Record ${sample.misuse} · Muniment`);

  await open("record/99999999");
  await expect(page.getByRole("alert")).toContainText("Not in the ledger");
  await open("record/x");
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("No such page");
});

/** Expects links to these records, the latest first. */
async function expectRecords(within: Locator, leaves: readonly (string | number)[]): Promise<void> {
  await expect(within.locator(".timeline > li").getByRole("link", { name: /^Record/ })).toHaveText(
    leaves.map((leaf) => `Record ${leaf}`).reverse(),
  );
}

/** Follows an entry to its record, and returns when the ledger accepted that. */
async function acceptanceOf(entry: Locator): Promise<string> {
  await entry.getByRole("link", { name: /^Record/ }).click();
  return fact(entry.page(), "Accepted by the ledger").innerText();
}

test("a grant's page has its revocation, its history and the later misuse", async ({
  page,
  open,
  sample,
}) => {
  const citing = ["--authorisation", String(sample.grant)];
  const all = await sample.ledger.query(...citing);
  const [revocation] = await sample.ledger.query(...citing, "--kind", "authorisation_revoked");
  const uses = card(page, "All uses");

  await open(`authorisation/${sample.grant}?uses=all`);
  await expectRecords(card(page, "History"), [sample.grant, revocation.leaf]);
  await expectRecords(uses, numbers(all.filter(({ leaf }) => leaf !== revocation.leaf)));
  await expect(uses.locator(".timeline > li").first()).toContainText("A03");
  await expect(uses).toContainText("Proven complete");
  await expect(page.locator(".state .notice-title")).toHaveText("Revoked");

  // The revocation states an earlier time than that of its acceptance.
  await expect(page.locator(".state")).not.toContainText("With effect from");
  const entry = card(page, "History").getByRole("listitem").first();
  const revoked = await entry.locator(".time").innerText();
  expect((await acceptanceOf(entry)).slice(0, MINUTE_LENGTH)).toBe(revoked);

  await open(`authorisation/${sample.misuse}`);
  await expect(page.getByText("No grant has this number")).toBeVisible();
});

test("a licence's timeline runs from the misuse, through the revocation, back to the issue", async ({
  page,
  open,
  sample,
}) => {
  const timeline = card(page, "Timeline");
  const entries = timeline.locator(".timeline > li");

  await open(`licence/${encodeURIComponent(LICENCE)}`);
  await expectRecords(timeline, numbers(await sample.ledger.query("--licence", LICENCE)));
  await expect(entries.first()).toContainText("L01");
  await expect(timeline).toContainText("Proven complete");
  await expect(page.locator(".state .notice-title")).toHaveText("Not valid: revoked");

  // The revocation states an earlier time than that of its acceptance.
  const revocation = entries.filter({ hasText: "Takes effect" });
  const effective = await revocation.locator(".time").first().innerText();
  const revokedFrom = await fact(page, "Revoked from").innerText();
  expect(await acceptanceOf(revocation)).toBe(effective);
  expect(revokedFrom).toBe(effective.slice(0, MINUTE_LENGTH));
});

test("the reconciliation has the totals and differences of the report", async ({ page, open, sample }) => {
  type Report = { counts: Record<string, number> };
  const { counts } = await sample.ledger.json<Report>("auditor", "report", "reconcile");
  await open("reconciliation");
  // An exchange can turn from pending to one-sided at any moment.
  for (const status of ["Matched", "Mismatched", "Ambiguous"]) {
    const name = `${status} ${counts[status.toLowerCase()].toLocaleString("en")}`;
    await expect(page.getByRole("button", { name, exact: true })).toBeVisible();
  }

  await page.getByText("What is verified, and by whom").click();
  await expect(page.getByText("Figures, findings and states are computed by the program")).toBeVisible();

  const row = page.getByRole("row", { name: "review-24" });
  await expect(row).toContainText("Rows: provider 46, consumer 12");
  await expect(row.getByRole("link", { name: /^\d+$/ })).toHaveText(
    numbers(await sample.ledger.query("--exchange", "review-24")),
  );
  await page.getByRole("button", { name: /^Matched/ }).click();
  await expect(page.getByText("Only the latest 200 are listed")).toBeVisible();
  await expect(page).toHaveURL(/status=matched/);

  await page.getByLabel("Before").fill("2001-01-01T00:00");
  await page.getByRole("button", { name: "Show", exact: true }).click();
  await expect(page.locator(".totals b")).toHaveText(Array(7).fill("0"));
});

test("an ordinary bureau sees withheld records, and searches its own where it may not ask for all", async ({
  page,
  open,
  sample,
}) => {
  const others = await sample.ledger.json<{ leaf: number; withheld: boolean }[]>(
    "hefei",
    "query",
    "--flagged",
    "--submitter",
    "bozhou",
  );
  const withheld = others.filter((record) => record.withheld);
  const hefei = await sample.ledger.explore("hefei");
  await open("search?flag=any&submitter=bozhou", hefei);
  await expect(
    page.getByText(`Proven complete · ${others.length} records (${withheld.length} withheld)`),
  ).toBeVisible();
  await open(`record/${withheld[0].leaf}`, hefei);
  await expect(card(page, "Statement")).toContainText("The content is withheld");
  await expect(card(page, "Statement")).toContainText("Verified in this browser");

  const own = await sample.ledger.query("--data-set", "dataset:insurance-status");
  await open("search?data_set=dataset:insurance-status", hefei);
  await expect(page.getByText("This covers only the records in which your bureau is")).toBeVisible();
  await expect(listed(card(page, "Results"))).toHaveText(numbers(own));

  // No record of its own can match this.
  await open("search?provider=bureau:wuhu&consumer=bureau:bozhou&submitter=wuhu", hefei);
  await expect(page.getByRole("alert")).toContainText("Any bureau may search by flag");
});
