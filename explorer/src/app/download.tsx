import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { Icon } from "../ui/icon";
import type { Load } from "../ui/use-load";
import { Loaded } from "./loaded";

/** Long enough for a browser to begin the download. */
const URL_LIFE_MS = 60_000;

export interface SavedFile {
  readonly name: string;
  readonly content: string | Uint8Array;
}

export function save({ name, content }: SavedFile): void {
  const href = URL.createObjectURL(new Blob([content.slice()], { type: "application/octet-stream" }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), URL_LIFE_MS);
}

interface Props {
  label: string;
  file: () => SavedFile | Promise<SavedFile>;
}

/** A button that makes a file. It shows the wait for one that must be fetched, and any failure. */
export function Download({ label, file }: Props): JSX.Element {
  const [load, setLoad] = useState<Load<void>>();
  const start = (): void => {
    if (load?.state === "loading") return;
    setLoad({ state: "loading" });
    (async () => save(await file()))().then(
      () => setLoad(undefined),
      (error: unknown) => setLoad({ state: "failed", error, retry: start, refresh: start }),
    );
  };
  return (
    <>
      <button type="button" aria-busy={load?.state === "loading"} onClick={start}>
        <Icon name="download" /> {label}
      </button>
      {load?.state === "failed" && <Loaded load={load}>{() => null}</Loaded>}
    </>
  );
}
