// Deadlines and last days as time passes. The explorers' clocks are moved, and the ledger's is not.

import { appoint, link, settled } from "../support/office";
import { button, claim, claimsAgainst } from "../support/writes";
import { card, expect, test } from "./fixtures";

const DAY_MS = 86_400_000;

function dayIn(days: number): string {
  return new Date(Date.now() + days * DAY_MS).toJSON().slice(0, 10);
}

test("a supervisor sees replies become overdue, and a grantee its last day draw near", async ({
  page,
  open,
  newLedger,
}) => {
  const ledger = await newLedger();
  const run = (bureau: string, line: string) => ledger.json<{ leaf: number }>(bureau, ...line.split(" "));
  await appoint(ledger, 3, ["hefei", "bozhou"]);

  await run("hefei", "catalogue publish roads --title Roads");
  await run("hefei", `authorisation grant --to bozhou --data-set roads --until ${dayIn(40)}`);
  await run("bozhou", "access record --data-set roads --exchange first");
  await run("hefei", "access record --data-set roads --exchange first --consumer bozhou");
  await run("hefei", `recall issue --to bozhou --due ${dayIn(10)} --reason Ended`);
  await run("bozhou", "application submit --data-set roads --purpose care");
  await run("bozhou", "objection raise --data-set roads --ground Gaps");

  await claim(ledger, ["bozhou"]);
  const [{ leaf }] = await claimsAgainst(ledger, "bozhou");
  const answerBy = dayIn(10);
  await run(
    "wuhu",
    `case open ${leaf} --against bozhou --type outside-grant --answer-by ${answerBy} --ground Why`,
  );

  // No command opens a case whose deadline has passed.
  const opened = await ledger.json<{ record: { case_opened: { ground: string } } }[]>(
    "wuhu",
    "record",
    "list",
    "--kind",
    "case_opened",
  );
  const past = opened[0].record.case_opened.ground.replace(answerBy, "2020-01-01");
  const missed = await ledger.submit("wuhu", { case_opened: { leaves: [leaf], ground: past } });
  await run("bozhou", `finding deny ${missed} --text No`);

  const late = card(page, "Who is late");
  const counts = (bureau: string) =>
    late.getByRole("row", { name: new RegExp(`^${bureau}`, "i") }).locator(".number");
  const atRisk = card(page, "Grants to us that are or will soon be unusable");

  const today = await ledger.explore("wuhu");
  await open(`case/${missed}`, today);
  await expect(page.locator(".cases .actions .status")).toHaveText("Answered late");

  await open("inbox", today);
  await expect(counts("hefei")).toHaveText(["2", "0", "0", "0"]);
  await expect(counts("bozhou")).toHaveText(["2", "0", "1", "0"]);
  await expect(link(card(page, "By due date"), /^Case to decide, answered late/)).toBeVisible();

  await open("inbox", await ledger.explore("bozhou"));
  await expect(card(page, "New and changed grants to us")).toBeVisible();
  await expect(atRisk.or(late)).toHaveCount(0);

  await page.clock.setSystemTime(Date.now() + 20 * DAY_MS);
  const wuhu = await ledger.exploreLater("wuhu", 20);

  await open("inbox", wuhu);
  const unanswered = card(page, "By due date").getByRole("row", { name: "Case to decide, unanswered" });
  await expect(unanswered).toContainText(`${answerBy}Overdue`);
  await expect(counts("hefei")).toHaveText(["0", "2", "0", "0"]);
  await expect(counts("bozhou")).toHaveText(["0", "2", "1", "0"]);

  await button(late, /^2 Overdue: bozhou/i).click();
  await expect(late.locator("td b")).toHaveText([/^(Case|Recall)/, /^(Case|Recall)/]);

  await open("inbox?bureau=1", wuhu);
  const owed = page.getByRole("region", { name: /^What waits for hefei/i }).locator("tbody tr");
  await expect(owed).toHaveText([/Overdue.*Application/, /Overdue.*Objection/]);

  await open("report", wuhu);
  await expect(counts("hefei")).toHaveText(["0", "2", "0", "0"]);
  await open("report?month=2020-01", wuhu);
  await expect(late).toContainText("No reply is owed");

  const bozhou = await ledger.exploreLater("bozhou", 20);
  await open("", bozhou);
  await expect(card(page, "What waits for us")).toContainText("1 grant to us, unusable now or soon");
  await open("inbox", bozhou);
  await expect(atRisk).toContainText("Last day is near");
});

test("a rival's recall of an unused grant and its misaddressed objection never become overdue", async ({
  page,
  open,
  newLedger,
}) => {
  const ledger = await newLedger();
  const run = (line: string) => ledger.run("bozhou", ...line.split(" "));
  await appoint(ledger, 3, ["hefei", "bozhou"]);

  await run("catalogue publish ports --title Ports");
  await run("authorisation grant --to hefei --data-set ports");
  await run(`recall issue --to hefei --due ${dayIn(2)} --reason Ended`);
  await ledger.submit("bozhou", {
    objection_raised: { provider: "bureau:hefei", data_set: "dataset:ports" },
  });

  await page.clock.setSystemTime(Date.now() + 20 * DAY_MS);
  const wuhu = await ledger.exploreLater("wuhu", 20);

  for (const route of ["inbox", "report"]) {
    await open(route, wuhu);
    await settled(page);

    const counts = card(page, "Who is late")
      .getByRole("row", { name: /^hefei/i })
      .locator(".number");
    await expect(counts).toHaveText(["2", "0", "0", "0"]);
  }
});
