// The proven member list, beside what each endpoint says of itself.

import type { JSX } from "preact";

import { COMMON_TEXT } from "../../text/common";
import { LEDGER_TEXT } from "../../text/ledger";
import { grouped } from "../../text/table";
import { Fill, Members, Time } from "../../ui/inline";
import { Card } from "../../ui/layout";
import { useText } from "../../ui/preferences";
import { checkpointMs, OldKeysWarning } from "../../ui/receipt";
import { Status } from "../../ui/status";
import { Table } from "../../ui/table";
import type { Column } from "../../ui/table";
import { useLoad } from "../../ui/use-load";
import type { Load } from "../../ui/use-load";
import type { Member, VerifiedCheckpoint } from "../../verifier";
import { useLedger } from "../data/ledger";
import type { Member as Progress } from "../generated/json";
import { Loaded, ProblemNotice } from "../loaded";

/** It has either its progress or an error. */
export type Endpoint = Pick<Progress, "endpoint"> &
  Partial<Extract<Progress, { node_id: number }> & Extract<Progress, { error: object }>>;

/** Endpoints whose checkpoint contradicts one that the local program has pinned. */
export function Conflicts({ endpoints }: { endpoints: readonly Endpoint[] }): JSX.Element {
  const notice = ({ endpoint, error }: Endpoint): JSX.Element | false =>
    error?.class === "tampered" && (
      <ProblemNotice key={endpoint} problem={{ ...error, message: `${endpoint}: ${error.message}` }} />
    );
  return <>{endpoints.map(notice)}</>;
}

function MemberState({ member, endpoints }: { member: Member; endpoints: Load<Endpoint[]> }): JSX.Element {
  const [text, common] = [useText(LEDGER_TEXT), useText(COMMON_TEXT)];
  if (endpoints.state === "loading") return <span class="muted">{common.loading}</span>;
  const all = endpoints.state === "ready" ? endpoints.value : [];
  const own = all.find(({ node_id }) => node_id === Number(member.nodeId));
  if (own) {
    return (
      <>{`${own.leader_id === own.node_id ? text.leader : text.follower} · ${text.size(own.tree_size ?? 0)}`}</>
    );
  }
  // An endpoint without a checkpoint does not say which member it is.
  const isDown = all.some(({ error }) => error?.class === "unavailable");
  return isDown ? (
    <Status tone="warning">{text.unreachable}</Status>
  ) : (
    <span class="muted">{text.noReport}</span>
  );
}

/** It names no signers: a healthy member is missing among them whenever the others were faster. */
function CheckpointLine({ checkpoint }: { checkpoint: VerifiedCheckpoint }): JSX.Element {
  const { quorum, members } = checkpoint.members;
  const values = {
    size: grouped(checkpoint.size),
    time: <Time ms={checkpointMs(checkpoint)} />,
    quorum,
    members: members.length,
  };
  return (
    <>
      <p class="muted checkpoint">
        <Fill text={useText(LEDGER_TEXT).checkpoint} values={values} />
      </p>
      <OldKeysWarning checkpoint={checkpoint} />
    </>
  );
}

export function MembersCard({ endpoints }: { endpoints: Load<Endpoint[]> }): JSX.Element {
  const [text, ledger] = [useText(LEDGER_TEXT), useLedger()];
  const load = useLoad((signal) => ledger.checkpoint(signal), { poll: true });
  const checkpoint = load.state === "ready" ? load.value : undefined;
  const columns: Column<Member>[] = [
    { name: text.member, cell: (member) => <Members members={[member]} /> },
    {
      name: text.state,
      cell: (member) => <MemberState member={member} endpoints={endpoints} />,
    },
  ];
  const { members } = checkpoint?.members ?? ledger.trust.newest;
  return (
    <Card title={text.members}>
      <Table columns={columns} rows={members} rowKey={({ bureau }) => bureau} />
      <Loaded load={load}>{(value) => value && <CheckpointLine checkpoint={value} />}</Loaded>
    </Card>
  );
}
