import { useEffect, useState } from "preact/hooks";

export type Load<T> =
  | { readonly state: "loading" }
  | { readonly state: "ready"; readonly value: T }
  | {
      readonly state: "failed";
      readonly error: unknown;
      readonly retry: () => void;
      /** As `retry`, but the failure stays until the next result is there. */
      readonly refresh: () => void;
    };

const POLL_MS = 5000;

/**
 * Runs `load` when the component mounts, and when `key` changes. With `poll`, it runs again and again while
 * the tab is visible. In both cases, each result stays until the next is there.
 */
export function useLoad<T>(
  load: (signal: AbortSignal) => Promise<T>,
  { poll = false, key = "" } = {},
): Load<T> {
  const [result, setResult] = useState<Load<T>>({ state: "loading" });
  const [attempt, setAttempt] = useState(0);
  useEffect(() => {
    const controller = new AbortController();
    const { signal } = controller;
    let timer: number | undefined;
    const refresh = (): void => setAttempt(attempt + 1);
    const retry = (): void => {
      setResult({ state: "loading" });
      refresh();
    };
    const run = async (): Promise<void> => {
      const next = await load(signal).then(
        (value): Load<T> => ({ state: "ready", value }),
        (error: unknown): Load<T> => ({ state: "failed", error, retry, refresh }),
      );
      if (signal.aborted) return;
      setResult(next);
      if (poll) timer = window.setTimeout(runIfVisible, POLL_MS);
    };
    const runIfVisible = (): void => {
      if (document.hidden)
        document.addEventListener("visibilitychange", runIfVisible, { once: true, signal });
      else void run();
    };
    void run();
    return () => {
      controller.abort();
      clearTimeout(timer);
    };
  }, [attempt, key]);
  return result;
}
