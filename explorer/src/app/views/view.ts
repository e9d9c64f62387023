// What a record means, as the local program decides it (docs/findings.md). The browser does not check it.

import { correctionsOf } from "../../verifier";
import type { Corrections, Leaf } from "../../verifier";
import { callLocal } from "../data/api";
import type { Reply, View, ViewList } from "../generated/json";

/** The most leaves of one call. */
const LEAVES_MAX = 1000;

export type Views = ReadonlyMap<bigint, View>;

export async function readViews(
  leaves: readonly Leaf[],
  unproven: boolean,
  signal: AbortSignal,
): Promise<Views> {
  const all = new Map<bigint, View>();
  for (let start = 0; start < leaves.length; start += LEAVES_MAX) {
    const request = {
      leaves: leaves.slice(start, start + LEAVES_MAX).map(({ index }) => Number(index)),
      unproven,
    };
    const { views } = await callLocal<ViewList>("views", request, signal);
    for (const view of views) all.set(BigInt(view.leaf), view);
  }
  return all;
}

/** Each bureau's latest reply of each type, and any reply that counts for a finding of the view. */
export function currentReplies(view: View | undefined): Reply[] {
  const { replies = [], findings = [] } = view ?? {};
  const key = ({ bureau, type }: Reply): string => [bureau, type].join();
  const latest = new Map(replies.map((reply) => [key(reply), reply]));
  return replies.filter(
    (it) => latest.get(key(it)) === it || findings.some(({ reply }) => reply?.leaf === it.leaf),
  );
}

export function correctionsIn(views: Views | undefined): Corrections {
  return (target) => {
    const stated = views?.get(target.index)?.corrections ?? [];
    return correctionsOf(
      target,
      stated.map(({ leaf, field, value, reason = "" }) => ({ index: BigInt(leaf), field, value, reason })),
    );
  };
}
