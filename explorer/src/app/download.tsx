import type { JSX } from "preact";

import { Icon } from "../ui/icon";

/** Long enough for a browser to begin the download. */
const URL_LIFE_MS = 60_000;

interface Props {
  name: string;
  label: string;
  content: () => string | Uint8Array;
}

export function Download({ name, label, content }: Props): JSX.Element {
  const save = (): void => {
    const href = URL.createObjectURL(new Blob([content().slice()], { type: "application/octet-stream" }));
    Object.assign(document.createElement("a"), { href, download: name }).click();
    setTimeout(() => URL.revokeObjectURL(href), URL_LIFE_MS);
  };
  return (
    <button type="button" onClick={save}>
      <Icon name="download" /> {label}
    </button>
  );
}
