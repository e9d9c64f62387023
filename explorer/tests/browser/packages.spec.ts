// An exported package, in `muniment verify` and in the offline verifier.

import { createHash } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";

import { audit } from "../support/audit";
import { GrownLedger } from "../support/grown-ledger";
import { filesIn, relisted, storedDir, unzipped, VERIFIER, without, zipped } from "../support/packages";
import type { Files } from "../support/packages";
import { muniment } from "../support/programs";
import type { DevLedger } from "../support/programs";
import { changeAfter } from "../support/proxy";
import { card, choose, expect, fact, listed, printedPages, test, upload } from "./fixtures";

const NAME = "合肥市数据资源局 <img src=x onerror=alert(1)>";
const HEADLINES: Record<number, string> = {
  2: "The evidence cannot be read",
  3: "Verification failed",
  5: "The evidence cannot be judged",
};

/** Exports two accesses, 2 and 3, with the correction 4 and the name of their submitter. */
async function exportCase(ledger: DevLedger): Promise<string> {
  for (const context of ["hefei-admin", "bozhou-admin"])
    await ledger.submit(context, { bureau_updated: { number: 1, name: NAME, region: "gbt2260:340100" } });
  const access = { side: "SIDE_PROVIDER", provider: "bureau:hefei", consumer: "bureau:bozhou", rows: 40 };
  for (const exchange of ["first", "second"])
    await ledger.submit("hefei", { access_executed: { ...access, exchange, data_set: "dataset:a" } });
  await ledger.submit("hefei", {
    corrected: { target: { index: 2 }, field: "rows", value: "4", reason: "typo" },
  });
  const path = join(ledger.dir, "case.zip");
  await ledger.run(
    "hefei",
    "evidence",
    "export",
    path,
    "--provider",
    "bureau:hefei",
    "--kind",
    "access_executed",
  );
  return path;
}

/** Each change of a record, with the file that is to be named. */
function forgeries(files: Files): [Files, string][] {
  const [path, added] = ["receipts/3.txt", "receipts/9.txt"];
  const changed = Buffer.from(files[path]);
  changeAfter(/\nextra .{40}/)(changed);
  const cases: [Files, string][] = [
    [{ ...files, [path]: changed }, path],
    [without(files, path), path],
    [{ ...files, [added]: files[path] }, added],
  ];
  return [...cases, ...cases.map(([forged, file]): [Files, string] => [relisted(forged), file])];
}

test("a package gets a certificate in both languages, and fails as in `muniment verify`", async ({
  page,
  newLedger,
}) => {
  const ledger = await newLedger();
  const path = await exportCase(ledger);
  const files = await unzipped(await readFile(path));
  const id: string = JSON.parse(await readFile(ledger.trustFile, "utf8")).ledger_id;
  const [evidence, idField] = [page.locator("input[type=file]").first(), page.getByRole("textbox")];
  const [certificate, alert] = [page.getByRole("article"), page.getByRole("alert")];

  await page.goto(VERIFIER);
  await evidence.setInputFiles(path);
  await expect(card(page, "Ledger ID")).toContainText("muniment trust show");
  await expect(idField).toBeEmpty();
  await idField.fill(id.slice(1));
  await expect(card(page, "Ledger ID")).toContainText("63 of 64 characters");
  await idField.fill("0".repeat(64));
  await expect(alert).toContainText(HEADLINES[5]);
  await audit(page, "[role=alert]");
  expect(await page.content()).not.toContain(id.slice(0, 12));

  await idField.fill(id.toUpperCase().replace(/.{16}/g, "$& \n"));
  await expect(certificate).toContainText("The package is verified · 3 records");
  await expect(certificate).toContainText("2 matching records, with the corrections in this package.");
  await expect(certificate).toContainText(
    "A quorum signed the matches by first values, without corrections: 2 records.",
  );
  await expect(fact(certificate, "Ledger ID")).toHaveText(id);
  await expect(fact(certificate, "Submitted by")).toHaveText(NAME);
  await expect(card(page, "Names and their codes").getByRole("row", { name: NAME })).toContainText("hefei");
  const [tag] = Buffer.from(files.MANIFEST).toString().split(" ");
  const digest = `${tag} ${createHash(tag).update(files.MANIFEST).digest("hex")}`;
  await expect(fact(certificate, "Digest of MANIFEST")).toHaveText(digest);
  await expect(listed(page.locator(".annex"))).toHaveText(["2", "3", "4"]);
  await expect(card(page, "Details")).toContainText("Rows: 4 instead of 40 (record 4)");
  await audit(page, ".certificate");
  expect(await printedPages(page)).toBe(2);

  for (const [at, [forged, file]] of forgeries(files).entries()) {
    const name = `forged-${at}.zip`;
    await writeFile(join(ledger.dir, name), await zipped(forged));
    const { code, stdout } = await muniment("verify", join(ledger.dir, name), "--ledger-id", id).catch(
      (error) => error,
    );
    expect(stdout).toContain(file);
    await evidence.setInputFiles(join(ledger.dir, name));
    await expect(alert).toContainText(`The package is ${name}. No certificate is issued.`);
    await expect(alert).toContainText(HEADLINES[code]);
    await expect(alert).toContainText(`File in the package: ${file}`);
    await expect(certificate).toHaveCount(0);
  }

  await page.getByRole("button", { name: "中文" }).click();
  await page.setViewportSize({ width: 360, height: 800 });
  await expect(alert).toContainText("验证未通过证据包内的文件：receipts/9.txt该凭证对应的记录与文件名不符。");
  await choose(page, path, ledger.trustFile);
  await expect(certificate).toContainText("证据包验证通过 · 3 条记录");
  await expect(fact(certificate, "账本标识的来源")).toHaveText("核验人选择的信任文件");
  await expect(idField).toBeEmpty();
  await audit(page, ".certificate");
  expect(await printedPages(page)).toBe(2);
});

test("the printout has titles in its sentences, and each code once", async ({ page, sample: { ledger } }) => {
  const path = join(ledger.dir, "titles.zip");
  await ledger.run(
    "auditor",
    "evidence",
    "export",
    path,
    "--provider",
    "org:medical-insurance",
    "--flag",
    "A01",
  );
  await page.goto(VERIFIER);
  await choose(page, path, ledger.trustFile);
  await expect(fact(page.getByRole("article"), "Provider")).toContainText("Hefei Medical Insurance Centre");

  await expect(page.locator(".steps")).toBeHidden();
  await page.locator("details:has(.steps) > summary").click();
  await expect(page.locator(".steps")).toContainText("Completeness");

  await page.emulateMedia({ media: "print" });
  const [entry] = await ledger.json<{ record: { catalogue_published: { title: string } } }[]>(
    "auditor",
    "query",
    "--kind=catalogue_published",
    "--data-set=dataset:insurance-claims",
  );
  const { title } = entry.record.catalogue_published;
  await expect(page.locator(".annex")).toContainText(
    `Bozhou Social Assistance Office accessed ${title} of Hefei Medical Insurance Centre`,
  );
  const printed = await page.locator("main").innerText();
  for (const code of ["org:social-assistance", "dataset:insurance-claims"])
    expect(printed.split(code), code).toHaveLength(2);
});

test("a title that could pass for another keeps its code, and a rival gives none to another's data", async ({
  page,
  newLedger,
}) => {
  const ledger = await newLedger();
  const words = [
    { code: "org:clinic", label: "City Clinic" },
    { code: "org:other", label: "city\u00a0clinic" },
  ];
  for (const context of ["hefei-admin", "bozhou-admin"])
    await ledger.submit(context, { vocabulary_adopted: { name: "parties/2", version: 1, words } });

  const publish = (bureau: string, data_set: string, title: string): Promise<number> => {
    const entry = { data_set, title, provider: `bureau:${bureau}`, share_class: "SHARE_CLASS_CONDITIONAL" };
    return ledger.submit(bureau, { catalogue_published: { ...entry, version: 1 } });
  };
  await publish("hefei", "dataset:births", "Births <img src=x>");
  await publish("wuhu", "dataset:copy", "B\u0456rths <img src=x>");
  await publish("wuhu", "dataset:taken", "Public holidays");

  for (const [bureau, consumer, data_set] of [
    ["hefei", "org:clinic", "dataset:births"],
    ["wuhu", "org:other", "dataset:copy"],
    ["hefei", "org:clinic", "dataset:taken"],
  ]) {
    const access = { side: "SIDE_PROVIDER", provider: `bureau:${bureau}`, exchange: data_set };
    await ledger.submit(bureau, { access_executed: { ...access, consumer, data_set } });
  }
  const path = join(ledger.dir, "rival.zip");
  await ledger.run("bozhou", "evidence", "export", path, "--consumer=org:clinic", "--consumer=org:other");

  await page.goto(VERIFIER);
  await choose(page, path, ledger.trustFile);
  await expect(page.locator(".annex .sentence")).toContainText([
    "City Clinic (org:clinic) accessed Births <img src=x> (dataset:births) of bureau:hefei",
    "(org:other) accessed B\u0456rths <img src=x> (dataset:copy) of bureau:wuhu",
    "accessed dataset:taken of bureau:hefei",
  ]);
  await expect(page.locator("main")).not.toContainText("Public holidays");
});

test("the page says what it undid and did not check, and how to zip a folder", async ({ page }) => {
  const [files, trustFile] = [
    filesIn(join(storedDir("sm3"), "package")),
    join(storedDir("sm3"), "trust.json"),
  ];
  const answer = Buffer.from(String(files.answer).replaceAll("\n", "\r\n"));
  const copied = await zipped({ ...files, answer, "<b>\u202e.docx": answer, "MANIFEST.p7s": answer });
  await page.goto(VERIFIER);
  await page
    .locator("input[type=file]")
    .first()
    .setInputFiles(upload("MANIFEST", Buffer.from(files.MANIFEST)));
  await expect(page.getByRole("alert")).toContainText(
    "only one file of a package. Compress the package’s whole folder",
  );

  const session = await page.context().newCDPSession(page);
  const { x, y } = (await card(page, "Evidence").boundingBox()) ?? { x: 0, y: 0 };
  const data = { items: [], files: [join(storedDir("sm3"), "package")], dragOperationsMask: 1 };
  for (const type of ["dragEnter", "dragOver", "drop"] as const)
    await session.send("Input.dispatchDragEvent", { type, x: x + 20, y: y + 20, data });
  await expect(page.getByRole("alert")).toContainText("package is a folder. Compress");

  await choose(page, upload("case.zip", copied), trustFile);
  const limits = card(page, "What was not checked");
  await expect(limits).toContainText("This page does not read tokens, so they could be forged.");
  await expect(limits).toContainText("Not verified: MANIFEST.p7s.");
  await expect(limits).toContainText("Not read and not verified: <b>\ufffd.docx.");
  await expect(page.getByRole("article")).toContainText("Copying changed the line ends of 1 file");
  await page.getByRole("button", { name: "中文" }).click();
  await expect(page.getByRole("article")).toContainText("有 1 个文件在复制时被改变了换行符");
});

test("a package of 32 members needs `roster-all`, and one of 33 a newer page", async ({ page }) => {
  const ledger = new GrownLedger([16, 32, 33]);
  const files = relisted({
    MANIFEST: Buffer.from("SHA256"),
    roster: ledger.roster(0),
    answer: ledger.answer(1),
    "receipts/0.txt": ledger.receipt(1, { hasHandovers: false }),
  });
  const check = async (chosen: Files): Promise<void> => {
    const trust = upload("trust.json", Buffer.from(ledger.trustFile(0)));
    await choose(page, upload("case.zip", await zipped(chosen)), trust);
  };
  await page.goto(VERIFIER);

  await check({ ...files, "roster-all": ledger.roster(1) });
  await expect(fact(page, "Cosigned by")).toContainText("bureau-32");
  await expect(page.getByRole("article")).not.toContainText("roster-all");

  await check({ ...files, "roster-all": ledger.roster(2) });
  await expect(page.getByRole("alert")).toContainText("longer than this page can read");

  await check(files);
  await expect(page.getByRole("alert")).toContainText(HEADLINES[5]);
  await expect(page.getByRole("alert")).toContainText("The file “roster-all” is missing.");

  await page.getByRole("button", { name: "中文" }).click();
  await expect(page.getByRole("alert")).toContainText("缺少文件“roster-all”");
});
