// A supervisor's questions: what is established, and what is open or cleared.

import { isAboutUse } from "../../src/app/findings/finding";
import type { ListedFinding, Reconciliation, State } from "../../src/app/generated/json";
import { goTo, settled } from "../support/office";
import { BUREAUS, card, downloadCsv, expect, fact, listed, test } from "./fixtures";

test("the report counts each state, and each count leads to its records", async ({
  page,
  open,
  sample: { ledger },
}) => {
  const { states } = await ledger.json<Reconciliation>("auditor", "report", "reconcile");
  const uses = states.filter(isAboutUse);
  const total = (name: State | "corrected"): number => uses.reduce((sum, row) => sum + row[name], 0);

  await open("findings");
  const summary = card(page, "Findings and misuse").getByRole("group", { name: "Uses by all bureaus" });
  await expect(summary.locator(".statement")).toHaveText([/^\d+ misuses? (is|are) established\.$/]);
  await expect(summary).toContainText(`${total("established")} misuse`);
  await expect(summary).toContainText(`Open: ${total("open")}`);
  await expect(page.getByRole("main")).not.toContainText(/\bfacts?\b|claimed/i);

  await summary.getByText("Cleared by a correction").getByRole("link").click();
  await expect(fact(page, "Reason")).toHaveText("Cleared by a correction");
  await expect(listed(card(page, "Cleared findings"))).toHaveCount(total("corrected"));
  await listed(card(page, "Cleared findings")).getByRole("link").first().click();
  await expect(card(page, "Findings and corrections")).toContainText(
    /Cleared: corrected.*Flags as the records stand today/,
  );

  const [pair] = uses.filter(({ answered }) => answered > 0);
  await open("findings");
  await page.locator("[data-name='Answered'] a").first().click();
  await expect(fact(page, "Concerns")).toHaveText(BUREAUS[Number(pair.bureau) - 1]);
  await expect(listed(card(page, "Answered findings"))).toHaveCount(pair.answered);

  await goTo(page, "Inbox", "Open findings");
  await expect(card(page, "Open findings")).not.toContainText(/misuse|established/i);
  await expect(page.getByRole("main")).not.toContainText(/\bfacts?\b|claimed/i);
});

test("no page or CSV file ranks bureaus, or sums the findings against one", async ({ page, open }) => {
  const ranking =
    /better|worse|owes|fails to report|share missing|missing reports|missing from|漏报率|漏报最多/i;
  const downloaded = new Set<string>();
  for (const route of ["findings", "reconciliation?status=one_sided", "effectiveness"]) {
    await open(route);
    await settled(page);
    await expect(page.getByRole("main")).not.toContainText(ranking);
    await expect(page.locator("figcaption", { hasText: "Data Bureau" })).toHaveCount(0);

    const hasStates = route !== "effectiveness";
    await expect(page.locator("th", { hasText: /^Bureau\s*$/ })).toHaveCount(Number(hasStates));
    if (hasStates) {
      await expect(listed(card(page, "Late paperwork").locator("details"))).toHaveText(BUREAUS);
      await expect(card(page, "Findings by state").locator("th:nth-child(2)")).toHaveText([
        "Data of",
        "Reported by",
      ]);
    }

    for (const name of await page.getByRole("button", { name: /^Download .* CSV$/ }).allInnerTexts()) {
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

test("a list says when earlier findings are left out, and its CSV file has them", async ({
  page,
  open,
  sample,
}) => {
  const filter = ["--bureau", "2", "--claimant", "1", "--type", "outside-grant", "--state", "open"];
  const [finding] = await sample.ledger.json<ListedFinding[]>("auditor", "finding", "list", ...filter);
  await page.route("**/api/findings", (route) => {
    const length = Math.min(route.request().postDataJSON().listed, 250);
    const findings = Array.from({ length }, (_, leaf) => ({
      ...finding,
      type: "missing",
      duplicate_of: null,
      leaf,
    }));
    return route.fulfill({ json: { basis: { records: 250, withheld: 0, complete: true }, findings } });
  });
  await open("findings?type=missing&claimant=1&bureau=2");
  await expect(page.getByText("over 200 findings is shortened")).toBeVisible();
  const { name, rows } = await downloadCsv(page, "Download this list as CSV");
  expect([name, rows.length]).toEqual(["findings.csv", 250]);
});
