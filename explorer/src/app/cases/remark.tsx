// What a bureau wrote in a reply or a closing.

import type { JSX } from "preact";

import { CASES_TEXT } from "../../text/cases";
import { Fill, Quoted, Reference, Time } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import type { Reply } from "../generated/json";
import { useCaseWords } from "./words";

/** Tables show so many characters of a text. Its record has all. */
const SHORT_CHARACTERS = 160;

export function shortened(text: string): string {
  const characters = Array.from(text);
  return characters.length > SHORT_CHARACTERS ? `${characters.slice(0, SHORT_CHARACTERS).join("")}…` : text;
}

interface Props {
  heading: string;
  /** Without a time, it is shown in short. */
  of: { leaf: number; text: string; accepted_at_ms?: number };
}

export function Remark({ heading, of: { leaf, text, accepted_at_ms: ms } }: Props): JSX.Element {
  const { inRecord, inRecordAt } = useText(CASES_TEXT);
  const values = { record: <Reference to="record" value={leaf} />, time: <Time ms={ms ?? 0} /> };
  return (
    <div class="remark">
      <p class="muted">
        {heading}
        <Fill text={ms === undefined ? inRecord : inRecordAt} values={values} />
      </p>
      {text && <Quoted text={ms === undefined ? shortened(text) : text} />}
    </div>
  );
}

export function Replies({ replies }: { replies: readonly Reply[] }): JSX.Element {
  const words = useCaseWords();
  return (
    <>
      {replies.map((reply) => (
        <Remark key={reply.leaf} heading={words.reply(reply)} of={reply} />
      ))}
    </>
  );
}
