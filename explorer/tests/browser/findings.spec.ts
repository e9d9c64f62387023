// A supervisor's questions: what is established, what is only claimed and by whom, and the trend.

import type { Reconciliation } from "../../src/app/reports/report";
import { BUREAUS, card, downloadCsv, expect, fact, listed, test } from "./fixtures";

test("the overview and the findings page tell facts from claims, and each count leads to its records", async ({
  page,
  open,
  sample: { ledger },
}) => {
  const { facts, claims, pilot } = await ledger.json<Reconciliation>("auditor", "report", "reconcile");
  await open("");
  await expect(card(page, "Misuse in the last 28 days").locator(".statement")).toHaveText([
    /^\d+ misuses are established\.$/,
    /^\d+ misuses are only claimed\.$/,
    "The pilot is improving.",
  ]);
  await page.getByRole("link", { name: "All findings" }).click();
  const summary = card(page, "In short");
  await expect(summary.locator(".statement")).toContainText([
    `${pilot.served_established + pilot.refused_established} misuses are established.`,
    `${pilot.served_claimed + pilot.refused_claimed} misuses are only claimed.`,
  ]);
  await expect(summary).toContainText("A bureau that reports nothing has no facts");
  const name = (bureau: number | null): string => BUREAUS[Number(bureau) - 1];
  const factsFile = await downloadCsv(page, "Download the facts as CSV");
  expect(
    factsFile.rows.map((row) => [row.Bureau, row["Use outside an authorisation"], row["Corrected away"]]),
  ).toEqual(facts.map((row) => [name(row.bureau), String(row.outside_grant), String(row.corrected_away)]));

  const [claim] = claims.filter((row) => row.type === "outside_grant" && row.denied > 0);
  const [claimant, accused] = [name(claim.claimant), name(claim.bureau)];
  await summary
    .getByRole("listitem")
    .filter({ hasText: `Use outside an authorisation, concerning ${accused}: ${claim.denied} record` })
    .filter({ hasText: `claimed by ${claimant}; denied` })
    .getByRole("link")
    .click();
  const claimed = `Claimed by ${claimant}; denied`;
  await expect(card(page, "Claims").locator("tbody .status:first-child")).toHaveText(
    Array(claim.denied).fill(claimed),
  );
  const { rows } = await downloadCsv(page, "Download this list as CSV");
  expect(rows).toMatchObject(Array(claim.denied).fill({ Status: claimed, Concerns: accused }));
  await listed(card(page, "Claims")).getByRole("link").first().click();
  await expect(card(page, "Statement")).toContainText(`${claimant} states: `);
  await expect(card(page, "Findings and corrections")).toContainText(`concerning ${accused}. ${claimed}.`);

  const [corrector] = facts.filter((row) => row.corrected_away > 0);
  await open("findings");
  await card(page, "Facts: what is established about each bureau")
    .getByRole("row", { name: name(corrector.bureau) })
    .locator("[data-name='Corrected away'] a")
    .click();
  await expect(fact(page, "Concerns")).toHaveText(name(corrector.bureau));
  await expect(listed(card(page, "Corrected away"))).toHaveCount(corrector.corrected_away);
  await listed(card(page, "Corrected away")).getByRole("link").first().click();
  await expect(card(page, "Findings and corrections")).toContainText(
    /Corrected away.*Flags after the correction/,
  );
});

test("no page or CSV file ranks bureaus, or sums the claims against one", async ({ page, open }) => {
  const ranking =
    /better|worse|owes|fails to report|share missing|missing reports|missing from|漏报率|漏报最多/i;
  const downloaded = new Set<string>();
  for (const route of ["findings", "reconciliation?status=one_sided", "effectiveness"]) {
    await open(route);
    const facts = card(page, "Facts: what is established about each bureau");
    await expect(listed(facts.locator("> table"))).toHaveText(BUREAUS);
    await expect(page.getByRole("main")).not.toContainText(ranking);
    await expect(page.locator("figcaption", { hasText: "Data Bureau" })).toHaveCount(0);
    await expect(page.locator("th", { hasText: /^Bureau\s*$/ })).toHaveCount(
      await facts.locator("table").count(),
    );
    const claims = card(page, "Claims: what one bureau states about another");
    await expect(claims.locator("th:first-child")).toHaveText(["Claimed by", "Claimed by"]);
    for (const name of await page
      .getByRole("button", { name: /^Download the(se)? .* CSV$/ })
      .allInnerTexts()) {
      if (downloaded.has(name)) continue;
      downloaded.add(name);
      const { rows } = await downloadCsv(page, name.trim());
      expect(Object.keys(rows[0]).join(), name).not.toMatch(ranking);
      if ("Bureau" in rows[0]) expect(rows.map((row) => row.Bureau)).toEqual(BUREAUS);
    }
    await page.getByRole("button", { name: "中文" }).click();
    await expect(page.getByRole("main")).not.toContainText(ranking);
    await page.getByRole("button", { name: "English" }).click();
  }
});

test("a list says when earlier findings are left out, and its CSV file has them", async ({ page, open }) => {
  const finding = { type: "missing", standing: "claim", bureau: 2, claimant: 1, answer: "unanswered" };
  const rest = {
    name: "",
    flags: [],
    other_leaf: null,
    occurred_at_ms: 0,
    accepted_at_ms: 0,
    submitter: 1,
    what: "",
  };
  await page.route("**/api/findings", (route) => {
    const length = Math.min(route.request().postDataJSON().listed, 250);
    const findings = Array.from({ length }, (_, leaf) => ({ ...finding, ...rest, leaf }));
    return route.fulfill({ json: { basis: { records: 250, withheld: 0, complete: true }, findings } });
  });
  await open("findings?standing=claim&type=missing&claimant=1&bureau=2");
  await expect(page.getByText("Only the latest 200 of each type")).toBeVisible();
  const { name, rows } = await downloadCsv(page, "Download this list as CSV");
  expect([name, rows.length]).toEqual(["findings.csv", 250]);
});
