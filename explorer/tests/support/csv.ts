import { expect } from "@playwright/test";

const CELL = /(?:"((?:[^"]|"")*)"|([^",\r\n]*))(,|\r\n)/gy;

/** The rows of a CSV file, by their headings. It must have a byte order mark, and rows of one length. */
export function parseCsv(text: string): Record<string, string>[] {
  expect(text[0]).toBe("\ufeff");
  const [lines, cells] = [[[]] as string[][], [...text.slice(1).matchAll(CELL)]];
  for (const [, quoted, plain, end] of cells) {
    lines[lines.length - 1].push(quoted?.replaceAll('""', '"') ?? plain);
    if (end !== ",") lines.push([]);
  }
  expect(cells.reduce((length, [cell]) => length + cell.length, 1)).toBe(text.length);
  const [headings, ...rows] = lines.slice(0, -1);
  expect(rows.filter((row) => row.length !== headings.length)).toEqual([]);
  return rows.map((row) => Object.fromEntries(row.map((cell, column) => [headings[column], cell])));
}
