// The steps of a verification, and how it can end.

import type { Outcome, Step } from "../verifier";
import { table } from "./table";

/** A step's name, and what passing it shows. */
export const STEP_TEXT = table<Record<Step, readonly [string, string]>>(
  {
    trust: ["Trust file", "The trust file names a ledger and its members’ keys."],
    format: ["Format", "The evidence is complete and well formed."],
    ledger: ["Ledger", "It belongs to the ledger that the trust file names."],
    stub: ["Summary", "The ledger’s summary of the record, with its times and flags, is valid."],
    record: ["Record", "The record, unless withheld, agrees with that summary."],
    content: ["Content", "The record has the digest in the summary: not one byte has changed."],
    inclusion: ["Inclusion", "The ledger contains the record at this position."],
    handover: ["Membership changes", "The old and the new members signed any change of members."],
    members: ["Members", "The checkpoint names the members that the trust file leads to."],
    cosignatures: ["Cosignatures", "Enough members signed this state of the ledger."],
    admission: ["Submitter’s signature", "The submitting bureau, if any, signed for the record."],
    statement: ["Statement", "Each page of the answer is about this state of the ledger."],
    question: ["Request", "The evidence is about exactly what was asked."],
    range: ["Coverage", "The pages cover the ledger without a gap."],
    leaves: ["List of records", "The records are the stated ones, in order."],
    signatures: ["Completeness", "Enough members signed that no match is missing."],
    match: ["Match", "Each record meets the conditions."],
  },
  {
    trust: ["信任文件", "信任文件载明了账本及其成员的公钥。"],
    format: ["格式", "证据完整，格式正确。"],
    ledger: ["所属账本", "证据属于信任文件所指的账本。"],
    stub: ["记录存根", "账本为该记录保存的存根（含时间和异常标记）有效。"],
    record: ["记录", "记录正文（未予提供的除外）与存根一致。"],
    content: ["内容", "记录的摘要与存根所载相同，未改动任何字节。"],
    inclusion: ["入账证明", "账本在该位置确实包含此记录。"],
    handover: ["成员变更", "每次成员变更均经新旧成员签名。"],
    members: ["成员", "检查点所列成员可由信任文件确认。"],
    cosignatures: ["成员联署", "足够多的成员签署了账本的这一状态。"],
    admission: ["提交单位签名", "提交单位（如有）已为该记录签名。"],
    statement: ["结果声明", "查询结果的每一页都针对账本的这一状态。"],
    question: ["请求", "证据与所请求的内容完全对应。"],
    range: ["覆盖范围", "各页连续覆盖整个账本，没有缺口。"],
    leaves: ["记录清单", "所列记录与声明一致，顺序正确。"],
    signatures: ["完整性", "足够多的成员签名确认没有遗漏。"],
    match: ["条件匹配", "每条记录都符合查询条件。"],
  },
);

/** An outcome's headline, and what to do. */
export const OUTCOME_TEXT = table<Record<Outcome, readonly [string, string]>>(
  {
    tampered: [
      "Verification failed",
      "The evidence is not what the ledger’s members signed. Do not rely on it, and tell the ledger’s operator.",
    ],
    malformed: [
      "The evidence cannot be read",
      "It is damaged, incomplete or of another kind. Get an unchanged copy from its source.",
    ],
    undecidable: [
      "The evidence cannot be judged",
      "This counts neither for nor against it. Use this ledger’s current trust file and the newest verifier.",
    ],
  },
  {
    tampered: ["验证未通过", "证据与账本成员签署的内容不符。请勿采信，并告知账本运维单位。"],
    malformed: ["无法读取证据", "证据已损坏、不完整或类型不符。请向来源方索取未经改动的副本。"],
    undecidable: ["无法判定证据真伪", "这既不能证实也不能否定该证据。请使用本账本最新的信任文件和验证器。"],
  },
);
