import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { Icon } from "../ui/icon";
import type { Load } from "../ui/use-load";
import { useDirectory } from "./data/directory";
import { Loaded } from "./loaded";

/** Long enough for a browser to begin the download. */
const URL_LIFE_MS = 60_000;

export interface SavedFile {
  readonly name: string;
  readonly content: string | Uint8Array | (() => string);
}

export function save({ name, content }: SavedFile): void {
  const made = typeof content === "function" ? content() : content.slice();
  const href = URL.createObjectURL(new Blob([made], { type: "application/octet-stream" }));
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
  const { titlesSettled } = useDirectory();

  const make = async (): Promise<void> => {
    const made = await file();

    // Making a sheet once asks for its titles.
    if (typeof made.content === "function") {
      made.content();
      await titlesSettled();
    }
    save(made);
  };

  const start = (): void => {
    if (load?.state === "loading") return;
    setLoad({ state: "loading" });
    make().then(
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
