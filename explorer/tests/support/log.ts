import { createWriteStream } from "node:fs";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";

import type { DevLedger } from "./programs";

const MONTH_MS = 30 * 86_400_000;

/** Lines of an nginx log, spread over the last month. */
function* lines(count: number): Generator<string> {
  const startMs = Date.now() - MONTH_MS;
  for (let row = 0; row < count; row++) {
    const time = new Date(startMs + (row / count) * MONTH_MS).toUTCString();
    const [, day, month, year, clock] = time.split(" ");
    const request = `GET /service-${row % 20}/ HTTP/1.1`;
    yield `192.0.2.${row % 200} - - [${day}/${month}/${year}:${clock} +0000] "${request}" 200 ${row + 1}\n`;
  }
}

/** Appends `count` accesses through `muniment record import`. */
export async function importAccesses(ledger: DevLedger, count: number): Promise<void> {
  const log = join(ledger.dir, "access.log");
  await pipeline(lines(count), createWriteStream(log));
  await ledger.run("hefei", "record", "import", log, "--mapping", "nginx", "--terminal", "web-1");
}
