import type { ComponentChildren, JSX } from "preact";
import { useId, useState } from "preact/hooks";

import { OFFLINE_TEXT } from "../text/offline";
import { Quoted } from "../ui/inline";
import { useText } from "../ui/preferences";

interface Props {
  /** A title and a hint. */
  heading: readonly string[];
  file: File | undefined;
  onChange: (file: File | undefined, isFolder: boolean) => void;
  /** Another way to give what is asked. It comes first, and takes the place of pasting. */
  children?: ComponentChildren;
}

/** Takes a file that is chosen, dropped or pasted as text. */
export function FileInput({ heading: [title, hint], file, onChange, children }: Props): JSX.Element {
  const [text, id] = [useText(OFFLINE_TEXT), useId()];
  const [pasted, setPasted] = useState("");
  const take = (taken: File | undefined, isFolder = false): void => {
    if (!taken) return;
    setPasted("");
    onChange(taken, isFolder);
  };
  const choose = (input: HTMLInputElement): void => {
    take(input.files?.[0]);
    // Otherwise choosing the same file again, after it was changed, would do nothing.
    input.value = "";
  };
  const drop = ({ dataTransfer }: DragEvent): void => {
    const files = Array.from(dataTransfer?.files ?? []);
    // Of a package's unpacked files, the manifest gets the right advice.
    const manifest = files.find(({ name }) => name === "MANIFEST");
    if (manifest) take(manifest);
    else take(files[0], dataTransfer?.items[0]?.webkitGetAsEntry()?.isDirectory);
  };
  const paste = (value: string): void => {
    setPasted(value);
    onChange(value.trim() ? new File([value], text.pasted) : undefined, false);
  };
  return (
    <section class="card" aria-labelledby={id} onDrop={drop}>
      <h2 id={id}>{title}</h2>
      <p class="muted">{hint}</p>
      {children}
      <label class="drop">
        <input type="file" aria-describedby={id} onChange={(event) => choose(event.currentTarget)} />
        <span class="button">{text.choose}</span>{" "}
        {file ? <Quoted text={file.name} /> : <span class="muted">{text.drop}</span>}
      </label>
      {!children && (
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
      )}
    </section>
  );
}
