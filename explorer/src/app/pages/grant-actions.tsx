// What the console's staff can do about one of their bureau's grants.

import { create } from "@bufbuild/protobuf";
import type { JSX } from "preact";

import { QuestionSchema } from "../../gen/muniment/v1/answer_pb";
import { Kind } from "../../gen/muniment/v1/verdict_pb";
import { ownerOf } from "../../names/owner";
import { RECORD_TEXT } from "../../text/record";
import { ACTION_TEXT } from "../../text/write";
import { useText } from "../../ui/preferences";
import { Sentence } from "../../ui/sentence";
import { Status } from "../../ui/status";
import { useLoad } from "../../ui/use-load";
import { effectiveMs } from "../../verifier";
import type { Leaf } from "../../verifier";
import { useActingBureau } from "../console/staff";
import { ask } from "../data/answer";
import { useDirectory } from "../data/directory";
import { useLedger } from "../data/ledger";
import { Loaded } from "../loaded";
import { WriteButton } from "../write/host";

const CHANGES = [Kind.AUTHORISATION_SUSPENDED, Kind.AUTHORISATION_RESUMED, Kind.AUTHORISATION_REVOKED];
const ROUTES = { active: ["suspend", "revoke"], suspended: ["resume", "revoke"], revoked: [] } as const;

/** Whether the reader may change the grants that are made in a name. */
export function useMayChangeGrants(): (grantor: string) => boolean {
  const [own, { bureaus }] = [useActingBureau("grantor"), useDirectory()];
  return (grantor) => own !== undefined && ownerOf(grantor, bureaus) === own;
}

function stateAfter(changes: readonly Leaf[]): keyof typeof ROUTES {
  const inEffect = changes.flatMap((leaf) => {
    const ms = effectiveMs(leaf);
    // A change that took effect at its acceptance counts even if this computer's clock is behind.
    const counts = ms !== undefined && (ms === leaf.stub.acceptedAtMs || ms <= Date.now());
    return counts ? [{ ms, body: leaf.record?.body.case }] : [];
  });
  inEffect.sort((one, other) => Number(one.ms - other.ms));
  if (inEffect.some(({ body }) => body === "authorisationRevoked")) return "revoked";
  return inEffect.at(-1)?.body === "authorisationSuspended" ? "suspended" : "active";
}

/** It asks for the changes alone, because the timeline of a much used grant is cut off before its latest. */
function Buttons({ grant }: { grant: Leaf }): JSX.Element {
  const [text, record, ledger] = [useText(ACTION_TEXT), useText(RECORD_TEXT), useLedger()];
  const load = useLoad(async (signal) => {
    const question = create(QuestionSchema, { authorisations: [grant.index], kinds: CHANGES });
    return stateAfter((await ask(ledger, question, { signal })).leaves);
  });
  const subject = (
    <div class="draft-record">
      <h3>{record.authorisation(grant.index)}</h3>
      <p>
        <Sentence leaf={grant} />
      </p>
    </div>
  );
  return (
    <Loaded load={load}>
      {(state) => (
        <div class="actions">
          {state !== "active" && (
            <Status tone="warning">{state === "revoked" ? text.isRevoked : text.isSuspended}</Status>
          )}
          {ROUTES[state].map((route) => (
            <WriteButton
              label={text[route]}
              target={{ route, grant: Number(grant.index) }}
              subject={subject}
            />
          ))}
        </div>
      )}
    </Loaded>
  );
}

export function GrantActions({ grant }: { grant: Leaf }): JSX.Element | null {
  const [own, mayChange, body] = [useActingBureau("grantor"), useMayChangeGrants(), grant.record?.body];
  if (body?.case !== "authorisationGranted") return null;
  return grant.stub.submitter === own || mayChange(body.value.grantor) ? <Buttons grant={grant} /> : null;
}
