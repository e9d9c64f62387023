// Why a complete answer may still lack records of a typed name.

import type { JSX } from "preact";

import { SEARCH_TEXT } from "../../text/search";
import { Fill, Joined, Quoted } from "../../ui/inline";
import { useText } from "../../ui/preferences";
import { Notice } from "../../ui/status";
import { useLoad } from "../../ui/use-load";
import { callLocal } from "../data/api";
import { useDirectory } from "../data/directory";
import { useLedger } from "../data/ledger";
import { unaskedParties } from "./question";

const NAME_FIELDS = ["provider", "consumer", "data_set", "licence", "exchange"];

export function Caveats({ params }: { params: URLSearchParams }): JSX.Element | null {
  const [text, { bureaus }, { context }] = [useText(SEARCH_TEXT), useDirectory(), useLedger()];
  const isByName = NAME_FIELDS.some((field) => params.has(field));
  const isOld = useLoad(async (signal) => isByName && (await callLocal<boolean>("is-old", {}, signal)));
  const hasEarlier = isOld.state === "ready" && isOld.value;
  const unasked = unaskedParties(params, bureaus, context).map((name) => <Quoted text={name} />);
  if (!hasEarlier && unasked.length === 0) return null;
  return (
    <Notice tone="unproven" title={text.otherSpellings}>
      {unasked.length > 0 && (
        <p>
          <Fill text={text.notOwned} values={{ names: <Joined items={unasked} /> }} />
        </p>
      )}
      {hasEarlier && <p>{text.earlierImports}</p>}
    </Notice>
  );
}
