// The part of a certificate that its reader compares with the output of `muniment trust show`.

import type { JSX } from "preact";

import { COMMON_TEXT } from "../text/common";
import { OFFLINE_TEXT } from "../text/offline";
import { Quoted } from "../ui/inline";
import { Fact, Facts } from "../ui/layout";
import { useText } from "../ui/preferences";
import { toBase64, toHex } from "../verifier";
import type { Admission, Basis, MemberList } from "../verifier";
import type { Circumstances } from "./check";

/** How many of its lines depend on the ledger. */
export function comparisonLines({ signing, earlier }: Basis): number {
  return signing.members.length + earlier.length;
}

function ListDigest({ list: { epoch, digest } }: { list: MemberList }): JSX.Element {
  return (
    <Fact name={useText(OFFLINE_TEXT).memberList(epoch)}>
      <code>{toHex(digest)}</code>
    </Fact>
  );
}

interface Props {
  circumstances: Circumstances;
  admission: Admission | undefined;
}

export function Comparison({ circumstances: { trust, trustSha256, basis }, admission }: Props): JSX.Element {
  const [text, common] = [useText(OFFLINE_TEXT), useText(COMMON_TEXT)];
  const { signing, handoversFrom, earlier } = basis;
  return (
    <section aria-label={text.compare}>
      <h3>{text.compare}</h3>
      <p class="muted">{text.compareDetail}</p>
      <Facts>
        <Fact name={common.ledger}>
          <Quoted text={trust.origin} />
        </Fact>
        <Fact name={common.ledgerId}>
          <code>{toHex(trust.ledgerId)}</code>
        </Fact>
        <Fact name={text.trustSha256}>
          <code>{trustSha256}</code>
        </Fact>
        <Fact name={text.signedIn}>
          {text.epoch(signing.epoch, signing.quorum, signing.members.length)}
          {handoversFrom === undefined ? text.fileEnds(trust.fileEpoch) : text.byHandovers(handoversFrom)}
        </Fact>
        <ListDigest list={signing} />
        {signing.members.map(({ code, cosigningKey }) => (
          <Fact key={code} name={code}>
            <code>{cosigningKey.text.slice(cosigningKey.text.indexOf("+") + 1)}</code>
          </Fact>
        ))}
        {earlier.map((list) => (
          <ListDigest key={list.epoch} list={list} />
        ))}
        {admission && (
          <Fact name={text.admissionKey}>
            <code>{toBase64(admission.publicKey)}</code>
            {admission.keyBoundAt !== undefined && text.boundAt(admission.keyBoundAt)}
          </Fact>
        )}
      </Facts>
    </section>
  );
}
