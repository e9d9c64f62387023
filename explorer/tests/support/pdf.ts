// What a page prints. It needs poppler's `pdftotext`.

import { execFileSync } from "node:child_process";

import { test } from "@playwright/test";
import type { Page } from "@playwright/test";

/** The text of each sheet, without white space. The PDF file stays in the test's output directory. */
export async function printedSheets(page: Page, name: string): Promise<string[]> {
  const path = test.info().outputPath(`${name}.pdf`);
  await page.pdf({ path, preferCSSPageSize: true });

  const sheets = execFileSync("pdftotext", ["-raw", path, "-"], { encoding: "utf8" })
    .split("\f")
    .slice(0, -1);
  return sheets.map(withoutSpaces);
}

/** Lines break differently with each font, and a font may have one glyph for two forms of a character. */
export function withoutSpaces(text: string): string {
  return text.normalize("NFKC").replace(/\s/g, "");
}
