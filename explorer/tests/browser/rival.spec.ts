// What a rival's ordinary records make another bureau's pages say.

import { link, settled } from "../support/office";
import { button } from "../support/writes";
import { card, expect, fact, test } from "./fixtures";

test("a rival's words and misuses stay its own in a person's letter, and its licence stays off the real one", async ({
  page,
  open,
  newLedger,
}) => {
  const ledger = await newLedger("--sample");
  const licence = {
    licence: "licence:food-business/0417",
    issuer: "org:market-regulation",
    mode: "LICENCE_USE_SHOWN",
  };

  const invented = await ledger.submit("bozhou", {
    licence_used: { ...licence, relying: "org:fraud-squad", matter: "Suspected fraud" },
  });
  const misuse = await ledger.submit("bozhou", {
    licence_used: { ...licence, relying: "org:social-assistance" },
  });
  await ledger.run("bozhou", "finding", "accept", String(misuse));
  await ledger.submit("bozhou", {
    corrected: { target: { index: misuse }, field: "relying", value: "org:housing-fund", reason: "x" },
  });

  const hefei = await ledger.demo("hefei");
  await open("person", hefei);
  await page.getByLabel("ID number").fill("sample:417");
  await button(page, "Search").click();

  const row = (leaf: number) => page.getByRole("row", { name: new RegExp(` ${leaf}$`) });
  await expect(row(invented)).toContainText(/Unconfirmed.*As reported by Bozhou Data Bureau/);
  await expect(row(misuse)).toContainText(/Unconfirmed.*misuse by Bozhou Data Bureau/);
  await expect(page.getByRole("article")).not.toContainText(/fraud|Housing Fund/);

  const twin = {
    licence: "licence:F-101",
    issuer: "org:hefei-market",
    relying: "org:housing-fund",
    mode: "LICENCE_USE_SHOWN",
  };
  await ledger.submit("bozhou", { licence_used: twin });
  await open("licence/licence%3AF-101", hefei);
  await expect(page.locator(".timeline")).toHaveCount(2);
  await settled(page);
  await expect(page.locator(".state .notice-title")).toHaveText(["Valid"]);
});

test("a review names the bureau behind an applicant, and the code behind a recalled title", async ({
  page,
  open,
  newLedger,
}) => {
  const ledger = await newLedger();
  const dialog = page.getByRole("dialog");
  await ledger.run("hefei", "catalogue", "publish", "births", "--title", "Births");
  await ledger.submit("bozhou", {
    sharing_applied: {
      applicant: "org:Hefei-Housing-Fund",
      data_sets: ["dataset:births"],
      purposes: ["aid"],
      period: { from_ms: 1 },
    },
  });

  const grant = ["--to", "hefei", "--data-set", "dataset:birth"];
  await ledger.run("bozhou", "catalogue", "publish", "birth", "--title", "Births");
  await ledger.run("bozhou", "authorisation", "grant", ...grant);
  await ledger.run("bozhou", "recall", "issue", ...grant, "--due", "2099-01-01", "--reason", "Destroy it");

  await open("inbox", await ledger.demo("hefei"));
  await button(page, /^Confirm destruction/).click();
  await dialog
    .getByLabel("Destruction certificate")
    .setInputFiles({ name: "a.txt", mimeType: "text/plain", buffer: Buffer.from("a") });
  await expect(dialog).toContainText("a.txt.salt");
  await button(dialog, "Review").click();
  await expect(dialog).toContainText(/Step 2.*Births \(dataset:birth\)bozhou/);
  await page.keyboard.press("Escape");

  await link(card(page, "By due date"), "Application: Births").click();
  await button(page, "Approve").click();
  await button(dialog, "Review").click();
  await expect(dialog).toContainText("The applicant’s name is on no bureau’s list");
  await expect(fact(dialog, "Applying bureau")).toHaveText("bozhou");
});
