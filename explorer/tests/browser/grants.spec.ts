// A grant's pages and the access review show whether it is usable, and how much it was used.

import { localMonth } from "../support/office";
import { button } from "../support/writes";
import { card, downloadCsv, expect, fact, test } from "./fixtures";

const DAY_MS = 86_400_000;

test("unusable grants look unusable everywhere, and the review hides no use", async ({
  page,
  open,
  newLedger,
}) => {
  const ledger = await newLedger();
  const run = async (line: string) => (await ledger.json<{ leaf: number }>("hefei", ...line.split(" "))).leaf;
  const grant = async (code: string, options: string) => {
    await run(`catalogue publish ${code} --title ${code} --item dob=出生日期 --item place=出生地点`);
    return run(`authorisation grant --to bozhou --data-set ${code} --item dob ${options}`);
  };
  const use = (code: string, options: string) =>
    run(
      `access record --data-set ${code} --consumer bozhou --item dob --exchange ${code} --as-typed ${options}`,
    );

  const plain = await grant("births", "--from 2020-01-01");
  await use("births", `--rows 700 --at ${Date.now() - 120 * DAY_MS}`);
  const spent = await grant("roads", "--quota 10");
  await use("roads", "--rows 10");
  await grant("ports", "--quota 5");
  await run("catalogue withdraw ports");
  const revoked = await grant("beds", "--quota 5");
  await run(`authorisation amend ${revoked} --quota 6 --at ${localMonth(2)}-01`);
  await run(`authorisation revoke ${revoked}`);

  const hefei = await ledger.demo("hefei");
  await open("held-grants", await ledger.explore("bozhou"));
  await expect(card(page, "Grants").locator("tbody tr")).toContainText([
    "Unusable: not shared",
    "Unusable: quota spent",
    "In force",
  ]);

  await open(`authorisation/${spent}`, hefei);
  await expect(page.locator(".state.bad")).toContainText("10 of its 10 rows are used");
  await expect(fact(page, "Rows used / Provider")).toHaveText("10 of 10");

  await open(`authorisation/${revoked}`, hefei);
  await expect(page.locator(".state")).toContainText("Revoked");
  await expect(page.getByText("The terms after the scheduled amendment")).toHaveCount(0);

  await open("data-set/dataset:ports", hefei);
  await expect(card(page, "Grants")).toContainText("Unusable: not shared");
  await open("data-set/dataset:births", hefei);
  await expect(button(page, "Withdraw it")).toBeVisible();
  await expect(button(page, "Apply for it")).toHaveCount(0);

  const today = new Date().toLocaleDateString("sv", { timeZone: "Asia/Shanghai" });
  await open(`review?at=${today}`, hefei);
  const row = page.getByRole("row", { name: new RegExp(`Grant ${plain}\\b`) });
  await expect(fact(row, "Provider")).toHaveText(["700 (as first reported)", "none in 90 days"]);
  await expect(fact(row, "Items")).toHaveText("出生日期");

  const { rows } = await downloadCsv(page, "Download this list as CSV");
  const states = ["In force", "Unusable: quota spent", "Unusable: not shared", "Revoked"];
  expect(rows.map(({ State }) => State)).toEqual(states);

  await page.getByLabel("Days to search for uses").selectOption("366");
  await button(page, "Review").click();
  await expect(fact(row, "Provider")).toHaveText(["700 (as first reported)", /^\d{4}-\d\d-\d\d$/]);
});
