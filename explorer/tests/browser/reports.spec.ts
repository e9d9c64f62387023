// Reports that must not mislead.

import type { Effectiveness } from "../../src/app/generated/json";
import { card, downloadCsv, expect, fact, listed, numbers, test } from "./fixtures";

const DAY_MS = 86_400_000;

test("a one-sided exchange says who states it, and leads to its record and CSV files", async ({
  page,
  open,
  sample: { ledger },
}) => {
  await open("reconciliation?status=one_sided");
  const tile = page.getByRole("button", { name: /^One-sided/, pressed: true });
  const count = Number(await tile.locator("b").innerText());
  const first = page.locator(".exchanges tbody tr").first();
  await expect(first).toContainText(/Only \w+ Data Bureau reported it/);
  await expect(first.locator(".quoted[title*=':']")).toHaveCount(3);
  const missing = await downloadCsv(page, "Download these exchanges as CSV");
  expect(missing.rows.map((row) => row.Remarks)).toEqual(Array(count).fill(expect.stringMatching(/^Only /)));

  const exchange = await first.getByRole("link").first().innerText();
  await first.getByRole("link", { name: exchange }).click();
  const reports = numbers(await ledger.query("--exchange", exchange));
  await expect(listed(card(page, "Results"))).toHaveText(reports);
  await expect(fact(card(page, "Results"), "Reported by")).toHaveText([/^(Provider|Consumer)$/]);
  const { name, rows } = await downloadCsv(page, "Download as CSV");
  expect(name).toMatch(/^search-\d+\.csv$/);
  const line = missing.rows.find((row) => row.Exchange === exchange);
  expect(line?.["Data set: title"]).toMatch(/\w \w/);
  expect(rows).toMatchObject([
    {
      Record: reports[0],
      Exchange: exchange,
      "Provider: title": line?.["Provider: title"],
      "Data set: title": line?.["Data set: title"],
    },
  ]);
});

test("the effectiveness page has the report's figures, in words", async ({ page, open, sample }) => {
  const day = (ago: number): string => new Date(Date.now() - ago * DAY_MS).toISOString().slice(0, 10);
  const [start, firstEnd, middle, secondEnd, end] = [29, 17, 16, 4, 3].map(day);
  const span = (from: string, until: string): string => `${from}T00:00:00+08:00..${until}T00:00:00+08:00`;
  const periods = ["--before", span(start, middle), "--after", span(middle, end)];
  const { before, after } = await sample.ledger.json<Effectiveness>(
    "auditor",
    "report",
    "effectiveness",
    ...periods,
  );

  await open("effectiveness");
  await expect(page.getByRole("row", { name: "95% of the events" }).getByRole("cell").last()).toHaveText(
    /^\d+ (min|s)/,
  );
  const dates = {
    "First period, from": start,
    "First period, through": firstEnd,
    "Second period, from": middle,
    "Second period, through": secondEnd,
  };
  for (const [name, date] of Object.entries(dates)) await page.getByLabel(name).fill(date);
  await page.getByRole("button", { name: "Compare" }).click();
  await expect(card(page, "Day by day")).toContainText(`Second period: ${middle} to ${secondEnd}`);
  await expect(page.locator(".statement")).toHaveText("The pilot is improving.");
  const measures = {
    both_reported: "Exchanges that both bureaus reported",
    served_established: "Misuse that went ahead: established",
    served_claimed: "Undecided findings about uses",
    refused_established: "Misuse that was refused: established",
    findings_answered: "Findings answered",
  };
  const days = (await downloadCsv(page, "Download the days as CSV")).rows;
  for (const [key, name] of Object.entries(measures) as [keyof typeof measures, string][]) {
    const counts = [before.pilot[key], after.pilot[key]];
    const total = counts[0] + counts[1];
    await expect(page.getByRole("row", { name }).locator(".number")).toHaveText(
      counts.map((count) => count.toLocaleString("en")),
    );
    await expect(
      page.getByRole("img", { name: `${name}: ${total.toLocaleString("en")} from` }),
    ).toBeVisible();
    expect(days.reduce((sum, row) => sum + Number(row[name]), 0)).toBe(total);
  }
  await expect(
    page.getByRole("row", { name: "A01 No authorisation is cited" }).getByRole("cell").nth(1),
  ).toContainText(`${before.figures.A01} (`);
  const figures = await downloadCsv(page, "Download the figures and flags as CSV");
  expect(figures.rows.map((row) => Object.values(row))).toContainEqual([
    "Reported by both sides (%)",
    ...[before, after].map((period) => String(period.figures.two_sided_percent)),
  ]);

  await page.getByLabel("Second period, from").fill(firstEnd);
  await page.getByRole("button", { name: "Compare" }).click();
  await expect(page.getByRole("alert")).toContainText("a date after the first period");
});

test("a CSV file has the exchanges that the page leaves out, and other bureaus' exchanges are no gap in it", async ({
  page,
  open,
  sample,
}) => {
  await open("reconciliation?status=matched", await sample.ledger.explore("hefei"));
  await expect(page.getByText("records that you may not read, or pruned ones, are left out")).toBeVisible();
  await expect(page.getByText("Only the latest 200 are listed")).toBeVisible();
  const count = Number(
    (
      await page
        .getByRole("button", { name: /^Matched/ })
        .locator("b")
        .innerText()
    ).replace(",", ""),
  );
  const { name, rows } = await downloadCsv(page, "Download these exchanges as CSV");
  expect(name).toBe("exchanges-matched.csv");
  expect(rows.map((row) => row.Status)).toEqual(Array(count).fill("Matched"));
  // An ordinary bureau may not search by an exchange ID alone.
  await page.getByRole("link", { name: "review-30" }).click();
  await expect(listed(card(page, "Results"))).toHaveCount(2);
});

test("reports of third parties, unowned names and withheld halves accuse nobody", async ({
  page,
  open,
  newLedger,
}) => {
  const ledger = await newLedger("--auditor");
  const report = (
    context: string,
    side: string,
    exchange: string,
    parties: string[],
    rows = 1,
  ): Promise<void> => {
    const [provider, consumer] = parties;
    const access_executed = {
      side: `SIDE_${side}`,
      exchange,
      provider,
      consumer,
      data_set: "dataset:a",
      rows,
    };
    return ledger.submit(context, { occurred_at: { from_ms: Date.now() - 2 * DAY_MS }, access_executed });
  };
  await report("hefei", "PROVIDER", "=framed", ["bureau:hefei", "bureau:bozhou"], 9000);
  await report("wuhu", "CONSUMER", "=framed", ["bureau:hefei", "bureau:bozhou"]);
  await report("hefei", "PROVIDER", "unowned", ["org:east", "org:west"]);
  await report("bozhou", "CONSUMER", "unowned", ["org:east", "org:west"]);
  const select = (status: string): Promise<void> => page.getByRole("button", { name: `${status} 1` }).click();
  const row = page.locator(".exchanges tbody tr");

  const auditor = await ledger.explore("auditor");
  await open("reconciliation", auditor);
  await expect(page.getByRole("button", { name: "Mismatched 0" })).toBeVisible();
  await select("Third party");
  await expect(row).toContainText("from wuhuThis bureau does not own the name");
  await expect(row).not.toContainText(/No report|concerning/);
  const { rows } = await downloadCsv(page, "Download these exchanges as CSV");
  expect(rows).toMatchObject([{ Exchange: "'=framed", "Consumer / Submitted by": "wuhu", Findings: "" }]);
  await select("Matched");
  await expect(row.getByText("Unattributed")).toHaveCount(2);

  // Wuhu's invention has flag A01, and names Bozhou as the consumer.
  const [{ leaf }] = await ledger.query("--submitter", "wuhu", "--kind", "access_executed");
  for (const route of ["ledger", "search?submitter=wuhu&kind=access_executed", `record/${leaf}`]) {
    await open(route, auditor);
    const shown = route.startsWith("record")
      ? page.getByRole("main")
      : page.getByRole("row", { name: "wuhu states" });
    await expect(shown).toContainText("wuhu states: bozhou accessed");
    await expect(shown).toContainText("The name is bozhou’s; no finding.");
    await expect(shown).not.toContainText("concerning");
  }

  await open("reconciliation", await ledger.explore("hefei"));
  await expect(page.getByText("For 1 exchange, the other side’s report may be among them")).toBeVisible();
  await select("Cannot tell");
  await expect(row).toContainText("No report that you may read");
});
