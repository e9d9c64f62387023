// Each page shows what the command line shows.

import { readFile } from "node:fs/promises";

import { overviewShown, transferredBytes } from "../support/overview";
import { BUREAUS, card, download, expect, fact, LICENCE, listed, numbers, test } from "./fixtures";

test("the overview shows members, counts and the latest records within 200 KiB", async ({
  page,
  open,
  sample,
}) => {
  const all = await sample.ledger.query("--accepted");
  const flagged = all.filter(({ flags }) => flags.length > 0);
  await open("");
  await overviewShown(page);
  await expect(card(page, "Latest records")).toContainText("Data Bureau states: ");
  await expect(page.locator(".loading")).toHaveCount(0);
  const bytes = await transferredBytes(page);
  expect(bytes).toBeGreaterThan(10 * 1024);
  expect(bytes).toBeLessThanOrEqual(200 * 1024);

  await expect(listed(card(page, "Members"))).toHaveText(BUREAUS);
  await expect(card(page, "Members").getByText("Leader")).toHaveCount(1);
  await expect(card(page, "Members").locator("td:last-child")).toHaveText(
    Array(3).fill(/^(Leader|Follower)/),
  );
  await expect(card(page, "Members").locator("td")).toHaveCount(6);
  await expect(listed(card(page, "Latest records"))).toHaveText(numbers(all.slice(-10).reverse()));
  const activity = card(page, "Activity");
  await expect(activity).toContainText("Not proven");
  await expect(activity.locator(".figure b")).toHaveText(
    [all.length, flagged.length, 3].map((count) => count.toLocaleString("en")),
  );
  await activity.getByRole("button", { name: "366 days" }).click();
  await expect(
    activity.getByRole("img", { name: `Records with flags per day (UTC): ${flagged.length} from` }),
  ).toBeVisible();

  await card(page, "Flags on records").getByRole("link", { name: "A03" }).click();
  await expect(listed(card(page, "Results"))).toHaveCount(
    flagged.filter(({ flags }) => flags.includes("A03")).length,
  );
  expect(await readFile(await download(page, "Download the trust file"), "utf8").then(JSON.parse)).toEqual(
    JSON.parse(await readFile(sample.ledger.trustFile, "utf8")),
  );
});

test("the overview does not wait for its findings", async ({ page, open }) => {
  await page.route("**/api/findings", () => undefined);
  await open("");
  await overviewShown(page);
  await expect(card(page, "Findings in the last 28 days")).toContainText("Loading");
});

test("a record is told in plain words, with its flags and every step", async ({ page, open, sample }) => {
  await open("");
  await page.getByLabel("Record number").fill(String(sample.misuse));
  await page.keyboard.press("Enter");
  await expect(card(page, "Statement")).toContainText(
    "Bozhou Social Assistance Office (org:social-assistance) accessed Medical insurance status " +
      "(dataset:insurance-status) of Hefei Medical Insurance Centre (org:medical-insurance).",
  );
  await expect(fact(page, "Accepted by the ledger")).toHaveText(/^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC\+8$/);
  await expect(fact(page, "Purpose")).toHaveText("assistance-review");
  await expect(card(page, "Flags")).toContainText("A03 The authorisation was not in force");
  await expect(fact(page, "Judged for")).toContainText("A08");
  await expect(page.locator(".steps .status")).toHaveText(Array(11).fill("Passed"));
  await page.getByRole("link", { name: "Timeline of authorisation" }).click();
  await expect(page).toHaveTitle(`Authorisation ${sample.grant} · Muniment`);
  await page.goBack();
  await expect(page).toHaveTitle(`Record ${sample.misuse} · Muniment`);

  await open("record/99999999");
  await expect(page.getByRole("alert")).toContainText("Not in the ledger");
  await open("record/x");
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("No such page");
});

test("timelines run from the grant or issue, through the revocation, to the misuse", async ({
  page,
  open,
  sample,
}) => {
  const uses = await sample.ledger.query("--authorisation", String(sample.grant));
  const timelines = [
    { route: `authorisation/${sample.grant}`, leaves: [sample.grant, ...numbers(uses)], flag: "A03" },
    {
      route: `licence/${encodeURIComponent(LICENCE)}`,
      leaves: numbers(await sample.ledger.query("--licence", LICENCE)),
      flag: "L01",
    },
  ];
  for (const { route, leaves, flag } of timelines) {
    await open(route);
    const entries = page.locator(".timeline > li");
    await expect(entries.getByRole("link", { name: /^Record/ })).toHaveText(
      leaves.map((leaf) => `Record ${leaf}`),
    );
    await expect(entries.last()).toContainText(flag);
    await expect(card(page, "Timeline")).toContainText("Proven complete");

    // The revocation states an earlier time than that of its acceptance.
    const revoked = await page.locator(".figure .time").innerText();
    await entries
      .filter({ hasText: "Takes effect" })
      .getByRole("link", { name: /^Record/ })
      .click();
    await expect(fact(page, "Accepted by the ledger")).toHaveText(revoked);
  }
  await open(`authorisation/${sample.misuse}`);
  await expect(page.getByText("not the grant of an authorisation")).toBeVisible();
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
  await expect(page.getByRole("main")).toContainText("This browser has not checked it");
  const row = page.getByRole("row", { name: "review-24" });
  await expect(row).toContainText("Rows: provider 46, consumer 12");
  await expect(row.getByRole("link", { name: /^\d+$/ })).toHaveText(
    numbers(await sample.ledger.query("--exchange", "review-24")),
  );
  await page.getByRole("button", { name: /^Matched/ }).click();
  await expect(page.getByText("Only the latest 200 are listed")).toBeVisible();
  await expect(page).toHaveURL(/status=matched/);

  await page.getByLabel("Before").fill("2001-01-01T00:00");
  await page.getByRole("button", { name: "Compare" }).click();
  await expect(page.locator(".totals b")).toHaveText(Array(7).fill("0"));
});

test("an ordinary bureau sees withheld records, and learns what it may ask", async ({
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
  await open("search?data_set=dataset:insurance-status", hefei);
  await expect(page.getByRole("alert")).toContainText("Any bureau may search by flag");
});
