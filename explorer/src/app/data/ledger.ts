// Verified reads of the ledger.

import { createContext } from "preact";
import { useContext } from "preact/hooks";

import type { Handover } from "../../gen/muniment/v1/evidence_pb";
import { LedgerService } from "../../gen/muniment/v1/ledger_service_pb";
import {
  CHECKPOINT_STEPS,
  claimedEpoch,
  followHandovers,
  PAGE_STEPS,
  readTrustFile,
  RECEIPT_STEPS,
  verifyCheckpoint,
  verifyReceipt,
  verifyRecordPage,
} from "../../verifier";
import type { Leaf, Step, Trust, VerifiedCheckpoint, VerifiedReceipt } from "../../verifier";
import type { Context } from "../generated/json";
import { callLocal, ifNotFound, relay, VerificationError, verified } from "./api";

export const METHODS = LedgerService.method;

/** Evidence that was requested must also be about what was requested. */
export const FETCHED_RECEIPT_STEPS = [...RECEIPT_STEPS, "question"] as const;
export const FETCHED_PAGE_STEPS = [...PAGE_STEPS, "question"] as const;

export interface FetchedReceipt extends VerifiedReceipt {
  readonly file: Uint8Array;
}

export function notAsked(reason: string, steps: readonly Step[]): never {
  throw new VerificationError({ step: "question", outcome: "tampered", reason }, steps);
}

export class Ledger {
  private handovers: readonly Handover[] = [];

  private constructor(
    readonly context: Context,
    /** The trust file, and the epochs that handovers have proven since. */
    public trust: Trust,
  ) {}

  static async open(signal: AbortSignal): Promise<Ledger> {
    const context = await callLocal<Context>("context", {}, signal);
    return new Ledger(context, verified(readTrustFile(new TextEncoder().encode(context.trust)), ["trust"]));
  }

  /** The part of a request that permits a stale read, if the context does. */
  get freshness(): { staleOk?: { maxLagMs: bigint } } {
    return this.context.stale ? { staleOk: { maxLagMs: 0n } } : {};
  }

  /** Extends `trust` to an epoch, and returns the handovers that lead there. */
  async follow(epoch: bigint, signal: AbortSignal): Promise<readonly Handover[]> {
    if (epoch > this.handovers.length) {
      const { handovers } = await relay(METHODS.getMembers, { minEpoch: epoch }, signal);
      this.trust = verified(followHandovers(this.trust, handovers), CHECKPOINT_STEPS);
      this.handovers = handovers;
    }
    return this.handovers;
  }

  private async trustFor(epoch: bigint, signal: AbortSignal): Promise<Trust> {
    if (epoch > this.trust.newest.epoch) await this.follow(epoch, signal);
    return this.trust;
  }

  /** The latest checkpoint. An empty ledger has none. */
  async checkpoint(signal: AbortSignal): Promise<VerifiedCheckpoint | undefined> {
    const response = await relay(METHODS.getCheckpoint, {}, signal).catch(ifNotFound);
    if (!response) return undefined;
    const trust = await this.trustFor(claimedEpoch(response.checkpoint), signal);
    return verified(verifyCheckpoint(response.checkpoint, trust), CHECKPOINT_STEPS);
  }

  /** The time before which reports are expired, or 0. It is the word of the own bureau's member. */
  async floor(signal: AbortSignal): Promise<bigint> {
    return BigInt(await callLocal<number>("floor", {}, signal));
  }

  /** The last `count` leaves of the latest checkpoint, newest first. None is from before the floor. */
  async latest(count: bigint, signal: AbortSignal): Promise<Leaf[]> {
    const untilLeaf = (await this.checkpoint(signal))?.size ?? 0n;
    if (untilLeaf === 0n) return [];
    const acceptedFromMs = await this.floor(signal);
    const filter = acceptedFromMs > 0n ? { filter: { acceptedFromMs } } : {};
    const range = { fromLeaf: untilLeaf > count ? untilLeaf - count : 0n, untilLeaf };
    const page = await relay(METHODS.listRecords, { ...range, ...filter, ...this.freshness }, signal);
    const trust = await this.trustFor(page.proof ? claimedEpoch(page.proof.checkpoint) : 0n, signal);
    const { leaves } = verified(verifyRecordPage(page, trust), FETCHED_PAGE_STEPS);
    const fromLeaf = acceptedFromMs > 0n ? untilLeaf - BigInt(leaves.length) : range.fromLeaf;
    const isRange = leaves.every(({ index }, position) => index === fromLeaf + BigInt(position));
    if (!isRange || BigInt(leaves.length) !== untilLeaf - fromLeaf) {
      notAsked(`the records are not leaves ${fromLeaf} to ${untilLeaf - 1n}`, FETCHED_PAGE_STEPS);
    }
    return [...leaves].reverse();
  }

  async receipt(leafIndex: bigint, signal: AbortSignal): Promise<FetchedReceipt> {
    const { receipt: file } = await relay(METHODS.getReceipt, { leafIndex }, signal);
    const receipt = verified(verifyReceipt(file, this.trust), FETCHED_RECEIPT_STEPS);
    if (receipt.leaf.index !== leafIndex) {
      notAsked(`the receipt is of leaf ${receipt.leaf.index}, not of ${leafIndex}`, FETCHED_RECEIPT_STEPS);
    }
    // The receipt carries its own handovers. These name the bureaus that joined.
    await this.trustFor(receipt.checkpoint.epoch, signal);
    return { ...receipt, file };
  }
}

export const LedgerContext = createContext<Ledger | undefined>(undefined);

export function useLedger(): Ledger {
  const ledger = useContext(LedgerContext);
  if (!ledger) throw new Error("a page is shown before the ledger is open");
  return ledger;
}
