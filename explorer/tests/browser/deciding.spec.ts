// The software notices, and people decide: what each bureau sees of one use.

import { join } from "node:path";

import type { Case } from "../../src/app/generated/json";
import { audit } from "../support/audit";
import { goTo, link, settled } from "../support/office";
import { VERIFIER } from "../support/packages";
import type { DevLedger } from "../support/programs";
import { button, claim, record, review, showAnswered } from "../support/writes";
import { card, choose, expect, listed, test } from "./fixtures";

const USE = {
  provider: "bureau:hefei",
  consumer: "bureau:bozhou",
  data_set: "dataset:a",
  purpose: "aid",
  outcome: "OUTCOME_SUCCEEDED",
};

/** One side's report of Bozhou's use of Hefei's data, which cites no grant. */
function report(ledger: DevLedger, bureau: "hefei" | "bozhou", exchange: string): Promise<number> {
  const side = bureau === "hefei" ? "SIDE_PROVIDER" : "SIDE_CONSUMER";
  return ledger.submit(bureau, { access_executed: { ...USE, side, exchange } });
}

function correct(
  ledger: DevLedger,
  bureau: string,
  index: number,
  field: string,
  value: string,
): Promise<number> {
  return ledger.submit(bureau, { corrected: { target: { index }, field, value, reason: "Wrong" } });
}

async function appointWuhu(ledger: DevLedger): Promise<void> {
  const bureau_updated = { number: 3, name: "wuhu", region: "gbt2260:340200", roles: ["ROLE_SUPERVISOR"] };
  for (const context of ["hefei-admin", "bozhou-admin"]) await ledger.submit(context, { bureau_updated });
}

test("an uncovered use is shown to both bureaus, until a late grant clears it", async ({
  page,
  open,
  newLedger,
}) => {
  const ledger = await newLedger();
  const { provider, consumer, data_set } = USE;
  const entry = { data_set, provider, title: "A", share_class: "SHARE_CLASS_CONDITIONAL", version: 1 };
  await ledger.submit("hefei", { catalogue_published: entry });
  const served = await report(ledger, "hefei", "e");
  const used = await report(ledger, "bozhou", "e");

  await open("inbox", await ledger.explore("hefei"));
  await expect(
    card(page, "This bureau’s data, served without recorded cover").locator("tbody tr"),
  ).toHaveText([/This use cites no authorisation.*bozhou.*Open.*In both sides’ records/]);
  await expect(page.getByText("Nothing waits.")).toBeVisible();

  const bozhou = await ledger.explore("bozhou");
  await open(`record/${used}`, bozhou);
  await expect(card(page, "Findings and corrections")).toContainText("Open. In both sides’ records.");
  await expect(listed(card(page, "Other reports with this exchange ID"))).toHaveText([String(served)]);

  const terms = { data_sets: [data_set], purposes: ["aid"], legal_basis: "Law", valid: { from_ms: 1 } };
  const grant = await ledger.submit("hefei", {
    authorisation_granted: { grantor: provider, grantee: consumer, ...terms },
  });
  await correct(ledger, "hefei", served, "authorisation", String(grant));
  await correct(ledger, "bozhou", used, "authorisation", String(grant));

  for (const route of ["inbox", `record/${used}`, "findings?state=cleared"]) {
    await open(route, bozhou);
    if (route === "inbox") await showAnswered(page);
    await expect(page.getByRole("main")).toContainText(
      new RegExp(`Cleared: covered afterwards.*Late paperwork by hefei: record ${grant} came \\d`),
    );
    await expect(page.getByRole("main")).not.toContainText("does not exist");
  }

  await open("findings", bozhou);
  await expect(card(page, "Late paperwork").locator("> table td")).toHaveText(["hefei", "1", /^\d+ /]);
  await audit(page, ".questions");

  await card(page, "Late paperwork").getByRole("link").click();
  await button(page, "中文").click();
  await expect(card(page, "所选问题").locator("tbody tr")).toHaveText([/已排除：事后补齐.*手续补录/]);
});

test("300 misuses of a bureau's data are not its own, and hide no other source", async ({
  page,
  open,
  newLedger,
}) => {
  const ledger = await newLedger();
  const own = await report(ledger, "bozhou", "e");
  await claim(ledger, Array<string>(300).fill("bozhou"));

  await open("inbox", await ledger.explore("bozhou"));
  await expect(listed(card(page, "Findings that await a reply")).nth(1).getByRole("link")).toHaveText(
    `Record ${own}`,
  );

  await ledger.run("bozhou", "finding", "accept", "--type", "outside-grant", "--claimant", "hefei");
  const hefei = await ledger.explore("hefei");
  await open("", hefei);
  await expect(page.locator(".state .notice-title")).toHaveText(/^No misuse by us established/);
  await expect(page.getByRole("main")).not.toContainText(/all bureaus/i);

  await open("findings", hefei);
  await expect(page.getByRole("group", { name: "Uses by us" })).toContainText(
    /No misuse is established.*Open: 0/,
  );
  await expect(page.getByRole("group", { name: "Uses of our data" })).toContainText(
    /300 misuses are established.*Open: 1/,
  );
  await expect(page.getByRole("main")).not.toContainText(/pilot|all bureaus/i);

  await open("effectiveness", hefei);
  await expect(page.getByText("These figures cover only what you may read")).toBeVisible();
  await expect(card(page, "The pilot as a whole")).toHaveCount(0);
});

test("missing reports take one line for each pair of bureaus, which leads to all of them", async ({
  page,
  open,
  newLedger,
}) => {
  const ledger = await newLedger();
  await claim(ledger, ["bozhou", "bozhou", "bozhou"]);

  // A report goes missing only after a day, so other findings stand in.
  await page.route(/api\/(inbox|findings)$/, async (route) => {
    const postData = route.request().postData()?.replaceAll('"missing"', '"outside_grant"');
    const json = await (await route.fetch({ postData })).text();
    await route.fulfill({ body: json.replaceAll('"type":"outside_grant"', '"type":"missing"') });
  });

  await open("inbox", await ledger.explore("bozhou"));
  const line = page.getByRole("row", { name: "Report missing" });
  await expect(line.getByRole("cell")).toHaveText([
    "–",
    /^3 findings: .*\d{4}-\d\d-\d\d/,
    /In the records of hefei/,
    /^How to reply to all/,
  ]);

  await line.getByRole("link").click();
  await expect(listed(card(page, "Findings that await a reply"))).toHaveCount(3);
});

test("a supervisor sees open findings by age, and each decider answers a change in its inbox", async ({
  page,
  open,
  newLedger,
}) => {
  const ledger = await newLedger();
  await appointWuhu(ledger);
  const oldest = await report(ledger, "hefei", "a");
  const newer = await report(ledger, "hefei", "b");
  await report(ledger, "hefei", "c");
  const both = await report(ledger, "bozhou", "c");

  const wuhu = await ledger.demo("wuhu");
  await open("", wuhu);
  await goTo(page, "Inbox", "Open findings");
  await expect(listed(card(page, "Open findings")).getByRole("link")).toHaveText(
    [both, oldest, newer].map((leaf) => `Record ${leaf}`),
  );

  const terms = ["--against", "bozhou", "--type", "outside-grant", "--answer-by", "2100-01-01"];
  const opened = await ledger.json<Case>(
    "wuhu",
    "case",
    "open",
    String(oldest),
    ...terms,
    "--ground",
    "Why?",
  );
  await ledger.run(
    "wuhu",
    "case",
    "close",
    String(opened.leaf),
    "--outcome",
    "dismissed",
    "--text",
    "A drill.",
  );
  await ledger.run("bozhou", "finding", "accept", String(newer));
  for (const leaf of [oldest, newer]) await correct(ledger, "hefei", leaf, "rows", "9000");

  const dialog = page.getByRole("dialog");
  const changed = card(page, "Changed since the decision");
  const confirmChange = async (): Promise<void> => {
    await review(page, "The same.");
    await dialog.getByLabel("I have read").check();
    await button(dialog, "Review").click();
    await record(page);

    await goTo(page, "Inbox");
    await settled(page);
    await showAnswered(page);
    await expect(card(page, "Answered and other findings")).toBeVisible();
    await expect(changed).toHaveCount(0);
  };

  await open("", await ledger.demo("bozhou"));
  await expect(page.getByText("Findings that changed after our decision")).toBeVisible();
  await page.getByRole("link", { name: "Go to the inbox" }).click();
  await expect(changed.locator("tbody tr")).toHaveText([/Established: accepted.*Changed since the decision/]);
  await button(changed, /^Reply/).click();
  await dialog.getByLabel("Accept It happened").check();
  await confirmChange();

  await open("inbox", wuhu);
  await expect(changed.locator("tbody tr")).toHaveText([/Cleared: dismissed.*Changed since the decision/]);
  await button(changed, /^Open a case/).click();
  await dialog.getByLabel("Answer by").fill("2099-01-15");
  await review(page, "More rows.");
  await record(page);
  await link(page, /^Our case, awaiting its answer/).click();
  await button(page, /^Close the case/).click();
  await dialog.getByRole("radio", { name: /^Upheld/ }).check();
  await confirmChange();
});

test("the offline verifier marks a third party's report, on the screen and in print", async ({
  page,
  newLedger,
}) => {
  const ledger = await newLedger();
  await report(ledger, "hefei", "e");
  await ledger.submit("wuhu", { access_executed: { ...USE, side: "SIDE_CONSUMER", exchange: "e" } });
  const path = join(ledger.dir, "package.zip");
  await ledger.run("hefei", "evidence", "export", path, "--kind", "access_executed");

  await page.goto(VERIFIER);
  await choose(page, path, ledger.trustFile);
  for (const part of [card(page, "Details"), page.locator(".annex")]) {
    await expect(part.locator("tr", { hasText: "Third party" })).toHaveText([/wuhu.*it reports for bozhou/]);
  }
});
