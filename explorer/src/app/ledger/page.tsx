import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { LEDGER_TEXT } from "../../text/ledger";
import { SHELL_TEXT } from "../../text/shell";
import { Card, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { VerifiedMark } from "../../ui/steps";
import { useLoad } from "../../ui/use-load";
import { callLocal, relay } from "../data/api";
import { FETCHED_PAGE_STEPS, METHODS, useLedger } from "../data/ledger";
import { Loaded } from "../loaded";
import { navigate, targetHref } from "../route";
import { ViewedTable } from "../views/table";
import { Activity, FlagCounts } from "./activity";
import { Conflicts, MembersCard } from "./members";
import type { Endpoint } from "./members";

const LATEST = 10n;

/** It takes ten digits at most, so that no ID or telephone number gets into the address. */
function GoToRecord(): JSX.Element {
  const text = useText(SHELL_TEXT);
  const [leaf, setLeaf] = useState("");

  const go = (event: Event): void => {
    event.preventDefault();
    navigate(targetHref("record", leaf.trim()));
  };

  return (
    <form class="go-to" onSubmit={go}>
      <input
        aria-label={text.goTo}
        placeholder={text.goTo}
        inputMode="numeric"
        pattern="\s*[0-9０-９]{1,10}\s*"
        required
        value={leaf}
        onInput={(event) => setLeaf(event.currentTarget.value)}
      />
      <button type="submit">{text.go}</button>
    </form>
  );
}

function LatestCard(): JSX.Element {
  const [text, ledger] = [useText(LEDGER_TEXT), useLedger()];
  const load = useLoad((signal) => ledger.latest(LATEST, signal), { poll: true });
  const isVerified =
    load.state === "ready" && load.value.length > 0 && load.value.every(({ proven }) => proven);
  return (
    <Card title={text.latest} aside={isVerified && <VerifiedMark steps={FETCHED_PAGE_STEPS} />}>
      <Loaded load={load}>
        {(leaves) =>
          leaves.length > 0 ? <ViewedTable leaves={leaves} byAcceptance /> : <p class="empty">{text.empty}</p>
        }
      </Loaded>
    </Card>
  );
}

/** Each part loads by itself, so that a member that is down delays no other part. */
export function LedgerPage(): JSX.Element {
  const [text, ledger] = [useText(LEDGER_TEXT), useLedger()];
  const statistics = useLoad((signal) => relay(METHODS.getStatistics, ledger.freshness, signal), {
    poll: true,
  });
  const endpoints = useLoad((signal) => callLocal<Endpoint[]>("members", {}, signal), { poll: true });
  return (
    <>
      <div class="card-head">
        <Title text={useText(SHELL_TEXT).pages.ledger}>{text.lead}</Title>
        <GoToRecord />
      </div>
      {endpoints.state === "ready" && <Conflicts endpoints={endpoints.value} />}
      <Card title={text.activity}>
        <Loaded load={statistics}>{(value) => <Activity statistics={value} />}</Loaded>
      </Card>
      <div class="columns">
        <MembersCard endpoints={endpoints} />
        {statistics.state === "ready" && statistics.value.byFlag.length > 0 && (
          <FlagCounts counts={statistics.value.byFlag} />
        )}
      </div>
      <LatestCard />
    </>
  );
}
