// Starts programs that cannot choose a free port themselves.

import { randomInt } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:net";

import { expect } from "@playwright/test";

import type { Running } from "./programs";

const ATTEMPTS = 5;

export interface Server extends Running {
  readonly origin: string;
}

/** It is below the range from which the system assigns ports to other tests. */
async function freePort(): Promise<number> {
  const port = randomInt(10_000, 20_000);
  const probe = createServer().listen(port, "127.0.0.1");
  const isFree = await once(probe, "listening").then(Boolean, () => false);
  if (!isFree) return freePort();
  await once(probe.close(), "close");
  return port;
}

/** Waits until `path` responds. If the program exits first, as when its port was taken, it gets another. */
export async function serve(path: string, launch: (port: number) => Promise<Running>): Promise<Server> {
  for (let attempt = 1; ; attempt++) {
    const port = await freePort();
    const [running, origin] = [await launch(port), `http://127.0.0.1:${port}`];
    const responds = (): Promise<boolean> =>
      fetch(origin + path).then(
        ({ ok }) => ok,
        () => false,
      );
    await expect.poll(async () => running.hasExited() || (await responds())).toBe(true);
    if (!running.hasExited()) return { ...running, origin };
    if (attempt === ATTEMPTS) throw new Error(`the server exited:\n${running.output()}`);
  }
}
