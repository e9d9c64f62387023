// The parties and the pages agree on what is established, on whose word it rests, and on what is deleted.

import type { Case, Reconciliation } from "../../src/app/generated/json";
import { appoint, localMonth, stayWithinMonth } from "../support/office";
import { button, record, review } from "../support/writes";
import { card, downloadCsv, expect, fact, test } from "./fixtures";

const USE = {
  side: "SIDE_CONSUMER",
  exchange: "e",
  provider: "bureau:hefei",
  consumer: "bureau:bozhou",
  data_set: "dataset:a",
  outcome: "OUTCOME_SUCCEEDED",
};

test("an accepted case reaches the provider, and a case against the provider has a note", async ({
  page,
  open,
  newLedger,
}) => {
  await stayWithinMonth();
  const ledger = await newLedger();
  await appoint(ledger, 3, ["hefei", "bozhou"]);
  const use = await ledger.submit("bozhou", { access_executed: USE });
  const terms = ["--type", "outside-grant", "--answer-by", "2100-01-01", "--ground", "Why?"];
  const opened = await ledger.json<Case>(
    "wuhu",
    "case",
    "open",
    String(use),
    "--against",
    "bozhou",
    ...terms,
  );
  const dialog = page.getByRole("dialog");

  await open(`case/${opened.leaf}`, await ledger.demo("bozhou"));
  await button(page, /^Answer the case/).click();
  await dialog.getByLabel("Accept It happened").check();
  await review(page, "Our mistake.");
  await expect(dialog).toContainText(`The acceptance is also recorded for records ${use}`);
  await record(page);

  await open("report", await ledger.explore("hefei"));
  await expect(page.getByRole("group", { name: "Uses of our data" })).toContainText(
    /1 misuse is established.*On the word of bozhou\./,
  );
  const { rows } = await downloadCsv(page, "Download the states as CSV");
  expect(rows[0]).toMatchObject({ Established: "1", "On the word of": "bozhou" });

  await ledger.run("wuhu", "case", "close", String(opened.leaf), "--outcome", "upheld", "--text", "Yes.");
  await open("findings?state=established", await ledger.demo("wuhu"));
  await button(page, /^Open a case/).click();
  await dialog.getByLabel("Against").selectOption("1");
  await dialog.getByLabel("Answer by").fill("2099-01-15");
  await review(page, "It served them.");
  await expect(dialog).toContainText(`Records ${use} have no finding of this type about the accused.`);
  await record(page);

  const [, second] = await ledger.json<Case[]>("wuhu", "case", "list");
  await ledger.run("wuhu", "case", "close", String(second.leaf), "--outcome", "upheld", "--text", "Yes.");
  await page.reload();
  await expect(card(page, "Established findings")).toContainText("In the records of bozhou");
});

test("the access review counts the accesses that state no purpose", async ({ page, open, newLedger }) => {
  const ledger = await newLedger();
  const { provider, consumer, data_set } = USE;
  const entry = { data_set, provider, title: "A", share_class: "SHARE_CLASS_CONDITIONAL", version: 1 };
  await ledger.submit("hefei", { catalogue_published: entry });

  const terms = { data_sets: [data_set], purposes: ["aid"], legal_basis: "Law", valid: { from_ms: 1 } };
  const index = await ledger.submit("hefei", {
    authorisation_granted: { grantor: provider, grantee: consumer, ...terms },
  });
  await ledger.submit("bozhou", { access_executed: { ...USE, authorisation: { index } } });

  await open("review", await ledger.explore("hefei"));
  await button(page, "Purpose or items not stated 1").click();
  await expect(fact(page.getByRole("group", { name: "Accesses without a purpose" }), "Consumer")).toHaveText(
    "1",
  );

  const { rows } = await downloadCsv(page, "Download this list as CSV");
  expect(rows[0]["Consumer / Accesses without a purpose"]).toBe("1");
});

test("a month that begins before the floor says so, and is not compared with a deleted one", async ({
  page,
  open,
  newLedger,
}) => {
  await stayWithinMonth();
  const ledger = await newLedger();
  await ledger.submit("bozhou", { access_executed: USE });

  // A floor takes three years, so this gives the responses that the process tests of retention check.
  const floorMs = Date.parse(`${localMonth()}-01T00:00:01+08:00`);
  await page.route(/api\/(reconcile|findings)$/, async (route) => {
    const { until_ms: untilMs } = route.request().postDataJSON() as { until_ms: number };
    if (untilMs <= floorMs) {
      return route.fulfill({ status: 400, json: { class: "malformed", reason: "PRUNED", message: "" } });
    }

    const report = (await (await route.fetch()).json()) as Reconciliation;
    return route.fulfill({ json: { ...report, basis: { ...report.basis, expired_before_ms: floorMs } } });
  });

  const hefei = await ledger.explore("hefei");
  for (const route of ["", "report"]) {
    await open(route, hefei);
    await expect(page.getByText("Earlier reports are deleted")).toBeVisible();
  }
  await expect(page.getByRole("group", { name: "Uses by us" })).toContainText(
    "We know of no established misuse.",
  );
  await expect(page.getByRole("main")).not.toContainText(/month before/i);

  const { name, rows } = await downloadCsv(page, "Download the states as CSV");
  expect(name).toBe("states-incomplete.csv");
  expect(rows.at(-1)?.Concerns).toContain("Reports that the ledger accepted before");

  await open(`report?month=${localMonth(-1)}`, hefei);
  await expect(page.getByText("Deleted, because it has expired")).toBeVisible();
});
