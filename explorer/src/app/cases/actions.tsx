// What the console's staff can do about a case.

import type { JSX } from "preact";

import { CASES_TEXT } from "../../text/cases";
import { ACTION_TEXT } from "../../text/write";
import { Quoted } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { PackageExport } from "../console/package";
import type { Case } from "../generated/json";
import { OfferedActions } from "../write/offers";
import { summaryOf } from "./case";
import { Replies } from "./remark";
import { CaseLine } from "./words";

function Subject({ of }: { of: Case }): JSX.Element {
  return (
    <div class="draft-record">
      <CaseLine summary={summaryOf(of)} />
      <div class="remark">
        <p class="muted">{useText(CASES_TEXT).ground}</p>
        <Quoted text={of.ground} />
      </div>
      <Replies replies={of.replies.slice(-1)} />
    </div>
  );
}

export function CaseActions({ of }: { of: Case }): JSX.Element {
  const [text, cases] = [useText(ACTION_TEXT), useText(CASES_TEXT)];
  const shared = { about: `${cases.case} ${of.leaf}`, subject: <Subject of={of} /> };
  const followUps = [...of.replies, ...(of.closing ? [of.closing] : [])].map(({ leaf }) => leaf);
  const seen = of.replies.at(-1)?.leaf;
  return (
    <>
      <OfferedActions
        actions={[
          { label: text.replyToCase, target: { route: "reply", leaf: of.leaf, seen }, ...shared },
          { label: text.closeCase, target: { route: "close-case", case: of.leaf, seen }, ...shared },
        ]}
      />
      <PackageExport name={`case-${of.leaf}`} contents={{ leaves: [...of.leaves, of.leaf, ...followUps] }} />
    </>
  );
}
