import type { JSX } from "preact";

import { OVERVIEW_TEXT } from "../../text/overview";
import { SHELL_TEXT } from "../../text/shell";
import { Card, Title } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { Unproven, Verified } from "../../ui/status";
import { useLoad } from "../../ui/use-load";
import { AwaitingSummary } from "../console/awaiting";
import { useActingBureau } from "../console/staff";
import { callLocal, relay } from "../data/api";
import { METHODS, useLedger } from "../data/ledger";
import { Loaded } from "../loaded";
import { ViewedTable } from "../views/table";
import { Activity, FlagCounts } from "./activity";
import { FindingsCard } from "./findings";
import { Conflicts, MembersCard } from "./members";
import type { Endpoint } from "./members";

const LATEST = 10n;

function LatestCard(): JSX.Element {
  const [text, ledger] = [useText(OVERVIEW_TEXT), useLedger()];
  const load = useLoad((signal) => ledger.latest(LATEST, signal), { poll: true });
  const isVerified =
    load.state === "ready" && load.value.length > 0 && load.value.every(({ proven }) => proven);
  return (
    <Card title={text.latest} aside={isVerified && <Verified />}>
      <Loaded load={load}>
        {(leaves) =>
          leaves.length > 0 ? <ViewedTable leaves={leaves} byAcceptance /> : <p class="empty">{text.empty}</p>
        }
      </Loaded>
    </Card>
  );
}

/** Each part loads by itself, so that a member that is down delays no other part. */
export function OverviewPage(): JSX.Element {
  const [text, ledger] = [useText(OVERVIEW_TEXT), useLedger()];
  const responder = useActingBureau("responder");
  const statistics = useLoad((signal) => relay(METHODS.getStatistics, ledger.freshness, signal), {
    poll: true,
  });
  const endpoints = useLoad((signal) => callLocal<Endpoint[]>("members", {}, signal), { poll: true });
  return (
    <>
      <Title text={useText(SHELL_TEXT).overview} />
      {endpoints.state === "ready" && <Conflicts endpoints={endpoints.value} />}
      {responder !== undefined && <AwaitingSummary bureau={responder} />}
      <FindingsCard />
      <Card title={text.activity} aside={<Unproven />}>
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
