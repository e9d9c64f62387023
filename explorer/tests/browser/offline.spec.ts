// Downloaded evidence, in `muniment verify` and in the offline verifier.

import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";

import { muniment } from "../support/programs";
import { changeAfter } from "../support/proxy";
import { RECEIPTS } from "../verifier/support";
import {
  card,
  choose,
  download,
  expect,
  fact,
  listed,
  numbers,
  printedPages,
  test,
  upload,
} from "./fixtures";

const CERTIFICATE = { name: "Certificate of verification" };

/** What mail and editors do: a byte order mark, CRLF, and spaces at the ends of lines. */
function mailed(text: string): string {
  return `\ufeff${text.replaceAll("\n", " \r\n")}\r\n`;
}

const EVIDENCE = [
  {
    kind: "receipt",
    route: "record/7",
    button: "Download the receipt",
    verdict: "The receipt is valid",
    marker: /\nindex 7\n/,
  },
  {
    kind: "answer",
    route: "search?flag=L01",
    button: "Download the evidence file",
    verdict: "Proven complete",
    marker: /\npage .{20}/,
  },
];

for (const { kind, route, button, verdict, marker } of EVIDENCE) {
  test(`a downloaded ${kind} gets a one-page certificate, unless a byte is changed`, async ({
    page,
    open,
    sample,
  }) => {
    const { trustFile } = sample.ledger;
    await open(route);
    await page.getByText("What is verified, and by whom").click();
    const ledgerId = await fact(page, "Ledger ID").innerText();
    const path = await download(page, button);
    const bytes = await readFile(path);
    await expect(muniment("verify", path, "--trust", trustFile)).resolves.toContain(
      "dev.anhui.example/ledger/",
    );

    await page.goto(sample.offline);
    await choose(page, path, trustFile);
    const certificate = page.getByRole("article", CERTIFICATE);
    await expect(certificate).toContainText(verdict);
    await expect(fact(certificate, "Ledger ID")).toHaveText(ledgerId);
    await expect(fact(certificate, "SHA-256 of the file")).toHaveText(
      createHash("sha256").update(bytes).digest("hex"),
    );
    expect(await printedPages(page)).toBe(1);

    const steps = page.locator(".steps");
    await expect(steps).toBeHidden();
    await page.locator("details:has(.steps) > summary").click();
    await expect(steps).toBeVisible();

    await choose(
      page,
      upload("mailed.txt", mailed(String(bytes))),
      upload("trust.txt", mailed(await readFile(trustFile, "utf8"))),
    );
    await expect(fact(certificate, "File")).toHaveText("mailed.txt");

    changeAfter(marker)(bytes);
    await choose(page, upload("changed.txt", bytes), trustFile);
    await expect(page.getByRole("alert")).toContainText("Verification failed");
    await expect(page.getByRole("alert")).toContainText("The file is changed.txt. No certificate is issued.");
    await expect(steps.locator(".failed")).toBeVisible();
    await expect(certificate).toHaveCount(0);
  });
}

test("an answer's certificate counts and explains all flags, and says what its printout leaves out", async ({
  page,
  sample: { ledger, offline },
}) => {
  const saved = join(ledger.dir, "many.answer");
  const kinds = ["licence_used", "licence_issued", "licence_revoked"].flatMap((kind) => ["--kind", kind]);
  const mixed = await ledger.query(...kinds, "--save", saved);
  const flagged = mixed.filter(({ flags }) => flags.length > 0);
  await page.goto(offline);
  await choose(page, saved, ledger.trustFile);
  const certificate = page.getByRole("article");
  await expect(certificate).toContainText(`Flagged: ${flagged.length} of ${mixed.length} records.`);
  const revoked = flagged.filter(({ flags }) => flags.includes("L01")).length;
  await expect(certificate).toContainText(
    `L01 The licence was suspended, revoked or outside its validity · ${revoked}`,
  );
  await expect(certificate).toContainText("A missing L01 does not prove a licence genuine");
  await expect(certificate).not.toContainText("as of");
  await expect(certificate).toContainText(`The printout lists every record: ${mixed.length}.`);
  await expect(listed(page.locator(".annex"))).toHaveText(numbers(mixed).sort((one, other) => +one - +other));
  expect(await printedPages(page)).toBeGreaterThan(1);

  await page.getByLabel("Print the records on further pages").uncheck();
  await expect(certificate).toContainText("of which 0 flagged");
  const printed = await listed(certificate).allTextContents();
  expect(printed).toEqual(expect.arrayContaining(numbers(flagged)));
  await expect(certificate).toContainText(`lists only ${printed.length} of ${mixed.length} records`);
  expect(await printedPages(page)).toBe(1);

  const all = await ledger.query("--flagged", "--save", join(ledger.dir, "flagged.answer"));
  await choose(page, join(ledger.dir, "flagged.answer"), ledger.trustFile);
  await expect(certificate).toContainText(`Flagged: ${all.length} of ${all.length} records.`);
  await page.getByLabel("Print the records on further pages").uncheck();
  await expect(certificate).toContainText(/It leaves out (\d+), of which \1 flagged/);
  expect(await printedPages(page)).toBe(1);
});

test("evidence can be pasted and dropped, and a change clears the result", async ({ page, sample }) => {
  const receipt = await sample.ledger.run("auditor", "receipt", "get", String(sample.misuse));
  await page.goto(sample.offline);
  const evidence = card(page, "Evidence");
  await evidence.getByText("Paste the text instead").click();
  await evidence.getByRole("textbox").fill(receipt);
  const dataTransfer = await page.evaluateHandle(
    (text) => {
      const transfer = new DataTransfer();
      transfer.items.add(new File([text], "trust.json"));
      return transfer;
    },
    await readFile(sample.ledger.trustFile, "utf8"),
  );
  await card(page, "Trust file").dispatchEvent("drop", { dataTransfer });
  await expect(page.getByRole("article", CERTIFICATE)).toContainText(
    "A03 The authorisation was not in force",
  );
  await evidence.getByRole("textbox").clear();
  await expect(page.getByRole("article", CERTIFICATE)).toHaveCount(0);
});

test("a wrong file is named, with its remedy", async ({ page, sample }) => {
  const { trustFile } = sample.ledger;
  const text = await sample.ledger.run("auditor", "receipt", "get", "7");
  const receipt = upload("a.receipt", text);
  const cases = [
    [trustFile, trustFile, "trust.json looks like a trust file"],
    [receipt, receipt, "a.receipt is evidence, not a trust file"],
    [receipt, upload("b.json", "{}"), "b.json is not a valid trust file"],
    [upload("c.txt", ""), trustFile, "c.txt is empty"],
    [upload("d.txt", Buffer.from(`\ufeff${text}`, "utf16le")), trustFile, "d.txt was saved as UTF-16"],
    [upload("e.txt", text.padEnd(4 * 2 ** 20 + 1)), trustFile, "e.txt is larger than 4 MiB"],
    [upload("f.txt", "Dear colleague,\n"), trustFile, "The file is f.txt"],
  ] as const;
  await page.goto(sample.offline);
  for (const [evidence, trust, message] of cases) {
    await choose(page, evidence, trust);
    await expect(page.getByRole("alert")).toContainText(message);
  }
});

test("withheld records, the ledger's own and those after a handover get certificates", async ({
  page,
  sample,
}) => {
  const { trust, verified } = RECEIPTS.sha256;
  const expected = {
    "the same, body withheld": "The content is withheld",
    "record of the ledger": "The ledger wrote this record itself",
    "record after a handover": "keys of former members",
  };
  await page.goto(sample.offline);
  for (const [name, text] of Object.entries(expected)) {
    const receipt = verified.find((vector) => vector.name === name)?.text ?? "";
    await choose(page, upload(name, receipt), upload("trust.json", JSON.stringify(trust)));
    await expect(page.getByRole("article", CERTIFICATE)).toContainText(text);
  }
});
