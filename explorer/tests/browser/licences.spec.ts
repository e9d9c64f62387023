// A licence's pages, its holder's letter and a package's printout say what the records mean.

import { execFileSync } from "node:child_process";
import { copyFile, readFile } from "node:fs/promises";
import { join } from "node:path";

import type { Locator, Page } from "@playwright/test";

import { appoint, settled } from "../support/office";
import { VERIFIER } from "../support/packages";
import { muniment } from "../support/programs";
import type { DevLedger } from "../support/programs";
import { button } from "../support/writes";
import { choose, download, expect as strictly, fact, test } from "./fixtures";

const expect = strictly.configure({ soft: true });

const NUMBER = "11010519491231002X";
const DIGEST = Buffer.alloc(32, 1).toString("base64");
const ACCESS = {
  side: "SIDE_PROVIDER",
  provider: "bureau:hefei",
  consumer: "bureau:bozhou",
  data_set: "dataset:births",
  outcome: "OUTCOME_SUCCEEDED",
};

/** Hefei and Bozhou get names, Bozhou two departments, and Wuhu supervises. */
async function name(ledger: DevLedger): Promise<void> {
  const words = [
    { code: "org:clinic", label: "City Clinic" },
    { code: "org:court", label: "County Court" },
  ];
  for (const voter of ["hefei-admin", "bozhou-admin"]) {
    for (const [at, city] of ["Hefei", "Bozhou"].entries()) {
      const bureau_updated = { number: at + 1, name: `${city} Data Bureau`, region: "gbt2260:340100" };
      await ledger.submit(voter, { bureau_updated });
    }
    await ledger.submit(voter, { vocabulary_adopted: { name: "parties/2", version: 1, words } });
  }
  await appoint(ledger, 3, ["hefei", "bozhou"]);
}

function correct(
  ledger: DevLedger,
  bureau: string,
  index: number,
  field: string,
  value: string,
): Promise<number> {
  return ledger.submit(bureau, { corrected: { target: { index }, field, value, reason: "Typo" } });
}

/** Wuhu opens a case against Bozhou about an access. Bozhou explains, and Wuhu closes the case. */
async function decide(ledger: DevLedger, leaf: number, result: string): Promise<void> {
  const ground = "muniment/v1/case against 2 outside-grant answer-by 2099-01-01T00:00:00Z: No grant";
  const index = await ledger.submit("wuhu", { case_opened: { leaves: [leaf], ground } });

  const note = "muniment/v1/reply explain outside-grant: An emergency";
  await ledger.submit("bozhou", { annotated: { target: { index }, note } });
  await ledger.submit("wuhu", { case_closed: { case: { index }, result, finding: "As heard" } });
}

function figures(page: Page): Locator {
  return page.locator(".figure");
}

test("a licence's pages and its holder's letter tell consent, checks and decisions", async ({
  page,
  open,
  newLedger,
}) => {
  const ledger = await newLedger();
  await name(ledger);
  const keys = ledger.tagKeys("hefei");
  await ledger.run("hefei", "tag", "keys", keys, "--from", "2024");
  const tag = String(execFileSync("muniment", ["tag", "--keys", keys], { input: `cn-id:${NUMBER}` })).trim();

  const named = (number: string): object => ({ licence: `licence:${number}`, issuer: "bureau:hefei" });
  const issue = (number: string, consent_required = false): Promise<number> => {
    const valid = { from_ms: 1, to_ms: Date.parse("2090-01-01T00:00:00+08:00") };
    const terms = { type: "trade", holder_tag: tag, digest: DIGEST, valid, consent_required };
    return ledger.submit("hefei", { licence_issued: { ...named(number), ...terms } });
  };
  const use = (number: string, more = {}): Promise<number> => {
    const shown = { relying: "bureau:bozhou", mode: "LICENCE_USE_SHOWN" };
    return ledger.submit("bozhou", { licence_used: { ...named(number), ...shown, ...more } });
  };

  await issue("C-1", true);
  const consented = await use("C-1", { consent_digest: DIGEST });
  const unconsented = await use("C-1");

  await issue("R-1");
  await ledger.run("hefei", "licence", "revoke", "R-1");
  const checked = await use("R-1", { mode: "LICENCE_USE_CHECKED" });

  await issue("V-1");
  await correct(ledger, "hefei", await issue("T-1"), "valid.to_ms", "2030-01-01T16:00:00.000Z");
  await correct(ledger, "bozhou", await use("V-1"), "licence", "licence:T-1");
  await ledger.run("hefei", "licence", "suspend", "T-1");
  await ledger.run("hefei", "licence", "resume", "T-1");

  const tagged = { ...ACCESS, subject_tags: [tag] };
  await ledger.submit("hefei", { access_executed: { ...tagged, exchange: "a", outcome: "OUTCOME_REFUSED" } });
  const misuse = await ledger.submit("hefei", { access_executed: { ...tagged, exchange: "b" } });
  await decide(ledger, misuse, "RESULT_UPHELD");

  const state = page.locator(".state .notice-title");
  const entries = page.locator(".timeline > li");
  await open("licence/C-1?issuer=hefei", await ledger.explore("bozhou"));
  await expect(state).toHaveText("Valid, but consent is missing");
  await expect(page.locator("main")).toContainText("cannot see the licence’s terms");

  const hefei = await ledger.demo("hefei");
  await open("licence/C-1?issuer=hefei", hefei);
  await expect(entries).toContainText([
    /Without the required consent.*This use states no consent/,
    "With the holder’s consent",
    "issued",
  ]);

  await open("licence/R-1?issuer=hefei", hefei);
  await expect(entries.first()).toContainText(/Licence checked.*checked whether licence:R-1 is valid/);
  await expect(figures(page)).toHaveText(["Reports of use 0", "Reports of a mere check 1"]);

  await open("licence/V-1?issuer=hefei", hefei);
  await expect(entries).toHaveCount(1);
  await expect(figures(page)).toHaveText(["Reports of use 0"]);

  await open("licence/T-1?issuer=hefei", hefei);
  await expect(state).toHaveText("Valid");
  await expect(figures(page)).toHaveText(["Reports of use 1"]);
  await expect(entries).toContainText([
    "Licence resumed",
    "Licence suspended",
    "relied on licence:T-1",
    "Valid / To: 2030-01-01 instead of 2089-12-31",
  ]);

  await open("licences", hefei);
  await expect(page.getByRole("row", { name: "T-1" })).toContainText(["resumed", "suspended", "issued"]);

  const ask = async (identifier: string): Promise<void> => {
    await page.getByLabel("ID number").fill(identifier);
    await button(page, "Search").click();
    await settled(page);
  };
  const letter = page.getByRole("article");
  const row = (leaf: number): Locator => letter.getByRole("row", { name: new RegExp(` ${leaf}$`) });
  await open("person", hefei);
  await ask(`cnid:${NUMBER}`);
  await expect(page.getByText("The scheme may be mistyped")).toBeVisible();

  await ask(NUMBER);
  await expect(letter).toContainText(/It found 4 uses.*1 check.*1 request that got no data/);
  await expect(page.getByText("The scheme may be mistyped")).toHaveCount(0);
  await expect(row(consented)).toContainText("With your consent");
  await expect(row(unconsented)).toContainText(
    /Without the required consent.*In question: This use states no consent/,
  );
  await expect(row(checked)).not.toContainText("In question");
  await expect(row(misuse)).toContainText(/Established as a misuse|this bureau cannot see the decision/);
  await expect(letter).not.toContainText("no misuse is established");
});

test("a package's printout says what its corrections, replies and decisions say", async ({
  page,
  open,
  newLedger,
}) => {
  const ledger = await newLedger();
  await name(ledger);
  await ledger.run("hefei", "catalogue", "publish", "births", "--title", "Births");
  const access = (exchange: string, more = {}): Promise<number> =>
    ledger.submit("hefei", { access_executed: { ...ACCESS, exchange, ...more } });

  const renamed = await access("a", { consumer: "org:clinic" });
  await correct(ledger, "hefei", renamed, "consumer", "org:court");
  const moved = await access("b", { data_set: "dataset:deaths" });
  await correct(ledger, "hefei", moved, "data_set", "dataset:births");
  const dismissed = await access("c");
  await decide(ledger, dismissed, "RESULT_DISMISSED");

  const used = { licence: "licence:R-1", issuer: "bureau:hefei", relying: "org:court" };
  const checked = await ledger.submit("bozhou", { licence_used: { ...used, mode: "LICENCE_USE_CHECKED" } });

  const annex = page.locator(".annex");
  const row = (leaf: number): Locator => annex.locator("tr", { has: page.locator(`td:text-is("${leaf}")`) });
  const print = async (path: string): Promise<void> => {
    await page.goto(VERIFIER);
    await choose(page, path, ledger.trustFile);
  };
  const exported = async (file: string, ...selection: string[]): Promise<string> => {
    await ledger.run("wuhu", "evidence", "export", join(ledger.dir, file), ...selection);
    return join(ledger.dir, file);
  };

  const whole = await exported("births.zip", "--data-set", "dataset:births");
  await print(whole);
  await expect(row(renamed).locator(".sentence")).toContainText("as corrected: County Court accessed Births");
  await expect(row(renamed)).toContainText("Consumer: County Court instead of City Clinic");
  await expect(row(dismissed)).toContainText(/It explains.*An emergency.*as “Dismissed”: As heard/);
  await expect(fact(page.getByRole("article"), "Data set")).toHaveText("Births (dataset:births)");

  const report = join(ledger.dir, "report.html");
  await muniment("verify", whole, "--trust", ledger.trustFile, "--report", report);
  expect(await readFile(report, "utf8")).toMatch(
    new RegExp(`<tr><td><bdi>${renamed}<.*County Court.*as corrected by`),
  );

  await print(await exported("check.zip", `--leaf=${checked}`));
  await expect(row(checked)).toContainText(/Licence checked.*checked whether licence:R-1 is valid/);

  await print(await exported("renamed.zip", `--leaf=${renamed}`));
  await expect(page.getByRole("row", { name: "org:clinic" }).first()).toContainText(
    "Party of Bozhou Data Bureau",
  );

  // An ordinary bureau may ask only for its own records, in several parts.
  await open("search?data_set=dataset:births", await ledger.demo("hefei"));
  await page.locator("details.package > summary").click();
  const own = join(ledger.dir, "own.zip");
  await copyFile(await download(page, "Download a package"), own);
  await print(own);
  await expect(row(moved)).toContainText("instead of dataset:deaths");
});
