import type { JSX } from "preact";

import { SEARCH_TEXT } from "../../text/search";
import { markedStem, showsConfidential } from "../../ui/confidential";
import { useText } from "../../ui/preferences";
import type { Answer } from "../data/answer";
import { NAMES_MAX } from "../data/merged";
import type { MergedAnswer } from "../data/merged";
import { Download } from "../download";

/** An evidence file holds one question with exact names. Any other search has a file for each part. */
export function EvidenceFiles({
  answer: { question, parts, hasPrefix, narrowed },
}: {
  answer: MergedAnswer;
}): JSX.Element {
  const text = useText(SEARCH_TEXT);
  const button = ({ verifier, file, leaves }: Answer, label: string, suffix: string): JSX.Element => {
    const stem = markedStem(`search-${verifier.checkpoint.size}${suffix}`, leaves.some(showsConfidential));
    return <Download label={label} file={() => ({ name: `${stem}.answer`, content: file() })} />;
  };
  const hasManyNames = Math.max(question.providers.length, question.consumers.length) > NAMES_MAX;
  if (parts.length === 1 && !hasPrefix) return button(parts[0], text.download, "");
  return (
    <>
      {parts.length > 1 && (
        <p>{hasManyNames && !narrowed ? text.split(NAMES_MAX, parts.length) : text.splitOwn(parts.length)}</p>
      )}
      {hasPrefix && <p>{text.splitPrefix}</p>}
      <div class="actions">
        {parts.map((part, at) =>
          button(part, text.downloadPart(at + 1, parts.length), `-part-${at + 1}-of-${parts.length}`),
        )}
      </div>
    </>
  );
}
