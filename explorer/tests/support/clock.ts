// A wall clock that several programs share and a test moves. It needs libfaketime.

import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

export const DAY_MS = 86_400_000;

/** Prints the variables that `faketime` sets, and then waits until its input closes. */
const KEEPER_SCRIPT = `echo "LD_PRELOAD=$LD_PRELOAD;FAKETIME_SHARED=$FAKETIME_SHARED"; read -r _ || true`;

/** The real time plus some days. The monotonic clock stays real, so time-outs are not affected. */
export class Clock {
  private offsetDays = 0;

  private constructor(
    private readonly dir: string,
    /** Owns the library's shared memory. Without it, each program would leave some behind. */
    private readonly keeper: ChildProcess,
    /** The variables that put a program under this clock, each as `NAME=VALUE`. */
    readonly variables: readonly string[],
  ) {}

  static async start(offsetDays: number): Promise<Clock> {
    const dir = await mkdtemp(join(tmpdir(), "muniment-clock-"));
    const keeper = spawn("faketime", ["-m", "-f", "+0d", "sh", "-c", KEEPER_SCRIPT]);
    await once(keeper, "spawn");
    const [line] = await once(keeper.stdout, "data");

    const clock = new Clock(dir, keeper, [
      ...String(line).trim().split(";"),
      `FAKETIME_TIMESTAMP_FILE=${join(dir, "offset")}`,
      "FAKETIME_NO_CACHE=1",
      "FAKETIME_DONT_RESET=1",
      "FAKETIME_DONT_FAKE_MONOTONIC=1",
      "NO_FAKE_STAT=1",
    ]);
    await clock.set(offsetDays);
    return clock;
  }

  get nowMs(): number {
    return Date.now() + this.offsetDays * DAY_MS;
  }

  /** Replaces the file in one step, because a program that read it empty would see the real time. */
  async set(offsetDays: number): Promise<void> {
    this.offsetDays = offsetDays;
    await writeFile(join(this.dir, "draft"), `${offsetDays < 0 ? "" : "+"}${offsetDays}d\n`);
    await rename(join(this.dir, "draft"), join(this.dir, "offset"));
  }

  async stop(): Promise<void> {
    this.keeper.stdin?.end();
    await once(this.keeper, "close");
    await rm(this.dir, { recursive: true });
  }
}
