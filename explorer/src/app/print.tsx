import type { JSX } from "preact";

import { SHELL_TEXT } from "../text/shell";
import { useText } from "../ui/preferences";

export function PrintButton(): JSX.Element {
  return (
    <button type="button" class="screen-only" onClick={() => print()}>
      {useText(SHELL_TEXT).print}
    </button>
  );
}
