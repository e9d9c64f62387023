import type { Review } from "../../src/app/generated/json";
import { downloadCsv, expect, fact, test } from "./fixtures";

test("the access review has the command line's terms, uses and marks", async ({ page, open, sample }) => {
  const { grants } = await sample.ledger.json<Review>("auditor", "authorisation", "review");
  const links = page.locator(".grants td:first-child a");
  await open("review");
  const { rows } = await downloadCsv(page, "Download this list as CSV");
  expect(rows).toMatchObject(
    grants.map(({ leaf, terms, provider, consumer }) => ({
      Authorisation: String(leaf),
      "Amended by record": terms.amended ? String(terms.leaf) : "",
      Purposes: terms.purposes.join("; "),
      "Provider / Rows used / Not proven": String(provider.rows ?? ""),
      "Consumer / Record": String(consumer.last_use?.leaf ?? ""),
    })),
  );

  await expect(page.getByRole("columnheader", { name: "Rows used" })).toBeVisible();
  await page.getByText("What is verified, and by whom").click();
  await expect(page.getByText(/counters, .* are one member’s word/)).toBeVisible();

  for (const [mark, name] of [
    ["no_use_reported", "No use reported"],
    ["expiring", "Expiring"],
  ] as const) {
    const marked = grants.filter(({ marks }) => marks.includes(mark));
    expect(marked).not.toEqual([]);
    await page.getByRole("button", { name: `${name} ${marked.length}` }).click();
    await expect(links).toHaveText(marked.slice(0, 10).map(({ leaf }) => `Grant ${leaf}`));
  }

  await page.getByRole("button", { name: /^Amended/ }).click();
  const [{ terms, provider }] = grants.filter((grant) => grant.terms.amended);
  const row = page.getByRole("row", { name: `Amended by record ${terms.leaf}` });
  await expect(fact(row, "Provider").first()).toHaveText(`${provider.rows} of ${terms.quota_rows}`);

  await page.getByRole("textbox", { name: "Date" }).fill("2200-01-01");
  await page.getByRole("button", { name: "Review", exact: true }).click();
  await expect(page.getByRole("heading", { name: "as of 2200-01-01 23:59:59 UTC+8" })).toBeVisible();
  await expect(page.getByRole("button", { name: "Expiring 0" })).toBeVisible();
});
