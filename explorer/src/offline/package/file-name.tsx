import type { JSX } from "preact";

import { Quoted } from "../../ui/inline";

const CHARACTERS_MAX = 100;

/** A name from an archive: shortened, and without characters that hide or reorder others. */
export function FileName({ name }: { name: string }): JSX.Element {
  const characters = Array.from(name.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, "\ufffd"));
  const end = characters.length > CHARACTERS_MAX ? "…" : "";
  return (
    <code class="file-name">
      <Quoted text={characters.slice(0, CHARACTERS_MAX).join("") + end} />
    </code>
  );
}
