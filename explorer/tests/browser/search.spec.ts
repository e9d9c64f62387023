import { fromBinary } from "@bufbuild/protobuf";

import { QueryRequestSchema } from "../../src/gen/muniment/v1/query_pb";
import { Kind } from "../../src/gen/muniment/v1/verdict_pb";
import { importAccesses } from "../support/log";
import { card, downloadCsv, expect, fact, LICENCE, listed, numbers, test } from "./fixtures";

test("the form asks what the command line asks, and the search has a link", async ({
  page,
  open,
  sample,
}) => {
  const expected = await sample.ledger.query(
    "--flag",
    "A03",
    "--flag",
    "L01",
    "--submitter",
    "bozhou",
    "--since",
    "2001-01",
  );
  await open("search");
  await page.getByRole("combobox", { name: "Flag" }).selectOption("A03");
  await page.getByRole("button", { name: "Add a value: Flag" }).click();
  await page.getByRole("combobox", { name: "Flag" }).nth(1).selectOption("L01");
  await page.getByLabel("From (UTC+8)").fill("2001-01-01T08:00");
  await page.getByRole("combobox", { name: "Submitter" }).fill(" Bozhou ");
  await page.keyboard.press("Enter");
  await expect(listed(card(page, "Results"))).toHaveText(numbers(expected));
  await expect(page).toHaveURL(/since=2001-01-01T00%3A00%3A00.000Z/);

  await page.reload();
  await expect(listed(card(page, "Results"))).toHaveText(numbers(expected));
  await page.getByText("Proven complete").click();
  await expect(page.getByText(/Signed by \w+ Data Bureau, \w+ Data Bureau/)).toBeVisible();
  await expect(page.getByRole("combobox", { name: "Flag" }).nth(1)).toHaveValue("L01");
  await expect(page.getByLabel("From (UTC+8)")).toHaveValue("2001-01-01T08:00");
  await page.goBack();
  await expect(card(page, "Results")).toHaveCount(0);
});

test("each condition selects the records that the command line selects", async ({ page, open, sample }) => {
  const issued = await sample.ledger.run("auditor", "query", "--licence", LICENCE, "--output", "json");
  const [, holder] = /"holder_tag":\s*"([^"]+)"/.exec(issued) ?? [];
  const conditions: Record<string, string>[] = [
    { provider: "org:medical-insurance", kind: "access_executed" },
    { consumer: "org:social-assistance" },
    { data_set: "dataset:insurance-status" },
    { exchange: "review-24" },
    { authorisation: String(sample.grant) },
    { holder_tag: holder },
    { licence: LICENCE },
  ];
  for (const condition of conditions) {
    const options = Object.entries(condition).flatMap(([name, value]) => [
      `--${name.replace("_", "-")}`,
      value,
    ]);
    const expected = await sample.ledger.query(...options);
    expect(expected).not.toEqual([]);
    await open(`search?${new URLSearchParams(condition)}`);
    await expect(listed(card(page, "Results"))).toHaveText(numbers(expected));
  }
  await expect(page.getByText("Confidential records are not searched")).toBeVisible();
});

test("a bureau includes its departments, its identifier does not, and mistyped values are refused", async ({
  page,
  open,
  sample,
}) => {
  const expected = await sample.ledger.query("--consumer", "bozhou", "--flagged");
  expect(expected).not.toEqual([]);
  await open("search?consumer=bureau:bozhou&flag=any");
  await expect(fact(page, "Consumer")).toHaveText(
    /^Bozhou Data Bureau \(bureau:bozhou\), Bozhou Data Bureau \(uscc:\w+\)$/,
  );
  await expect(page.getByText("No record matches")).toBeVisible();
  await expect(page.getByText("The bureau’s departments are not included")).toBeVisible();
  await page.getByRole("link", { name: "Search with its departments" }).click();
  await expect(page.getByText(`Proven complete · ${expected.length} records`)).toBeVisible();
  await expect(page.getByRole("button", { name: "Download the evidence file" })).toBeVisible();
  const mistakes = {
    Provider: "provider=hefie",
    "Data set": "data_set=vaccinations",
    Certificate: "certificate=00",
    Before: "since=2026-02&until=2026-01",
  };
  for (const [field, query] of Object.entries(mistakes)) {
    await open(`search?${query}`);
    await expect(page.getByRole("alert")).toContainText(`${field}: “`);
  }
});

test("an unproven answer says so, has no evidence file, and is shown in pages", async ({
  page,
  open,
  sample,
}) => {
  const expected = await sample.ledger.query("--flagged", "--accepted");
  await open("search?flag=any&accepted=on&unproven=on");
  await expect(page.getByText(`Not proven complete · ${expected.length} records`)).toBeVisible();
  await expect(page.getByText("Download the evidence file")).toHaveCount(0);
  await page.getByRole("button", { name: "Next" }).click();
  await expect(listed(card(page, "Results"))).toHaveText(numbers(expected.slice(50, 100)));
});

test("a cancelled search keeps its verified records, and is not complete", async ({ page, open }) => {
  await page.route("**/api/Query", (route) => {
    const { question, fromLeaf } = fromBinary(
      QueryRequestSchema,
      route.request().postDataBuffer() ?? Buffer.of(),
    );
    return question?.kinds.includes(Kind.ACCESS_EXECUTED) && fromLeaf > 0n ? undefined : route.continue();
  });
  await open("search?kind=access_executed");
  await expect(page.getByText(/ [1-9][\d,]* found/)).toBeVisible();
  await page.getByRole("button", { name: "Cancel" }).click();
  await expect(page.getByText(/Not proven complete · [1-9]/)).toBeVisible();
  await expect(page.getByText("The search was cancelled")).toBeVisible();
});

test("a search stops at its limit, and its CSV file says what it lacks", async ({
  page,
  open,
  newLedger,
}) => {
  const ledger = await newLedger("--auditor", "--suite", "sha256");
  await importAccesses(ledger, 11_001);
  await page.route("**/api/views", (route) =>
    route.fulfill({ status: 503, json: { class: "unavailable", message: "" } }),
  );
  await open("search?kind=access_executed", await ledger.explore("auditor"));
  await expect(page.getByText(/Not proven complete · 10,\d{3} records/)).toBeVisible();
  await expect(page.getByText("Narrow the search")).toBeVisible();
  const { name, rows } = await downloadCsv(page, "Download as CSV");
  expect(name).toMatch(/-incomplete\.csv$/);
  expect(rows.length).toBeGreaterThan(10_000);
  expect(rows.at(-2)?.Record).toMatch(/^NOT COMPLETE\. The explorer stops at 10,000 matches/);
  expect(rows.at(-1)?.Record).toBe("NOT COMPLETE. Findings and corrections could not be loaded");
});
