import { counted, grouped, table } from "./table";

export const LEDGER_TEXT = table(
  {
    lead: "For auditors and operators. The counts and the members’ states are one node’s word.",
    members: "Members",
    checkpoint:
      "The latest checkpoint covers {size} records, and is dated {time}. A checkpoint is issued as soon as any {quorum} of the {members} members have signed it.",
    member: "Member",
    state: "State",
    leader: "Leader",
    follower: "Follower",
    unreachable: "Not reached",
    noReport: "Not reported",
    size: (size: number) => counted(size, "record"),
    empty: "The ledger has no records yet.",
    activity: "Activity",
    records: "Records",
    flagged: "Records with flags",
    submitters: "Submitting bureaus",
    flagsAreNoMisuse:
      "A flag is an automatic mark on one record, such as a late report. These counts are not counts of misuse.",
    byFlag: "Flags on records",
    latest: "Latest records",
    otherFlags: (count: number) => counted(count, "more flag"),
  },
  {
    lead: "供审计和运维人员使用。计数和成员状态仅来自单个节点的陈述。",
    members: "成员",
    checkpoint:
      "最新检查点涵盖 {size} 条记录，签署于 {time}。{members} 个成员中任意 {quorum} 个签名后即发布检查点。",
    member: "成员",
    state: "状态",
    leader: "主节点",
    follower: "从节点",
    unreachable: "未连接到",
    noReport: "未报告",
    size: (size) => `${grouped(size)} 条记录`,
    empty: "账本尚无记录。",
    activity: "共享动态",
    records: "记录总数",
    flagged: "带异常标记的记录",
    submitters: "提交单位",
    flagsAreNoMisuse: "异常标记是对单条记录的自动提示，例如迟报。这些数字不是违规的数量。",
    byFlag: "记录上的异常标记",
    latest: "最新记录",
    otherFlags: (count) => `其余 ${count} 种标记`,
  },
);
