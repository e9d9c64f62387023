// What a verified receipt proves.

import type { JSX } from "preact";

import { COMMON_TEXT } from "../text/common";
import { occurredUntilMs, reservationOf } from "../verifier";
import type { Leaf, VerifiedCheckpoint, VerifiedReceipt } from "../verifier";
import { KindOrAct } from "./act";
import { useInEffect } from "./corrections";
import { FlagCodes, FlagList } from "./flags";
import { Bureau, Fill, Members, Period, Time } from "./inline";
import { Fact, Facts } from "./layout";
import { LicenceCaveat } from "./licence-caveat";
import { useText } from "./preferences";
import { Notice } from "./status";

interface Props {
  receipt: VerifiedReceipt;
}

/** The last millisecond at which a checkpoint's records can have come into being. */
export function checkpointMs({ existedNoLaterThanS }: VerifiedCheckpoint): bigint {
  return existedNoLaterThanS * 1000n + 999n;
}

function claimedTime({ stub, record }: Leaf): JSX.Element {
  if (!stub.imprecise) return <Time ms={stub.occurredAtMs} />;
  return <Period fromMs={stub.occurredAtMs} toMs={record ? occurredUntilMs(record) : 0n} />;
}

export function ReceiptFacts({ receipt: { leaf, checkpoint } }: Props): JSX.Element {
  const text = useText(COMMON_TEXT);
  const current = useInEffect(leaf);
  const { stub } = leaf;
  const { quorum, members } = checkpoint.members;
  return (
    <Facts>
      <Fact name={text.kind}>
        <KindOrAct leaf={leaf} />
      </Fact>
      <Fact name={text.submitter}>
        <Bureau number={stub.submitter} />
      </Fact>
      <Fact name={text.occurred}>
        {current.stub.occurredAtMs === stub.occurredAtMs ? (
          claimedTime(leaf)
        ) : (
          <Fill text={text.correctedValue} values={{ was: claimedTime(leaf), value: claimedTime(current) }} />
        )}
      </Fact>
      <Fact name={text.accepted}>
        <Time ms={stub.acceptedAtMs} />
      </Fact>
      <Fact name={text.existed}>
        <Time ms={checkpointMs(checkpoint)} />
      </Fact>
      <Fact name={text.cosigners}>
        <Members members={checkpoint.cosigners.map(({ member }) => member)} />
        {text.quorum(quorum, members.length)}
      </Fact>
    </Facts>
  );
}

/** The raised flags, and the flags whose absence means something. */
export function Verdict({ receipt: { leaf, judged } }: Props): JSX.Element {
  const text = useText(COMMON_TEXT);
  return (
    <>
      {leaf.stub.verdict === 0n ? <p>{text.noFlags}</p> : <FlagList verdict={leaf.stub.verdict} />}
      <LicenceCaveat leaves={[leaf]} />
      {judged ? (
        <Facts>
          <Fact name={text.judged}>
            {judged.flags.length > 0 ? <FlagCodes codes={judged.flags} /> : text.none}
          </Fact>
          {judged.ifStated.length > 0 && (
            <Fact name={text.judgedIfStated}>
              <FlagCodes codes={judged.ifStated} />
            </Fact>
          )}
        </Facts>
      ) : (
        <p class="muted">{text.judgedUnknown}</p>
      )}
    </>
  );
}

export function OldKeysWarning({ checkpoint }: { checkpoint: VerifiedCheckpoint }): JSX.Element {
  const { oldKeys } = useText(COMMON_TEXT);
  return <>{checkpoint.restsOnOldKeys && <Notice tone="warning" title={oldKeys} />}</>;
}

/** What a reader must know besides the receipt's validity. */
export function Reservations({ receipt }: Props): JSX.Element {
  const text = useText(COMMON_TEXT);
  const reservation = reservationOf(receipt.leaf);
  return (
    <>
      {reservation && <Notice tone="warning" title={text.reservation[reservation]} />}
      {receipt.clocksDisagree && <Notice tone="warning" title={text.clocksDisagree} />}
      <OldKeysWarning checkpoint={receipt.checkpoint} />
    </>
  );
}
