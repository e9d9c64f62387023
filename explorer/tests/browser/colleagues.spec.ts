// A form undoes nothing that a colleague has done, and remembers nothing that its person has given up.

import type { Locator, Page } from "@playwright/test";

import { audit } from "../support/audit";
import { goTo, link } from "../support/office";
import type { DevLedger } from "../support/programs";
import { button, record, review, WORDS } from "../support/writes";
import { test as base, expect, fact } from "./fixtures";

const GRANT = ["--to", "bozhou", "--data-set", "births"];

/** Hefei has published and granted a data set. Its console is open at the grant. */
const test = base.extend<{ ledger: DevLedger }>({
  ledger: async ({ page, origins, newLedger }, use) => {
    const ledger = await newLedger();
    const items = ["--item", "a=甲", "--item", "b=乙"];
    await ledger.run("hefei", "catalogue", "publish", "births", "--title", "Births", ...items);
    await colleague(ledger, "grant", "--purpose", "aid", "--purpose", "care", "--quota", "50");

    const { origin, token } = await ledger.demo("hefei");
    origins.add(origin);
    await page.goto(`${origin}/#token=${token}`);
    await goTo(page, "Grants");
    await link(page, "Births").click();
    await expect(button(page, "Amend")).toBeVisible();
    await use(ledger);
  },
});

/** Changes the grant on the command line, and returns the record's leaf. */
async function colleague(ledger: DevLedger, command: string, ...options: string[]): Promise<string> {
  const { leaf } = await ledger.json<{ leaf: number }>(
    "hefei",
    "authorisation",
    command,
    ...GRANT,
    ...options,
  );
  return String(leaf);
}

async function stateOfGrant(ledger: DevLedger): Promise<string> {
  return (await ledger.json<{ state: string }>("hefei", "authorisation", "show", ...GRANT)).state;
}

function differences(page: Page): Locator {
  return page.getByRole("dialog").locator(".differences td");
}

test("a stale Resume lifts no newer suspension, and shows it", async ({ page, ledger }) => {
  const dialog = page.getByRole("dialog");
  const alert = dialog.getByRole("alert");
  const suspendAgain = async (reason: string): Promise<string> => {
    await colleague(ledger, "resume", "--reason", "Checked");
    return colleague(ledger, "suspend", "--reason", reason);
  };

  await button(page, "Suspend").click();
  await review(page, "A check.");
  await record(page);
  await expect(button(page, "Resume")).toBeVisible();

  await test.step("before the review", async () => {
    const leaf = await suspendAgain("LEAK: do not resume");
    await button(page, "Resume").click();
    await review(page, "All is well.");

    await expect(alert).toContainText(
      /has changed since it was shown.*came first, at \d{4}-.*Nothing was recorded/,
    );
    await expect(fact(alert, "Kind").first()).toHaveText("Authorisation suspended");
    await expect(fact(alert, "Reasons")).toHaveText("LEAK: do not resume");
    await expect(link(alert, leaf)).toHaveAttribute("href", `#/record/${leaf}`);
    await audit(page, "dialog .other-change");
    await button(dialog, "Reload the page").click();
  });

  await test.step("after the review, in Chinese", async () => {
    await button(page, "中文").click();
    await button(page, "恢复").click();
    await button(dialog, WORDS.zh.review).click();
    await expect(button(dialog, WORDS.zh.confirm)).toBeVisible();

    const leaf = await suspendAgain("再次泄露");
    await button(dialog, WORDS.zh.confirm).click();
    await expect(alert).toContainText(new RegExp(`记录 ${leaf} 已于.*再次泄露.*未写入任何记录`));
  });

  expect(await stateOfGrant(ledger)).toBe("suspended");
});

test("a review whose response was lost answers no new write", async ({ page, ledger }) => {
  const dialog = page.getByRole("dialog");
  await page.route(
    "**/api/confirm",
    async (route) => {
      await route.fetch();
      await route.abort();
    },
    { times: 1 },
  );

  await button(page, "Suspend").click();
  await review(page, "The first time.");
  await button(dialog, "Confirm and record").click();
  await expect(dialog.getByRole("alert")).toContainText("not known whether this was recorded");
  await button(dialog, "Close").click();
  await expect(page.getByText("It is not known whether “Suspend the grant” was recorded")).toBeVisible();

  await button(page, "Resume").click();
  await audit(page, "dialog form");
  await review(page, "Checked.");
  await record(page);

  await button(page, "Suspend").click();
  await expect(dialog.getByLabel("Reasons")).toHaveValue("");
  await review(page, "The second time.");
  await record(page);
  expect(await stateOfGrant(ledger)).toBe("suspended");

  await button(page, "Find out").click();
  await button(dialog, "Confirm again").click();
  await expect(dialog).toContainText(WORDS.en.done);

  const suspensions = await ledger.json<{ leaf: number }[]>(
    "hefei",
    "record",
    "list",
    "--kind",
    "authorisation_suspended",
  );
  expect(suspensions).toHaveLength(2);
  await expect(dialog.getByRole("status").getByRole("link")).toHaveText(String(suspensions[0].leaf));
  await button(dialog, "Close").click();
  await expect(button(page, "Find out")).toHaveCount(0);
});

test("an amendment keeps a colleague's changes, and its review shows what it changes", async ({
  page,
  ledger,
}) => {
  const dialog = page.getByRole("dialog");
  const alert = dialog.getByRole("alert");

  await test.step("Cancel forgets the edits", async () => {
    await button(page, "Amend").click();
    await dialog.getByLabel("may pass the data on").check();
    await button(dialog, "Cancel").click();

    await button(page, "Amend").click();
    await expect(dialog.getByLabel("may pass the data on")).not.toBeChecked();
    await expect(dialog).not.toContainText("what you typed earlier");
  });

  await test.step("a kept list brings back no purpose, and a value that was typed again is no edit", async () => {
    await dialog.getByLabel("Purposes").fill("aid\ncare\nschool");
    for (const quota of ["5", "50"]) await dialog.getByLabel("Quota").fill(quota);
    await colleague(ledger, "amend", "--purpose", "aid", "--quota", "40");
    await review(page, "For schools too.");
    await button(alert, "Reload the page").click();
    await expect(fact(page, "Purposes")).toHaveText(["aid"]);

    await button(page, "Amend").click();
    await expect(dialog).toContainText("what you typed earlier");
    await button(dialog, "Review").click();
    await expect(differences(page)).toHaveText(["Purposes", "aid", "aid, school"]);
    await audit(page, "dialog .differences");
    await record(page);
    await expect(fact(page, "Purposes")).toHaveText("aid, school");
  });

  await test.step("a scheduled amendment overwrites no newer one", async () => {
    await button(page, "Amend").click();
    await dialog.getByLabel("Applies from").fill("2098-01-01");
    await dialog.getByLabel("Last day").fill("2098-12-31");
    await review(page, "It ends.");
    await expect(differences(page)).toHaveText(["Period", /^(?!.*2098)/, /to 2098-12-31/]);

    await colleague(ledger, "amend", "--quota", "5");
    await button(dialog, "Confirm and record").click();
    await expect(alert).toContainText(/has changed since it was shown.*5 rows in all.*Nothing was recorded/);
  });
});

test("an update keeps a colleague's item, and can remove an item or its name", async ({ page, ledger }) => {
  const dialog = page.getByRole("dialog");
  await goTo(page, "Catalogue");
  await link(page, "Births").click();

  await button(page, "Update the entry").click();
  await dialog.getByLabel("Items").fill("a\nc=丙");
  await ledger.run("hefei", "catalogue", "update", "births", "--item", "d=丁");
  await button(dialog, "Review").click();
  await expect(dialog.getByRole("alert")).toContainText(/has changed since it was shown.*丁 \(d\)/);
  await button(dialog, "Reload the page").click();
  await expect(fact(page, "Items").first()).toContainText("丁 (d)");

  await button(page, "Update the entry").click();
  await button(dialog, "Review").click();
  await expect(differences(page)).toHaveText(
    [
      ["Items: a", "甲 (a)", "a"],
      ["Items: b", "乙 (b)", "none"],
      ["Items: c", "none", "丙 (c)"],
    ].flat(),
    { ignoreCase: true },
  );
  await record(page);
  await expect(fact(page, "Items").first()).toHaveText("a, 丙 (c), 丁 (d)");
});
