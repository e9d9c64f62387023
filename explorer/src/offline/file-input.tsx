import type { JSX } from "preact";
import { useId, useState } from "preact/hooks";

import { OFFLINE_TEXT } from "../text/offline";
import { Quoted } from "../ui/inline";
import { useText } from "../ui/preferences";
import type { Slot } from "./check";

interface Props {
  slot: Slot;
  file: File | undefined;
  onChange: (file: File | undefined) => void;
}

/** Takes a file that is chosen, dropped or pasted as text. */
export function FileInput({ slot, file, onChange }: Props): JSX.Element {
  const [text, id] = [useText(OFFLINE_TEXT), useId()];
  const [title, hint] = text.slots[slot];
  const [pasted, setPasted] = useState("");
  const take = (files: FileList | null | undefined): void => {
    if (!files?.[0]) return;
    setPasted("");
    onChange(files[0]);
  };
  const choose = (input: HTMLInputElement): void => {
    take(input.files);
    // Otherwise choosing the same file again, after it was changed, would do nothing.
    input.value = "";
  };
  const paste = (value: string): void => {
    setPasted(value);
    onChange(value.trim() ? new File([value], text.pasted) : undefined);
  };
  return (
    <section class="card" aria-labelledby={id} onDrop={(event) => take(event.dataTransfer?.files)}>
      <h2 id={id}>{title}</h2>
      <p class="muted">{hint}</p>
      <label class="drop">
        <input type="file" aria-describedby={id} onChange={(event) => choose(event.currentTarget)} />
        <span class="button">{text.choose}</span>{" "}
        {file ? <Quoted text={file.name} /> : <span class="muted">{text.drop}</span>}
      </label>
      <details>
        <summary>{text.paste}</summary>
        <textarea
          aria-labelledby={id}
          rows={6}
          spellcheck={false}
          value={pasted}
          onInput={(event) => paste(event.currentTarget.value)}
        />
      </details>
    </section>
  );
}
