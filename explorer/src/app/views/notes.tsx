// A record's view in words.

import type { ComponentChildren, JSX } from "preact";
import { useContext } from "preact/hooks";

import { COMMON_TEXT } from "../../text/common";
import { FINDING_TEXT } from "../../text/finding";
import { ConsentNote } from "../../ui/act";
import { useFlagMeaning } from "../../ui/flags";
import { useBureauName } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Status } from "../../ui/status";
import type { Leaf } from "../../verifier";
import { summaryOf } from "../cases/case";
import { Remark } from "../cases/remark";
import { CaseLine, useCaseWords } from "../cases/words";
import { FindingLine } from "../findings/words";
import type { Finding, View } from "../generated/json";
import { currentReplies } from "./view";
import { ViewsContext } from "./viewed";

/** What a view says besides its findings and corrections. */
export function useViewRemarks(): (view: View) => string[] {
  const [text, { separator }] = [useText(FINDING_TEXT), useText(COMMON_TEXT)];
  const [bureauName, meaning] = [useBureauName(), useFlagMeaning()];
  const flags = (codes: readonly string[]): string =>
    codes.map((code) => `${code} ${meaning(code)}`).join(separator) || text.noFlags;
  return ({ voice, name, owner, rechecked_flags, remarks }) => [
    ...(voice === "third_party"
      ? [text.thirdParty(owner === null ? text.noClaimant : bureauName(owner))]
      : []),
    ...(voice === "unattributed" && name ? [text.unattributed] : []),
    ...(rechecked_flags ? [text.rechecked(flags(rechecked_flags))] : []),
    ...remarks.map((remark) => text.remarks[remark]),
  ];
}

interface Props {
  leaf: Leaf;
  /** What the reader can do about a finding. */
  action?: (finding: Finding) => ComponentChildren;
}

export function FindingNotes({ leaf, action }: Props): JSX.Element | null {
  const [view, remarksOf] = [useContext(ViewsContext)?.get(leaf.index), useViewRemarks()];
  if (!view) return null;
  const remarks = remarksOf(view);
  if (remarks.length + view.findings.length === 0) return null;
  return (
    <div class="lines view">
      {view.findings.map((finding) => (
        <>
          <FindingLine finding={finding} />
          {action?.(finding)}
        </>
      ))}
      {remarks.map((remark) => (
        <Status tone={view.voice === "third_party" ? "warning" : "plain"}>{remark}</Status>
      ))}
    </div>
  );
}

/** The findings, with the replies and cases in short. */
export function ViewNotes({ leaf }: { leaf: Leaf }): JSX.Element {
  const [view, words] = [useContext(ViewsContext)?.get(leaf.index), useCaseWords()];
  const notes = [
    ...(view?.cases ?? []).map((each) => <CaseLine summary={summaryOf(each)} />),
    ...currentReplies(view).map((reply) => (
      <Remark heading={words.reply(reply)} of={{ leaf: reply.leaf, text: reply.text }} />
    )),
  ];
  return (
    <>
      <ConsentNote consent={view?.consent} />
      <FindingNotes leaf={leaf} />
      {notes.length > 0 && <div class="lines view">{notes}</div>}
    </>
  );
}
