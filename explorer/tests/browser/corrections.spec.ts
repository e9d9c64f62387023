// A correction is shown with its record, and a failed access is not shown as a use.

import { card, choose, download, downloadCsv, expect, fact, printedPages, test, upload } from "./fixtures";

const REASON = "<img src=x onerror=alert(1)>";

test("only a submitter's own corrections appear: on each page, in CSV and in certificates", async ({
  page,
  open,
  sample,
  newLedger,
}) => {
  const ledger = await newLedger();
  const parties = { provider: "bureau:hefei", consumer: "bureau:bozhou" };
  const access = { side: "SIDE_PROVIDER", exchange: "first", data_set: "dataset:a", rows: 40, ...parties };
  await ledger.submit("hefei", { access_executed: access });
  const corrections = [
    ["hefei", "rows", "41"],
    ["hefei", "access_executed.rows", "4"],
    ["bozhou", "rows", "9000"],
  ];
  for (const [context, field, value] of corrections)
    await ledger.submit(context, { corrected: { target: {}, field, value, reason: REASON } });
  await ledger.submit("hefei", {
    corrected: { target: { index: 2 }, field: "value", value: "5", reason: REASON },
  });
  const notes = [
    `Replaced correction Rows: 41 instead of 40 (record 1). Reason: ${REASON}`,
    `Replaced correction Rows: 4 instead of 40 (record 2). Reason: ${REASON}`,
    `Corrected Rows: 5 instead of 40 (record 4). Reason: ${REASON}`,
  ];

  // Bozhou can read them all.
  const bozhou = await ledger.explore("bozhou");
  for (const route of ["ledger", "record/0", "search?kind=access_executed"]) {
    await open(route, bozhou);
    await expect(page.locator(".correction", { hasText: "Rows" })).toHaveText(notes);
  }
  const { rows } = await downloadCsv(page, "Download as CSV");
  const changes = [
    "Rows: 41 instead of 40 (record 1)",
    "Rows: 4 instead of 41 (record 2)",
    "Rows: 5 instead of 4 (record 4)",
  ];
  expect(rows).toMatchObject([{ Rows: "5", Corrections: changes.join("; ") }]);
  await open("search?run=1", bozhou);
  const answer = await download(page, "Download the evidence file");
  await open("reconciliation", bozhou);
  await expect(page.locator(".correction").last()).toContainText("Rows: 5 instead of 40 (record 4)");

  await page.route("**/api/views", (route) =>
    route.fulfill({ status: 503, json: { class: "unavailable", message: "no quorum" } }),
  );
  await open("record/0", bozhou);
  await expect(page.getByText("Findings and corrections could not be loaded")).toBeVisible();

  const receipt = async (leaf: number): Promise<string> =>
    ledger.run("bozhou", "receipt", "get", String(leaf));
  const [record, own, foreign, again] = await Promise.all([0, 2, 3, 4].map(receipt));
  await page.goto(sample.offline);
  await choose(page, upload("record.txt", record), ledger.trustFile);
  const certificate = page.getByRole("article");
  await expect(certificate).toContainText("hefei states: bureau:bozhou accessed");
  await expect(certificate).toContainText("Later corrections are not covered");
  const files = {
    "again.txt": again,
    "own.txt": own,
    "foreign.txt": foreign,
    "changed.txt": own.replace("index 2", "index 1"),
  };
  await page
    .getByLabel("Add receipts of corrections")
    .setInputFiles(Object.entries(files).map(([name, text]) => upload(name, text)));
  await expect(certificate.locator(".correction")).toHaveText(notes.slice(1));
  await expect(fact(card(page, "Details"), "Rows")).toHaveText("40, corrected to 5");
  await expect(page.getByRole("alert")).toHaveText([/foreign.txt is not the receipt/, /changed.txt failed/]);
  expect(await printedPages(page)).toBe(1);

  await choose(page, answer, ledger.trustFile);
  await expect(certificate).toContainText("These files prove corrections of 2 records.");
  await expect(card(page, "Details").locator(".correction", { hasText: "Rows" })).toHaveText(notes);
});

test("neither a third party's report nor an access that was corrected to a refusal is a use", async ({
  page,
  open,
  newLedger,
}) => {
  const ledger = await newLedger();
  const [provider, consumer, data_set] = ["bureau:hefei", "bureau:bozhou", "dataset:a"];
  const entry = { data_set, provider, title: "A", share_class: "SHARE_CLASS_UNCONDITIONAL", version: 1 };
  await ledger.submit("hefei", { catalogue_published: entry });
  const terms = { data_sets: [data_set], purposes: ["care"], legal_basis: "Law", valid: { from_ms: 1 } };
  await ledger.submit("hefei", { authorisation_granted: { grantor: provider, grantee: consumer, ...terms } });
  const access = {
    side: "SIDE_PROVIDER",
    exchange: "e",
    authorisation: { index: 1 },
    provider,
    consumer,
    data_set,
  };
  await ledger.submit("hefei", { access_executed: { ...access, outcome: "OUTCOME_SUCCEEDED" } });
  await ledger.submit("hefei", {
    corrected: { target: { index: 2 }, field: "outcome", value: "Refused", reason: "Wrong" },
  });
  await ledger.submit("wuhu", {
    access_executed: { ...access, side: "SIDE_CONSUMER", outcome: "OUTCOME_SUCCEEDED" },
  });
  const hefei = await ledger.explore("hefei");
  await open("authorisation/1", hefei);
  await expect(page.locator(".timeline .correction")).toContainText("Outcome: Refused instead of Succeeded");
  await expect(page.locator(".figure")).toContainText([
    "Reports of use 0",
    "refused or failed access 1",
    "not counted 1",
  ]);
  await expect(page.locator(".timeline > .third-party")).toContainText("The name is bozhou’s; no finding.");

  await page.route("**/api/views", (route) =>
    route.fulfill({ status: 503, json: { class: "unavailable", message: "" } }),
  );
  await page.reload();
  await expect(page.getByText("could not be loaded")).toBeVisible();
  await expect(page.locator(".figure").first()).toHaveText("Reports of use Unknown");
});

test("a timeline does not count refused accesses as uses", async ({ page, open, sample }) => {
  type Access = { authorisation?: { index: number }; outcome: string };
  type Found = { record: { access_executed: Access } };
  const all = await sample.ledger.json<Found[]>("auditor", "query", "--kind", "access_executed");
  const accesses = all.filter(({ record }) => record.access_executed.authorisation);
  const grantOf = (found: Found): number | undefined => found.record.access_executed.authorisation?.index;
  const isRefused = (found: Found): boolean => found.record.access_executed.outcome === "OUTCOME_REFUSED";
  const [refused] = accesses.filter(isRefused);
  const under = accesses.filter((found) => grantOf(found) === grantOf(refused));
  const succeeded = under.filter(({ record }) => record.access_executed.outcome === "OUTCOME_SUCCEEDED");
  await open(`authorisation/${grantOf(refused)}?uses=all`);
  await expect(page.locator(".figure", { hasText: "Reports of use" }).locator("b")).toHaveText(
    String(succeeded.length),
  );
  await expect(page.locator(".figure", { hasText: "refused or failed" }).locator("b")).toHaveText(
    String(under.length - succeeded.length),
  );
  await expect(page.locator(".timeline > .attempt").first()).toContainText("Access refused");
});
